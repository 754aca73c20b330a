//! Appending to a log.

use std::{
    collections::VecDeque,
    path::{Path, PathBuf},
};

use bytes::Bytes;
use prost::Message;
use vfs::{File, fs};
use wire::{
    raftpb::{Entry, HardState},
    walpb::Snapshot,
};

use crate::{
    Contents, Error, Segment,
    error::Result,
    files,
    frame::{self, CRC, ENTRY, METADATA, SNAPSHOT, STATE},
    name::from_index,
    read::{self, Decoder},
    segments,
};

/// The size at which segments are preallocated and rotated.
pub const SEGMENT_BYTES: u64 = 64 * 1000 * 1000;
/// Records that need no sync are buffered up to this size.
const FLUSH_BYTES: usize = 128 * 1024;

/// Options for writing a log.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// The size at which segments are rotated; [`SEGMENT_BYTES`] except in tests.
    pub segment_bytes: u64,
    /// False skips every fsync (`--unsafe-no-fsync`): a power cut then loses data.
    pub sync: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            segment_bytes: SEGMENT_BYTES,
            sync: true,
        }
    }
}

/// A log open for appending. Its segments are locked against other writers.
#[derive(Debug)]
pub struct Wal {
    dir: PathBuf,
    options: Options,
    metadata: Bytes,
    state: HardState,
    /// Segments whose locks are held, oldest first; the last is written to.
    held: VecDeque<(Segment, Box<dyn File>)>,
    /// Frames that are not yet in the file.
    buffer: Vec<u8>,
    /// Where in the last segment the buffer begins.
    offset: u64,
    crc: u32,
    last_index: u64,
}

impl Wal {
    /// Atomically creates a log at `dir`. Every segment starts with `metadata` (in etcd, an
    /// `etcdserverpb.Metadata`).
    pub fn create(dir: &Path, metadata: impl Into<Bytes>) -> Result<Self> {
        Self::create_with(dir, metadata.into(), Options::default())
    }

    /// [`Wal::create`] with options.
    pub fn create_with(dir: &Path, metadata: Bytes, options: Options) -> Result<Self> {
        Self::create_with_entries(dir, metadata, options, &HardState::default(), &[])
    }

    /// [`Wal::create_with`] and the first [`Wal::save`] as one atomic step.
    pub fn create_with_entries(
        dir: &Path,
        metadata: Bytes,
        options: Options,
        state: &HardState,
        entries: &[Entry],
    ) -> Result<Self> {
        if read::exists(dir) {
            return Err(Error::Exists);
        }
        let mut temporary = dir.as_os_str().to_owned();
        temporary.push(".tmp");
        let temporary = PathBuf::from(temporary);
        if fs().exists(&temporary) {
            fs().remove_dir_all(&temporary)
                .map_err(Error::io("remove", &temporary))?;
        }
        fs().create_dir_all(&temporary)
            .map_err(Error::io("create the directory", &temporary))?;

        let first = Segment { seq: 0, index: 0 };
        let path = temporary.join(first.file_name());
        let file = files::open_locked(&path, true)?;
        files::preallocate(&*file, &path, options.segment_bytes)?;
        let mut wal = Self {
            dir: temporary.clone(),
            options,
            metadata: metadata.clone(),
            state: HardState::default(),
            held: VecDeque::from([(first, file)]),
            buffer: Vec::new(),
            offset: 0,
            crc: 0,
            last_index: 0,
        };
        wal.push(CRC, None);
        wal.push(METADATA, Some(metadata));
        wal.push(SNAPSHOT, Some(Snapshot::default().encode_to_vec().into()));
        wal.append(state, entries);
        wal.sync()?;

        if fs().exists(dir) {
            fs().remove_dir_all(dir).map_err(Error::io("remove", dir))?;
        }
        fs().rename(&temporary, dir)
            .map_err(Error::io("rename", &temporary))?;
        wal.dir = dir.to_owned();
        if options.sync {
            files::sync_dir(dir)?;
            if let Some(parent) = dir.parent().filter(|parent| !parent.as_os_str().is_empty()) {
                files::sync_dir(parent)?;
            }
        }
        Ok(wal)
    }

    /// Opens a log for appending and reads it from a snapshot on. A torn tail is
    /// [`Error::UnexpectedEof`]: call [`crate::repair`], then open again.
    pub fn open(dir: &Path, from: &Snapshot) -> Result<(Self, Contents)> {
        Self::open_with(dir, from, Options::default())
    }

    /// [`Wal::open`] with options.
    pub fn open_with(dir: &Path, from: &Snapshot, options: Options) -> Result<(Self, Contents)> {
        let all = segments(dir)?;
        let wanted = from_index(&all, from.index)?;
        let held = wanted
            .iter()
            .map(|segment| {
                let file = files::open_locked(&dir.join(segment.file_name()), false)?;
                Ok((segment.clone(), file))
            })
            .collect::<Result<VecDeque<_>>>()?;
        let mut decoder = Decoder::new(dir, wanted)?;
        let (contents, outcome) = read::read(&mut decoder, from);
        outcome?;
        let mut wal = Self {
            dir: dir.to_owned(),
            options,
            metadata: contents.metadata.clone(),
            state: contents.hard_state,
            held,
            buffer: Vec::new(),
            offset: decoder.offset,
            crc: decoder.crc,
            last_index: decoder.last_index,
        };
        // A zero length field ends the log, but a torn write may have left bytes
        // behind it. They were never acknowledged; left there, they would be
        // half overwritten and look like damage.
        let (segment, file) = wal.tail();
        files::zero_to_end(file, &dir.join(segment.file_name()), wal.offset)?;
        // If the last writer was killed, what was just read may be in the page cache only.
        wal.sync()?;
        if options.sync {
            files::sync_dir(dir)?;
        }
        Ok((wal, contents))
    }

    /// Like [`Wal::open_with`], but first repairs a torn tail. The flag is true if it did.
    pub fn open_repairing(
        dir: &Path,
        from: &Snapshot,
        options: Options,
    ) -> Result<(Self, Contents, bool)> {
        match Self::open_with(dir, from, options) {
            Err(Error::UnexpectedEof) => {
                crate::repair(dir)?;
                let (wal, contents) = Self::open_with(dir, from, options)?;
                Ok((wal, contents, true))
            }
            Ok((wal, contents)) => Ok((wal, contents, false)),
            Err(error) => Err(error),
        }
    }

    /// The metadata given at creation.
    pub fn metadata(&self) -> &Bytes {
        &self.metadata
    }

    /// Appends entries and the hard state (unless it is all zeros), and syncs. If only the commit
    /// index changed, the sync is deferred, because losing that is harmless.
    pub fn save(&mut self, state: &HardState, entries: &[Entry]) -> Result<()> {
        let must_sync = self.append(state, entries);
        self.settle(must_sync)
    }

    /// The first half of [`Wal::save`]: buffers the records. Returns true if they must be synced
    /// before being acknowledged. Several appends may share one [`Wal::settle`].
    pub fn append(&mut self, state: &HardState, entries: &[Entry]) -> bool {
        let empty_state = *state == HardState::default();
        let must_sync = !entries.is_empty()
            || (!empty_state && (state.vote != self.state.vote || state.term != self.state.term));
        for entry in entries {
            self.push(ENTRY, Some(entry.encode_to_vec().into()));
            self.last_index = entry.index;
        }
        if !empty_state {
            self.state = *state;
            self.push(STATE, Some(state.encode_to_vec().into()));
        }
        must_sync
    }

    /// Bytes that were appended and not yet written.
    pub fn buffered(&self) -> usize {
        self.buffer.len()
    }

    /// The second half of [`Wal::save`]: writes, and syncs if `must_sync`.
    pub fn settle(&mut self, must_sync: bool) -> Result<()> {
        if self.offset + self.buffer.len() as u64 >= self.options.segment_bytes {
            self.cut()
        } else if must_sync {
            self.sync()
        } else if self.buffer.len() >= FLUSH_BYTES {
            self.flush()
        } else {
            Ok(())
        }
    }

    /// Appends a snapshot record and syncs.
    pub fn save_snapshot(&mut self, snapshot: &Snapshot) -> Result<()> {
        self.push(SNAPSHOT, Some(snapshot.encode_to_vec().into()));
        self.last_index = self.last_index.max(snapshot.index);
        self.sync()
    }

    /// Flushes and syncs all appended records.
    pub fn sync(&mut self) -> Result<()> {
        self.flush()?;
        if self.options.sync {
            let (segment, file) = self.tail();
            file.sync_data()
                .map_err(Error::io("sync", self.dir.join(segment.file_name())))?;
        }
        Ok(())
    }

    /// Unlocks the segments that only hold entries before `index`, except the newest of them.
    /// Unlocked segments can be purged.
    pub fn release_to(&mut self, index: u64) {
        let keep_from = match self
            .held
            .iter()
            .position(|(segment, _)| segment.index >= index)
        {
            Some(at) => at.saturating_sub(1),
            None => self.held.len() - 1,
        };
        self.held.drain(..keep_from);
    }

    /// Removes unlocked segments older than the newest `keep` (0 keeps all). Returns their names.
    pub fn purge(&self, keep: usize) -> Result<Vec<String>> {
        if keep == 0 {
            return Ok(Vec::new());
        }
        let oldest_held = self.tail_first().seq;
        let all = segments(&self.dir)?;
        let spare = all.len().saturating_sub(keep);
        let mut removed = Vec::new();
        for segment in all
            .iter()
            .take(spare)
            .take_while(|segment| segment.seq < oldest_held)
        {
            let path = self.dir.join(segment.file_name());
            fs().remove_file(&path)
                .map_err(Error::io("remove", &path))?;
            removed.push(segment.file_name());
        }
        Ok(removed)
    }

    /// Syncs and closes the log.
    pub fn close(mut self) -> Result<()> {
        self.sync()
    }

    fn tail_first(&self) -> &Segment {
        // Invariant: a log always holds the segment that it writes to.
        &self.held.front().expect("a log holds a segment").0
    }

    fn tail(&self) -> (&Segment, &dyn File) {
        // Invariant: a log always holds the segment that it writes to.
        let (segment, file) = self.held.back().expect("a log holds a segment");
        (segment, &**file)
    }

    fn push(&mut self, kind: i64, data: Option<Bytes>) {
        self.crc = frame::push(&mut self.buffer, self.crc, kind, data);
    }

    fn flush(&mut self) -> Result<()> {
        let (segment, file) = self.tail();
        files::write_at(
            file,
            &self.dir.join(segment.file_name()),
            &self.buffer,
            self.offset,
        )?;
        self.offset += self.buffer.len() as u64;
        self.buffer.clear();
        self.buffer.shrink_to(8 * FLUSH_BYTES);
        Ok(())
    }

    /// Rotates to a new segment. It is written and synced under a temporary name first, so readers
    /// never see a partial one.
    fn cut(&mut self) -> Result<()> {
        self.flush()?;
        let (segment, file) = self.tail();
        let old_path = self.dir.join(segment.file_name());
        file.set_len(self.offset)
            .map_err(Error::io("truncate", &old_path))?;
        let next = Segment {
            seq: segment.seq + 1,
            index: self.last_index + 1,
        };
        self.sync()?;

        let temporary = self.dir.join(format!("{}.tmp", next.seq % 2));
        if fs().exists(&temporary) {
            fs().remove_file(&temporary)
                .map_err(Error::io("remove", &temporary))?;
        }
        let file = files::open_locked(&temporary, true)?;
        files::preallocate(&*file, &temporary, self.options.segment_bytes)?;
        self.push(CRC, None);
        self.push(METADATA, Some(self.metadata.clone()));
        if self.state != HardState::default() {
            self.push(STATE, Some(self.state.encode_to_vec().into()));
        }
        files::write_at(&*file, &temporary, &self.buffer, 0)?;
        if self.options.sync {
            file.sync_data().map_err(Error::io("sync", &temporary))?;
        }
        let path = self.dir.join(next.file_name());
        fs().rename(&temporary, &path)
            .map_err(Error::io("rename", &temporary))?;
        if self.options.sync {
            files::sync_dir(&self.dir)?;
        }
        self.offset = self.buffer.len() as u64;
        self.buffer.clear();
        self.held.push_back((next, file));
        Ok(())
    }
}
