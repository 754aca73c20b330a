//! Waits until a resumed lab is as it was.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use super::Observer;
use crate::suspend::{
    Checkpoint, Member, Span, Suspension, Suspensions,
    workloads::{self, Counts},
};

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// How long to wait if nothing more comes back. Some things work only until their next start.
const PROGRESS_TIMEOUT: Duration = Duration::from_secs(45);

/// How long a running Pod has to open its ports. Those of programs that `kubectl exec` started never
/// come back.
const LISTEN_TIMEOUT_S: i64 = 15;

/// For how many polls in a row a Pod must be ready, since it may crash at once.
const STEADY_POLLS: u32 = 4;

impl Observer<'_> {
    /// Waits until what worked on leaving works again, and returns all breaks including this one.
    pub(crate) async fn settle(
        &self,
        left: Option<&Checkpoint>,
        booted_at: SystemTime,
    ) -> Suspensions {
        let left = match left {
            Some(left) => left.clone(),
            None => self.estimate(booted_at).await,
        };
        let mut restarts = Counts::new();
        let is_back = self.await_servers(&left).await;
        if let Some(api) = self.api(&left).filter(|_| is_back) {
            let running = left.containers.values().filter(|one| one.is_running);
            let stale = running.map(|one| one.id.as_str()).collect();
            let count_ports = |pod: &_| {
                let now = seconds(SystemTime::now());
                match workloads::last_start_seconds(pod) < Some(now - LISTEN_TIMEOUT_S) {
                    // All that it will ever open.
                    true => u16::MAX.into(),
                    false => self.count_ports(pod),
                }
            };
            let count_pods = async || {
                let pods = super::pods(&api).await?;
                Some(workloads::count_pods(
                    &pods,
                    &left.kubelets,
                    &stale,
                    count_ports,
                ))
            };
            if await_counts(&left.pods, STEADY_POLLS, count_pods).await {
                let count = async || super::derived(&api, &super::pods(&api).await?).await;
                await_counts(&left.derived, 2, count).await;
            }
            let now = super::pods(&api).await.unwrap_or_default();
            restarts = workloads::restarts_since(&left.containers, &workloads::containers(&now));
        }
        // Last, because a busy machine may cause further elections while everything starts.
        if is_back {
            self.restore_leaders(&left).await;
        }
        let now = self.members(&left).await;
        let mut suspensions = self.0.baseline.suspensions.clone();
        let one = Suspension {
            revisions: span(&left.members, &now, |member| member.revision),
            terms: span(&left.members, &now, |member| member.term),
            restarts,
        };
        suspensions.add(one, left, booted_at);
        suspensions
    }

    /// Stands in for a missing checkpoint. Right after booting, most statuses are still the old ones.
    async fn estimate(&self, booted_at: SystemTime) -> Checkpoint {
        let mut found = self.checkpoint(&[]).await;
        for container in found.containers.values_mut() {
            if container.started_seconds >= Some(seconds(booted_at)) {
                container.id.clear();
                container.is_running = false;
                container.restarts = container.restarts.saturating_sub(1);
            }
        }
        for member in found.members.values_mut().filter(|one| one.leader != 0) {
            member.term = member.term.saturating_sub(1);
        }
        // The order in which these have just started says nothing.
        found.processes.clear();
        let known = &self.0.baseline.suspensions.right_answers;
        found.right_answers.clone_from(known);
        found
    }

    /// The current state of the members that had a leader, and that a break doesn't take away.
    async fn members(&self, left: &Checkpoint) -> BTreeMap<String, Member> {
        let mut now = BTreeMap::new();
        for node in awaited_members(left) {
            now.extend(self.member(node).await.map(|one| (node.clone(), one)));
        }
        now
    }

    /// Waits for etcd's members and the API servers. Returns whether any of them is back.
    async fn await_servers(&self, left: &Checkpoint) -> bool {
        let apis = left.api_servers.iter();
        let apis: Vec<_> = apis.filter(|node| !left.lacks_kubelet(node)).collect();
        let keys = awaited_members(left).map(|node| format!("etcd {node}"));
        let keys = keys.chain(apis.iter().map(|node| format!("api {node}")));
        let wanted: Counts = keys.map(|key| (key, 1)).collect();
        let mut is_any_back = false;
        let count = async || {
            let mut counts: Counts = wanted.keys().map(|key| (key.clone(), 0)).collect();
            for (node, member) in self.members(left).await {
                counts.insert(format!("etcd {node}"), (member.leader != 0).into());
            }
            for node in &apis {
                counts.insert(format!("api {node}"), self.is_api_ready(node).await.into());
            }
            is_any_back |= counts.values().any(|count| *count > 0);
            Some(counts)
        };
        await_counts(&wanted, 1, count).await;
        is_any_back
    }

    /// Hands the leadership back to the member that had it. There may be several clusters.
    async fn restore_leaders(&self, left: &Checkpoint) {
        let begun = Instant::now();
        while begun.elapsed() < PROGRESS_TIMEOUT / 3 {
            let now = self.members(left).await;
            let ids: BTreeSet<u64> = now.values().map(|member| member.id).collect();
            let mut is_restored = true;
            for (node, member) in &now {
                let wanted = left.members.get(node).map_or(0, |old| old.leader);
                if member.leader == wanted || !ids.contains(&wanted) {
                    continue;
                }
                is_restored = false;
                if let Some(address) = self.0.addresses.get(node)
                    && member.leader == member.id
                {
                    // The next round shows whether it worked.
                    let _ = self.0.etcd.move_leader(*address, wanted).await;
                }
            }
            if is_restored {
                return;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

/// Seconds since the epoch.
fn seconds(time: SystemTime) -> i64 {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    since.as_secs().try_into().unwrap_or(i64::MAX)
}

fn awaited_members(left: &Checkpoint) -> impl Iterator<Item = &String> {
    let nodes = left.members.keys();
    nodes.filter(|node| !left.lacks_leader(node) && !left.lacks_kubelet(node))
}

/// From the highest number on leaving to the highest now; empty if either is unknown.
fn span<T: Ord + Default>(
    left: &BTreeMap<String, Member>,
    now: &BTreeMap<String, Member>,
    number: fn(&Member) -> T,
) -> Span<T> {
    let highest = |members: &BTreeMap<String, Member>| members.values().map(number).max();
    let both = highest(left).zip(highest(now));
    both.map_or_else(Span::default, |(left, settled)| Span { left, settled })
}

/// Waits until each count has been at least as `wanted`, or gone, for `polls` polls in a row. Returns
/// false after [`PROGRESS_TIMEOUT`] without progress.
async fn await_counts(
    wanted: &Counts,
    polls: u32,
    mut count: impl AsyncFnMut() -> Option<Counts>,
) -> bool {
    let awaited = wanted.iter().filter(|(_, count)| **count > 0);
    let mut pending: Vec<_> = awaited.map(|(key, count)| (key, count, 0)).collect();
    let mut progressed = Instant::now();
    while !pending.is_empty() {
        if progressed.elapsed() > PROGRESS_TIMEOUT {
            return false;
        }
        if let Some(now) = count().await {
            let before = pending.len();
            pending.retain_mut(|(key, wanted, streak)| {
                let is_back = now.get(*key).is_none_or(|count| count >= *wanted);
                *streak = if is_back { *streak + 1 } else { 0 };
                *streak < polls
            });
            if pending.len() < before {
                progressed = Instant::now();
            }
        }
        if !pending.is_empty() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    true
}
