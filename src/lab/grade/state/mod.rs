//! Reads the snapshots that the crate `changes` compares.

mod files;
pub(crate) mod packages;

use std::{net::Ipv4Addr, time::Duration};

use changes::{Area, Entries, Section, Snapshot, Source, Stored};
use kube_api::storage;
use sandbox::{Exec, Sandbox};
use serde_json::{Value, json};

use crate::{
    live::{Found, Identity},
    node::Node,
    probe::ProbeContext,
    run::{self, CommandOutput},
    shell,
};

/// The time limit of the scripts, which print lines of the form `ITEM FIELD VALUE`.
const SCRIPT_SECONDS: u32 = 20;

/// Reads those of `sources` that only a program on the node can tell. The grader process can't start
/// one. The error says why the host could not start it either.
pub(crate) fn read_on_nodes(sandbox: &Sandbox, sources: &[Source]) -> Result<Snapshot, String> {
    let read = |source: &Source| {
        let script = match source.area {
            Area::Unit => include_str!("units.sh"),
            Area::Kernel => include_str!("kernel.sh"),
            Area::Key | Area::Member | Area::File | Area::Package => return None,
        };
        let script = shell::script(&Exec::bash(script), None);
        let entries = match run::on_node(sandbox, &source.node, script, SCRIPT_SECONDS) {
            CommandOutput::Exited {
                status: 0, stdout, ..
            } => Ok(parse_listing(&stdout)),
            CommandOutput::Exited { stderr: reason, .. } | CommandOutput::NotRun(reason) => {
                Err(reason)
            }
            CommandOutput::NotStarted(reason) => return Some(Err(reason)),
            CommandOutput::TimedOut(_) => Err("the node did not answer".into()),
        };
        let source = source.clone();
        Some(Ok(Section { source, entries }))
    };
    Result::from_iter(sources.iter().filter_map(read)).map(Snapshot)
}

fn parse_listing(text: &str) -> Entries {
    let mut entries = Entries::new();
    for line in text.lines() {
        if let [item, field, value] = Vec::from_iter(line.splitn(3, ' '))[..]
            && let Stored::Fields(fields) = entries
                .entry(item.into())
                .or_insert(Stored::Fields(json!({})))
        {
            fields[field] = value.into();
        }
    }
    entries
}

/// Adds the other `sources` to a snapshot from [`read_on_nodes`], unless it has them. It retries
/// for `wait` if etcd doesn't answer.
pub(crate) async fn complete(
    snapshot: &mut Snapshot,
    sources: &[Source],
    context: &ProbeContext<'_>,
    wait: Duration,
) {
    for source in sources {
        if snapshot.0.iter().any(|section| section.source == *source) {
            continue;
        }
        let (sandbox, name) = (context.node.sandbox, &source.node);
        let entries = match source.area {
            Area::Key => {
                context
                    .retry_budget
                    .retry(wait, async || keys(context).await)
                    .await
            }
            Area::Member => {
                context
                    .retry_budget
                    .retry(wait, async || members(context).await)
                    .await
            }
            Area::File => files::read(&Node { sandbox, name }, &source.root),
            Area::Package => packages::read(&Node { sandbox, name })
                .map_err(|_| "dpkg's status can't be read".into()),
            Area::Unit | Area::Kernel => continue,
        };
        let source = source.clone();
        snapshot.0.push(Section { source, entries });
    }
}

/// The member that stands for etcd: the most advanced one of those that have a leader, if any has.
async fn best_member(context: &ProbeContext<'_>) -> Result<(Ipv4Addr, Identity), String> {
    let mut answers = Vec::new();
    for (name, address) in context.addresses {
        let is_up = context
            .node
            .sandbox
            .boot(name)
            .is_ok_and(|boot| boot.is_some());
        // A learner could start an etcd with the original data on a worker.
        if is_up
            && !name.starts_with("node")
            && let Ok(identity) = context.etcd.identity(*address).await
        {
            answers.push((*address, identity));
        }
    }
    let best = answers
        .into_iter()
        .max_by_key(|(_, one)| (one.leader != 0, one.members.len(), one.revision));
    best.ok_or_else(|| "no member of etcd answers".to_owned())
}

async fn members(context: &ProbeContext<'_>) -> Result<Entries, String> {
    let (_, identity) = best_member(context).await?;
    let entries = identity.members.into_iter().map(|member| {
        let fields = json!({"peer_urls": member.peer_ur_ls, "learner": member.is_learner});
        // A member has no name until it has started.
        let name = Some(member.name).filter(|name| !name.is_empty());
        (
            name.unwrap_or_else(|| format!("{:x}", member.id)),
            Stored::Fields(fields),
        )
    });
    Ok(entries.collect())
}

async fn keys(context: &ProbeContext<'_>) -> Result<Entries, String> {
    let (address, _) = best_member(context).await?;
    let (substitutes, mut entries) = (&context.api.substitutes, Entries::new());
    let mut api_answers = true;
    for pair in context.etcd.local_keyspace(address).await? {
        let key = pair.key.escape_ascii().to_string();
        let object = if key.starts_with("/registry/events/") {
            continue;
        } else if pair.value.starts_with(b"k8s:enc:") && api_answers {
            let found = decrypted(context, &key).await;
            api_answers = found.is_ok() || context.api.ready().await.is_ok();
            found.ok().flatten()
        } else if !substitutes.0.is_empty() {
            storage::decode(&pair.value)
                .filter(|one| substitutes.0.contains_key(kube_api::object::uid(one)))
        } else {
            None
        };
        let stored = match object {
            Some(object) => substitutes.apply(object).map(Stored::Fields),
            None => Some(Stored::bytes(&pair.value)),
        };
        entries.extend(stored.map(|stored| (key, stored)));
    }
    Ok(entries)
}

/// The object at `key` from the API server, which has the encryption keys. `None` for a custom kind.
async fn decrypted(context: &ProbeContext<'_>, key: &str) -> Result<Option<Value>, String> {
    let item = Source::keyspace().item(key);
    let path = item
        .object()
        .and_then(|one| Some(one.builtin?.path(one.namespace, one.name)));
    let Some(path) = path else { return Ok(None) };
    Ok(match context.api.get(&path).await? {
        Found::Object(object) => Some(*object),
        Found::Missing => None,
    })
}
