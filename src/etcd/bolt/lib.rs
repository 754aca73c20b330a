//! The bbolt file format: pages, B+tree, transactions, check and surgery.
//!
//! A [`Db`] is a file of fixed-size pages (bbolt 1.3's `page.go` and `db.go`). Two meta pages point
//! to a tree of buckets, and each bucket is itself a tree. Commits are copy-on-write: they write
//! changed pages to free space and then overwrite the older meta page, so one meta page always
//! describes a complete state. [`ReadTx`] is a snapshot of a commit, and [`WriteTx`] is the single
//! write transaction.
//!
//! Files are accessed with positioned IO through a bounded page cache, without `mmap`. This crate
//! doesn't interpret the buckets' contents.
//!
//! ```
//! # fn main() -> bolt::Result<()> {
//! # let dir = tempfile::tempdir().unwrap();
//! # let path = dir.path().join("db");
//! let db = bolt::Db::open(&path, bolt::Options::default())?;
//! let mut tx = db.begin_write()?;
//! tx.create_bucket_if_missing(b"fruit")?;
//! tx.put(b"fruit", b"apple", b"red")?;
//! tx.commit()?;
//!
//! let tx = db.begin_read()?;
//! let fruit = tx.bucket(b"fruit")?.expect("just created");
//! assert_eq!(fruit.get(b"apple")?.as_deref(), Some(&b"red"[..]));
//! assert!(db.check()?.is_empty());
//! # Ok(())
//! # }
//! ```
#![forbid(unsafe_code)]

#[cfg(test)]
mod crash_tests;
mod cursor;
#[cfg(test)]
mod damage_tests;
mod db;
mod disk;
mod error;
#[cfg(test)]
mod fault_disk;
mod format;
mod freelist;
mod node;
mod opening;
mod options;
mod page;
mod pager;
#[cfg(test)]
mod property_tests;
#[cfg(test)]
mod reference_tests;
mod scan;
mod spill;
pub mod surgery;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod thread_tests;

pub use cursor::{Cursor, Pair};
pub use db::Db;
pub use db::check::{Finding, Problem, Visited, check, check_each};
pub use db::read::{Bucket, ReadTx};
pub use db::write::{BucketMut, WriteTx};
pub use disk::Disk;
pub use error::{Error, Result};
pub use format::{
    BUCKET_FLAG, BUCKET_HEADER_BYTES, BucketHeader, ELEMENT_BYTES, HEADER_BYTES, MAGIC, META_BYTES,
    Meta, MetaError, NO_FREELIST, PageHeader, PageKind, VERSION,
};
pub use options::Options;
pub use page::{Damage, Page};

/// Longest key in bytes (bbolt `bucket.go`).
pub const MAX_KEY_BYTES: usize = 32768;
/// Longest value in bytes (bbolt `bucket.go`).
pub const MAX_VALUE_BYTES: usize = (1 << 31) - 2;
