//! The write transaction.

use std::sync::Arc;

use bytes::{BufMut, Bytes, BytesMut};

use crate::cursor::{Cursor, Tree};
use crate::db::commit::commit;
use crate::db::open_bucket::{Base, OpenBucket, Run};
use crate::db::read::{Bucket, not_found};
use crate::db::{Inner, Writer};
use crate::format::Meta;
use crate::node::LeafItem;
use crate::{Error, MAX_KEY_BYTES, MAX_VALUE_BYTES, Result};

/// Keys and values of a batch share allocations of this size.
const ARENA_BYTES: usize = 64 << 10;

/// The write transaction: sees its own writes, and nobody else sees them
/// before [`WriteTx::commit`]. Dropping it rolls back.
///
/// Its methods take top-level bucket names. Use [`WriteTx::bucket_mut`] for nested buckets.
pub struct WriteTx {
    inner: Arc<Inner>,
    /// Taken when the transaction ends.
    writer: Option<Box<Writer>>,
    /// The commit that this one follows.
    base: Meta,
    root: OpenBucket,
    arena: BytesMut,
    /// Pages of deleted buckets.
    freed: Vec<Run>,
}

impl WriteTx {
    pub(crate) fn new(inner: Arc<Inner>, writer: Box<Writer>, base: Meta) -> WriteTx {
        WriteTx {
            inner,
            writer: Some(writer),
            root: OpenBucket::at(base.root),
            base,
            arena: BytesMut::new(),
            freed: Vec::new(),
        }
    }

    fn base(&self) -> Base<'_> {
        Base {
            pager: &self.inner.pager,
            high: self.base.high_water,
        }
    }

    fn top(&mut self) -> BucketMut<'_> {
        BucketMut {
            base: Base {
                pager: &self.inner.pager,
                high: self.base.high_water,
            },
            open: &mut self.root,
            arena: &mut self.arena,
            freed: &mut self.freed,
        }
    }

    /// A read view of a bucket, including uncommitted changes.
    fn view(&self, name: &[u8]) -> Result<(Tree<'_>, u64)> {
        let base = self.base();
        if let Some(open) = self.root.opened(name) {
            return Ok((open.tree(base), open.header.sequence));
        }
        match self.root.tree(base).get(name)? {
            Some((value, true)) => {
                let bucket = Bucket::open(base.pager, base.high, &value, self.base.root.root)?;
                Ok((bucket.tree, bucket.header.sequence))
            }
            _ => Err(not_found(name)),
        }
    }

    /// The transaction ID that the commit will have.
    pub fn id(&self) -> u64 {
        self.base.txid + 1
    }

    /// Bytes up to the high water mark, before this transaction is written.
    pub fn size_bytes(&self) -> u64 {
        self.base.high_water * self.inner.pager.page_size as u64
    }

    /// Creates a top-level bucket. Fails if it already exists.
    pub fn create_bucket(&mut self, name: &[u8]) -> Result<()> {
        self.top().create_bucket(name)
    }

    /// Creates a top-level bucket if it is missing. Returns true if it was created.
    pub fn create_bucket_if_missing(&mut self, name: &[u8]) -> Result<bool> {
        self.top().create_bucket_if_missing(name)
    }

    /// Deletes a top-level bucket and its contents.
    pub fn delete_bucket(&mut self, name: &[u8]) -> Result<()> {
        self.top().delete_bucket(name)
    }

    /// Sets a key in a top-level bucket.
    pub fn put(&mut self, bucket: &[u8], key: &[u8], value: &[u8]) -> Result<()> {
        self.top().into_bucket(bucket)?.put(key, value)
    }

    /// Deletes a key from a top-level bucket. Returns true if it existed.
    pub fn delete(&mut self, bucket: &[u8], key: &[u8]) -> Result<bool> {
        self.top().into_bucket(bucket)?.delete(key)
    }

    /// The value of a key, including uncommitted writes; `None` if there is none or if it is a
    /// nested bucket.
    pub fn get(&self, bucket: &[u8], key: &[u8]) -> Result<Option<Bytes>> {
        Ok(match self.view(bucket)?.0.get(key)? {
            Some((value, false)) => Some(value),
            _ => None,
        })
    }

    /// A cursor over a top-level bucket, including uncommitted writes.
    pub fn cursor(&self, bucket: &[u8]) -> Result<Cursor<'_>> {
        Ok(Cursor::new(self.view(bucket)?.0))
    }

    /// Whether a top-level bucket exists.
    pub fn has_bucket(&self, name: &[u8]) -> Result<bool> {
        Ok(matches!(
            self.root.tree(self.base()).get(name)?,
            Some((_, true))
        ))
    }

    /// The names of the top-level buckets, sorted.
    pub fn root_buckets(&self) -> Result<Vec<Bytes>> {
        let mut cursor = Cursor::new(self.root.tree(self.base()));
        let mut names = Vec::new();
        while let Some((name, value)) = cursor.next()? {
            if value.is_none() {
                names.push(name);
            }
        }
        Ok(names)
    }

    /// Sets a bucket's fill factor for page splits in this transaction: 0.1 to 1.0, default 0.5.
    /// etcd uses 0.9 for append-only buckets.
    pub fn set_fill_percent(&mut self, bucket: &[u8], fill: f64) -> Result<()> {
        self.top().into_bucket(bucket)?.set_fill_percent(fill);
        Ok(())
    }

    /// A top-level bucket's sequence number.
    pub fn sequence(&self, bucket: &[u8]) -> Result<u64> {
        Ok(self.view(bucket)?.1)
    }

    /// Sets a top-level bucket's sequence number.
    pub fn set_sequence(&mut self, bucket: &[u8], value: u64) -> Result<()> {
        self.top().into_bucket(bucket)?.set_sequence(value)
    }

    /// Increments a top-level bucket's sequence number and returns the new value.
    pub fn next_sequence(&mut self, bucket: &[u8]) -> Result<u64> {
        self.top().into_bucket(bucket)?.next_sequence()
    }

    /// Opens the bucket at `path`. An empty path is the root bucket.
    pub fn bucket_mut(&mut self, path: &[&[u8]]) -> Result<BucketMut<'_>> {
        let mut bucket = self.top();
        for name in path {
            bucket = bucket.into_bucket(name)?;
        }
        Ok(bucket)
    }

    /// Writes everything: data pages, a sync, the meta page, another sync.
    /// When it returns, the commit is durable (unless `sync` is off) and new
    /// snapshots show it.
    ///
    /// On error, the transaction is rolled back. If a sync or the meta page write failed, the
    /// disk's state is unknown, and writes fail with [`Error::Poisoned`] until the database is
    /// reopened.
    pub fn commit(mut self) -> Result<()> {
        // Only drop takes the writer.
        let Some(writer) = &mut self.writer else {
            return Ok(());
        };
        let freed = std::mem::take(&mut self.freed);
        commit(&self.inner, writer, &self.base, &mut self.root, freed)
    }

    /// Discards the transaction's changes.
    pub fn rollback(self) {}
}

impl Drop for WriteTx {
    fn drop(&mut self) {
        if let Some(mut writer) = self.writer.take() {
            // A commit may have been interrupted.
            writer.poisoned |= std::thread::panicking();
            self.inner.end_write(writer);
        }
    }
}

/// A bucket being written, at any depth.
pub struct BucketMut<'tx> {
    base: Base<'tx>,
    open: &'tx mut OpenBucket,
    arena: &'tx mut BytesMut,
    freed: &'tx mut Vec<Run>,
}

impl<'tx> BucketMut<'tx> {
    /// Opens a nested bucket.
    pub fn into_bucket(self, name: &[u8]) -> Result<BucketMut<'tx>> {
        Ok(BucketMut {
            base: self.base,
            open: self.open.child(self.base, name)?,
            arena: self.arena,
            freed: self.freed,
        })
    }

    /// Creates a nested bucket. Fails if it already exists.
    pub fn create_bucket(&mut self, name: &[u8]) -> Result<()> {
        self.open.create(self.base, name)
    }

    /// Creates a nested bucket if it is missing. Returns true if it was created.
    pub fn create_bucket_if_missing(&mut self, name: &[u8]) -> Result<bool> {
        match self.create_bucket(name) {
            Ok(()) => Ok(true),
            Err(Error::BucketExists { .. }) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Deletes a nested bucket and its contents.
    pub fn delete_bucket(&mut self, name: &[u8]) -> Result<()> {
        self.open.delete_bucket(self.base, name, self.freed)
    }

    /// Sets a key.
    pub fn put(&mut self, key: &[u8], value: &[u8]) -> Result<()> {
        if key.is_empty() {
            return Err(Error::KeyRequired);
        }
        if key.len() > MAX_KEY_BYTES {
            return Err(Error::KeyTooLarge { len: key.len() });
        }
        if value.len() > MAX_VALUE_BYTES {
            return Err(Error::ValueTooLarge { len: value.len() });
        }
        let item = LeafItem {
            key: self.keep(key),
            value: self.keep(value),
            flags: 0,
        };
        self.open.put(self.base, item)
    }

    /// Copies bytes into memory that the transaction owns.
    fn keep(&mut self, bytes: &[u8]) -> Bytes {
        if bytes.len() > ARENA_BYTES / 4 {
            return Bytes::copy_from_slice(bytes);
        }
        if self.arena.capacity() < bytes.len() {
            *self.arena = BytesMut::with_capacity(ARENA_BYTES);
        }
        self.arena.put_slice(bytes);
        self.arena.split().freeze()
    }

    /// Deletes a key. Returns true if it existed.
    pub fn delete(&mut self, key: &[u8]) -> Result<bool> {
        self.open.delete(self.base, key)
    }

    /// The value of a key, including uncommitted writes; `None` if there is none or if it is a
    /// bucket.
    pub fn get(&self, key: &[u8]) -> Result<Option<Bytes>> {
        Ok(match self.open.tree(self.base).get(key)? {
            Some((value, false)) => Some(value),
            _ => None,
        })
    }

    /// A cursor that sees uncommitted writes.
    pub fn cursor(&self) -> Cursor<'_> {
        Cursor::new(self.open.tree(self.base))
    }

    /// Sets the fill factor for page splits, from 0.1 to 1.0.
    pub fn set_fill_percent(&mut self, fill: f64) {
        self.open.fill = fill;
    }

    /// The bucket's sequence number.
    pub fn sequence(&self) -> u64 {
        self.open.header.sequence
    }

    /// Sets the bucket's sequence number.
    pub fn set_sequence(&mut self, value: u64) -> Result<()> {
        self.open.touch(self.base)?;
        self.open.header.sequence = value;
        Ok(())
    }

    /// Increments the bucket's sequence number and returns the new value.
    pub fn next_sequence(&mut self) -> Result<u64> {
        let next = self.sequence().wrapping_add(1);
        self.set_sequence(next)?;
        Ok(next)
    }
}
