//! Reads etcd's keyspace directly from a database file.

use std::{collections::BTreeMap, fs::File, io, os::unix::fs::FileExt, sync::Arc};

use bolt::{Db, Disk, Options, ReadTx};
use bytes::Bytes;
use prost::Message;
use wire::mvccpb::KeyValue;

/// A read-only file. It takes no lock, so that the grader never blocks a running member.
struct ReadOnly(File);

impl Disk for ReadOnly {
    fn read_at(&self, buf: &mut [u8], offset: u64) -> io::Result<()> {
        self.0.read_exact_at(buf, offset)
    }
    fn write_at(&self, _: &[u8], _: u64) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }
    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }
    fn len(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }
    fn set_len(&self, _: u64) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }
}

/// What happened to a key at a revision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Change {
    Created,
    Updated,
    Deleted,
}

/// The keyspace of a database file, limited to the keys of interest.
#[derive(Debug, Default)]
pub(crate) struct Keyspace {
    /// The newest main revision; 1 for an empty keyspace.
    pub revision: i64,
    /// The revision of the last compaction; 0 if there was none.
    pub compacted: i64,
    /// The last raft index applied to the database.
    pub consistent_index: u64,
    changes: BTreeMap<Bytes, Vec<(i64, Change)>>,
    values: BTreeMap<Bytes, Bytes>,
}

impl Keyspace {
    /// The current value of a key of interest; `None` if it doesn't exist.
    pub(crate) fn value(&self, key: &str) -> Option<&Bytes> {
        let is_deleted = matches!(self.changes(key).last(), Some((_, Change::Deleted)));
        self.last_value(key).filter(|_| !is_deleted)
    }

    /// The last value of a key of interest, even if the key has been deleted since.
    pub(crate) fn last_value(&self, key: &str) -> Option<&Bytes> {
        self.values.get(key.as_bytes())
    }

    /// The changes of a key of interest, oldest first.
    pub(crate) fn changes(&self, key: &str) -> &[(i64, Change)] {
        self.changes.get(key.as_bytes()).map_or(&[], Vec::as_slice)
    }
}

/// Opens a database file for reading.
///
/// # Errors
/// It is not a valid bbolt file.
pub(crate) fn open(file: File) -> bolt::Result<Db> {
    let options = Options {
        read_only: true,
        ..Options::default()
    };
    Db::open_with(Arc::new(ReadOnly(file)), options)
}

/// Reads the keyspace and the changes of `interest`, in one pass and in memory that
/// depends on the keys of interest alone. One that ends with `*` stands for all with that prefix.
///
/// # Errors
/// A page can't be read, or a record is invalid.
pub(crate) fn read(tx: &ReadTx, interest: &[String]) -> Result<Keyspace, String> {
    let mut keyspace = Keyspace {
        revision: 1,
        ..Keyspace::default()
    };
    if let Some(meta) = tx.bucket(b"meta").map_err(|error| error.to_string())? {
        let number = |name: &[u8]| -> Result<Option<Bytes>, String> {
            meta.get(name).map_err(|error| error.to_string())
        };
        if let Some(bytes) = number(b"consistent_index")? {
            keyspace.consistent_index = big_endian(&bytes).unwrap_or(0);
        }
        if let Some(bytes) = number(b"finishedCompactRev")? {
            keyspace.compacted = big_endian(&bytes).unwrap_or(0) as i64;
        }
    }
    let Some(bucket) = tx.bucket(b"key").map_err(|error| error.to_string())? else {
        return Err("it has no bucket `key`, so it is not an etcd database".into());
    };
    let mut cursor = bucket.cursor();
    let mut pair = cursor.first().map_err(|error| error.to_string())?;
    while let Some((revision, value)) = pair {
        keyspace.add(&revision, &value.unwrap_or_default(), interest)?;
        pair = cursor.next().map_err(|error| error.to_string())?;
    }
    Ok(keyspace)
}

fn big_endian(bytes: &[u8]) -> Option<u64> {
    Some(u64::from_be_bytes(bytes.get(..8)?.try_into().ok()?))
}

impl Keyspace {
    /// Adds one record: 8 bytes main revision, `_`, 8 bytes sub revision, `t` for a
    /// tombstone (etcd 3.5 `server/mvcc/revision.go`, `kvstore.go`).
    fn add(&mut self, revision: &[u8], value: &[u8], interest: &[String]) -> Result<(), String> {
        let main = big_endian(revision).filter(|_| matches!(revision.len(), 17 | 18));
        let Some(main) = main else {
            return Err(format!(
                "a key of {} bytes in bucket `key` is not a revision",
                revision.len()
            ));
        };
        let main = main as i64;
        self.revision = self.revision.max(main);
        let record = KeyValue::decode(value)
            .map_err(|error| format!("the record of revision {main} can't be decoded: {error}"))?;
        let covers = |key: &&String| match key.strip_suffix('*') {
            Some(prefix) => record.key.starts_with(prefix.as_bytes()),
            None => key.as_bytes() == &record.key[..],
        };
        let Some(key) = interest.iter().find(covers).cloned().map(Bytes::from) else {
            return Ok(());
        };
        let change = match revision.get(17) {
            Some(b't') => Change::Deleted,
            _ if record.version == 1 => Change::Created,
            _ => Change::Updated,
        };
        self.changes
            .entry(key.clone())
            .or_default()
            .push((main, change));
        if change != Change::Deleted {
            self.values.insert(key, record.value);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deleted_key_keeps_its_last_value() {
        let mut keyspace = Keyspace::default();
        for (main, mark, written, current, last) in [
            (2_u64, "", "a", Some("a"), "a"),
            (3, "", "b", Some("b"), "b"),
            (4, "t", "", None, "b"),
            (5, "", "c", Some("c"), "c"),
        ] {
            let revision = [&main.to_be_bytes()[..], b"_", &[0; 8], mark.as_bytes()].concat();
            let record = KeyValue {
                key: "key".into(),
                value: written.into(),
                ..KeyValue::default()
            };
            let added = keyspace.add(&revision, &record.encode_to_vec(), &["key".into()]);
            assert_eq!(added, Ok(()));
            assert_eq!(keyspace.value("key"), current.map(Bytes::from).as_ref());
            assert_eq!(keyspace.last_value("key"), Some(&Bytes::from(last)));
        }
    }
}
