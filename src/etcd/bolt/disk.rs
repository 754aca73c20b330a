//! A database's backing storage: a locked file, or a test double.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use vfs::{File, Lock, Open};

use crate::{Error, Options, Result};

/// Backing storage. Reads and writes are positioned, never partial, and may be concurrent.
pub trait Disk: Send + Sync {
    /// Fills `buf` from byte `offset`; an end of file before that is an error.
    fn read_at(&self, buf: &mut [u8], offset: u64) -> io::Result<()>;
    /// Writes all of `data` at byte `offset`.
    fn write_at(&self, data: &[u8], offset: u64) -> io::Result<()>;
    /// Makes everything written so far durable (`fdatasync`).
    fn sync_data(&self) -> io::Result<()>;
    /// Length in bytes.
    fn len(&self) -> io::Result<u64>;
    /// Truncates or zero-extends to `len` bytes.
    fn set_len(&self, len: u64) -> io::Result<()>;
    /// The name used in error messages.
    fn name(&self) -> String {
        "(database)".to_owned()
    }
    /// True when the length is 0.
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }
    /// Releases the file lock when the database is closed.
    fn unlock(&self) -> io::Result<()> {
        Ok(())
    }
}

/// A file, locked as bbolt locks it (`bolt_unix.go`): exclusively for
/// writers, shared for readers.
pub(crate) struct FileDisk {
    file: Box<dyn File>,
}

/// bbolt's interval between attempts to lock the file.
const LOCK_RETRY: Duration = Duration::from_millis(50);

impl FileDisk {
    /// Opens and locks the file; creates it (mode 0600) unless read-only.
    pub(crate) fn open(path: &Path, options: &Options) -> Result<FileDisk> {
        let name: Arc<str> = path.display().to_string().into();
        let io_error = |action: &str, source| Error::Io {
            file: name.clone(),
            action: action.to_owned(),
            source,
        };
        let (how, lock) = match options.read_only {
            true => (Open::Read, Lock::Shared),
            false => (Open::Create(0o600), Lock::Exclusive),
        };
        let file = vfs::fs()
            .open(path, how)
            .map_err(|source| io_error("open", source))?;
        // Count attempts, because this crate doesn't read the clock.
        let mut attempts_left = options
            .lock_timeout
            .map(|timeout| timeout.as_millis() / LOCK_RETRY.as_millis());
        loop {
            if file
                .try_lock(lock)
                .map_err(|source| io_error("lock", source))?
            {
                return Ok(FileDisk { file });
            }
            match &mut attempts_left {
                Some(0) => return Err(Error::LockTimeout { file: name }),
                Some(left) => *left -= 1,
                None => {}
            }
            std::thread::sleep(LOCK_RETRY);
        }
    }
}

impl Disk for FileDisk {
    fn read_at(&self, buf: &mut [u8], offset: u64) -> io::Result<()> {
        self.file.read_exact_at(buf, offset)
    }
    fn write_at(&self, data: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_all_at(data, offset)
    }
    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }
    fn len(&self) -> io::Result<u64> {
        self.file.size_bytes()
    }
    fn set_len(&self, len: u64) -> io::Result<()> {
        self.file.set_len(len)
    }
    fn unlock(&self) -> io::Result<()> {
        self.file.unlock()
    }
}
