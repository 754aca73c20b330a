//! Reads container logs. Each line of a file is `TIME STREAM TAG TEXT`, where the tag `P` marks a
//! partial line that the next one continues.

use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, Seek as _, SeekFrom};
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use jiff::Timestamp;
use net::BoxFuture;

use crate::v1::{ContainerState, InspectRequest};
use crate::{Client, Code, method};

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Which part of a log to read. The default is all of it.
#[derive(Default)]
pub struct Options {
    /// Applied before the other limits.
    pub tail_lines: Option<usize>,
    /// Lines from before this time are skipped.
    pub since: Option<Timestamp>,
    /// Includes the timestamps, and can end the output in the middle of a character.
    pub limit_bytes: Option<usize>,
    /// Whether each line starts with its time.
    pub timestamps: bool,
}

/// A line of output.
pub struct Line {
    /// Whether the line went to standard error instead of standard output.
    pub is_stderr: bool,
    /// Ends with a newline, unless the line is partial.
    pub text: Vec<u8>,
}

/// An open log file.
pub struct Reader {
    path: PathBuf,
    file: BufReader<File>,
    options: Options,
    /// A record that the runtime hasn't finished writing.
    record: Vec<u8>,
    at_line_start: bool,
    has_exited: bool,
}

impl Reader {
    /// The error names the file, as in the kubelet.
    pub fn open(path: impl AsRef<Path>, options: Options) -> io::Result<Self> {
        let path = path.as_ref().to_owned();
        let mut file = File::open(&path).map_err(|error| {
            let cause = go::os::path_error("open", &path, &error);
            io::Error::new(
                error.kind(),
                format!("failed to open log file {path:?}: {cause}"),
            )
        })?;
        if let Some(lines) = options.tail_lines {
            file.seek(SeekFrom::Start(start_of_tail(&file, lines)?))?;
        }
        Ok(Self {
            path,
            file: BufReader::new(file),
            options,
            record: Vec::new(),
            at_line_start: true,
            has_exited: false,
        })
    }

    /// The next line; `None` at the current end of the file. Malformed records are skipped.
    pub fn next_line(&mut self) -> io::Result<Option<Line>> {
        while self.options.limit_bytes != Some(0) {
            self.file.read_until(b'\n', &mut self.record)?;
            if !self.record.ends_with(b"\n") {
                break;
            }
            let record = std::mem::take(&mut self.record);
            if let Some(line) = self.parse(&record) {
                return Ok(Some(line));
            }
        }
        Ok(None)
    }

    fn parse(&mut self, record: &[u8]) -> Option<Line> {
        let mut fields = record.splitn(4, |byte| *byte == b' ');
        let (time, stream, tag) = (fields.next()?, fields.next()?, fields.next()?);
        let time = || str::from_utf8(time).ok()?.parse::<Timestamp>().ok();
        if let Some(since) = self.options.since
            && time()? < since
        {
            return None;
        }
        let mut text = Vec::new();
        if self.options.timestamps && self.at_line_start {
            text = format!("{:.9} ", time()?).into_bytes();
        }
        text.extend_from_slice(fields.next()?);
        self.at_line_start = tag != b"P";
        if !self.at_line_start {
            text.pop();
        }
        if let Some(remaining) = &mut self.options.limit_bytes {
            text.truncate(*remaining);
            *remaining -= text.len();
        }
        Some(Line {
            is_stderr: stream == b"stderr",
            text,
        })
    }

    /// For following a log: waits briefly, and returns whether there may be more lines.
    pub fn wait<'a>(&'a mut self, runtime: &'a Client, container_id: &str) -> BoxFuture<'a, bool> {
        let request = InspectRequest {
            id: container_id.to_owned(),
            verbose: false,
        };
        Box::pin(async move {
            if self.options.limit_bytes == Some(0) {
                return false;
            }
            if self.follow_rotation().unwrap_or(false) {
                return true;
            }
            if self.has_exited {
                return false;
            }
            self.has_exited = match runtime.call(method::CONTAINER_STATUS, &request).await {
                Ok(response) => {
                    response.status.unwrap_or_default().state() != ContainerState::ContainerRunning
                }
                // Containers keep running while the runtime restarts.
                Err(status) => status.code() != Code::Unavailable,
            };
            if !self.has_exited {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            true
        })
    }

    /// Returns whether the file has been replaced, and switches once the old one is read.
    fn follow_rotation(&mut self) -> io::Result<bool> {
        let is_rotated = fs::metadata(&self.path)?.ino() != self.file.get_ref().metadata()?.ino();
        if is_rotated && self.file.fill_buf()?.is_empty() {
            self.file = BufReader::new(File::open(&self.path)?);
            self.record.clear();
        }
        Ok(is_rotated)
    }
}

/// The offset of the last `lines` complete lines.
fn start_of_tail(file: &File, mut lines: usize) -> io::Result<u64> {
    let (mut end, mut buffer) = (file.metadata()?.len(), [0; 4096]);
    while end > 0 {
        let start = end.saturating_sub(buffer.len() as u64);
        let block = &mut buffer[..(end - start) as usize];
        file.read_exact_at(block, start)?;
        for at in (0..block.len()).rev().filter(|at| block[*at] == b'\n') {
            if lines == 0 {
                return Ok(start + at as u64 + 1);
            }
            lines -= 1;
        }
        end = start;
    }
    Ok(0)
}
