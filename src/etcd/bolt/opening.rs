//! Opening a database: detects the page size, chooses a meta page and loads the freelist.

use std::sync::Arc;

use crate::format::{
    FLAG_FREELIST, FLAG_LEAF, HEADER_BYTES, META_BYTES, Meta, MetaError, NO_FREELIST, PageHeader,
};
use crate::freelist::{self, Freelist};
use crate::pager::Pager;
use crate::{BucketHeader, Disk, Error, Options, Result, scan};

const DEFAULT_PAGE_SIZE: usize = 4096;
/// Valid page sizes as powers of two: 1 KiB to 16 MiB.
const PAGE_SIZES: std::ops::RangeInclusive<u32> = 10..=24;

/// Opens or initialises a database. The flag is true if it was initialised.
pub(crate) fn open(
    disk: Arc<dyn Disk>,
    file: Arc<str>,
    options: &Options,
) -> Result<(Pager, Meta, bool)> {
    let wanted = page_size(options)?;
    let failed = |action: &str, source| Error::Io {
        file: file.clone(),
        action: action.to_owned(),
        source,
    };
    let len = disk.len().map_err(|e| failed("get the file size", e))?;
    let fresh =
        len == 0 || interrupted_creation(&*disk, len, wanted).map_err(|e| failed("read", e))?;
    if fresh {
        if options.read_only {
            return Err(Error::Invalid {
                file,
                detail: "the file is empty".into(),
            });
        }
        let pager = Pager::new(disk, file, wanted, options.cache_bytes)?;
        let meta = create(&pager, options.sync)?;
        return Ok((pager, meta, true));
    }
    let metas = read_metas(&*disk, len, wanted).map_err(|e| failed("read the meta pages", e))?;
    let meta = choose(&file, &metas)?;
    if !possible_page_size(meta.page_size as usize) {
        return Err(Error::Corrupt {
            file,
            page: meta.txid % 2,
            expected: "a page size that is a power of two from 1024 to 16777216".into(),
            found: meta.page_size.to_string(),
        });
    }
    let pager = Pager::new(disk, file, meta.page_size as usize, options.cache_bytes)?;
    check_meta(&pager, &meta)?;
    Ok((pager, meta, false))
}

fn page_size(options: &Options) -> Result<usize> {
    match options.page_size {
        0 => Ok(DEFAULT_PAGE_SIZE),
        size if possible_page_size(size) => Ok(size),
        size => Err(Error::Argument {
            what: format!("invalid page size {size}: must be a power of two from 1024 to 16777216"),
        }),
    }
}

pub(crate) fn possible_page_size(size: usize) -> bool {
    size.is_power_of_two() && PAGE_SIZES.contains(&size.trailing_zeros())
}

/// Detects a crash during creation, before the meta pages were written. Such a file has at most
/// four pages, the first two all zeros, which no commit can produce.
fn interrupted_creation(disk: &dyn Disk, len: u64, page_size: usize) -> std::io::Result<bool> {
    if len > 4 * page_size as u64 {
        return Ok(false);
    }
    let mut metas = vec![0; len.min(2 * page_size as u64) as usize];
    disk.read_at(&mut metas, 0)?;
    Ok(metas.iter().all(|byte| *byte == 0))
}

/// Creates an empty database like bbolt's `db.init`: two meta pages, a freelist and a leaf. The
/// meta pages are written last, so that they never point to missing pages.
fn create(pager: &Pager, sync: bool) -> Result<Meta> {
    let size = pager.page_size;
    let meta = Meta {
        page_size: size as u32,
        flags: 0,
        root: BucketHeader {
            root: 3,
            sequence: 0,
        },
        freelist: 2,
        high_water: 4,
        txid: 1,
    };
    pager.set_file_len(4 * size as u64)?;
    let mut pages = vec![0; 2 * size];
    for (index, flags) in [FLAG_FREELIST, FLAG_LEAF].into_iter().enumerate() {
        PageHeader {
            id: index as u64 + 2,
            flags,
            count: 0,
            overflow: 0,
        }
        .write(&mut pages[index * size..]);
    }
    pager.write_at(2, &pages)?;
    if sync {
        pager.sync()?;
    }
    pages.fill(0);
    Meta { txid: 0, ..meta }.write(&mut pages, 0);
    meta.write(&mut pages[size..], 1);
    pager.write_at(0, &pages)?;
    if sync {
        pager.sync()?;
    }
    Ok(meta)
}

/// Reads both meta pages. The second one's offset depends on the page size stored in the first. If
/// that is damaged, every valid size is tried, as in bbolt's `getPageSize`.
fn read_metas(
    disk: &dyn Disk,
    len: u64,
    wanted: usize,
) -> std::io::Result<[Result<Meta, MetaError>; 2]> {
    let read = |offset: u64| -> std::io::Result<Result<Meta, MetaError>> {
        let mut page = [0; HEADER_BYTES + META_BYTES];
        if offset + page.len() as u64 > len {
            return Ok(Err(MetaError::Short));
        }
        disk.read_at(&mut page, offset)?;
        Ok(Meta::read(&page))
    };
    let first = read(0)?;
    if let Ok(meta) = &first {
        return Ok([first, read(u64::from(meta.page_size))?]);
    }
    for shift in PAGE_SIZES {
        let second = read(1 << shift)?;
        if second.is_ok_and(|meta| u64::from(meta.page_size) == 1 << shift) {
            return Ok([first, second]);
        }
    }
    Ok([first, read(wanted as u64)?])
}

/// The newer one of the usable meta pages.
fn choose(file: &Arc<str>, metas: &[Result<Meta, MetaError>; 2]) -> Result<Meta> {
    match metas {
        [Ok(first), Ok(second)] if second.txid > first.txid => Ok(*second),
        [Ok(meta), _] | [_, Ok(meta)] => Ok(*meta),
        [Err(first), Err(second)] => {
            let file = file.clone();
            let detail = format!("page 0: {first}; page 1: {second}");
            // bbolt reports what is wrong with the first one.
            Err(match first {
                MetaError::Short | MetaError::Magic(_) => Error::Invalid { file, detail },
                MetaError::Version(found) => Error::VersionMismatch {
                    file,
                    found: *found,
                },
                MetaError::Checksum { .. } => Error::Checksum { file, detail },
            })
        }
    }
}

/// Sanity-checks a meta record whose checksum is valid.
fn check_meta(pager: &Pager, meta: &Meta) -> Result<()> {
    let page = meta.txid % 2;
    if meta.high_water > pager.file_len() / u64::from(meta.page_size) {
        return Err(pager.corrupt(
            page,
            format!(
                "a file of {} pages of {} bytes, according to the meta page",
                meta.high_water, meta.page_size
            ),
            format!("{} bytes", pager.file_len()),
        ));
    }
    if meta.txid == u64::MAX {
        return Err(pager.corrupt(
            page,
            "a transaction ID that can be incremented",
            "the maximum value",
        ));
    }
    pager.check_bounds(meta.root.root, meta.high_water)
}

/// Loads the freelist from disk, or rebuilds it by walking all trees. Also returns its location on
/// disk.
pub(crate) fn load_freelist(pager: &Pager, meta: &Meta) -> Result<(Freelist, Option<(u64, u32)>)> {
    if meta.freelist == NO_FREELIST {
        let reached = scan::reachable(pager, meta)?;
        return Ok((Freelist::from_ids(reached.missing()), None));
    }
    let (mut ids, overflow) = listed_free(pager, meta)?;
    let place = Some((meta.freelist, overflow));
    ids.sort_unstable();
    let twice = ids.windows(2).any(|pair| pair[0] == pair[1]);
    if !twice && ids.iter().all(|id| (2..meta.high_water).contains(id)) {
        return Ok((Freelist::from_ids(ids), place));
    }
    // bbolt trusts such a list and may then allocate a page twice. Rebuild it from the reachable
    // pages instead, keeping the list's own pages until the next commit.
    let own = meta.freelist..=meta.freelist.saturating_add(overflow.into());
    let reached = scan::reachable(pager, meta)?;
    if let Some(id) = own.clone().find(|id| reached.contains(*id)) {
        return Err(pager.corrupt(
            id,
            "a page used only by the freelist",
            "one that a tree also uses",
        ));
    }
    let free = reached.missing().filter(|id| !own.contains(id));
    Ok((Freelist::from_ids(free), place))
}

/// The list on disk as it is stored, and its overflow.
pub(crate) fn listed_free(pager: &Pager, meta: &Meta) -> Result<(Vec<u64>, u32)> {
    pager.check_bounds(meta.freelist, meta.high_water)?;
    let data = pager.read_raw(meta.freelist, meta.high_water)?;
    let ids = freelist::decode(meta.freelist, &data)
        .map_err(|damage| pager.damage(meta.freelist, damage))?;
    let overflow = PageHeader::read(&data).map_or(0, |header| header.overflow);
    Ok((ids, overflow))
}
