//! Values derived from files, reloaded when a file changes, so that renewed
//! certificates take effect without a restart.
//!
//! The reference watches the files (`apiserver/pkg/server/dynamiccertificates`, 0.37); we check
//! them on each use, which needs no background task.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use component::log;
use parking_lot::Mutex;

/// File metadata used to detect changes; `None` if the file is missing.
type FileStamp = Option<(u64, i64, i64, u64)>;

fn stamp(path: &Path) -> FileStamp {
    let meta = fs::metadata(path).ok()?;
    Some((meta.ino(), meta.mtime(), meta.mtime_nsec(), meta.len()))
}

type Loader<T> = Box<dyn Fn() -> Result<T, String> + Send + Sync>;

/// A value that is reloaded when its files change.
pub(crate) struct Reloading<T> {
    files: Vec<PathBuf>,
    make: Loader<T>,
    made: Mutex<(Vec<FileStamp>, T)>,
}

impl<T: Clone> Reloading<T> {
    /// Loads the initial value. It is reloaded whenever one of `files` changes.
    pub(crate) fn new(
        files: Vec<PathBuf>,
        make: impl Fn() -> Result<T, String> + Send + Sync + 'static,
    ) -> Result<Self, String> {
        let stamps = files.iter().map(|file| stamp(file)).collect();
        let made = Mutex::new((stamps, make()?));
        Ok(Self {
            files,
            make: Box::new(make),
            made,
        })
    }

    /// The current value. While the files are invalid, such as between writing a certificate and
    /// its key, returns the last valid one.
    pub(crate) fn current(&self) -> T {
        let now: Vec<FileStamp> = self.files.iter().map(|file| stamp(file)).collect();
        let mut made = self.made.lock();
        if now != made.0 {
            let files: Vec<String> = self.files.iter().map(|f| f.display().to_string()).collect();
            let name = files.join("::");
            match (self.make)() {
                Ok(new) => {
                    made.1 = new;
                    let text = "Reloaded changed files";
                    log::info_s("dynamic_serving_content.go", text, &[("name", &name)]);
                }
                Err(error) => {
                    let text = "Failed to reload changed files, keeping their old contents";
                    let fields = [("err", &*error.to_string()), ("name", &name)];
                    log::error_s("dynamic_serving_content.go", text, &fields);
                }
            }
            made.0 = now;
        }
        made.1.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_file_is_reloaded_if_it_is_valid() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("a");
        fs::write(&file, "1").unwrap();
        let path = file.clone();
        let fresh = Reloading::new(vec![file.clone()], move || {
            let text = fs::read_to_string(&path).unwrap_or_default();
            text.parse::<u32>().map_err(|error| error.to_string())
        })
        .unwrap();
        assert_eq!(fresh.current(), 1);
        for (text, expected) in [("22", 22), ("bad", 22), ("4", 4)] {
            fs::write(&file, text).unwrap();
            assert_eq!(fresh.current(), expected, "{text}");
        }
        fs::remove_file(&file).unwrap();
        assert_eq!(fresh.current(), 4);
    }
}
