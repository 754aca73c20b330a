//! The `history` probe.

use lab_format::{Cluster, Table};
use schemars::JsonSchema;
use serde::Deserialize;

use super::{data_dir, snapshot};
use crate::{
    keyspace::{Change, Keyspace},
    node::Entry,
    probe::{KUBE_SYSTEM, Probe, ProbeContext, Result, has_uid},
    verdict::Outcome,
};

/// Checks the order of events, using etcd's revisions.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct HistoryProbe {
    /// Paths of data directories or snapshots. One of them must show the order.
    #[serde(rename = "history")]
    #[schemars(length(min = 1), extend("x-rule" = "lab::path"))]
    within: Vec<String>,
    /// Events that must have happened in this order. Others may come in between.
    order: Vec<Event>,
}

/// An event in the history of the keyspace.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(extend("x-rule" = "lab::event", "x-example" = r#"{ create = "/registry/…" }"#))]
enum Event {
    /// This key was created.
    Create(String),
    /// This key was deleted.
    Delete(String),
    /// The snapshot at this path was taken.
    Snapshot(String),
}

impl Probe for HistoryProbe {
    const KEY: &str = "history";

    fn default_name(&self) -> String {
        "the steps were done in the right order".into()
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        cluster.require_history(table, Self::KEY);
        for path in &self.within {
            table.require_absolute(Self::KEY, path);
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let mut interest = vec![KUBE_SYSTEM.to_owned()];
        for event in &self.order {
            if let Event::Create(key) | Event::Delete(key) = event {
                interest.push(key.clone());
            }
        }
        let mut last = None;
        for path in &self.within {
            match check_database_file(context, self, path, &interest) {
                Ok(outcome) => return Ok(outcome),
                // A path that could not be checked takes precedence over failures at the others.
                Err(outcome) => match (&last, &outcome) {
                    (Some(Outcome::Error { .. }), _) => {}
                    _ => last = Some(outcome),
                },
            }
        }
        Err(last.unwrap_or_else(|| Outcome::error("history", "no path was given")))
    }
}

fn check_database_file(
    context: &ProbeContext<'_>,
    probe: &HistoryProbe,
    path: &str,
    interest: &[String],
) -> Result {
    let location = context.node.location(path);
    let expected = "the history of this cluster";
    let keyspace = match context.node.entry(path)? {
        Entry::Missing => {
            return Err(Outcome::failed(
                location,
                "no such file or directory",
                expected,
            ));
        }
        Entry::Other(_) => data_dir::read(&context.node, path, interest)?.keyspace,
        Entry::File(..) => snapshot::read(&context.node, path, interest)?,
    };
    let own = keyspace
        .value(KUBE_SYSTEM)
        .is_some_and(|stored| has_uid(stored, &context.baseline.kube_system_uid));
    if !own {
        return Err(Outcome::failed(
            location,
            "the keyspace of another cluster",
            expected,
        ));
    }
    let mut after = 0;
    for event in &probe.order {
        after = match event {
            Event::Create(key) => find(&keyspace, &location, key, Change::Created, after)?,
            Event::Delete(key) => find(&keyspace, &location, key, Change::Deleted, after)?,
            Event::Snapshot(file) => {
                let taken = snapshot::read(&context.node, file, &[])?.revision;
                if taken < after {
                    let found = format!("{file} was taken at revision {taken}");
                    let expected = format!("a snapshot taken after revision {after}");
                    return Err(Outcome::failed(location, found, expected));
                }
                taken
            }
        };
    }
    Ok(Outcome::passed(format!("the revisions of {path} show it")))
}

/// The revision after `after` at which `change` happened to `key`.
fn find(keyspace: &Keyspace, location: &str, key: &str, change: Change, after: i64) -> Result<i64> {
    let matching = |(_, what): &&(i64, Change)| *what == change;
    let changes = keyspace.changes(key);
    if let Some((at, _)) = changes.iter().filter(matching).find(|(at, _)| *at > after) {
        return Ok(*at);
    }
    let verb = if change == Change::Created {
        "created"
    } else {
        "deleted"
    };
    if keyspace.compacted > after {
        let reason = format!(
            "the history up to revision {} was compacted, so there is no way to tell whether \
             {key} was {verb}",
            keyspace.compacted
        );
        return Err(Outcome::error(location, reason));
    }
    let found = match changes.iter().rfind(matching) {
        Some((at, _)) => format!("{key} was {verb} at revision {at}"),
        None => format!("{key} was never {verb}"),
    };
    let expected = match after {
        0 => format!("{key} to be {verb}"),
        _ => format!("{key} to be {verb} after revision {after}"),
    };
    Err(Outcome::failed(location, found, expected))
}
