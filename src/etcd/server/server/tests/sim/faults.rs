//! Injects faults and changes the membership.

use wire::etcdserverpb as pb;

use super::cluster::{self, Member, healed, machine_at, request, running, world};
use crate::server::{Caller, Config};
use crate::testing::{
    disk::Trap,
    executor::{self, MS, Micros, OUTSIDE, chance, pick, random, reached, sleep, spawn, trace},
};

/// A fault that strikes a member, for a while if it lasts.
type Fault = fn(Member, Micros);

const FAULTS: [(&str, Fault); 13] = [
    ("partition", |member, duration| {
        partition(member.machine, duration, false)
    }),
    ("one-way partition", |member, duration| {
        partition(member.machine, duration, true)
    }),
    ("crash at a disk operation", |member, _| {
        trap(member.machine, false)
    }),
    ("crash around a new file", |member, _| {
        trap(member.machine, true)
    }),
    ("crash of all members", |_, _| {
        running()
            .iter()
            .for_each(|member| trap(member.machine, false))
    }),
    ("crash at any time", |member, _| {
        world(|world| world.machines[member.machine].crash.cancel())
    }),
    ("disk filled", fill_disk),
    ("process paused", |member, duration| {
        executor::pause(member.pid, duration)
    }),
    ("thread stalled", |member, duration| {
        executor::stall(member.pid, duration)
    }),
    ("monotonic clock jump", jump_clock),
    ("wall clock jump", |member, _| {
        world(|world| world.machines[member.machine].wall_offset_ms = random(0..1 << 32))
    }),
    ("graceful restart", restart),
    ("leader transfer", move_leader),
];

/// Each run uses its own subset of the faults, so that they don't always mask one another.
pub(super) async fn inject() {
    let mut faults = vec![pick(&FAULTS[..2]), pick(&FAULTS)];
    faults.extend(FAULTS.iter().filter(|_| chance(40)));
    world(|world| world.links.fault_percent = pick(&[0, 1, 3, 8]));
    let longest_gap = pick(&[400, 800, 1500]) * MS;
    while !healed() {
        let mut members = running();
        if chance(50) && members.iter().any(|member| member.server.is_leader()) {
            members.retain(|member| member.server.is_leader());
        }
        if !members.is_empty() {
            let ((name, fault), member) = (pick(&faults), pick(&members));
            let duration = random(50 * MS..1500 * MS);
            reached(name);
            trace(format_args!(
                "on m{} for {} ms",
                member.machine,
                duration / MS
            ));
            fault(member, duration);
        }
        sleep(random(0..longest_gap)).await;
    }
}

pub(super) fn heal() {
    trace(format_args!("healing"));
    world(|world| {
        world.healed = true;
        world.links.cut.clear();
        world.links.fault_percent = 0;
        for machine in &world.machines {
            machine.disk.set_trap(None);
            machine.disk.set_full(false);
        }
    });
}

/// Separates a machine, perhaps with others, from the rest. A few links may stay up.
fn partition(machine: usize, duration: Micros, one_way: bool) {
    let all = 0..world(|world| world.machines.len());
    let (inside, outside): (Vec<_>, Vec<_>) = all.partition(|at| *at == machine || chance(15));
    let direction = random(0..2) as usize;
    let mut links = Vec::new();
    for a in inside {
        for &b in outside.iter().filter(|_| chance(90)) {
            let both = [(a, b), (b, a)];
            links.extend_from_slice(if one_way {
                &both[direction..=direction]
            } else {
                &both
            });
        }
    }
    trace(format_args!("cut {links:?}"));
    world(|world| world.links.cut.extend(&links));
    spawn(OUTSIDE, async move {
        sleep(duration).await;
        world(|world| world.links.cut.retain(|link| !links.contains(link)));
    });
}

fn trap(machine: usize, after_create: bool) {
    let trap = Trap {
        after_create,
        operations_left: random(0..if after_create { 20 } else { 6 }),
    };
    world(|world| world.machines[machine].disk.set_trap(Some(trap)));
}

fn fill_disk(member: Member, duration: Micros) {
    let disk = world(|world| world.machines[member.machine].disk.clone());
    disk.set_full(true);
    spawn(OUTSIDE, async move {
        sleep(duration).await;
        disk.set_full(false);
    });
}

fn jump_clock(member: Member, duration: Micros) {
    // A long jump also fires the timers that a run is too short for.
    let ahead = pick(&[duration, 30_000 * MS]);
    world(|world| world.leases.clock_jumps += ahead);
    executor::jump(member.pid, ahead);
}

fn restart(member: Member, _: Micros) {
    spawn(member.pid, async move {
        member.server.transfer_leadership().await;
        member.server.stop().await;
    });
}

fn move_leader(member: Member, _: Micros) {
    let target = pick(&running()).server.id();
    spawn(member.pid, async move {
        drop(member.server.move_leader(target).await)
    });
}

/// Adds, promotes and removes members like a careful operator: one at a time, each until it is
/// done, and leaving at least two.
pub(super) async fn change_members(config: Config) {
    loop {
        sleep(random(0..2000 * MS)).await;
        let members = list().await;
        if healed() {
            return;
        }
        if members.len() >= 5 || (members.len() >= 3 && chance(60)) {
            remove(&pick(&members)).await;
        } else {
            add(cluster::add_machine(config.clone())).await;
        }
    }
}

async fn list() -> Vec<pb::Member> {
    loop {
        sleep(50 * MS).await;
        let list = pb::MemberListRequest { linearizable: true };
        if let Ok(answer) = request(async move |server| server.member_list(list).await).await {
            return answer.members;
        }
    }
}

async fn listed(machine: usize) -> Option<pb::Member> {
    list()
        .await
        .into_iter()
        .find(|member| machine_at(&member.peer_ur_ls[0]) == machine)
}

async fn add(machine: usize) {
    let is_learner = chance(50);
    loop {
        match listed(machine).await {
            None => {
                let add = pb::MemberAddRequest {
                    peer_ur_ls: vec![cluster::url(machine)],
                    is_learner,
                };
                let _ =
                    request(async |server| server.member_add(&Caller::nobody(), add).await).await;
            }
            // It hasn't started yet.
            Some(member) if member.name.is_empty() => {}
            Some(member) if member.is_learner => {
                let promote = pb::MemberPromoteRequest { id: member.id };
                let _ = request(async move |server| {
                    server.member_promote(&Caller::nobody(), promote).await
                })
                .await;
            }
            Some(_) if is_learner => return reached("learner added and promoted"),
            Some(_) => return reached("voter added"),
        }
    }
}

async fn remove(member: &pb::Member) {
    let machine = machine_at(&member.peer_ur_ls[0]);
    world(|world| world.machines[machine].leaving = true);
    while listed(machine).await.is_some() {
        let remove = pb::MemberRemoveRequest { id: member.id };
        let _ = request(async move |server| server.member_remove(&Caller::nobody(), remove).await)
            .await;
    }
    reached("member removed");
}
