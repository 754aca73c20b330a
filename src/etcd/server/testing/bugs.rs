//! Bugs that tests plant in the member's code to show that the simulation finds them. Each is a
//! `#[cfg(test)]` statement where the mistake would be made. The checkers don't know about them.

use std::{cell::Cell, path::Path};

use prost::Message as _;
use wire::{raftpb::Entry, walpb::Record};

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Bug {
    AcknowledgeBeforeSync,
    LoseHardState,
    ApplyTwice,
    ReadWithoutIndex,
    SkipTermCheck,
    SkipConfChange,
    DropLeases,
    ReorderEvents,
    TruncateWrongSuffix,
    TrustTornRecord,
}

thread_local! {
    pub(crate) static PLANTED: Cell<Option<Bug>> = const { Cell::new(None) };
}

impl Bug {
    pub(crate) fn is_planted(self) -> bool {
        PLANTED.get() == Some(self)
    }
}

/// Reads entry `index` from the tail that a repair has just cut off, ignoring its checksum.
pub(crate) fn torn_entry(dir: &Path, index: u64) -> Option<Entry> {
    let name = wal::segments(dir).ok()?.last()?.file_name() + ".broken";
    let bytes = vfs::fs().read(&dir.join(name)).ok()?;
    wal::records(&bytes).into_iter().rev().find_map(|range| {
        let entry = Entry::decode(Record::decode(&bytes[range]).ok()?.data?).ok()?;
        (entry.index == index && entry.data.is_some()).then_some(entry)
    })
}
