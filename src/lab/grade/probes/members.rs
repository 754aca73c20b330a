//! The `members` probe.

use std::{net::Ipv4Addr, time::Duration};

use lab_format::{Cluster, Table, defaults};
use schemars::JsonSchema;
use serde::Deserialize;
use wire::etcdserverpb::Member;

use crate::{
    live::{Identity, refuses_connections},
    logs,
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};

/// How long to wait for members to start or catch up.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(5);

const CLIENT_PORT: u16 = 2379;

/// Checks the member list of the node's etcd.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct MembersProbe {
    /// The required number of voting members.
    #[serde(rename = "members")]
    #[schemars(range(min = 1, max = 9))]
    count: u32,
    /// All voting members must respond and have a leader.
    #[serde(default = "defaults::yes")]
    healthy: bool,
    /// The required number of learners. By default any number passes.
    #[schemars(range(max = 9))]
    learners: Option<u32>,
    /// The names that the voting members must have, in any order.
    #[serde(default)]
    names: Vec<String>,
    /// The one peer URL that each of these members must have, as `name=URL`.
    #[serde(default)]
    peer_urls: Vec<String>,
    /// The cluster ID must have changed since the lab started, as it does in a restore.
    #[serde(default)]
    restored: bool,
    /// Members whose IDs must have changed since the lab started.
    #[serde(default)]
    replaced: Vec<String>,
    /// Members that must still have their original IDs.
    #[serde(default)]
    kept: Vec<String>,
    /// Members that must have joined as learners.
    #[serde(default)]
    learned: Vec<String>,
    /// The member that must be the leader.
    #[serde(default)]
    leader: String,
    /// The cluster token that every voting member must have been bootstrapped with. Members added
    /// later have no token.
    #[serde(default)]
    token: String,
    /// All voting members must have the same keyspace hash.
    #[serde(default)]
    same_data: bool,
    /// Every election timeout must be at least twice the longest delay of a line. If the default is
    /// too short for that, all members must have the same timeouts.
    #[serde(default)]
    timeouts_suit_lines: bool,
}

impl Probe for MembersProbe {
    const KEY: &str = "members";

    fn default_name(&self) -> String {
        let count = self.count;
        let noun = if count == 1 { "member" } else { "members" };
        match (self.restored, self.healthy) {
            (true, _) => format!("etcd is a new, restored cluster of {count} {noun}"),
            (_, true) => format!("etcd has {count} healthy {noun}"),
            _ => format!("etcd has {count} {noun}"),
        }
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        // The original members are named after their nodes.
        for (key, names) in [
            ("replaced", &self.replaced),
            ("kept", &self.kept),
            ("learned", &self.learned),
        ] {
            for name in names {
                cluster.require_node(table, key, name);
            }
        }
        if let Some(entry) = self.peer_urls.iter().find(|entry| !entry.contains('=')) {
            let message = format!("`{entry}` names no member");
            table.error("peer_urls", "lab::members", &message, "expected `name=URL`");
        }
        let names = self.names.len();
        if names != 0 && names != self.count as usize && table.is_valid(Self::KEY) {
            let message = format!("`members` is {}, but `names` lists {names}", self.count);
            table.error(
                "names",
                "lab::members",
                &message,
                "expected one name per member",
            );
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        if self.timeouts_suit_lines {
            super::timeouts::check(context, "etcd")?;
        }
        let look = async || check_once(context, self).await;
        context.retry_budget.retry(SETTLE_TIMEOUT, look).await
    }
}

async fn check_once(context: &ProbeContext<'_>, probe: &MembersProbe) -> Result {
    let location = format!("https://{}:{CLIENT_PORT}", context.address);
    let identity = query(context, context.address, &location).await?;
    let failed = |found: String, expected: String| Err(Outcome::failed(&location, found, expected));
    let (learners, voters): (Vec<&Member>, Vec<&Member>) =
        identity.members.iter().partition(|one| one.is_learner);
    if voters.len() != probe.count as usize {
        let found = format!(
            "{}: {}",
            pluralize(voters.len(), "voting member"),
            names(&voters)
        );
        return failed(found, pluralize(probe.count as usize, "voting member"));
    }
    if let Some(wanted) = probe.learners
        && learners.len() != wanted as usize
    {
        let found = match learners.len() {
            0 => "no learners".to_owned(),
            number => format!("{}: {}", pluralize(number, "learner"), names(&learners)),
        };
        return failed(found, pluralize(wanted as usize, "learner"));
    }
    if let Some(name) = probe.names.iter().find(|name| !has(&voters, name)) {
        let found = format!("the members are {}", names(&voters));
        return failed(found, format!("a member called {name}"));
    }
    check_membership(context, probe, &identity, &location)?;
    check_peer_urls(probe, &identity, &location)?;
    check_joined_as_learners(context, probe, &identity, &location)?;
    if !probe.leader.is_empty() {
        let leads = voters.iter().find(|one| one.id == identity.leader);
        let found = leads.map_or("no leader".to_owned(), |one| {
            format!("{} is the leader", one.name)
        });
        if leads.is_none_or(|one| one.name != probe.leader) {
            return failed(found, format!("{} to be the leader", probe.leader));
        }
    }
    let mut answered = vec![];
    if probe.healthy || probe.same_data {
        for member in &voters {
            answered.push(check_responds(context, member, &identity, &location).await?);
        }
    }
    if probe.same_data {
        check_same_data(context, &answered, &location).await?;
    }
    Ok(Outcome::passed(match voters.as_slice() {
        [one] => format!("{} answers", one.name),
        more => format!("{} members answer", more.len()),
    }))
}

/// Queries a member. A refused connection fails the check, because etcd isn't running. A timeout
/// could have other causes.
async fn query(context: &ProbeContext<'_>, address: Ipv4Addr, location: &str) -> Result<Identity> {
    match context.etcd.identity(address).await {
        Ok(identity) => Ok(identity),
        Err(_) if refuses_connections(address, CLIENT_PORT).await => Err(Outcome::failed(
            location,
            format!("nothing listens on {address}:{CLIENT_PORT} (connection refused)"),
            "a running etcd",
        )),
        Err(reason) => Err(Outcome::error(
            location,
            format!("etcd does not answer: {reason}"),
        )),
    }
}

/// Compares the cluster and member IDs with the initial state.
fn check_membership(
    context: &ProbeContext<'_>,
    probe: &MembersProbe,
    identity: &Identity,
    location: &str,
) -> Result<()> {
    let failed = |found: String, expected: &str| Err(Outcome::failed(location, found, expected));
    if probe.restored && identity.cluster_id == context.baseline.etcd_cluster_id {
        let found = format!(
            "the cluster {:x} that the lab started with",
            identity.cluster_id
        );
        return failed(
            found,
            "a new cluster, created by `etcdutl snapshot restore`",
        );
    }
    if !probe.token.is_empty()
        && let Some(other) = identity.members.iter().find(|one| {
            !one.is_learner && one.id != mvcc::member_id(&one.peer_ur_ls, &probe.token, None)
        })
    {
        let found = format!(
            "the member {} ({:x}) has a different cluster token, or was added later",
            other.name, other.id
        );
        let expected = format!("members bootstrapped with the token {}", probe.token);
        return failed(found, &expected);
    }
    let id_now = |name: &String| identity.members.iter().find(|one| one.name == *name);
    for name in &probe.replaced {
        let before = context.baseline.etcd_member_ids.get(name);
        match id_now(name) {
            None => {
                let found = format!("no member is called {name}");
                return failed(found, "a new member of that name");
            }
            Some(now) if before == Some(&now.id) => {
                let found = format!("{name} is still the member {:x}", now.id);
                return failed(found, "a new member with a different ID");
            }
            Some(_) => {}
        }
    }
    for name in &probe.kept {
        let before = context.baseline.etcd_member_ids.get(name);
        if id_now(name).map(|now| &now.id) != before {
            let found = match id_now(name) {
                Some(now) => format!("{name} is the member {:x}, a new one", now.id),
                None => format!("no member is called {name}"),
            };
            return failed(found, "the member that the lab started with");
        }
    }
    Ok(())
}

fn check_peer_urls(probe: &MembersProbe, identity: &Identity, location: &str) -> Result<()> {
    for (name, url) in probe.peer_urls.iter().filter_map(|one| one.split_once('=')) {
        let found = match identity.members.iter().find(|one| one.name == name) {
            Some(member) if member.peer_ur_ls == [url] => continue,
            Some(member) => format!("the peer URL of {name} is {}", member.peer_ur_ls.join(", ")),
            None => format!("no member is called {name}"),
        };
        return Err(Outcome::failed(location, found, url));
    }
    Ok(())
}

/// Members log who joins them, and as what (etcd 3.5.16, `server/etcdserver/server.go`).
fn check_joined_as_learners(
    context: &ProbeContext<'_>,
    probe: &MembersProbe,
    identity: &Identity,
    location: &str,
) -> Result<()> {
    for name in &probe.learned {
        let id = identity.members.iter().find(|one| one.name == *name);
        let id = id.map(|one| format!("{:x}", one.id)).unwrap_or_default();
        let mut joined = false;
        for node in context.nodes() {
            let lines = logs::etcd_lines(&node, "ConfChangeAddLearnerNode")?;
            joined |= lines
                .iter()
                .any(|line| line["raft-conf-change-node-id"] == id.as_str());
        }
        if !joined {
            let found = format!("{name} joined directly as a voting member");
            let expected = "a member that joined as a learner and was promoted";
            return Err(Outcome::failed(location, found, expected));
        }
    }
    Ok(())
}

/// A member that `asked` knows must answer, as one of the same cluster and with the same
/// leader.
async fn check_responds(
    context: &ProbeContext<'_>,
    member: &Member,
    asked: &Identity,
    location: &str,
) -> Result<(String, Ipv4Addr, i64)> {
    let expected = "all members healthy";
    let failed = |found: String| Outcome::failed(location, found, expected);
    let urls = &member.client_ur_ls;
    let Some(address) = urls.iter().find_map(|url| address(context, url)) else {
        return Err(failed(match urls.as_slice() {
            [] => format!(
                "the member {:x} has no client URL: it never started",
                member.id
            ),
            urls => format!(
                "the member {} advertises {}, which other machines can't reach",
                member.name,
                urls.join(", ")
            ),
        }));
    };
    let own = context.etcd.identity(address).await.map_err(|reason| {
        failed(format!(
            "the member {} does not answer: {reason}",
            member.name
        ))
    })?;
    if own.cluster_id != asked.cluster_id || own.member_id != member.id {
        return Err(failed(format!(
            "{address} is member {:x} of cluster {:x}, not {} ({:x}) of {:x}",
            own.member_id, own.cluster_id, member.name, member.id, asked.cluster_id
        )));
    }
    if own.leader == 0 {
        return Err(failed(format!("the member {} has no leader", member.name)));
    }
    Ok((member.name.clone(), address, own.revision))
}

/// Compares the members' hashes at the latest revision that all have reached.
async fn check_same_data(
    context: &ProbeContext<'_>,
    members: &[(String, Ipv4Addr, i64)],
    location: &str,
) -> Result<()> {
    let revision = members.iter().map(|(_, _, own)| *own).min().unwrap_or(0);
    let mut hashes = Vec::new();
    for (name, address, _) in members {
        let hash = context.etcd.hash_kv(*address, revision).await;
        let hash = hash.map_err(|reason| {
            Outcome::error(
                location,
                format!("{name} returned no hash of its data: {reason}"),
            )
        })?;
        hashes.push((name, hash));
    }
    let Some((first, (hash, _))) = hashes.first() else {
        return Ok(());
    };
    // A hash counts from the last compaction on, which members see at different times;
    // then there is nothing to compare yet.
    let comparable = hashes.iter().all(|(_, (_, from))| *from == hashes[0].1.1);
    if !comparable {
        let reason = "the members are currently compacted to different revisions";
        return Err(Outcome::error(location, reason));
    }
    match hashes.iter().find(|(_, (other, _))| other != hash) {
        None => Ok(()),
        Some((other, _)) => Err(Outcome::failed(
            location,
            format!("{first} and {other} hold different data"),
            "the same data on all members",
        )),
    }
}

fn pluralize(count: usize, noun: &str) -> String {
    match count {
        1 => format!("1 {noun}"),
        _ => format!("{count} {noun}s"),
    }
}

fn has(members: &[&Member], name: &str) -> bool {
    members.iter().any(|one| one.name == name)
}

/// Names with commas; a member that never started has none.
fn names(members: &[&Member]) -> String {
    let names: Vec<String> = members
        .iter()
        .map(|one| match one.name.as_str() {
            "" => format!("{:x} (never started)", one.id),
            name => name.to_owned(),
        })
        .collect();
    names.join(", ")
}

/// The IP address of a client URL, resolving node names. `None` if it is unknown or loopback.
pub(crate) fn address(context: &ProbeContext<'_>, url: &str) -> Option<Ipv4Addr> {
    let rest = url.split("://").nth(1)?;
    let host = rest.rsplit_once(':').map_or(rest, |(host, _)| host);
    let named = || context.addresses.get(host).copied();
    host.parse()
        .ok()
        .or_else(named)
        .filter(|address: &Ipv4Addr| !address.is_loopback())
}
