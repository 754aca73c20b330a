//! Page IO through a bounded cache.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use quick_cache::{Weighter, sync::Cache};

use crate::format::{HEADER_BYTES, PageHeader};
use crate::page::Damage;
use crate::{Disk, Error, Page, Result};

/// A deeper tree must be damaged: with at least two children per branch, it wouldn't fit in a file.
pub(crate) const MAX_DEPTH: usize = 64;

const READ_AHEAD_BYTES: usize = 64 * 1024;

#[derive(Clone)]
struct PageBytes;

impl Weighter<u64, Arc<Page>> for PageBytes {
    fn weight(&self, _: &u64, page: &Arc<Page>) -> u64 {
        // The allocation and the cache's own entry cost about this much more.
        page.data().len() as u64 + 128
    }
}

/// Reads and writes pages; shared by all transactions of a database.
///
/// The cache needs no invalidation beyond a commit's own: a page number
/// is reused only after every transaction that can reach its old content has
/// ended, and the write that reuses it replaces or evicts the entry.
pub(crate) struct Pager {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) file: Arc<str>,
    pub(crate) page_size: usize,
    file_len: AtomicU64,
    cache: Cache<u64, Arc<Page>, PageBytes>,
}

impl Pager {
    pub(crate) fn new(
        disk: Arc<dyn Disk>,
        file: Arc<str>,
        page_size: usize,
        cache_bytes: usize,
    ) -> Result<Pager> {
        let cache_bytes = if cache_bytes == 0 {
            32 << 20
        } else {
            cache_bytes
        };
        let items = (cache_bytes / page_size).clamp(16, 1 << 20);
        let pager = Pager {
            disk,
            file,
            page_size,
            file_len: AtomicU64::new(0),
            cache: Cache::with_weighter(items, cache_bytes as u64, PageBytes),
        };
        let len = pager
            .disk
            .len()
            .map_err(|e| pager.io("get the file size", e))?;
        pager.file_len.store(len, Ordering::Release);
        Ok(pager)
    }

    pub(crate) fn io(&self, action: impl Into<String>, source: std::io::Error) -> Error {
        Error::Io {
            file: self.file.clone(),
            action: action.into(),
            source,
        }
    }

    pub(crate) fn corrupt(
        &self,
        page: u64,
        expected: impl Into<String>,
        found: impl Into<String>,
    ) -> Error {
        Error::Corrupt {
            file: self.file.clone(),
            page,
            expected: expected.into(),
            found: found.into(),
        }
    }

    pub(crate) fn damage(&self, page: u64, damage: Damage) -> Error {
        self.corrupt(page, damage.expected, damage.found)
    }

    pub(crate) fn file_len(&self) -> u64 {
        self.file_len.load(Ordering::Acquire)
    }

    pub(crate) fn set_file_len(&self, len: u64) -> Result<()> {
        self.disk
            .set_len(len)
            .map_err(|e| self.io(format!("set the length to {len} bytes"), e))?;
        self.file_len.store(len, Ordering::Release);
        Ok(())
    }

    /// Fails unless `id` is a valid tree page number below the high water mark `high`.
    pub(crate) fn check_bounds(&self, id: u64, high: u64) -> Result<()> {
        if id < 2 || id >= high {
            return Err(self.corrupt(
                id,
                format!(
                    "a tree page's number to be from 2 to {}",
                    high.saturating_sub(1)
                ),
                format!("a reference to page {id}"),
            ));
        }
        Ok(())
    }

    /// The branch or leaf page `id` of a commit whose high water mark is
    /// `high`.
    pub(crate) fn load(&self, id: u64, high: u64) -> Result<Arc<Page>> {
        self.check_bounds(id, high)?;
        if let Some(page) = self.cache.get(&id) {
            return Ok(page);
        }
        let page = Arc::new(self.read(id, high)?);
        self.cache.insert(id, page.clone());
        Ok(page)
    }

    /// Like [`Pager::load`], but bypasses the cache.
    pub(crate) fn read(&self, id: u64, high: u64) -> Result<Page> {
        let data = self.read_raw(id, high)?;
        Page::parse(id, data).map_err(|damage| self.damage(id, damage))
    }

    /// Reads page `id` and its overflow pages.
    pub(crate) fn read_raw(&self, id: u64, high: u64) -> Result<Bytes> {
        self.read_raw_guessing(id, high, 0)
    }

    /// Like [`Pager::read_raw`], but reads `guess` overflow pages ahead, which saves a read if the
    /// guess is right.
    pub(crate) fn read_raw_guessing(&self, id: u64, high: u64, guess: u32) -> Result<Bytes> {
        let behind = (self.file_len() / self.page_size as u64).saturating_sub(id + 1);
        let guess = u64::from(guess).min(behind) as usize;
        let mut data = vec![0; (guess + 1) * self.page_size];
        match self.read_at(id, &mut data) {
            // The error may only affect the read-ahead.
            Err(_) if guess > 0 => return self.read_raw(id, high),
            read => read?,
        }
        // A page always holds a header: the page size is at least 1024.
        let overflow = PageHeader::read(&data).map_or(0, |header| header.overflow);
        if overflow > 0 {
            if u64::from(overflow) >= high - id {
                return Err(self.corrupt(
                    id,
                    format!("its overflow to end before page {high}"),
                    format!("{overflow} overflow pages"),
                ));
            }
            // Check the file size first, so that a damaged header can't cause a huge allocation.
            let size = (overflow as usize + 1) * self.page_size;
            let end = id * self.page_size as u64 + size as u64;
            if end > self.file_len() {
                return Err(self.corrupt(
                    id,
                    format!("{overflow} overflow pages in the file"),
                    format!("a file of {} bytes", self.file_len()),
                ));
            }
            if size > data.len() {
                data.resize(size, 0);
                let (_, rest) = data.split_at_mut((guess + 1) * self.page_size);
                self.read_at(id + 1 + guess as u64, rest)?;
            }
        }
        data.truncate((overflow as usize + 1) * self.page_size);
        debug_assert!(data.len() >= HEADER_BYTES);
        Ok(data.into())
    }

    /// Fills `buf` from the start of page `id`.
    pub(crate) fn read_at(&self, id: u64, buf: &mut [u8]) -> Result<()> {
        let offset = id.saturating_mul(self.page_size as u64);
        let end = offset.saturating_add(buf.len() as u64);
        if end > self.file_len() {
            return Err(self.corrupt(
                id,
                format!("a file of at least {end} bytes"),
                format!("{} bytes", self.file_len()),
            ));
        }
        self.disk
            .read_at(buf, offset)
            .map_err(|e| self.io(format!("read page {id}"), e))
    }

    /// Writes bytes at the start of page `id`.
    pub(crate) fn write_at(&self, id: u64, data: &[u8]) -> Result<()> {
        self.disk
            .write_at(data, id * self.page_size as u64)
            .map_err(|e| self.io(format!("write page {id}"), e))
    }

    pub(crate) fn sync(&self) -> Result<()> {
        self.disk.sync_data().map_err(|e| self.io("sync", e))
    }

    /// Caches a newly written page, replacing any entry with the same number.
    pub(crate) fn cache(&self, page: Page) {
        self.cache.insert(page.id(), Arc::new(page));
    }

    /// Evicts a page that has been overwritten.
    pub(crate) fn evict(&self, id: u64) {
        self.cache.remove(&id);
    }
}

/// Reads one snapshot's pages in large pieces, as long as they follow each other in the file.
#[derive(Default)]
pub(crate) struct ReadAhead {
    /// The page at the start of `window`.
    first: u64,
    window: Bytes,
    /// The page after the one that was read last.
    next: u64,
}

impl ReadAhead {
    /// Like [`Pager::read`].
    pub(crate) fn read(&mut self, pager: &Pager, id: u64, high: u64) -> Result<Page> {
        pager.check_bounds(id, high)?;
        let mut data = self.find(id, pager.page_size);
        if data.is_none() && id == self.next {
            let pages = ((READ_AHEAD_BYTES / pager.page_size) as u64).min(high - id);
            let mut window = vec![0; pages as usize * pager.page_size];
            // An error that concerns this page recurs below.
            if pager.read_at(id, &mut window).is_ok() {
                (self.first, self.window) = (id, window.into());
                data = self.find(id, pager.page_size);
            }
        }
        let page = match data {
            Some(data) => Page::parse(id, data).map_err(|damage| pager.damage(id, damage))?,
            None => pager.read(id, high)?,
        };
        self.next = id + 1 + u64::from(page.overflow());
        Ok(page)
    }

    /// A page with its overflow, if the window holds all of it.
    fn find(&self, id: u64, page_size: usize) -> Option<Bytes> {
        let start = usize::try_from(id.checked_sub(self.first)?)
            .ok()?
            .checked_mul(page_size)?;
        let rest = self.window.get(start..)?;
        let overflow = PageHeader::read(rest)?.overflow as usize;
        (overflow < rest.len() / page_size)
            .then(|| self.window.slice(start..start + (overflow + 1) * page_size))
    }
}
