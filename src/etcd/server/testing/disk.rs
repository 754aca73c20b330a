//! A file system in memory that keeps only what was synced.
//!
//! In a power cut, each unsynced 512-byte sector survives or not on its own, and each directory
//! falls back to any state since its last sync. Killing a process loses nothing, but makes nothing
//! durable either.

use std::{
    collections::BTreeMap,
    io::{self, ErrorKind},
    path::Path,
    sync::Arc,
};

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use vfs::{Lock, Metadata, Open};

use super::executor::{self, chance, pick, random, reached};

const SECTOR_BYTES: usize = 512;
const ENOSPC: i32 = 28;

/// One machine's disk; clones share it.
#[derive(Clone)]
pub(crate) struct Disk(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// Each directory's states since its last sync, oldest first. The first directory is the root.
    dirs: Vec<Vec<Entries>>,
    files: Vec<Inode>,
    trap: Option<Trap>,
    hung: CancellationToken,
    full: bool,
}

/// The operation at which the disk will hang.
pub(crate) struct Trap {
    /// Start counting at the next new file. Such operations are rare, and delicate.
    pub(crate) after_create: bool,
    pub(crate) operations_left: u64,
}

type Entries = BTreeMap<String, Node>;

#[derive(Clone, Copy)]
enum Node {
    Dir(usize),
    File(usize),
}

#[derive(Default)]
struct Inode {
    cached: Contents,
    durable: Contents,
    unsynced: Vec<Change>,
}

enum Change {
    /// The sectors that a write touched, as it left them.
    Write(usize, Vec<u8>),
    SetLen(usize),
}

/// `data`, followed by zeros up to `len`.
#[derive(Clone, Default)]
struct Contents {
    data: Vec<u8>,
    len: usize,
}

impl Contents {
    fn write(&mut self, offset: usize, data: &[u8]) {
        let end = offset + data.len();
        self.data
            .append(&mut vec![0; end.saturating_sub(self.data.len())]);
        self.data[offset..end].copy_from_slice(data);
        self.len = self.len.max(end);
    }

    fn apply(&mut self, change: &Change) {
        match change {
            Change::Write(offset, data) => self.write(*offset, data),
            Change::SetLen(len) => {
                self.data.truncate(*len);
                self.len = *len;
            }
        }
    }
}

impl Inode {
    fn write(&mut self, offset: usize, data: &[u8]) {
        self.cached.write(offset, data);
        let all = &self.cached.data;
        let start = offset - offset % SECTOR_BYTES;
        let end = (offset + data.len()).next_multiple_of(SECTOR_BYTES);
        self.unsynced.push(Change::Write(
            start,
            all[start..end.min(all.len())].to_vec(),
        ));
    }

    fn lose_power(&mut self) {
        if self.unsynced.is_empty() {
            return;
        }
        let survival_percent = pick(&[0, 50, 50, 80]);
        for change in self.unsynced.drain(..) {
            let Change::Write(offset, data) = &change else {
                if chance(survival_percent) {
                    self.durable.apply(&change);
                }
                continue;
            };
            let mut kept = 0;
            for (at, sector) in data.chunks(SECTOR_BYTES).enumerate() {
                if chance(survival_percent) {
                    self.durable.write(offset + at * SECTOR_BYTES, sector);
                    kept += sector.len();
                }
            }
            if kept < data.len() {
                reached(if kept == 0 {
                    "write lost"
                } else {
                    "write torn"
                });
            }
        }
        self.cached = self.durable.clone();
    }
}

impl State {
    /// Precedes every change and sync.
    fn operate(&mut self) -> io::Result<()> {
        if executor::is_dying() {
            return Err(io::Error::other("the process is gone"));
        }
        match &mut self.trap {
            Some(trap) if trap.after_create => {}
            Some(trap) if trap.operations_left > 0 => trap.operations_left -= 1,
            Some(_) => self.hung.cancel(),
            None => {}
        }
        if self.hung.is_cancelled() {
            executor::hang();
        }
        Ok(())
    }

    fn reserve(&self) -> io::Result<()> {
        if self.full && chance(50) {
            reached("disk full");
            return Err(io::Error::from_raw_os_error(ENOSPC));
        }
        Ok(())
    }

    fn entries(&self, dir: usize) -> &Entries {
        self.dirs[dir].last().unwrap()
    }

    fn find(&self, path: &Path) -> io::Result<Node> {
        let Some(parent) = path.parent() else {
            return Ok(Node::Dir(0));
        };
        let found = self.entries(self.find_dir(parent)?).get(name(path));
        found.copied().ok_or(ErrorKind::NotFound.into())
    }

    fn find_dir(&self, path: &Path) -> io::Result<usize> {
        match self.find(path)? {
            Node::Dir(dir) => Ok(dir),
            Node::File(_) => Err(ErrorKind::NotADirectory.into()),
        }
    }

    /// Starts a new state of the directory that holds `path`.
    fn edit_parent(&mut self, path: &Path) -> io::Result<&mut Entries> {
        self.operate()?;
        let dir = self.find_dir(path.parent().unwrap())?;
        let entries = self.entries(dir).clone();
        self.dirs[dir].push(entries);
        Ok(self.dirs[dir].last_mut().unwrap())
    }

    fn create(&mut self, path: &Path) -> io::Result<usize> {
        if let Some(trap) = &mut self.trap {
            trap.after_create = false;
        }
        self.reserve()?;
        let inode = self.files.len();
        self.edit_parent(path)?
            .insert(name(path).into(), Node::File(inode));
        self.files.push(Inode::default());
        if name(path).ends_with(".wal.broken") {
            reached("log repaired");
        }
        Ok(inode)
    }
}

fn name(path: &Path) -> &str {
    path.file_name().unwrap().to_str().unwrap()
}

impl Disk {
    pub(crate) fn new() -> Self {
        Self(Arc::new(Mutex::new(State {
            dirs: vec![vec![Entries::new()]],
            ..State::default()
        })))
    }

    /// Prepares for a new process. The token is cancelled when a trap springs. From then on, every
    /// task that writes hangs, while the others run on until the process is killed.
    pub(crate) fn attach(&self) -> CancellationToken {
        let mut state = self.0.lock();
        state.trap = None;
        state.hung = CancellationToken::new();
        state.hung.clone()
    }

    pub(crate) fn set_trap(&self, trap: Option<Trap>) {
        self.0.lock().trap = trap;
    }

    /// While full, any write may fail part-way, as on a copy-on-write file system.
    pub(crate) fn set_full(&self, full: bool) {
        self.0.lock().full = full;
    }

    pub(crate) fn lose_power(&self) {
        let mut state = self.0.lock();
        state.files.iter_mut().for_each(Inode::lose_power);
        for states in &mut state.dirs {
            let kept = random(0..states.len() as u64) as usize;
            if kept + 1 < states.len() {
                reached("directory change lost");
            }
            *states = vec![states.swap_remove(kept)];
        }
    }
}

impl vfs::FileSystem for Disk {
    fn open(&self, path: &Path, how: Open) -> io::Result<Box<dyn vfs::File>> {
        let found = self.0.lock().find(path);
        let inode = match (found, how) {
            (Ok(Node::File(inode)), _) => inode,
            (Ok(Node::Dir(_)), _) => return Err(ErrorKind::IsADirectory.into()),
            (Err(error), Open::Read | Open::Write) => return Err(error),
            (Err(_), _) => self.0.lock().create(path)?,
        };
        let file: Box<dyn vfs::File> = Box::new(File(self.clone(), inode));
        if matches!(how, Open::Truncate(_)) && file.size_bytes()? > 0 {
            file.set_len(0)?;
        }
        Ok(file)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        let state = self.0.lock();
        let size_bytes = match state.find(path)? {
            Node::Dir(_) => 0,
            Node::File(inode) => state.files[inode].cached.len as u64,
        };
        Ok(Metadata {
            size_bytes,
            mode: 0o700,
        })
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<String>> {
        let state = self.0.lock();
        Ok(state
            .entries(state.find_dir(dir)?)
            .keys()
            .cloned()
            .collect())
    }

    fn create_dir_all(&self, dir: &Path) -> io::Result<()> {
        if self.metadata(dir).is_err() {
            self.create_dir_all(dir.parent().unwrap())?;
            let mut state = self.0.lock();
            let node = Node::Dir(state.dirs.len());
            state.edit_parent(dir)?.insert(name(dir).into(), node);
            state.dirs.push(vec![Entries::new()]);
        }
        Ok(())
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        assert_eq!(from.parent(), to.parent(), "moves aren't simulated");
        let mut state = self.0.lock();
        let node = state.find(from)?;
        let entries = state.edit_parent(from)?;
        entries.remove(name(from));
        entries.insert(name(to).into(), node);
        if name(from).ends_with(".snap.db") {
            reached("snapshot installed");
        } else if name(to).ends_with(".wal") {
            reached("log rotated");
        }
        Ok(())
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        let mut state = self.0.lock();
        state.find(path)?;
        state.edit_parent(path)?.remove(name(path));
        if name(path).ends_with(".wal") {
            reached("log purged");
        }
        Ok(())
    }

    fn remove_dir_all(&self, dir: &Path) -> io::Result<()> {
        self.remove_file(dir)
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        let mut state = self.0.lock();
        state.operate()?;
        let dir = state.find_dir(dir)?;
        let states = &mut state.dirs[dir];
        states.drain(..states.len() - 1);
        Ok(())
    }
}

struct File(Disk, usize);

impl std::fmt::Debug for File {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "inode {}", self.1)
    }
}

impl vfs::File for File {
    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let complete = self.read_at(buffer, offset)? == buffer.len();
        complete
            .then_some(())
            .ok_or(ErrorKind::UnexpectedEof.into())
    }

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let state = self.0.0.lock();
        let Contents { data, len } = &state.files[self.1].cached;
        let count = buffer.len().min(len.saturating_sub(offset as usize));
        let data = data.get(offset as usize..).unwrap_or_default();
        let stored = count.min(data.len());
        buffer[..stored].copy_from_slice(&data[..stored]);
        buffer[stored..count].fill(0);
        Ok(count)
    }

    fn write_all_at(&self, mut data: &[u8], offset: u64) -> io::Result<()> {
        let mut state = self.0.0.lock();
        state.operate()?;
        let outcome = state.reserve();
        if outcome.is_err() {
            let end = offset + random(0..data.len() as u64 + 1);
            data = &data[..(end - end % SECTOR_BYTES as u64).saturating_sub(offset) as usize];
        }
        if !data.is_empty() {
            executor::digest(offset << 20 | data.len() as u64);
            state.files[self.1].write(offset as usize, data);
        }
        outcome
    }

    fn size_bytes(&self) -> io::Result<u64> {
        Ok(self.0.0.lock().files[self.1].cached.len as u64)
    }

    fn set_len(&self, bytes: u64) -> io::Result<()> {
        let mut state = self.0.0.lock();
        state.operate()?;
        let (inode, change) = (&mut state.files[self.1], Change::SetLen(bytes as usize));
        inode.cached.apply(&change);
        inode.unsynced.push(change);
        Ok(())
    }

    fn allocate(&self, bytes: u64) -> io::Result<()> {
        self.0.0.lock().reserve()?;
        self.set_len(bytes.max(self.size_bytes()?))
    }

    fn sync_data(&self) -> io::Result<()> {
        let mut state = self.0.0.lock();
        state.operate()?;
        let inode = &mut state.files[self.1];
        for change in inode.unsynced.drain(..) {
            inode.durable.apply(&change);
        }
        Ok(())
    }

    /// Only one process at a time uses a disk.
    fn try_lock(&self, _: Lock) -> io::Result<bool> {
        Ok(true)
    }

    fn unlock(&self) -> io::Result<()> {
        Ok(())
    }
}
