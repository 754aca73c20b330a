//! Raw page access for damaging, inspecting and repairing a file, like bbolt's `surgery` commands.
//! It bypasses transactions, locks and checksums, so it also modifies a file that is in use.

use std::fs::{File, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

use crate::format::{
    FLAG_BRANCH, FLAG_LEAF, HEADER_BYTES, META_BYTES, Meta, MetaFault, NO_FREELIST, PageHeader,
    PageKind,
};
use crate::node::{Child, Encoder, Items, Node};
use crate::{Db, Error, Options, Page, Result};

/// A database file opened for raw page access.
pub struct RawFile {
    file: File,
    name: Arc<str>,
    page_size: usize,
}

/// An unvalidated page and its overflow.
#[derive(Clone, Debug)]
pub struct RawPage {
    /// The page header.
    pub header: PageHeader,
    /// The page's bytes, including overflow up to the end of the file.
    pub data: Vec<u8>,
}

/// An entry in the page listing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PageInfo {
    /// The page's position in the file, which may differ from the ID in its header.
    pub id: u64,
    /// The type in the header.
    pub kind: PageKind,
    /// The element count in the header.
    pub count: u16,
    /// The overflow count in the header.
    pub overflow: u32,
    /// Whether the page is free, and its contents stale. `None` if the file is too damaged to tell.
    pub free: Option<bool>,
}

impl RawFile {
    /// Opens a file for reading and writing. The page size comes from either
    /// meta page, and is 4096 if both are damaged.
    pub fn open(path: &Path) -> Result<RawFile> {
        Self::open_as(path, true)
    }

    /// Opens a file read-only.
    pub fn open_read_only(path: &Path) -> Result<RawFile> {
        Self::open_as(path, false)
    }

    fn open_as(path: &Path, write: bool) -> Result<RawFile> {
        let name: Arc<str> = path.display().to_string().into();
        let file = OpenOptions::new()
            .read(true)
            .write(write)
            .open(path)
            .map_err(|source| Error::Io {
                file: name.clone(),
                action: "open".into(),
                source,
            })?;
        let mut raw = RawFile {
            file,
            name,
            page_size: 4096,
        };
        let sizes = (10..=24).map(|shift| 1usize << shift);
        let mut found = raw.meta_at(0)?.ok().map(|meta| meta.page_size as usize);
        for size in sizes {
            if found.is_none()
                && raw
                    .meta_at(size as u64)?
                    .is_ok_and(|m| m.page_size as usize == size)
            {
                found = Some(size);
            }
        }
        if let Some(size) = found
            && crate::opening::possible_page_size(size)
        {
            raw.page_size = size;
        }
        Ok(raw)
    }

    fn io(&self, action: String, source: std::io::Error) -> Error {
        Error::Io {
            file: self.name.clone(),
            action,
            source,
        }
    }

    fn argument(&self, what: String) -> Error {
        Error::Argument {
            what: format!("{}: {what}", self.name),
        }
    }

    fn meta_at(&self, offset: u64) -> Result<Result<Meta, MetaFault>> {
        let mut page = [0; HEADER_BYTES + META_BYTES];
        if offset + page.len() as u64 > self.len()? {
            return Ok(Err(MetaFault::Short));
        }
        self.file
            .read_exact_at(&mut page, offset)
            .map_err(|e| self.io("read the meta pages".into(), e))?;
        Ok(Meta::read(&page))
    }

    /// Length of the file in bytes.
    pub fn len(&self) -> Result<u64> {
        let metadata = self.file.metadata();
        metadata
            .map(|m| m.len())
            .map_err(|e| self.io("get the file size".into(), e))
    }

    /// Whether the file is empty.
    pub fn is_empty(&self) -> Result<bool> {
        Ok(self.len()? == 0)
    }

    /// The page size in bytes.
    pub fn page_size(&self) -> usize {
        self.page_size
    }

    /// Whole pages in the file.
    pub fn page_count(&self) -> Result<u64> {
        Ok(self.len()? / self.page_size as u64)
    }

    /// Both meta pages, or what is wrong with them.
    pub fn metas(&self) -> Result<[Result<Meta, MetaFault>; 2]> {
        Ok([self.meta_at(0)?, self.meta_at(self.page_size as u64)?])
    }

    /// The active meta page's number and record.
    pub fn active_meta(&self) -> Result<(u64, Meta)> {
        match self.metas()? {
            [Ok(first), Ok(second)] if second.txid > first.txid => Ok((1, second)),
            [Ok(first), _] => Ok((0, first)),
            [_, Ok(second)] => Ok((1, second)),
            [Err(first), Err(second)] => Err(Error::Invalid {
                file: self.name.clone(),
                detail: format!("page 0: {first}; page 1: {second}"),
            }),
        }
    }

    /// Page `id` with its overflow.
    pub fn read_page(&self, id: u64) -> Result<RawPage> {
        let pages = self.page_count()?;
        if id >= pages {
            return Err(self.argument(format!("there is no page {id}: the file has {pages} pages")));
        }
        let mut data = vec![0; self.page_size];
        let offset = id * self.page_size as u64;
        let failed = |e| self.io(format!("read page {id}"), e);
        self.file.read_exact_at(&mut data, offset).map_err(failed)?;
        let Some(header) = PageHeader::read(&data) else {
            return Err(self.argument(format!("page {id} has no header")));
        };
        let whole = (u64::from(header.overflow) + 1).min(pages - id) as usize;
        if whole > 1 {
            data.resize(whole * self.page_size, 0);
            self.file.read_exact_at(&mut data, offset).map_err(failed)?;
        }
        Ok(RawPage { header, data })
    }

    /// Overwrites pages starting at `id`. `data` must be whole pages and fit within the file.
    pub fn write_page(&self, id: u64, data: &[u8]) -> Result<()> {
        let pages = (data.len() / self.page_size) as u64;
        if data.is_empty() || !data.len().is_multiple_of(self.page_size) {
            return Err(self.argument(format!(
                "{} bytes is not a multiple of the page size, {} bytes",
                data.len(),
                self.page_size
            )));
        }
        if id.saturating_add(pages) > self.page_count()? {
            let last = id.saturating_add(pages - 1);
            return Err(self.argument(format!("there is no page {last}")));
        }
        self.write_bytes(id, 0, data)
    }

    /// Writes `data` at offset `at` from the start of page `id`.
    fn write_bytes(&self, id: u64, at: usize, data: &[u8]) -> Result<()> {
        self.file
            .write_all_at(data, id * self.page_size as u64 + at as u64)
            .and_then(|()| self.file.sync_data())
            .map_err(|e| self.io(format!("write page {id}"), e))
    }

    /// Lists the pages up to the high water mark, omitting overflow pages.
    pub fn list_pages(&self) -> Result<Vec<PageInfo>> {
        let high = match self.active_meta() {
            Ok((_, meta)) => meta.high_water.min(self.page_count()?),
            Err(_) => self.page_count()?,
        };
        let used = self.used_pages();
        let mut list = Vec::new();
        let mut id = 0;
        while id < high {
            let mut start = [0; HEADER_BYTES];
            self.file
                .read_exact_at(&mut start, id * self.page_size as u64)
                .map_err(|e| self.io(format!("read page {id}"), e))?;
            let Some(header) = PageHeader::read(&start) else {
                break;
            };
            let free = used.as_ref().map(|used| !used.contains(id));
            list.push(PageInfo {
                id,
                kind: header.kind(),
                count: header.count,
                overflow: header.overflow,
                free,
            });
            // A free page's overflow count is stale.
            id += match free {
                Some(true) => 1,
                _ => u64::from(header.overflow) + 1,
            };
        }
        Ok(list)
    }

    fn used_pages(&self) -> Option<crate::scan::PageSet> {
        let (_, meta) = self.active_meta().ok()?;
        let disk = Arc::new(crate::disk::FileDisk::unlocked(self.file.try_clone().ok()?));
        let pager =
            crate::pager::Pager::new(disk, self.name.clone(), self.page_size, 1 << 20).ok()?;
        let mut used = crate::scan::reachable(&pager, &meta).ok()?;
        if meta.freelist != NO_FREELIST {
            let (_, overflow) = crate::opening::listed_free(&pager, &meta).ok()?;
            for id in meta.freelist..=meta.freelist + u64::from(overflow) {
                used.insert(id);
            }
        }
        Some(used)
    }

    /// Inverts the bits of `mask` in one byte of page `id`.
    pub fn flip(&self, id: u64, at: usize, mask: u8) -> Result<()> {
        let page = self.read_page(id)?;
        match page.data.get(at) {
            Some(byte) => self.write_bytes(id, at, &[byte ^ mask]),
            None => Err(self.argument(format!(
                "page {id} has {} bytes; offset {at} is out of range",
                page.data.len()
            ))),
        }
    }

    /// Fills page `id` and its overflow with zeros.
    pub fn zero_page(&self, id: u64) -> Result<()> {
        let page = self.read_page(id)?;
        self.write_page(id, &vec![0; page.data.len()])
    }

    /// Copies page `from` with its overflow over page `to`, and updates the ID in the copy's
    /// header.
    pub fn copy_page(&self, from: u64, to: u64) -> Result<()> {
        let mut page = self.read_page(from)?;
        PageHeader {
            id: to,
            ..page.header
        }
        .write(&mut page.data);
        self.write_page(to, &page.data)
    }

    /// Removes all elements of a branch or leaf.
    pub fn clear_page(&self, id: u64) -> Result<bool> {
        self.clear_elements(id, 0, None)
    }

    /// Removes elements `start..end` (`None` means to the end) from a branch or leaf. Returns true
    /// if pages may have become unreachable, which invalidates the on-disk freelist: see
    /// [`RawFile::abandon_freelist`].
    pub fn clear_elements(&self, id: u64, start: usize, end: Option<usize>) -> Result<bool> {
        let raw = self.read_page(id)?;
        if !matches!(raw.header.kind(), PageKind::Branch | PageKind::Leaf) {
            return Err(self.argument(format!(
                "can't clear elements in {:?} page",
                raw.header.kind().to_string()
            )));
        }
        let page =
            Page::parse(raw.header.id, raw.data.into()).map_err(|damage| Error::Corrupt {
                file: self.name.clone(),
                page: id,
                expected: damage.expected,
                found: damage.found,
            })?;
        if page.is_empty() {
            return Ok(false);
        }
        let end = end.unwrap_or(page.len());
        if start >= end || end > page.len() {
            return Err(self.argument(format!(
                "elements {start} to {end} are not a valid range of the {} elements in page {id}",
                page.len()
            )));
        }
        let mut node = Node::from_page(&page);
        match &mut node.items {
            Items::Branch(items) => drop(items.drain(start..end)),
            Items::Leaf(items) => drop(items.drain(start..end)),
        }
        node.measure();
        let pages = node.size.div_ceil(self.page_size);
        self.write_page(id, &encode(&node, page.id(), pages, self.page_size))?;
        Ok(!page.is_leaf() || pages as u32 - 1 != page.overflow())
    }

    /// Undoes the last commit by copying the older meta page over the newer one.
    pub fn revert_meta(&self) -> Result<()> {
        let (active, _) = self.active_meta()?;
        let other = 1 - active;
        if let Err(fault) = self.metas()?[other as usize] {
            return Err(self.argument(format!("cannot revert to meta page {other}: {fault}")));
        }
        self.copy_page(other, active)
    }

    /// Removes the freelist from both meta pages, so that it is rebuilt on the next open.
    pub fn abandon_freelist(&self) -> Result<()> {
        for (id, meta) in (0..).zip(self.metas()?) {
            if let Ok(meta) = meta {
                let mut page = vec![0; self.page_size];
                Meta {
                    freelist: NO_FREELIST,
                    ..meta
                }
                .write(&mut page, id);
                self.write_page(id, &page)?;
            }
        }
        Ok(())
    }
}

/// Returns the pages from a bucket's root to the leaf that holds, or would hold, `key`. `bucket` is
/// a path of names; an inline bucket has no pages. Takes the shared lock, so the file must not be
/// open for writing.
pub fn locate(path: &Path, bucket: &[&[u8]], key: &[u8]) -> Result<Vec<u64>> {
    let options = Options {
        read_only: true,
        lock_timeout: Some(std::time::Duration::ZERO),
        ..Options::default()
    };
    locate_in(&Db::open(path, options)?, bucket, key)
}

/// Like [`locate`], for an open database.
pub fn locate_in(db: &Db, bucket: &[&[u8]], key: &[u8]) -> Result<Vec<u64>> {
    let tx = db.begin_read()?;
    let mut found = tx.root();
    for name in bucket {
        found = found
            .bucket(name)?
            .ok_or_else(|| crate::db::read::not_found(name))?;
    }
    let mut pages = Vec::new();
    let mut next = found.root_page();
    while next != 0 && pages.len() <= crate::pager::MAX_DEPTH {
        pages.push(next);
        let page = tx.pager().load(next, tx.meta().high_water)?;
        next = match page.is_leaf() {
            true => 0,
            false => page.child(page.child_index(key)),
        };
    }
    Ok(pages)
}

/// A node whose children are all pages, as bytes.
fn encode(node: &Node, id: u64, pages: usize, page_size: usize) -> Vec<u8> {
    let leaf = matches!(node.items, Items::Leaf(_));
    let mut out = Encoder::new(id, leaf, node.len(), pages, pages * page_size);
    match &node.items {
        Items::Leaf(items) => items.iter().for_each(|item| out.leaf(item)),
        Items::Branch(items) => {
            for item in items {
                if let Child::Page(child) = item.child {
                    out.branch(&item.key, child);
                }
            }
        }
    }
    let data = out.finish();
    debug_assert!(matches!(
        PageHeader::read(&data).map(|header| header.flags),
        Some(FLAG_BRANCH | FLAG_LEAF)
    ));
    data.to_vec()
}
