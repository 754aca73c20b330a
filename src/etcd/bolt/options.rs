//! Options for opening a database.

use std::time::Duration;

/// Options for opening a database. The defaults match an etcd member's.
#[derive(Clone, Debug)]
pub struct Options {
    /// Page size in bytes for a new file; a power of two from 1024 to 16 MiB. 0 means 4096. An
    /// existing file keeps its own.
    pub page_size: usize,
    /// Reject writes, take a shared lock, and don't create the file.
    pub read_only: bool,
    /// Make each commit durable with `fdatasync`. Switch it off only for a
    /// file that is worthless until it is complete, and call
    /// [`crate::Db::sync`] at the end. Default true.
    pub sync: bool,
    /// Write the freelist on every commit, so that opening needs no scan. Default false, as in
    /// etcd: the meta page then has `0xffff_ffff_ffff_ffff` as its freelist page.
    pub freelist_sync: bool,
    /// How long to wait for the file lock: `None` waits as long as it takes,
    /// zero tries once.
    pub lock_timeout: Option<Duration>,
    /// Capacity of the page cache. 0 means 32 MiB.
    pub cache_bytes: usize,
    /// bbolt's `InitialMmapSize`. Nothing is mapped; this only makes the file grow like bbolt's: to
    /// the mapped size (a power of two from 32 KiB) for mappings up to 16 MiB, and otherwise 16 MiB
    /// beyond what is needed. Default 10 GiB, as in etcd.
    pub initial_map_bytes: u64,
}

impl Default for Options {
    fn default() -> Self {
        Options {
            page_size: 0,
            read_only: false,
            sync: true,
            freelist_sync: false,
            lock_timeout: None,
            cache_bytes: 0,
            initial_map_bytes: 10 << 30,
        }
    }
}
