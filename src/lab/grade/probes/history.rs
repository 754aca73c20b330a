//! The `history` probe.

use lab_format::{Cluster, Table};
use schemars::JsonSchema;
use serde::Deserialize;

use super::{data_dir, field::Fields, snapshot};
use crate::{
    keyspace::{Change, Keyspace},
    messages::stored_at,
    node::Entry,
    probe::{KUBE_SYSTEM, Probe, ProbeContext, Result, has_uid},
    verdict::Outcome,
};

/// Checks the order of events, using etcd's revisions. `field`, `fields` and `image` are about the
/// object of the first `create`, as it was last stored in the first path that shows the order.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct HistoryProbe {
    /// Paths of data directories or snapshots. One of them must show the order.
    #[serde(rename = "history")]
    #[schemars(length(min = 1), extend("x-rule" = "lab::path"))]
    within: Vec<String>,
    /// Events that must have happened in this order. Others may come in between.
    order: Vec<Event>,
    #[serde(flatten)]
    fields: Fields,
}

impl HistoryProbe {
    /// The key that the fields are about.
    fn created(&self) -> Option<&str> {
        self.order.iter().find_map(|event| match event {
            Event::Create(key) => Some(key.as_str()),
            _ => None,
        })
    }

    fn check_fields(&self, location: &str, keyspace: &Keyspace) -> Result {
        let Some(key) = self.created().filter(|_| !self.fields.is_empty()) else {
            return Ok(Outcome::passed(""));
        };
        let stored = keyspace.last_value(key);
        let Some(object) = stored.and_then(|stored| kube_api::storage::decode(stored)) else {
            let reason = format!(
                "{} is stored neither as protobuf nor as JSON",
                stored_at(key)
            );
            return Err(Outcome::error(location, reason));
        };
        let location = format!("{} in {location}", stored_at(key));
        self.fields
            .check(&location, &object, "")
            .map(Outcome::passed)
    }
}

/// An event in the history of the keyspace.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(extend("x-rule" = "lab::event", "x-example" = r#"{ create = "/registry/…" }"#))]
enum Event {
    /// This key was created. A final `*` stands for any rest.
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
        self.fields.validate(table, "");
        if !self.fields.is_empty() && self.created().is_none() {
            let message = "there is no object whose fields could be checked";
            table.error("order", "lab::event", message, "expected a `create`");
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
                Ok(keyspace) => return self.check_fields(&context.node.location(path), &keyspace),
                // A path that could not be checked takes precedence over failures at the others.
                Err(outcome) => match (&last, &outcome) {
                    (Some(Outcome::Error { .. }), _) => {}
                    _ => last = Some(outcome),
                },
            }
        }
        Err(last.unwrap_or_else(|| Outcome::grader_error("history", "no path was given")))
    }
}

/// The keyspace at `path`, if it shows the order.
fn check_database_file(
    context: &ProbeContext<'_>,
    probe: &HistoryProbe,
    path: &str,
    interest: &[String],
) -> Result<Keyspace> {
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
    let (mut after, mut previous) = (0, String::new());
    for event in &probe.order {
        let find = |key: &str, change| find(&keyspace, &location, key, change, after, &previous);
        (after, previous) = match event {
            Event::Create(key) => (
                find(key, Change::Created)?,
                format!(" after {} was created", stored_at(key)),
            ),
            Event::Delete(key) => (
                find(key, Change::Deleted)?,
                format!(" after {} was deleted", stored_at(key)),
            ),
            Event::Snapshot(file) => {
                let taken = snapshot::read(&context.node, file, &[])?.revision;
                if taken < after {
                    let found = format!("{file} was taken too early");
                    let expected = format!("a snapshot taken{previous}");
                    return Err(Outcome::failed(location, found, expected));
                }
                (taken, " after the snapshot".to_owned())
            }
        };
    }
    Ok(keyspace)
}

/// The revision after `after` at which `change` happened to `key`. `previous` says `after` in words.
fn find(
    keyspace: &Keyspace,
    location: &str,
    key: &str,
    change: Change,
    after: i64,
    previous: &str,
) -> Result<i64> {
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
    let object = stored_at(key);
    if keyspace.compacted > after {
        let reason = format!(
            "etcd's history was compacted, so there is no way to tell whether {object} was {verb}"
        );
        return Err(Outcome::error(location, reason));
    }
    let found = match changes.iter().rfind(matching) {
        Some(_) => format!("{object} was {verb} too early"),
        None => format!("{object} was never {verb}"),
    };
    let expected = format!("{object} to be {verb}{previous}");
    Err(Outcome::failed(location, found, expected))
}
