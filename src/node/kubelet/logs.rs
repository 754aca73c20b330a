//! Container log files: their links, rotation and removal. The runtime writes them.
//!
//! Errors are ignored, because none of this should keep a container from running.

use std::{
    fs,
    path::{Path, PathBuf},
};

use cri::log::{Options, Reader};
use kube_api::object;
use serde_json::Value;

use crate::{context::Context, paths::Paths};

/// The log of one run of a container.
pub(crate) struct Log {
    file: PathBuf,
    link: PathBuf,
}

impl Log {
    pub(crate) fn new(paths: &Paths, pod: &Value, container: &str, attempt: u32, id: &str) -> Self {
        let (name, namespace) = (object::name(pod), object::namespace(pod));
        let link = format!("{name}_{namespace}_{container}-{id}.log");
        Self {
            file: paths
                .log_dir(pod)
                .join(format!("{container}/{attempt}.log")),
            link: paths.log_links().join(link),
        }
    }

    pub(crate) fn create_link(&self) {
        let _ = self.link.parent().map(fs::create_dir_all);
        let _ = std::os::unix::fs::symlink(&self.file, &self.link);
    }

    /// The rotated files, oldest first.
    fn rotated(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.file.parent().unwrap_or(Path::new("")));
        let mut files: Vec<PathBuf> = entries
            .into_iter()
            .flatten()
            .flatten()
            .map(|entry| entry.path())
            .collect();
        files.retain(|file| file.with_extension("") == self.file);
        files.sort();
        files
    }

    pub(crate) fn is_full_or_missing(&self, context: &Context) -> bool {
        let limit_bytes = context.config.rotation.max_size_bytes;
        !fs::metadata(&self.file).is_ok_and(|metadata| metadata.len() < limit_bytes)
    }

    /// Renames the file if it is too large. Returns whether the runtime must reopen it.
    pub(crate) fn rotate(&self, context: &Context) -> bool {
        let rotation = context.config.rotation;
        let Ok(metadata) = fs::metadata(&self.file) else {
            return true;
        };
        if metadata.len() < rotation.max_size_bytes {
            return false;
        }
        for file in self.rotated().iter().rev().skip(rotation.max_files - 2) {
            let _ = fs::remove_file(file);
        }
        let extension = context.now().strftime("log.%Y%m%d-%H%M%S").to_string();
        fs::rename(&self.file, self.file.with_extension(extension)).is_ok()
    }

    pub(crate) fn remove(&self) {
        for file in self.rotated().iter().chain([&self.file, &self.link]) {
            let _ = fs::remove_file(file);
        }
    }

    /// The last 80 lines, and at most 2 KiB, for `FallbackToLogsOnError`.
    pub(crate) fn tail(&self) -> String {
        let options = Options {
            tail_lines: Some(80),
            ..Options::default()
        };
        let (mut reader, mut output) = (Reader::open(&self.file, options), Vec::new());
        while let Ok(Ok(Some(line))) = reader.as_mut().map(Reader::next_line) {
            output.extend(line.text);
        }
        String::from_utf8_lossy(&output[output.len().saturating_sub(2048)..]).into_owned()
    }
}

/// The end of a file; empty if it is unreadable.
pub(crate) fn tail(path: &Path, limit_bytes: u64) -> String {
    use std::io::{Read, Seek, SeekFrom};
    let mut bytes = Vec::new();
    let _ = fs::File::open(path).and_then(|mut file| {
        file.seek(SeekFrom::Start(
            file.metadata()?.len().saturating_sub(limit_bytes),
        ))?;
        file.take(limit_bytes).read_to_end(&mut bytes)
    });
    String::from_utf8_lossy(&bytes).into_owned()
}
