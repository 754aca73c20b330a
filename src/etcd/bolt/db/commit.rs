//! Commits a transaction in crash-safe order: data pages, sync, meta page, sync.

use bytes::Bytes;

use crate::db::open_bucket::{OpenBucket, Run};
use crate::db::{Inner, Writer};
use crate::format::{FLAG_BRANCH, Meta, NO_FREELIST, PageHeader};
use crate::freelist;
use crate::spill::{PageAllocator, cached};
use crate::{Error, Result};

/// Adjacent pages are coalesced into writes of up to this size.
const WRITE_BYTES: usize = 1 << 20;
/// Beyond this size, the file grows in steps of this size (bbolt's `DefaultAllocSize`).
const GROW_BYTES: u64 = 16 << 20;

/// Commits the changes under `root` on top of `base`. `freed` lists the pages already freed.
pub(crate) fn commit(
    inner: &Inner,
    writer: &mut Writer,
    base: &Meta,
    root: &mut OpenBucket,
    freed: Vec<Run>,
) -> Result<()> {
    let Writer {
        freelist,
        freelist_page,
        growth,
        poisoned,
    } = writer;
    let mut ledger = PageAllocator {
        pager: &inner.pager,
        freelist,
        old_high: base.high_water,
        high: base.high_water,
        freed,
        reused: Vec::new(),
        grown: Vec::new(),
        pages: Vec::new(),
    };
    let written = write_data(
        inner,
        &mut ledger,
        base,
        root,
        *freelist_page,
        growth,
        poisoned,
    );
    let PageAllocator {
        freed,
        reused,
        grown,
        ..
    } = ledger;
    let (meta, new_freelist_page) = match written {
        Ok(done) => done,
        Err(error) => {
            // Nothing refers to the allocated pages, so they can be returned.
            for (start, len) in reused {
                writer.freelist.free_now(start, len);
            }
            return Err(error);
        }
    };
    if let Err(error) = write_meta(inner, &meta) {
        // The meta page may or may not be on disk, now or later.
        writer.poisoned = true;
        return Err(error);
    }
    let taken: Vec<Run> = reused.into_iter().chain(grown).collect();
    writer.freelist.commit(meta.txid, &freed, &taken);
    writer.freelist_page = new_freelist_page;
    inner.publish(meta);
    Ok(())
}

/// Writes everything except the meta page.
fn write_data(
    inner: &Inner,
    ledger: &mut PageAllocator<'_>,
    base: &Meta,
    root: &mut OpenBucket,
    freelist_page: Option<(u64, u32)>,
    growth: &mut Growth,
    poisoned: &mut bool,
) -> Result<(Meta, Option<(u64, u32)>)> {
    root.spill(ledger)?;
    ledger.free(freelist_page);
    check_freed(ledger)?;
    let new_freelist_page = inner.freelist_sync.then(|| write_freelist(ledger));
    let meta = Meta {
        root: root.header,
        freelist: new_freelist_page.map_or(NO_FREELIST, |(id, _)| id),
        high_water: ledger.high,
        txid: base.txid + 1,
        ..*base
    };
    if meta.high_water > base.high_water {
        growth.reserve(inner, (meta.high_water + 1) * inner.pager.page_size as u64)?;
    }
    write_pages(inner, &mut ledger.pages)?;
    if inner.sync
        && let Err(error) = inner.pager.sync()
    {
        // What the kernel keeps after a failed sync is unknown.
        *poisoned = true;
        return Err(error);
    }
    Ok((meta, new_freelist_page))
}

/// Rejects a double free. It means that two trees share a page, and committing would corrupt one of
/// them.
fn check_freed(ledger: &mut PageAllocator<'_>) -> Result<()> {
    ledger.freed.sort_unstable();
    let mut end = 2;
    for &(start, len) in &ledger.freed {
        let free = (start..start + len).find(|id| ledger.freelist.holds(*id));
        let shared = if start < end { Some(start) } else { free };
        if let Some(id) = shared {
            return Err(ledger.pager.corrupt(
                id,
                "a page in use to have one owner",
                "a free or shared page",
            ));
        }
        end = start + len;
    }
    Ok(())
}

fn write_freelist(ledger: &mut PageAllocator<'_>) -> (u64, u32) {
    // Allocating these pages can only shorten the list, so it will fit.
    let page_size = ledger.pager.page_size;
    let count = ledger.freelist.all_ids(&ledger.freed).len();
    let pages = freelist::encoded_len(count) / page_size + 1;
    let id = ledger.take(pages);
    let ids = ledger.freelist.all_ids(&ledger.freed);
    let data = freelist::encode(&ids, id, pages, page_size);
    ledger.pages.push((id, data.into()));
    (id, (pages - 1) as u32)
}

/// Writes pages in ascending order and caches the branches. Most leaves are never read again, so
/// caching them would only fill memory.
fn write_pages(inner: &Inner, pages: &mut [(u64, Bytes)]) -> Result<()> {
    pages.sort_unstable_by_key(|(id, _)| *id);
    let page_size = inner.pager.page_size as u64;
    let mut buffer: Vec<u8> = Vec::new();
    let mut first = 0;
    for (id, data) in pages.iter() {
        let follows = first + buffer.len() as u64 / page_size == *id;
        if !buffer.is_empty() && (!follows || buffer.len() + data.len() > WRITE_BYTES) {
            inner.pager.write_at(first, &buffer)?;
            buffer.clear();
        }
        if buffer.is_empty() {
            first = *id;
        }
        if buffer.is_empty() && data.len() >= WRITE_BYTES {
            inner.pager.write_at(*id, data)?;
        } else {
            buffer.extend_from_slice(data);
        }
    }
    if !buffer.is_empty() {
        inner.pager.write_at(first, &buffer)?;
    }
    for (id, data) in pages.iter() {
        let branch = PageHeader::read(data).filter(|header| header.flags == FLAG_BRANCH);
        match branch.and_then(|_| cached(*id, data)) {
            Some(page) => inner.pager.cache(page),
            None => inner.pager.evict(*id),
        }
    }
    Ok(())
}

fn write_meta(inner: &Inner, meta: &Meta) -> Result<(), Error> {
    let mut page = vec![0; inner.pager.page_size];
    meta.write(&mut page, meta.txid % 2);
    inner.pager.write_at(meta.txid % 2, &page)?;
    if inner.sync {
        inner.pager.sync()
    } else {
        Ok(())
    }
}

/// Grows the file in the same steps as bbolt (`db.grow`, `db.mmapSize`), so that file sizes match.
pub(crate) struct Growth {
    /// Bytes that bbolt would have mapped.
    mapped: u64,
    /// Bytes that this process has grown the file to.
    grown_to: u64,
}

impl Growth {
    pub(crate) fn new(file_len: u64, initial_map_bytes: u64, created: bool) -> Growth {
        Growth {
            mapped: map_size(file_len.max(initial_map_bytes)),
            grown_to: if created { file_len } else { 0 },
        }
    }

    fn reserve(&mut self, inner: &Inner, needed: u64) -> Result<()> {
        if needed >= self.mapped {
            self.mapped = map_size(needed.max(inner.pager.file_len()));
        }
        if needed <= self.grown_to {
            return Ok(());
        }
        let len = if self.mapped <= GROW_BYTES {
            self.mapped
        } else {
            needed + GROW_BYTES
        };
        if len > inner.pager.file_len() {
            inner.pager.set_file_len(len)?;
        }
        self.grown_to = len;
        Ok(())
    }
}

/// A power of two from 32 KiB to 1 GiB, then whole GiB.
fn map_size(size: u64) -> u64 {
    const GIB: u64 = 1 << 30;
    if size <= GIB {
        size.max(1 << 15).next_power_of_two()
    } else {
        size.div_ceil(GIB) * GIB
    }
}
