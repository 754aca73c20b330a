//! Segment file names.

use std::path::Path;

use crate::{Error, error::Result};

/// A parsed segment file name.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct Segment {
    /// Position in the sequence of segments, from 0.
    pub seq: u64,
    /// Index of the first entry that may be in it.
    pub index: u64,
}

impl Segment {
    /// The file name.
    pub fn file_name(&self) -> String {
        format!("{:016x}-{:016x}.wal", self.seq, self.index)
    }

    /// Parses a file name; `None` if it is not a segment's.
    pub fn parse(name: &str) -> Option<Self> {
        let (seq, index) = name.strip_suffix(".wal")?.split_once('-')?;
        let hex = |text: &str| {
            (!text.is_empty() && text.len() <= 16 && text.bytes().all(|b| b.is_ascii_hexdigit()))
                .then(|| u64::from_str_radix(text, 16).ok())
                .flatten()
        };
        Some(Self {
            seq: hex(seq)?,
            index: hex(index)?,
        })
    }
}

/// Lists a directory's segments in order, ignoring other files.
pub fn segments(dir: &Path) -> Result<Vec<Segment>> {
    let names = crate::files::list(dir)?;
    let mut found: Vec<_> = names
        .iter()
        .filter_map(|name| Segment::parse(name))
        .collect();
    found.sort();
    if found.is_empty() {
        return Err(Error::FileNotFound);
    }
    Ok(found)
}

/// The segments starting with the one that may hold the entry after `index`.
pub(crate) fn from_index(all: &[Segment], index: u64) -> Result<&[Segment]> {
    let at = all
        .iter()
        .rposition(|segment| index >= segment.index)
        .ok_or(Error::FileNotFound)?;
    let wanted = &all[at..];
    if wanted.windows(2).any(|pair| pair[0].seq + 1 != pair[1].seq) {
        return Err(Error::FileNotFound);
    }
    Ok(wanted)
}
