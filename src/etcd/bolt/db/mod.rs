//! An open database.

pub(crate) mod check;
mod commit;
mod open_bucket;
pub(crate) mod read;
pub(crate) mod write;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::{Condvar, Mutex};

use crate::db::check::{Finding, check_with};
use crate::db::commit::Growth;
use crate::disk::FileDisk;
use crate::format::Meta;
use crate::freelist::Freelist;
use crate::opening;
use crate::pager::Pager;
use crate::{Disk, Error, Options, ReadTx, Result, WriteTx};

/// An open database; clones share it. The file stays locked until the last
/// clone and the last transaction are gone, or until [`Db::close`].
#[derive(Clone)]
pub struct Db(Arc<Inner>);

pub(crate) struct Inner {
    pub(crate) pager: Pager,
    path: PathBuf,
    read_only: bool,
    pub(crate) sync: bool,
    pub(crate) freelist_sync: bool,
    state: Mutex<State>,
    /// Empty while a write transaction is open.
    slot: Mutex<Option<Box<Writer>>>,
    slot_filled: Condvar,
    /// Number of free pages after the last write transaction. In a read-only database, `u64::MAX`
    /// until they are first counted.
    free_pages: AtomicU64,
}

struct State {
    meta: Meta,
    /// Number of open snapshots per transaction ID.
    readers: BTreeMap<u64, usize>,
    /// Incremented whenever the last snapshot of a commit is closed.
    ended: u64,
    closed: bool,
}

/// State owned by the write transaction.
pub(crate) struct Writer {
    pub(crate) freelist: Freelist,
    /// The on-disk freelist's page and overflow count.
    pub(crate) freelist_page: Option<(u64, u32)>,
    pub(crate) growth: Growth,
    pub(crate) poisoned: bool,
}

const NOT_COUNTED: u64 = u64::MAX;

impl Db {
    /// Opens the file, creating it unless `read_only` is set. A file without a freelist (such as
    /// etcd's) is scanned for free pages, which takes about as long as reading it.
    pub fn open(path: &Path, options: Options) -> Result<Db> {
        let disk = Arc::new(FileDisk::open(path, &options)?);
        Self::open_named(disk, path.to_owned(), options)
    }

    /// Opens a database on an injected disk; an empty one is initialised.
    pub fn open_with(disk: Arc<dyn Disk>, options: Options) -> Result<Db> {
        Self::open_named(disk, PathBuf::new(), options)
    }

    fn open_named(disk: Arc<dyn Disk>, path: PathBuf, options: Options) -> Result<Db> {
        let file: Arc<str> = match path.as_os_str().is_empty() {
            true => disk.name().into(),
            false => path.display().to_string().into(),
        };
        let (pager, meta, created) = opening::open(disk, file, &options)?;
        let writer = if options.read_only {
            None
        } else {
            let (freelist, freelist_page) = opening::load_freelist(&pager, &meta)?;
            Some(Box::new(Writer {
                freelist,
                freelist_page,
                growth: Growth::new(pager.file_len(), options.initial_map_bytes, created),
                poisoned: false,
            }))
        };
        let free_pages = writer
            .as_ref()
            .map_or(NOT_COUNTED, |writer| writer.freelist.free_pages());
        let lists_free = writer
            .as_ref()
            .is_none_or(|writer| writer.freelist_page.is_some());
        let db = Db(Arc::new(Inner {
            pager,
            path,
            read_only: options.read_only,
            sync: options.sync,
            freelist_sync: options.freelist_sync,
            state: Mutex::new(State {
                meta,
                readers: BTreeMap::new(),
                ended: 0,
                closed: false,
            }),
            slot: Mutex::new(writer),
            slot_filled: Condvar::new(),
            free_pages: AtomicU64::new(free_pages),
        }));
        if options.freelist_sync && !lists_free {
            // Write a freelist, as bbolt does, for readers that require one.
            db.begin_write()?.commit()?;
        }
        Ok(db)
    }

    /// Returns a snapshot of the last commit. Never blocks on the writer or its IO.
    pub fn begin_read(&self) -> Result<ReadTx> {
        let mut state = self.0.state.lock();
        if state.closed {
            return Err(self.0.closed());
        }
        let meta = state.meta;
        *state.readers.entry(meta.txid).or_default() += 1;
        drop(state);
        Ok(ReadTx::new(self.0.clone(), meta))
    }

    /// Starts a write transaction, blocking while another one is open.
    pub fn begin_write(&self) -> Result<WriteTx> {
        let inner = &self.0;
        if inner.read_only {
            return Err(Error::ReadOnly {
                file: inner.pager.file.clone(),
            });
        }
        let mut writer = inner.take_writer();
        let state = inner.state.lock();
        let problem = if state.closed {
            Some(inner.closed())
        } else if writer.poisoned {
            Some(Error::Poisoned {
                file: inner.pager.file.clone(),
            })
        } else {
            None
        };
        let meta = state.meta;
        let readers: Vec<u64> = state.readers.keys().copied().collect();
        let ended = state.ended;
        drop(state);
        if let Some(problem) = problem {
            inner.end_write(writer);
            return Err(problem);
        }
        writer.freelist.release(&readers, ended);
        Ok(WriteTx::new(inner.clone(), writer, meta))
    }

    /// Bytes up to the high water mark (etcd's `dbSize`).
    pub fn size_bytes(&self) -> u64 {
        self.0.state.lock().meta.high_water * self.0.pager.page_size as u64
    }

    /// Total size of the free pages after the last write transaction, excluding pages pinned by
    /// open snapshots. A read-only database counts them on the first call, and returns 0 if it is
    /// too damaged to count.
    pub fn free_bytes(&self) -> u64 {
        let inner = &self.0;
        let mut pages = inner.free_pages.load(Ordering::Acquire);
        if pages == NOT_COUNTED {
            let meta = inner.state.lock().meta;
            pages = opening::load_freelist(&inner.pager, &meta)
                .map_or(0, |(list, _)| list.free_pages());
            inner.free_pages.store(pages, Ordering::Release);
        }
        pages * inner.pager.page_size as u64
    }

    /// `size_bytes` minus `free_bytes` (etcd's `dbSizeInUse`).
    pub fn in_use_bytes(&self) -> u64 {
        let free = self.free_bytes();
        self.size_bytes().saturating_sub(free)
    }

    /// The file's path; empty for an injected disk.
    pub fn path(&self) -> &Path {
        &self.0.path
    }

    /// The page size in bytes.
    pub fn page_size(&self) -> usize {
        self.0.pager.page_size
    }

    /// Whether the database was opened read-only.
    pub fn is_read_only(&self) -> bool {
        self.0.read_only
    }

    /// How many snapshots are open.
    pub fn open_snapshots(&self) -> usize {
        self.0.state.lock().readers.values().sum()
    }

    /// Makes everything written so far durable, for databases opened with
    /// `sync` off.
    pub fn sync(&self) -> Result<()> {
        self.0.pager.sync()
    }

    /// Waits for the write transaction to end, rejects new transactions and releases the file lock.
    /// Open snapshots stay readable as long as nothing else writes the file. Idempotent.
    pub fn close(&self) -> Result<()> {
        let inner = &self.0;
        let writer = (!inner.read_only).then(|| inner.take_writer());
        let was_closed = std::mem::replace(&mut inner.state.lock().closed, true);
        if let Some(writer) = writer {
            inner.end_write(writer);
        }
        if was_closed {
            return Ok(());
        }
        inner
            .pager
            .disk
            .unlock()
            .map_err(|e| inner.pager.io("unlock", e))
    }

    /// Checks the latest commit like [`crate::check`], and verifies that the in-memory freelist
    /// holds exactly the unreachable pages. Waits for the writer and blocks new ones.
    pub fn check(&self) -> Result<Vec<Finding>> {
        let tx = self.begin_read()?;
        if self.0.read_only {
            return Ok(crate::check(&tx));
        }
        let writer = self.0.take_writer();
        // Another commit may have finished meanwhile; the freelist belongs to the latest.
        let findings = self
            .begin_read()
            .map(|newest| check_with(&newest, Some(writer.freelist.all_ids(&[])), &mut |_| ()));
        self.0.end_write(writer);
        drop(tx);
        findings
    }
}

impl Inner {
    fn closed(&self) -> Error {
        Error::Closed {
            file: self.pager.file.clone(),
        }
    }

    fn take_writer(&self) -> Box<Writer> {
        let mut slot = self.slot.lock();
        loop {
            if let Some(writer) = slot.take() {
                return writer;
            }
            self.slot_filled.wait(&mut slot);
        }
    }

    pub(crate) fn end_write(&self, writer: Box<Writer>) {
        self.free_pages
            .store(writer.freelist.free_pages(), Ordering::Release);
        *self.slot.lock() = Some(writer);
        self.slot_filled.notify_one();
    }

    pub(crate) fn publish(&self, meta: Meta) {
        self.state.lock().meta = meta;
    }

    pub(crate) fn end_read(&self, txid: u64) {
        let mut state = self.state.lock();
        if let Some(count) = state.readers.get_mut(&txid) {
            *count -= 1;
            if *count == 0 {
                state.readers.remove(&txid);
                state.ended += 1;
            }
        }
    }
}
