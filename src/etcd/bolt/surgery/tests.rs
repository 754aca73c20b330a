//! Page edits for the tests of this crate, and tests that they take effect and that the
//! consistency check detects them.

use std::path::{Path, PathBuf};

use super::{RawFile, locate_in};
use crate::format::{FLAG_BRANCH, FLAG_LEAF, Meta, NO_FREELIST, PageHeader};
use crate::node::{Child, Encoder, Items, Node};
use crate::{Db, Error, Options, Page, PageKind, Result, check};

impl RawFile {
    /// Inverts the bits of `mask` in one byte of page `id`.
    pub(crate) fn flip(&self, id: u64, at: usize, mask: u8) -> Result<()> {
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
    pub(crate) fn zero_page(&self, id: u64) -> Result<()> {
        let page = self.read_page(id)?;
        self.write_page(id, &vec![0; page.data.len()])
    }

    /// Removes elements `start..end` (`None` means to the end) from a branch or leaf. Returns true
    /// if pages may have become unreachable, which invalidates the on-disk freelist: see
    /// [`RawFile::abandon_freelist`].
    pub(crate) fn clear_elements(&self, id: u64, start: usize, end: Option<usize>) -> Result<bool> {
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

    /// Removes the freelist from both meta pages, so that it is rebuilt on the next open.
    pub(crate) fn abandon_freelist(&self) -> Result<()> {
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

/// Like [`locate_in`], for a file that isn't open for writing.
pub(crate) fn locate(path: &Path, bucket: &[&[u8]], key: &[u8]) -> Result<Vec<u64>> {
    let options = Options {
        read_only: true,
        lock_timeout: Some(std::time::Duration::ZERO),
        ..Options::default()
    };
    locate_in(&Db::open(path, options)?, bucket, key)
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

/// A database of 3000 keys in `key`, and the path it lies at.
fn sample(freelist_sync: bool) -> (tempfile::TempDir, PathBuf) {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let path = dir.path().join("db");
    let options = Options {
        freelist_sync,
        ..Options::default()
    };
    let db = Db::open(&path, options).expect("opens");
    for part in 0..3u32 {
        let mut tx = db.begin_write().expect("begins");
        tx.create_bucket_if_missing(b"key").expect("creates");
        for n in part * 1000..(part + 1) * 1000 {
            tx.put(b"key", &n.to_be_bytes(), &[part as u8; 20])
                .expect("puts");
        }
        if part == 1 {
            tx.put(b"key", b"long", &[0; 9000]).expect("puts");
        }
        tx.commit().expect("commits");
    }
    db.close().expect("closes");
    (dir, path)
}

fn read_only(path: &Path) -> Db {
    let options = Options {
        read_only: true,
        ..Options::default()
    };
    Db::open(path, options).expect("opens")
}

fn findings(path: &Path) -> Vec<String> {
    let tx = read_only(path).begin_read().expect("begins");
    check(&tx).iter().map(ToString::to_string).collect()
}

fn key_count(path: &Path) -> usize {
    let db = read_only(path);
    let tx = db.begin_read().expect("begins");
    let bucket = tx.bucket(b"key").expect("sound").expect("there");
    let mut count = 0;
    let walked = bucket.for_each(|_, _| {
        count += 1;
        Ok(())
    });
    walked.expect("sound");
    count
}

#[test]
fn a_key_is_located_and_its_leaf_damaged() {
    let (_dir, path) = sample(false);
    assert_eq!(findings(&path), [""; 0]);
    let way = locate(&path, &[b"key"], &1500u32.to_be_bytes()).unwrap();
    assert!(way.len() >= 2, "{way:?}");
    let leaf = way[way.len() - 1];
    let raw = RawFile::open(&path).unwrap();
    let before = raw.read_page(leaf).unwrap();
    assert_eq!(before.header.kind(), PageKind::Leaf);

    raw.zero_page(leaf).unwrap();
    let found = findings(&path);
    assert!(
        found
            .iter()
            .any(|text| text.starts_with(&format!("page {leaf}: "))),
        "{found:?}"
    );
    let tx = read_only(&path).begin_read().unwrap();
    let bucket = tx.bucket(b"key").unwrap().unwrap();
    let error = bucket.get(&1500u32.to_be_bytes()).unwrap_err();
    assert_eq!(error.page(), Some(leaf));
    assert!(bucket.get(&0u32.to_be_bytes()).unwrap().is_some());

    raw.write_page(leaf, &before.data).unwrap();
    assert_eq!(findings(&path), [""; 0]);
    raw.flip(leaf, 8, 0x02).unwrap();
    let found = findings(&path);
    assert_eq!(
        found,
        [format!(
            "page {leaf}: invalid type: unknown<00> (stack: [{} {leaf}])",
            way[0]
        )]
    );
}

#[test]
fn elements_are_cleared() {
    let (_dir, path) = sample(true);
    let all = key_count(&path);
    let way = locate(&path, &[b"key"], &10u32.to_be_bytes()).unwrap();
    let leaf = way[way.len() - 1];
    let raw = RawFile::open(&path).unwrap();
    let on_leaf = usize::from(raw.read_page(leaf).unwrap().header.count);
    assert!(!raw.clear_elements(leaf, 1, Some(4)).unwrap());
    assert_eq!(key_count(&path), all - 3);
    assert_eq!(findings(&path), [""; 0]);
    assert!(raw.clear_elements(leaf, 5, Some(5)).is_err());
    assert!(raw.clear_elements(0, 0, None).is_err());
    assert!(!raw.clear_elements(leaf, 0, None).unwrap());
    assert_eq!(key_count(&path), all - on_leaf);
    // A branch that loses a child leaves a page that nobody owns.
    assert!(raw.clear_elements(way[0], 2, Some(3)).unwrap());
    let found = findings(&path);
    assert!(
        found
            .iter()
            .all(|text| text.ends_with("unreachable unfreed")),
        "{found:?}"
    );
    assert_eq!(found.len(), 1);
    raw.abandon_freelist().unwrap();
    assert_eq!(findings(&path), [""; 0]);
    let db = Db::open(&path, Options::default()).unwrap();
    assert_eq!(db.check().unwrap(), []);
}

#[test]
fn missing_pages_are_refused() {
    let (_dir, path) = sample(false);
    let raw = RawFile::open(&path).unwrap();
    let pages = raw.page_count().unwrap();
    assert!(raw.read_page(pages).is_err());
    assert!(raw.write_page(pages, &[0; 4096]).is_err());
    assert!(raw.write_page(3, &[0; 100]).is_err());
    assert!(raw.flip(3, 5000, 1).is_err());
    assert!(RawFile::open(&path.with_extension("none")).is_err());
}

/// Freelist errors are reported with bbolt's messages.
#[test]
fn a_wrong_free_list_is_noticed() {
    let (_dir, path) = sample(true);
    let raw = RawFile::open(&path).unwrap();
    let (_, meta) = raw.active_meta().unwrap();
    let mut list = raw.read_page(meta.freelist).unwrap();
    let count = usize::from(list.header.count);
    assert!(count >= 2, "{:?}", list.header);
    let entry = |data: &[u8], index: usize| {
        let at = 16 + 8 * index;
        u64::from_le_bytes(data[at..at + 8].try_into().unwrap())
    };
    let (first, second) = (entry(&list.data, 0), entry(&list.data, 1));
    // A page in use is listed in place of the first free one.
    list.data[16..24].copy_from_slice(&meta.root.root.to_le_bytes());
    raw.write_page(meta.freelist, &list.data).unwrap();
    let mut found = findings(&path);
    found.sort();
    let mut expected = [
        format!("page {}: reachable freed", meta.root.root),
        format!("page {first}: unreachable unfreed"),
    ];
    expected.sort();
    assert_eq!(found, expected);
    // The second one is listed twice.
    list.data[16..24].copy_from_slice(&second.to_le_bytes());
    raw.write_page(meta.freelist, &list.data).unwrap();
    let expected = [
        format!("page {second}: already freed"),
        format!("page {first}: unreachable unfreed"),
    ];
    assert_eq!(findings(&path), expected);
    // Such a list is not believed, and the next commit replaces it.
    for freelist_sync in [true, false] {
        let options = Options {
            freelist_sync,
            ..Options::default()
        };
        let db = Db::open(&path, options).unwrap();
        let mut tx = db.begin_write().unwrap();
        tx.create_bucket_if_missing(b"new").unwrap();
        for n in 0..200u32 {
            tx.put(b"new", &n.to_be_bytes(), &[7; 100]).unwrap();
        }
        tx.commit().unwrap();
        db.close().unwrap();
        assert_eq!(findings(&path), Vec::<String>::new());
    }
}
