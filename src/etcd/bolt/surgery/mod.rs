//! Raw page access, for inspecting and damaging a file. It bypasses transactions, locks and
//! checksums, so it also modifies a file that is in use.

#[cfg(test)]
pub(crate) mod tests;

use std::fs::{File, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

use crate::format::{HEADER_BYTES, META_BYTES, Meta, MetaError, PageHeader};
use crate::{Db, Error, Result};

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

impl RawFile {
    /// Opens a file for reading and writing. The page size comes from either
    /// meta page, and is 4096 if both are damaged.
    pub fn open(path: &Path) -> Result<RawFile> {
        let name: Arc<str> = path.display().to_string().into();
        let file = OpenOptions::new()
            .read(true)
            .write(true)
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

    fn meta_at(&self, offset: u64) -> Result<Result<Meta, MetaError>> {
        let mut page = [0; HEADER_BYTES + META_BYTES];
        if offset + page.len() as u64 > self.len()? {
            return Ok(Err(MetaError::Short));
        }
        self.file
            .read_exact_at(&mut page, offset)
            .map_err(|e| self.io("read the meta pages".into(), e))?;
        Ok(Meta::read(&page))
    }

    /// Length of the file in bytes.
    fn len(&self) -> Result<u64> {
        let metadata = self.file.metadata();
        metadata
            .map(|m| m.len())
            .map_err(|e| self.io("get the file size".into(), e))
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
    pub fn metas(&self) -> Result<[Result<Meta, MetaError>; 2]> {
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
}

/// Returns the pages from a bucket's root to the leaf that holds, or would hold, `key`. `bucket` is
/// a path of names; an inline bucket has no pages.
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
