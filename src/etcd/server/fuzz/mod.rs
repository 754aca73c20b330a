//! Fuzz targets. Each takes arbitrary bytes, must not panic or hang, and returns whether the input
//! got through to its last stage. `cargo test` runs them on mutations of `tests/fuzz/corpus`, and
//! `tests/fuzz` hands them to cargo-fuzz.

mod peer;
#[cfg(test)]
mod tests;

use std::fs;

use prost::Message as _;
use wire::walpb;

pub use peer::{peer, raft};

/// A database file: checks it, loads it as a member does, and writes to it.
pub fn bolt(input: &[u8]) -> bool {
    let file = tempfile::NamedTempFile::new().expect("a file");
    fs::write(&file, input).expect("a writable file");
    let run = || -> mvcc::Result<()> {
        let options = bolt::Options {
            sync: false,
            initial_map_bytes: 0,
            ..bolt::Options::default()
        };
        let db = bolt::Db::open(file.path(), options)?;
        db.check()?;
        let store = mvcc::Store::open(db.clone(), mvcc::Config::default())?;
        store.hash()?;
        store.hash_kv(0)?;
        while store.compact_step()? {}
        let mut tx = db.begin_write()?;
        tx.put(b"meta", b"large", &[7; 9000])?;
        tx.delete_bucket(b"key")?;
        Ok(tx.commit()?)
    };
    run().is_ok()
}

/// A WAL segment: audits, repairs and opens it. It is tried again with correct checksums, which
/// would otherwise stop every change to a record.
pub fn wal(input: &[u8]) -> bool {
    let open = |segment: &[u8]| {
        let dir = tempfile::tempdir().expect("a directory");
        let dir = dir.path();
        fs::write(dir.join("0000000000000000-0000000000000000.wal"), segment).expect("a file");
        let _ = wal::audit(dir);
        let from = wal::valid_snapshot_entries(dir)
            .unwrap_or_default()
            .pop()
            .unwrap_or_default();
        let _ = wal::verify(dir, &from);
        let _ = wal::read_all(dir, &walpb::Snapshot::default());
        let options = wal::Options {
            sync: false,
            segment_bytes: 1 << 16,
        };
        wal::Wal::open_repairing(dir, &from, options).is_ok()
    };
    let (mut resealed, mut crc) = (Vec::new(), 0);
    for mut record in wal::records(input)
        .into_iter()
        .flat_map(|at| walpb::Record::decode(&input[at]))
    {
        crc = crc32c::crc32c_append(crc, record.data());
        record.crc = crc;
        resealed.extend((record.encoded_len() as u64).to_le_bytes());
        resealed.extend(record.encode_to_vec());
    }
    open(input);
    open(&resealed)
}
