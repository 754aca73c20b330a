//! The CRC32C hashes used to compare databases (`mvcc/hash.go`, `mvcc/backend/backend.go`).

use crate::revision::Rev;
use crate::revision_set::RevisionSet;
use crate::{Result, bucket};

/// The result of [`crate::Store::hash_kv`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KvHash {
    /// CRC32C over the revisions.
    pub hash: u32,
    /// The compaction that the hash takes into account; -1 for none.
    pub compact_revision: i64,
    /// The newest revision that is hashed.
    pub revision: i64,
}

/// Hashes revisions of the bucket `key` between a compaction and a revision.
pub(crate) struct KvHasher {
    crc: u32,
    compacted: i64,
    upto: i64,
}

impl KvHasher {
    pub(crate) fn new(compacted: i64, upto: i64) -> KvHasher {
        KvHasher {
            crc: crc32c::crc32c(bucket::KEY),
            compacted,
            upto,
        }
    }

    /// Hashes one record. `keep` lists the revisions that survive the compaction, since the others
    /// may not have been deleted yet.
    pub(crate) fn add(&mut self, rev: Rev, tombstone: bool, value: &[u8], keep: &RevisionSet) {
        if rev.main > self.upto {
            return;
        }
        if rev.main <= self.compacted && !keep.is_empty() && !keep.contains(rev) {
            return;
        }
        // Older versions drop a tombstone at the compaction's revision, newer ones keep it, so it
        // is never hashed.
        if rev.main == self.compacted && tombstone {
            return;
        }
        self.crc = match tombstone {
            true => crc32c::crc32c_append(self.crc, &rev.tombstone_key()),
            false => crc32c::crc32c_append(self.crc, &rev.put_key()),
        };
        self.crc = crc32c::crc32c_append(self.crc, value);
    }

    pub(crate) fn finish(&self) -> KvHash {
        KvHash {
            hash: self.crc,
            compact_revision: self.compacted,
            revision: self.upto,
        }
    }
}

/// CRC32C over the names, keys and values of all buckets. `skip_index` excludes the consistent
/// index and term, as `Maintenance.Hash` does; `etcdutl snapshot status` includes them.
pub fn hash_db(db: &bolt::ReadTx, skip_index: bool) -> Result<u32> {
    let mut crc = 0;
    for name in db.root_buckets()? {
        crc = crc32c::crc32c_append(crc, &name);
        let Some(bucket) = db.bucket(&name)? else {
            continue;
        };
        bucket.for_each(|key, value| {
            let position = &name[..] == bucket::META
                && (&key[..] == bucket::TERM
                    || &key[..] == bucket::CONSISTENT_INDEX
                    || (&key[..] == bucket::STORAGE_VERSION && etcd_version::since_3_6()));
            if !(skip_index && position) {
                crc = crc32c::crc32c_append(crc, &key);
                crc = crc32c::crc32c_append(crc, &value.unwrap_or_default());
            }
            Ok(())
        })?;
    }
    Ok(crc)
}
