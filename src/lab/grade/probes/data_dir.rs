//! The `data_dir` probe, and access to data directories for other probes.

use std::{path::Path, thread, time::Duration};

use lab_format::{Cluster, Table, kube_names::require_etcd_keys};
use schemars::JsonSchema;
use serde::Deserialize;

use super::{initial_cluster, manifest};
use crate::{
    member::{self, Member},
    node::{Entry, Node},
    probe::{Probe, ProbeContext, Result, SETTLE_TIMEOUT, check_keys},
    verdict::Outcome,
};

const EXPECTED: &str = "an etcd data directory";

/// How often a database that its member may be writing is read before giving up.
const ATTEMPTS: u32 = 20;
const UNCHANGED_ATTEMPTS: u32 = 4;
const RETRY_DELAY: Duration = Duration::from_millis(30);

/// Checks an etcd data directory by reading its files. The member doesn't have to be running.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct DataDirProbe {
    /// The path of the directory.
    #[serde(rename = "data_dir")]
    path: String,
    /// The node's running etcd must be using it.
    #[serde(default)]
    in_use: bool,
    /// It must have been created by `etcdutl snapshot restore`.
    #[serde(default)]
    restored: bool,
    /// The user who must own the directory and its database.
    #[serde(default)]
    owner: String,
    /// The exact members that the cluster must have been bootstrapped with, as in etcd's
    /// `--initial-cluster`: `name=URL,…`. Requires `token`.
    #[serde(default)]
    initial_cluster: String,
    /// The cluster token that those members must have been bootstrapped with. etcd's default is
    /// `etcd-cluster`.
    #[serde(default)]
    token: String,
    /// Keys that it must contain.
    #[serde(default)]
    holds: Vec<String>,
    /// Keys that it must not contain.
    #[serde(default)]
    lacks: Vec<String>,
}

impl Probe for DataDirProbe {
    const KEY: &str = "data_dir";

    fn default_name(&self) -> String {
        match self.in_use {
            true => format!("etcd runs on {}", self.path),
            false if self.restored => format!("{} was restored as required", self.path),
            false => format!("{} is an etcd data directory", self.path),
        }
    }

    fn validate(&self, table: &Table<'_>, _: Cluster) {
        table.require_absolute(Self::KEY, &self.path);
        require_etcd_keys(table, "holds", &self.holds);
        require_etcd_keys(table, "lacks", &self.lacks);
        // A member's ID is a hash of its URLs and the token, so neither can be checked alone.
        if self.initial_cluster.is_empty() != self.token.is_empty() {
            let key = if self.token.is_empty() {
                "initial_cluster"
            } else {
                "token"
            };
            let message = format!("`{key}` can't be checked on its own");
            let label = "expected both `initial_cluster` and `token`";
            table.error(key, "lab::members", &message, label);
        }
        let is_member = |one: &str| {
            let url = one.split_once('=').filter(|(name, _)| !name.is_empty());
            url.is_some_and(|(_, url)| url.starts_with("https://") || url.starts_with("http://"))
        };
        let mut members = self.initial_cluster.split_terminator(',');
        if let Some(invalid) = members.find(|one| !is_member(one)) {
            let message = format!("`{invalid}` is not a member name with a URL");
            let label = "expected a comma-separated list of `name=https://address:2380`";
            table.error("initial_cluster", "lab::members", &message, label);
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let interest: Vec<String> = self.holds.iter().chain(&self.lacks).cloned().collect();
        let is_static_pod = match context.node.entry(manifest::ETCD_MANIFEST)? {
            Entry::Missing => false,
            Entry::File(..) | Entry::Other(_) => true,
        };
        if self.in_use && is_static_pod {
            check_mounted(context, self)?;
        }
        let Member {
            cluster_id: cluster,
            member_id: member,
            keyspace,
            members,
        } = read(&context.node, &self.path, &interest)?;
        let location = context.node.location(&self.path);
        if self.in_use {
            check_open(context, self).await?;
        }
        if !self.owner.is_empty() {
            check_owner(context, self)?;
        }
        if !self.initial_cluster.is_empty()
            && let Err((found, expected)) =
                initial_cluster::check_members(&members, &self.initial_cluster, &self.token)
        {
            return Err(Outcome::failed(location, found, expected));
        }
        // A restore gives new ids, unless it was given the old names, URLs and token. Then
        // the log gives it away: it starts anew while the revisions go on, and no member
        // writes more revisions than it has log entries otherwise.
        let new_ids = cluster != context.baseline.etcd_cluster_id
            || !context
                .baseline
                .etcd_member_ids
                .values()
                .any(|id| *id == member);
        let new_log = (keyspace.consistent_index as i64) + 1 < keyspace.revision;
        if self.restored && !new_ids && !new_log {
            let found = format!("the member {member:x} that the lab started with");
            return Err(Outcome::failed(
                location,
                found,
                "a member created by `etcdutl snapshot restore`",
            ));
        }
        check_keys(&location, &keyspace, &self.holds, &self.lacks)?;
        Ok(Outcome::passed(format!(
            "member {member:x} of cluster {cluster:x}"
        )))
    }
}

/// Reads the state of the directory's member, whether or not it is running.
///
/// # Errors
/// An outcome that says why it can't be read.
pub(crate) fn read(node: &Node<'_>, path: &str, interest: &[String]) -> Result<Member> {
    let db_path = database(path);
    let mut last_error = String::new();
    let mut changed = Vec::new();
    for attempt in 0..ATTEMPTS {
        // Retrying is pointless if the file isn't changing.
        if attempt == UNCHANGED_ATTEMPTS && changed.iter().all(|when| *when == changed[0]) {
            break;
        }
        let file = match node.entry(&db_path)? {
            Entry::File(file, metadata) => {
                changed.push(metadata.modified().ok());
                file
            }
            Entry::Missing | Entry::Other(_) => {
                let found = format!("there is no file {db_path}");
                return Err(Outcome::failed(node.location(path), found, EXPECTED));
            }
        };
        let wal = format!("{}/member/wal", path.trim_end_matches('/'));
        if matches!(node.entry(&wal)?, Entry::Missing) {
            let found = format!("its log, {wal}, is missing");
            return Err(Outcome::failed(node.location(path), found, EXPECTED));
        }
        let read = node
            .sandbox
            .node_path(node.name, Path::new(&wal))
            .map_err(|error| format!("it has no log: {error}"))
            .and_then(|wal| member::read(file, &wal, interest));
        match read {
            Ok(member) => return Ok(member),
            // The member may be reusing the very pages that are being read.
            Err(error) => last_error = error,
        }
        thread::sleep(RETRY_DELAY);
    }
    changed.dedup();
    if changed.len() > 1 {
        let reason = format!("etcd keeps changing it while it is being read: {last_error}");
        return Err(Outcome::error(node.location(path), reason));
    }
    Err(Outcome::failed(node.location(path), last_error, EXPECTED))
}

/// An etcd process must have the database open. Waits briefly in case it is restarting.
async fn check_open(context: &ProbeContext<'_>, probe: &DataDirProbe) -> Result<()> {
    let path = database(&probe.path);
    let location = context.node.location(&path);
    let look = async || {
        let Entry::File(file, _) = context.node.entry(&path)? else {
            return Err(Outcome::failed(&location, "no such file", EXPECTED));
        };
        let holders = context
            .node
            .sandbox
            .holders(&file)
            .map_err(|error| Outcome::error(&location, error.to_string()))?;
        if holders.iter().any(|holder| holder.name == "etcd") {
            return Ok(());
        }
        let found = "no running etcd has it open";
        let expected = format!("etcd to run on {}", probe.path);
        Err(Outcome::failed(&location, found, expected))
    };
    context.retry_budget.retry(SETTLE_TIMEOUT, look).await
}

/// The directory and its database must be the user's.
fn check_owner(context: &ProbeContext<'_>, probe: &DataDirProbe) -> Result<()> {
    let wanted = probe.owner.as_str();
    let users = context
        .node
        .text("/etc/passwd")
        .map_err(|outcome| match outcome {
            Ok(found) => context.node.cannot_check("/etc/passwd", found),
            Err(cannot_check) => cannot_check,
        })?;
    for path in [probe.path.clone(), database(&probe.path)] {
        let Some(uid) = context.node.owner(&path)? else {
            continue;
        };
        let name = user_name(&users, uid);
        if name != wanted {
            let found = format!("it belongs to {name}");
            let expected = format!("it to belong to {wanted}");
            return Err(Outcome::failed(
                context.node.location(&path),
                found,
                expected,
            ));
        }
    }
    Ok(())
}

pub(super) fn user_name(passwd: &str, uid: u32) -> String {
    let number = uid.to_string();
    passwd
        .lines()
        .map(|line| line.split(':').collect::<Vec<_>>())
        .find(|fields| fields.get(2) == Some(&number.as_str()))
        .map_or(number.clone(), |fields| fields[0].to_owned())
}

fn database(dir: &str) -> String {
    format!("{}/member/snap/db", dir.trim_end_matches('/'))
}

/// The manifest must give the directory to etcd.
fn check_mounted(context: &ProbeContext<'_>, probe: &DataDirProbe) -> Result<()> {
    let data = manifest::etcd_data(&context.node)?;
    let Some(data_dir) = data.data_dir else {
        // Without the flag, the manifest is inconclusive and the IDs decide.
        return Ok(());
    };
    let here = probe.path.trim_end_matches('/');
    let mounted = data
        .host_path
        .as_deref()
        .map(|path| path.trim_end_matches('/'));
    let found = match mounted {
        Some(mounted) if mounted == here => return Ok(()),
        Some(mounted) => format!("etcd runs on {mounted}, which its manifest mounts at {data_dir}"),
        None => format!(
            "the manifest says --data-dir={data_dir}, but no hostPath volume is mounted at \
             {data_dir}: etcd keeps its data inside the container"
        ),
    };
    let expected = format!("etcd to run on {here}");
    Err(Outcome::failed(
        context.node.location(&probe.path),
        found,
        expected,
    ))
}
