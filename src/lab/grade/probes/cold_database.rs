//! The `cold_database` probe.

use lab_format::{Cluster, Table, kube_names::require_etcd_keys};
use schemars::JsonSchema;
use serde::Deserialize;

use super::data_dir;
use crate::{
    keyspace,
    node::Entry,
    probe::{KUBE_SYSTEM, Probe, ProbeContext, Result, check_keys, has_uid},
    verdict::Outcome,
};

const EXPECTED: &str = "the database of a stopped member (member/snap/db)";

/// Checks that a file is a copy of a stopped member's database. A snapshot doesn't count.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct ColdDatabaseProbe {
    /// The path of the copy.
    #[serde(rename = "cold_database")]
    path: String,
    /// The data directory it was copied from, which must contain nothing newer.
    of: String,
    /// Keys that it must contain.
    #[serde(default)]
    holds: Vec<String>,
}

impl Probe for ColdDatabaseProbe {
    const KEY: &str = "cold_database";

    fn default_name(&self) -> String {
        format!("{} is the database of a stopped member", self.path)
    }

    fn validate(&self, table: &Table<'_>, _: Cluster) {
        table.require_absolute(Self::KEY, &self.path);
        table.require_absolute("of", &self.of);
        require_etcd_keys(table, "holds", &self.holds);
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let location = context.node.location(&self.path);
        let failed = |found: String| Outcome::failed(&location, found, EXPECTED);
        if context.node.is_link(&self.path) {
            return Err(failed("a symbolic link".into()));
        }
        let (file, length) = match context.node.entry(&self.path)? {
            Entry::Missing => return Err(failed("no such file".into())),
            Entry::Other(what) => return Err(failed(what.to_owned())),
            Entry::File(_, metadata) if metadata.len() == 0 => {
                return Err(failed("an empty file".into()));
            }
            Entry::File(file, metadata) => (file, metadata.len()),
        };
        // Pages fill whole sectors; `snapshot save` writes a hash of 32 bytes behind them.
        if length % 512 == 32 {
            return Err(failed(
                "a snapshot of a running member (it ends with a checksum), not a database file"
                    .into(),
            ));
        }
        let db = keyspace::open(file).map_err(|error| {
            failed(format!(
                "{length} bytes that are not an etcd database ({error})"
            ))
        })?;
        let tx = db.begin_read().map_err(|error| failed(error.to_string()))?;
        if let Some(first) = bolt::check(&tx).first() {
            let found = format!("a database with inconsistent pages: {first}");
            return Err(failed(found));
        }
        let mut interest = self.holds.clone();
        interest.push(KUBE_SYSTEM.to_owned());
        let copy = keyspace::read(&tx, &interest).map_err(failed)?;
        let own = copy
            .value(KUBE_SYSTEM)
            .is_some_and(|stored| has_uid(stored, &context.baseline.kube_system_uid));
        if !own {
            return Err(failed("a database from another cluster".into()));
        }
        check_keys(&location, &copy, &self.holds, &[])?;
        let member = data_dir::read(&context.node, &self.of, &[])?;
        if copy.revision < member.keyspace.revision {
            let found = "the copy is older than the member's data";
            let expected = "a copy taken after the member had shut down cleanly";
            return Err(Outcome::failed(location, found, expected));
        }
        Ok(Outcome::passed("a complete database"))
    }
}
