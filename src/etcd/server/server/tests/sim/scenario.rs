//! One run: clients under faults, then healing, then the checks.

use std::time::Duration;

use wire::{etcdserverpb as pb, mvccpb::KeyValue};

use super::{
    clients,
    cluster::{self, Member, WORLD, running, world},
    faults,
    history::Request,
    leases,
    watches::Watcher,
};
use crate::rt;
use crate::testing::executor::{MS, Micros, OUTSIDE, call, chance, now, pick, sleep, spawn};

const FAULTS_END: Micros = 6_000 * MS;
/// By now the cluster must have recovered. It leaves room for a few request timeouts.
const DEADLINE: Micros = FAULTS_END + 30_000 * MS;

/// Drops the members while the executor still runs, however the run ends.
struct Cleanup;

impl Drop for Cleanup {
    fn drop(&mut self) {
        WORLD.take();
    }
}

pub(super) async fn run() {
    let _cleanup = Cleanup;
    let founders = pick(&[1, 2, 3, 3, 3, 3, 3, 5]);
    let config = cluster::random_config(founders);
    for _ in 0..founders {
        cluster::add_machine(config.clone());
    }
    spawn(OUTSIDE, faults::inject());
    let watchers = [("/", false), ("/", true), ("/ka", true)]
        .map(|(prefix, erratic)| Watcher::start(prefix, erratic));
    let mut clients = vec![call(OUTSIDE, clients::maintain())];
    clients.extend((0..3).map(|_| call(OUTSIDE, clients::read_and_write())));
    clients.extend((0..2).map(|_| call(OUTSIDE, leases::hold())));
    if chance(40) {
        clients.push(call(OUTSIDE, faults::change_members(config)));
    }
    sleep(FAULTS_END).await;

    faults::heal();
    while clients.iter().any(|client| client.is_empty()) {
        wait("clients or a membership change are stuck").await;
    }
    for machine in staying() {
        while serves(machine).await.is_none() {
            wait(&format!("m{machine} doesn't serve")).await;
        }
    }
    let members = loop {
        match settled(&watchers) {
            Ok(members) => break members,
            Err(problem) => wait(problem).await,
        }
    };

    let history = world(|world| std::mem::take(&mut world.history));
    let keys = history.check();
    watchers.iter().for_each(|watcher| watcher.check(&history));
    assert!(
        keys.iter().all(|kv| kv.lease == 0),
        "lease: a key has outlived its lease"
    );
    for member in &members {
        check_replica(member, &members, &keys);
    }
}

async fn wait(problem: &str) {
    assert!(now() < DEADLINE, "liveness: {problem}");
    sleep(100 * MS).await;
}

/// The machines that should be in the cluster.
fn staying() -> Vec<usize> {
    world(|world| {
        (0..world.machines.len())
            .filter(|at| !world.machines[*at].leaving)
            .collect()
    })
}

/// Writes and reads through one member.
async fn serves(machine: usize) -> Option<()> {
    let Member { pid, server, .. } = world(|world| world.machines[machine].member.clone())?;
    let put = clients::begin(Request::Put {
        key: "/ka0".into(),
        value: clients::unique_value(),
        lease: 0,
    });
    let range = clients::begin(Request::Range {
        prefix: "/".into(),
        revision: 0,
        serializable: false,
    });
    let served = call(pid, async move {
        clients::complete(&server, put).await.ok()?;
        clients::complete(&server, range).await.ok()
    });
    rt::timeout(Duration::from_secs(1), served)
        .await
        .ok()?
        .ok()?
}

/// The members, if nothing is left to happen.
fn settled(watchers: &[std::rc::Rc<Watcher>]) -> Result<Vec<Member>, &'static str> {
    let mut members = running();
    members.retain(|member| staying().contains(&member.machine));
    if members.len() < staying().len() {
        return Err("a member is down");
    }
    let committed = members
        .iter()
        .map(|member| member.server.committed_index())
        .max();
    for Member { server, .. } in &members {
        let store = server.store();
        if Some(server.applied_index()) != committed {
            return Err("a member doesn't catch up");
        }
        if !*server.0.ready.borrow() {
            return Err("a member doesn't publish itself");
        }
        if !store.leases().is_empty() {
            return Err("a lease doesn't expire");
        }
        if store.compaction_pending().is_some() {
            return Err("a compaction doesn't finish");
        }
        if watchers
            .iter()
            .any(|watcher| watcher.next.get() <= store.revision())
        {
            return Err("a watch doesn't catch up");
        }
    }
    Ok(members)
}

fn check_replica(member: &Member, all: &[Member], keys: &[KeyValue]) {
    let (store, first) = (member.server.store(), all[0].server.store());
    let check = |holds: bool, what| assert!(holds, "replicas: m{} has {what}", member.machine);
    let everything = pb::RangeRequest {
        key: "/".into(),
        range_end: clients::range_end(b"/"),
        ..Default::default()
    };
    check(
        store.range(&Default::default(), &everything).unwrap().kvs == keys,
        "the wrong keys",
    );
    check(
        store.hash_kv(0).unwrap() == first.hash_kv(0).unwrap(),
        "a different hash",
    );
    check(
        bolt::check(&store.snapshot().unwrap()).is_empty(),
        "a damaged database",
    );
    check(
        store.membership() == first.membership(),
        "different members",
    );
    let mut expected: Vec<_> = all.iter().map(|member| member.server.id()).collect();
    let mut voters = store.conf_state().unwrap_or_default().voters;
    expected.sort_unstable();
    voters.sort_unstable();
    check(
        voters == expected && member.server.voting_ids() == expected,
        "the wrong voters",
    );
}
