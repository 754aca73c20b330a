//! `snapshot status`: summarises a snapshot or database file.

use std::collections::HashSet;
use std::fs;
use std::path::Path;

use bolt::{Db, Options, Visited};
use prost::Message as _;
use wire::mvccpb::KeyValue;

use super::error::SnapshotError;
use crate::exit::{Exit, code};
use crate::json::Object;
use crate::print::Format;
use crate::table;
use go::humanize;

/// A summary of a snapshot.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Status {
    /// CRC-32C over all names, keys and values.
    pub hash: u32,
    /// The latest revision; 0 in an empty keyspace.
    pub revision: i64,
    /// Keys of all buckets together: every revision counts, and so do leases,
    /// members and the rest. Since 3.6, only the keys that exist at the latest revision.
    pub keys: u64,
    /// The database size, including free pages but not the trailing hash.
    pub bytes: u64,
    /// The storage version; empty for a file of 3.5.
    pub version: String,
}

impl Status {
    /// The text to print.
    pub(crate) fn show(&self, format: Format) -> Result<String, Exit> {
        let columns = if etcd_version::since_3_6() { 5 } else { 4 };
        let row = &[
            format!("{:x}", self.hash),
            self.revision.to_string(),
            self.keys.to_string(),
            humanize::bytes(self.bytes),
            self.version.clone(),
        ][..columns];
        let version = row.get(4);
        Ok(match format {
            Format::Simple => format!("{}\n", row.join(", ")),
            Format::Fields => format!(
                "\"Hash\" : {}\n\"Revision\" : {}\n\"Keys\" : {}\n\"Size\" : {}\n{}",
                self.hash,
                self.revision,
                self.keys,
                self.bytes,
                version.map_or_else(String::new, |version| format!("\"Version\" : {version}\n"))
            ),
            Format::Json => {
                let object = Object::default()
                    .plain("hash", self.hash)
                    .plain("revision", self.revision)
                    .plain("totalKey", self.keys)
                    .plain("totalSize", self.bytes)
                    .option("version", version, |version| crate::json::string(version));
                format!("{}\n", object.end())
            }
            Format::Table => table::render(
                &["hash", "revision", "total keys", "total size", "version"][..columns],
                &[row.to_vec()],
            ),
            Format::Protobuf => {
                return Err(Exit::new(
                    code::BAD_FEATURE,
                    "protobuf not supported as output format",
                ));
            }
        })
    }
}

/// Opens the file, checks every page of it, and reads it to the end.
pub(crate) fn status(file: &Path) -> Result<Status, SnapshotError> {
    let length = fs::metadata(file)
        .map_err(|error| SnapshotError::file("stat", file, error))?
        .len();
    if length == 0 {
        return Err(SnapshotError::Empty(file.to_owned()));
    }
    fs::File::open(file).map_err(|error| SnapshotError::file("open", file, error))?;
    let db = Db::open(
        file,
        Options {
            read_only: true,
            ..Options::default()
        },
    )
    .map_err(SnapshotError::database)?;
    let tx = db.begin_read().map_err(SnapshotError::database)?;
    let mut status = Status {
        hash: 0,
        revision: 0,
        keys: 0,
        bytes: tx.size_bytes(),
        version: String::new(),
    };
    let (mut is_keyspace, mut is_meta) = (false, false);
    let mut live = etcd_version::since_3_6().then(HashSet::new);
    let findings = bolt::check_each(&tx, &mut |passed| match passed {
        Visited::Bucket(name) => {
            status.hash = crc32c::crc32c_append(status.hash, name);
            is_keyspace = name == b"key";
            is_meta = name == b"meta";
        }
        Visited::Pair(key, value) => {
            status.hash = crc32c::crc32c_append(status.hash, key);
            status.hash = crc32c::crc32c_append(status.hash, value.unwrap_or_default());
            if is_keyspace && let Some(main) = main_revision(key) {
                status.revision = main;
                if let Some(live) = &mut live {
                    track(live, key, value.unwrap_or_default());
                }
            }
            if is_meta && key == b"storageVersion" {
                status.version = String::from_utf8_lossy(value.unwrap_or_default()).into_owned();
            }
            status.keys += 1;
        }
    });
    if !findings.is_empty() {
        let findings = findings.iter().map(ToString::to_string).collect();
        return Err(SnapshotError::Damaged(findings));
    }
    status.keys = live.map_or(status.keys, |live| live.len() as u64);
    Ok(status)
}

/// Applies a record of the bucket `key` to the set of existing keys.
fn track(live: &mut HashSet<bytes::Bytes>, revision: &[u8], record: &[u8]) {
    let Ok(KeyValue { key, .. }) = KeyValue::decode(record) else {
        return;
    };
    match revision.get(17) {
        Some(b't') => live.remove(&key),
        _ => live.insert(key),
    };
}

/// The main revision that a key of the bucket `key` begins with.
pub(crate) fn main_revision(key: &[u8]) -> Option<i64> {
    Some(i64::from_be_bytes(*key.first_chunk()?))
}
