//! The file operations that a member's data directory needs.
//!
//! They go to the operating system, unless the calling thread has [`mount`]ed another
//! [`FileSystem`]. The simulator does that to lose unsynced data, tear writes and fill disks.

#![forbid(unsafe_code)]

mod os;

use std::{cell::RefCell, fmt::Debug, io, path::Path, rc::Rc};

/// How to open a file. The numbers are the permission bits of a new file.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Open {
    /// Read an existing file.
    Read,
    /// Read and write an existing file.
    Write,
    /// Read and write a file, creating it if it is missing.
    Create(u32),
    /// Like `Create`, but discard existing contents.
    Truncate(u32),
}

/// An advisory lock on a whole file, released when the file is closed.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Lock {
    /// A shared `flock`.
    Shared,
    /// An exclusive `flock`.
    Exclusive,
    /// An exclusive open file description lock, which is independent of `flock`.
    Description,
}

/// The attributes of a file or directory.
#[derive(Clone, Copy, Debug)]
pub struct Metadata {
    /// `st_size`.
    pub size_bytes: u64,
    /// `st_mode`.
    pub mode: u32,
}

/// An open file. Changes may be lost in a power cut until it is synced.
pub trait File: Debug + Send + Sync {
    /// Fills `buffer` from byte `offset`; an end of file before that is an error.
    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;
    /// Reads from byte `offset` and returns the count, which is 0 at the end of the file.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize>;
    /// Writes `data` at byte `offset`. After an error, a part may have been written.
    fn write_all_at(&self, data: &[u8], offset: u64) -> io::Result<()>;
    /// The file's length.
    fn size_bytes(&self) -> io::Result<u64>;
    /// Truncates or zero-extends the file.
    fn set_len(&self, bytes: u64) -> io::Result<()>;
    /// Extends the file to `bytes`, reserving the blocks if the file system supports it.
    fn allocate(&self, bytes: u64) -> io::Result<()>;
    /// Makes the contents and the length durable (`fdatasync`), but not the name.
    fn sync_data(&self) -> io::Result<()>;
    /// Takes a lock without waiting; false if it is held elsewhere.
    fn try_lock(&self, lock: Lock) -> io::Result<bool>;
    /// Releases an `flock`.
    fn unlock(&self) -> io::Result<()>;
}

/// A tree of files. Changes to a directory may be lost in a power cut until it is synced.
pub trait FileSystem {
    /// Opens a file.
    fn open(&self, path: &Path, how: Open) -> io::Result<Box<dyn File>>;
    /// Looks up a file or directory, following symbolic links.
    fn metadata(&self, path: &Path) -> io::Result<Metadata>;
    /// The names in a directory, in any order. Those that aren't UTF-8 are left out.
    fn list(&self, dir: &Path) -> io::Result<Vec<String>>;
    /// Creates a directory and any missing parents, with mode 0700.
    fn create_dir_all(&self, dir: &Path) -> io::Result<()>;
    /// Renames atomically, replacing `to`.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Removes a file.
    fn remove_file(&self, path: &Path) -> io::Result<()>;
    /// Removes a directory with its contents.
    fn remove_dir_all(&self, dir: &Path) -> io::Result<()>;
    /// Makes a directory's entries durable.
    fn sync_dir(&self, dir: &Path) -> io::Result<()>;
}

impl dyn FileSystem {
    /// Whether the path can be looked up.
    pub fn exists(&self, path: &Path) -> bool {
        self.metadata(path).is_ok()
    }

    /// Reads a whole file.
    pub fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        io::Read::read_to_end(&mut Cursor::new(self.open(path, Open::Read)?), &mut bytes)?;
        Ok(bytes)
    }

    /// Makes the name of a file or directory durable.
    pub fn sync_parent(&self, path: &Path) -> io::Result<()> {
        let parent = path.parent().filter(|dir| !dir.as_os_str().is_empty());
        self.sync_dir(parent.unwrap_or(Path::new(".")))
    }
}

thread_local! {
    static MOUNTED: RefCell<Option<Rc<dyn FileSystem>>> = const { RefCell::new(None) };
}

/// The calling thread's file system.
pub fn fs() -> Rc<dyn FileSystem> {
    MOUNTED
        .with_borrow(Clone::clone)
        .unwrap_or_else(|| Rc::new(os::Os))
}

/// Replaces the calling thread's file system; `None` is the operating system's. Files that are
/// already open aren't affected.
pub fn mount(file_system: Option<Rc<dyn FileSystem>>) {
    MOUNTED.set(file_system);
}

/// Reads or writes a file sequentially.
#[derive(Debug)]
pub struct Cursor {
    file: Box<dyn File>,
    offset: u64,
}

impl Cursor {
    /// Starts at the beginning of the file.
    pub fn new(file: Box<dyn File>) -> Self {
        Self { file, offset: 0 }
    }

    /// The underlying file.
    pub fn file(&self) -> &dyn File {
        &*self.file
    }
}

impl io::Read for Cursor {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.file.read_at(buffer, self.offset)?;
        self.offset += count as u64;
        Ok(count)
    }
}

impl io::Write for Cursor {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        self.file.write_all_at(data, self.offset)?;
        self.offset += data.len() as u64;
        Ok(data.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
