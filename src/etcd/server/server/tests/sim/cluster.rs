//! The machines, and the supervisor that keeps a member running on each.

use std::{cell::RefCell, rc::Rc, sync::Arc, time::Duration};

use tokio_util::sync::CancellationToken;

use super::{
    history::History,
    leases::Leases,
    network::{Links, Port},
};
use crate::server::{Clock, ClusterState, Config, EtcdError, RaftInbox, Server};
use crate::testing::{
    disk::{Disk, Trap},
    executor::{self, MS, Pid, chance, pick, random, reached, sleep, trace},
};

/// Everything outside the members.
#[derive(Default)]
pub(super) struct World {
    pub(super) machines: Vec<Machine>,
    pub(super) links: Links,
    pub(super) history: History,
    pub(super) leases: Leases,
    /// The faults are over, and clients start no more requests.
    pub(super) healed: bool,
}

pub(super) struct Machine {
    pub(super) disk: Disk,
    pub(super) member: Option<Member>,
    /// The member ID; 0 until the first start.
    pub(super) id: u64,
    pub(super) inbox: Option<(Pid, Arc<dyn RaftInbox>)>,
    /// Cancel it to crash the present process.
    pub(super) crash: CancellationToken,
    pub(super) wall_offset_ms: u64,
    /// Its removal has been requested, so it may exit.
    pub(super) leaving: bool,
}

/// A running member.
#[derive(Clone)]
pub(super) struct Member {
    pub(super) machine: usize,
    pub(super) pid: Pid,
    pub(super) server: Server,
    pub(super) rpc: crate::rpc::Context,
}

thread_local! {
    pub(super) static WORLD: RefCell<World> = RefCell::default();
}

pub(super) fn world<T>(work: impl FnOnce(&mut World) -> T) -> T {
    WORLD.with_borrow_mut(work)
}

pub(super) fn healed() -> bool {
    world(|world| world.healed)
}

pub(super) fn running() -> Vec<Member> {
    world(|world| {
        world
            .machines
            .iter()
            .filter_map(|machine| machine.member.clone())
            .collect()
    })
}

/// Waits for a member that serves clients, and picks one.
pub(super) async fn any_member() -> Member {
    loop {
        let mut members = running();
        members.retain(|member| *member.server.0.ready.borrow() && !member.server.is_learner());
        if !members.is_empty() {
            return pick(&members);
        }
        sleep(50 * MS).await;
    }
}

/// Sends a client's request to any member. The member carries on if the client stops waiting.
pub(super) async fn request<T: 'static>(
    work: impl AsyncFnOnce(Server) -> Result<T, EtcdError> + 'static,
) -> Result<T, EtcdError> {
    let Member { pid, server, .. } = any_member().await;
    let answer = executor::call(pid, async { work(server).await });
    match crate::rt::timeout(Duration::from_millis(random(50..400)), answer).await {
        Ok(Ok(answer)) => answer,
        _ => Err(EtcdError::Timeout),
    }
}

pub(super) fn url(machine: usize) -> String {
    format!("http://127.0.0.1:{machine}")
}

pub(super) fn machine_at(url: &str) -> usize {
    url.rsplit(':').next().unwrap().parse().unwrap()
}

/// Settings with small limits, so that rare things happen within seconds.
pub(super) fn random_config(founders: usize) -> Config {
    Config {
        data_dir: "/etcd".into(),
        initial_cluster: (0..founders)
            .map(|at| (format!("m{at}"), url(at)))
            .collect(),
        heartbeat_ms: 60,
        election_ms: 300,
        pre_vote: chance(70),
        snapshot_count: pick(&[5, 20, 50, 1000]),
        snapshot_catchup_entries: pick(&[0, 3, 20]),
        wal_segment_bytes: pick(&[4096, 16384, 65536]),
        max_wals: 2,
        max_snapshots: 5,
        backend_batch_interval: Duration::from_millis(pick(&[100, 300, 1000])),
        backend_batch_limit: pick(&[8, 0]),
        compaction_batch_limit: pick(&[10, 0]),
        strict_reconfig_check: false,
        ..Config::default()
    }
}

/// Adds a machine and returns its number. Unless it is a founder, it waits to be added.
pub(super) fn add_machine(mut config: Config) -> usize {
    let at = world(|world| {
        world.machines.push(Machine {
            disk: Disk::new(),
            member: None,
            id: 0,
            inbox: None,
            crash: CancellationToken::new(),
            wall_offset_ms: random(0..1000),
            leaving: false,
        });
        world.machines.len() - 1
    });
    config.name = format!("m{at}");
    config.peer_urls = vec![url(at)];
    if at >= config.initial_cluster.len() {
        config.state = ClusterState::Existing;
    }
    executor::spawn(executor::OUTSIDE, supervise(at, config));
    at
}

struct MachineClock(usize);

impl Clock for MachineClock {
    fn monotonic(&self) -> u64 {
        executor::local_now() / MS
    }

    fn wall(&self) -> u64 {
        let offset_ms = world(|world| world.machines[self.0].wall_offset_ms);
        1_800_000_000_000 + executor::now() / MS + offset_ms
    }
}

/// `--initial-cluster` for a joining machine, once any member lists it.
fn invitation(at: usize) -> Option<Vec<(String, String)>> {
    let newest = running()
        .into_iter()
        .max_by_key(|member| member.server.applied_index())?;
    let membership = newest.server.membership();
    let machines = membership
        .members
        .values()
        .map(|member| machine_at(&member.peer_urls[0]));
    let listed = machines.clone().any(|machine| machine == at);
    listed.then(|| machines.map(|at| (format!("m{at}"), url(at))).collect())
}

async fn supervise(at: usize, mut config: Config) {
    loop {
        if config.state == ClusterState::Existing && world(|world| world.machines[at].id) == 0 {
            sleep(100 * MS).await;
            let Some(members) = invitation(at) else {
                continue;
            };
            config.initial_cluster = members;
        }
        if let Some(error) = run_process(at, config.clone()).await {
            trace(format_args!("m{at} exited: {error}"));
            if matches!(error, EtcdError::Removed) && world(|world| world.machines[at].leaving) {
                return;
            }
            let text = error.to_string().to_lowercase();
            let excuses = [
                "no space left on device",
                // Another task hit the full disk first.
                "an earlier commit could not be synced",
                // A joining member found no peer, or one that is behind.
                "cannot fetch cluster info",
                "error validating peerurls",
                "incompatible with current running cluster",
            ];
            assert!(
                excuses.iter().any(|excuse| text.contains(excuse)),
                "recovery: m{at} exited: {error}"
            );
        }
        sleep(random(MS..pick(&[20, 200, 1000]) * MS)).await;
    }
}

/// Runs a member until it exits or crashes.
async fn run_process(at: usize, config: Config) -> Option<EtcdError> {
    let disk = world(|world| world.machines[at].disk.clone());
    let crash = disk.attach();
    world(|world| world.machines[at].crash = crash.clone());
    if !healed() && chance(20) {
        disk.set_trap(Some(Trap {
            after_create: false,
            operations_left: random(0..45),
        }));
    }
    let pid = executor::new_process(config.name.clone(), Rc::new(disk.clone()));
    let exit = executor::call(pid, async move {
        let server =
            match Server::start(config, Arc::new(Port(at)), Arc::new(MachineClock(at))).await {
                Ok(server) => server,
                Err(error) => return Some(error),
            };
        let member = Member {
            machine: at,
            pid,
            server: server.clone(),
            rpc: crate::rpc::Context::new(
                server.clone(),
                Duration::from_millis(200),
                crate::rpc::CORE_SERVICES,
            ),
        };
        world(|world| world.machines[at].member = Some(member));
        server.stopped().await
    });
    let exit = crash.run_until_cancelled(exit).await;
    let crashed = crash.is_cancelled();
    if crashed {
        // What was acknowledged too early has time to get out.
        sleep(random(0..20 * MS)).await;
    }
    executor::kill(pid);
    trace(format_args!("m{at} is down"));
    let member = world(|world| {
        world.machines[at].inbox = None;
        world.machines[at].member.take()
    });
    if !crashed {
        return exit?.unwrap();
    }
    if member.is_none() {
        reached("crash during startup");
    }
    if chance(70) {
        reached("power cut");
        disk.lose_power();
    } else {
        reached("process killed");
    }
    None
}
