//! Read transactions: snapshots of a commit.

use std::io::Write;
use std::sync::Arc;

use bytes::Bytes;

use crate::cursor::{Cursor, Pair, Start, Tree};
use crate::db::Inner;
use crate::format::{BUCKET_HEADER_BYTES, BucketHeader, Meta};
use crate::pager::Pager;
use crate::{Error, Page, Result, error};

/// The size of a part of a copy, unless two pages are larger.
const COPY_BYTES: usize = 256 << 10;

/// A consistent snapshot of one commit. Its pages can't be reused until it is dropped.
pub struct ReadTx {
    inner: Arc<Inner>,
    meta: Meta,
}

impl ReadTx {
    /// The snapshot must already be registered as a reader in `inner`.
    pub(crate) fn new(inner: Arc<Inner>, meta: Meta) -> ReadTx {
        ReadTx { inner, meta }
    }

    pub(crate) fn pager(&self) -> &Pager {
        &self.inner.pager
    }

    /// The transaction ID of the snapshot's commit.
    pub fn id(&self) -> u64 {
        self.meta.txid
    }

    /// The commit's meta record.
    pub fn meta(&self) -> &Meta {
        &self.meta
    }

    /// Bytes up to the high water mark: the length of a copy.
    pub fn size_bytes(&self) -> u64 {
        self.meta.high_water * self.inner.pager.page_size as u64
    }

    /// The bucket that holds all buckets. It has no name and no values.
    pub fn root(&self) -> Bucket<'_> {
        Bucket {
            tree: Tree {
                pager: &self.inner.pager,
                high: self.meta.high_water,
                start: Start::Page(self.meta.root.root),
            },
            header: self.meta.root,
        }
    }

    /// The names of the top-level buckets, sorted.
    pub fn root_buckets(&self) -> Result<Vec<Bytes>> {
        self.root().buckets()
    }

    /// Returns a top-level bucket, or `None` if it doesn't exist.
    pub fn bucket(&self, name: &[u8]) -> Result<Option<Bucket<'_>>> {
        self.root().bucket(name)
    }

    /// Streams a consistent copy in bounded memory, as bbolt's `Tx.WriteTo` does: both meta pages
    /// describe this commit, the second with the previous transaction ID. Returns the bytes
    /// written, always [`ReadTx::size_bytes`].
    pub fn write_to(&self, out: &mut dyn Write) -> Result<u64> {
        let mut written = 0;
        while written < self.size_bytes() {
            let part = self.copy_part(written)?;
            out.write_all(&part)
                .map_err(|source| self.pager().io("write the copy", source))?;
            written += part.len() as u64;
        }
        Ok(written)
    }

    /// The next part of what [`ReadTx::write_to`] writes; empty at the end. `offset_bytes` is the
    /// total size of the earlier parts.
    pub fn copy_part(&self, offset_bytes: u64) -> Result<Vec<u8>> {
        let page_size = self.pager().page_size;
        let first = offset_bytes / page_size as u64;
        let left = self.meta.high_water.saturating_sub(first);
        let pages = left.min((COPY_BYTES / page_size).max(2) as u64);
        let mut part = vec![0; pages as usize * page_size];
        self.pager().read_at(first, &mut part)?;
        for (id, page) in (first..2).zip(part.chunks_mut(page_size)) {
            page.fill(0);
            let meta = Meta {
                txid: self.meta.txid.wrapping_sub(id),
                ..self.meta
            };
            meta.write(page, id);
        }
        Ok(part)
    }
}

impl Drop for ReadTx {
    fn drop(&mut self) {
        self.inner.end_read(self.meta.txid);
    }
}

/// A bucket of a transaction.
#[derive(Clone)]
pub struct Bucket<'tx> {
    pub(crate) tree: Tree<'tx>,
    pub(crate) header: BucketHeader,
}

impl<'tx> Bucket<'tx> {
    /// Opens a bucket from its value in the parent. `parent` is the page to report in corruption
    /// errors.
    pub(crate) fn open(
        pager: &'tx Pager,
        high: u64,
        value: &Bytes,
        parent: u64,
    ) -> Result<Bucket<'tx>> {
        let Some(header) = BucketHeader::read(value) else {
            return Err(pager.corrupt(
                parent,
                format!("a bucket's value of at least {BUCKET_HEADER_BYTES} bytes"),
                format!("{} bytes", value.len()),
            ));
        };
        let start = if header.root == 0 {
            let page = Page::parse(0, value.slice(BUCKET_HEADER_BYTES..))
                .map_err(|damage| pager.damage(parent, damage))?;
            if !page.is_leaf() {
                return Err(pager.corrupt(parent, "an inline bucket to be a leaf", "a branch"));
            }
            Start::Inline(Arc::new(page))
        } else {
            Start::Page(header.root)
        };
        Ok(Bucket {
            tree: Tree { pager, high, start },
            header,
        })
    }

    /// The value of a key; `None` if there is none or if it is a bucket.
    pub fn get(&self, key: &[u8]) -> Result<Option<Bytes>> {
        Ok(match self.tree.get(key)? {
            Some((value, false)) => Some(value),
            _ => None,
        })
    }

    /// A cursor, not yet positioned.
    pub fn cursor(&self) -> Cursor<'tx> {
        Cursor::new(self.tree.clone())
    }

    /// A cursor for one long pass. It reads ahead and bypasses the page cache, and each pair that it
    /// returns may keep 64 KiB in memory.
    pub fn scan(&self) -> Cursor<'tx> {
        self.cursor().reading_ahead()
    }

    /// The bucket's sequence number.
    pub fn sequence(&self) -> u64 {
        self.header.sequence
    }

    /// The root page; 0 for an inline bucket.
    pub fn root_page(&self) -> u64 {
        self.header.root
    }

    /// Returns a nested bucket, or `None` if the key is missing or not a bucket.
    pub fn bucket(&self, name: &[u8]) -> Result<Option<Bucket<'tx>>> {
        match self.tree.get(name)? {
            Some((value, true)) => {
                Bucket::open(self.tree.pager, self.tree.high, &value, self.header.root).map(Some)
            }
            _ => Ok(None),
        }
    }

    /// The names of the nested buckets, sorted.
    pub fn buckets(&self) -> Result<Vec<Bytes>> {
        let mut names = Vec::new();
        self.for_each(|key, value| {
            if value.is_none() {
                names.push(key);
            }
            Ok(())
        })?;
        Ok(names)
    }

    /// Calls `f` for each pair in key order, until it returns an error.
    pub fn for_each(&self, mut f: impl FnMut(Bytes, Option<Bytes>) -> Result<()>) -> Result<()> {
        let mut cursor = self.cursor();
        let mut pair: Option<Pair> = cursor.first()?;
        while let Some((key, value)) = pair {
            f(key, value)?;
            pair = cursor.next()?;
        }
        Ok(())
    }
}

/// The error for a missing bucket.
pub(crate) fn not_found(name: &[u8]) -> Error {
    Error::BucketNotFound {
        name: error::printable(name),
    }
}
