//! Copies files and directories between the host and a node, as a tar archive.
//!
//! As with `cp -r`, a destination that is a directory receives the source under its own name. On
//! either side, the copy is moved into place only once all of it has arrived.

use std::{
    ffi::OsStr,
    fs,
    io::{self, Read, Write},
    os::{fd::AsFd, unix::fs::FileTypeExt as _},
    path::{Path, PathBuf},
    process::{Child, Stdio},
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Duration,
};

use nix::poll::{PollFd, PollFlags, poll};
use sandbox::Exec;

use super::{Access, unpack};
use crate::Error;

/// Writes an archive of `$1`, or of what that link leads to. Status 1 means that a file changed
/// meanwhile.
const SEND: &str = r#"
path=$(realpath -e -- "$1") || exit 2
exec tar --create --hard-dereference --no-unquote --directory "${path%/*}/" -- "${path##*/}"
"#;

/// Unpacks the archive's `data` as `$1`, or as `$2` in that directory. Its last entry is `complete`.
const RECEIVE: &str = include_str!("receive.sh");

/// How much of a node's error output is kept.
const MAX_MESSAGE_BYTES: u64 = 4096;

/// How often the node's command is asked whether it has ended.
const EXIT_INTERVAL: Duration = Duration::from_millis(5);

/// A path on a node. If it is relative, it starts in root's home.
#[derive(Debug, Clone, Copy)]
pub struct NodePath<'a> {
    /// The node's name.
    pub node: &'a str,
    /// The path as the node sees it.
    pub path: &'a str,
}

impl Access {
    /// Copies `from` on the host to a node, and returns warnings.
    ///
    /// # Errors
    /// A file can't be read or written, or the node is down.
    pub fn upload(&self, from: &Path, to: NodePath<'_>) -> Result<Vec<String>, Error> {
        let source = fs::canonicalize(from).map_err(Error::io("read", from))?;
        let name = name_of(from).or_else(|_| name_of(&source))?;
        let name = name.to_str().ok_or_else(|| {
            Error::Usage(format!("the name of {} is not valid text", from.display()))
        })?;
        let mut child = self.spawn(to, RECEIVE, name)?;
        let (stdin, mut warnings) = (child.stdin.take(), Vec::new());
        let sent = |_: &mut Child| match stdin {
            Some(stdin) => pack(&source, stdin, &mut warnings),
            None => Ok(()),
        };
        match finish(child, &AtomicBool::new(false), sent) {
            (Err(Error::Io { source, .. }), _, message)
                if source.kind() == io::ErrorKind::BrokenPipe =>
            {
                Err(failure("copy to", to, &message))
            }
            (Err(error), ..) => Err(error),
            (Ok(()), Some(0), _) => Ok(warnings),
            (Ok(()), _, message) => Err(failure("copy to", to, &message)),
        }
    }

    /// Copies from a node to `to` on the host, and returns warnings. Gives up once `is_cancelled`.
    ///
    /// # Errors
    /// As for [`Self::upload`], or the node sends something other than a file or a directory's tree.
    pub fn download(
        &self,
        from: NodePath<'_>,
        to: &Path,
        is_cancelled: &AtomicBool,
    ) -> Result<Vec<String>, Error> {
        // The name comes from the user, never from the node.
        let target = match to.is_dir() {
            true => to.join(name_of(Path::new(from.path))?),
            false if to.as_os_str().as_encoded_bytes().ends_with(b"/") => {
                return Err(Error::Usage(format!("no such directory: {}", to.display())));
            }
            false => PathBuf::from(to),
        };
        let mut staged = unpack::Staged::beside(&target).map_err(Error::io("write", &target))?;
        let child = self.spawn(from, SEND, "")?;
        let (received, status, message) = finish(child, is_cancelled, |child| {
            let pipe = child.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?;
            let received = staged.unpack(Cancellable { pipe, is_cancelled });
            received.inspect_err(|_| drop(child.kill()))
        });
        if is_cancelled.load(Ordering::SeqCst) {
            return Err(failure("copy", from, "interrupted"));
        }
        let mut warnings = received.map_err(|error| failure("copy", from, &error.to_string()))?;
        if !matches!(status, Some(0 | 1)) {
            return Err(failure("copy", from, &message));
        }
        if staged.is_empty() {
            return Err(failure(
                "copy",
                from,
                "it is neither a file nor a directory",
            ));
        }
        staged.commit().map_err(Error::io("write", &target))?;
        warnings.extend(message.lines().map(String::from));
        Ok(warnings)
    }

    fn spawn(&self, at: NodePath<'_>, script: &str, name: &str) -> Result<Child, Error> {
        self.address(at.node)?;
        let exec = Exec::new(["bash", "-c", script, "cp", at.path, name]);
        let child = (self.sandbox.command(at.node, &exec)?)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn();
        child.map_err(Error::io("enter", at.node))
    }
}

fn name_of(path: &Path) -> Result<&OsStr, Error> {
    path.file_name().ok_or_else(|| {
        Error::Usage(format!(
            "`{}` doesn't end in a name for the copy",
            path.display()
        ))
    })
}

fn failure(what: &str, at: NodePath<'_>, reason: &str) -> Error {
    let reason = Some(reason.trim()).filter(|reason| !reason.is_empty());
    let reason = reason.unwrap_or("the node's command was ended");
    Error::Failed(format!(
        "could not {what} {}:{}: {reason}",
        at.node, at.path
    ))
}

/// Does `work` and waits for the child, or kills it once `is_cancelled`. Returns the result, its exit
/// status and its error output.
fn finish<T>(
    mut child: Child,
    is_cancelled: &AtomicBool,
    work: impl FnOnce(&mut Child) -> T,
) -> (T, Option<i32>, String) {
    let stderr = child.stderr.take();
    let read_message = || {
        let mut text = Vec::new();
        if let Some(pipe) = stderr {
            let mut stderr = Cancellable { pipe, is_cancelled };
            // What can't be read ends the text.
            let _ = (stderr.by_ref().take(MAX_MESSAGE_BYTES)).read_to_end(&mut text);
            let _ = io::copy(&mut stderr, &mut io::sink());
        }
        String::from_utf8_lossy(&text).into_owned()
    };
    thread::scope(|scope| {
        let message = scope.spawn(read_message);
        let result = work(&mut child);
        while matches!(child.try_wait(), Ok(None)) {
            if is_cancelled.load(Ordering::SeqCst) {
                let _ = child.kill();
            }
            thread::sleep(EXIT_INTERVAL);
        }
        let status = child.wait().ok().and_then(|status| status.code());
        (result, status, message.join().unwrap_or_default())
    })
}

/// Writes the archive that [`RECEIVE`] expects. Links inside a directory are copied as links.
fn pack(source: &Path, to: impl Write, warnings: &mut Vec<String>) -> Result<(), Error> {
    let mut archive = tar::Builder::new(to);
    archive.follow_symlinks(false);
    let mut pending = vec![(source.to_owned(), PathBuf::from("data"))];
    while let Some((path, name)) = pending.pop() {
        let failed = Error::io("copy", &path);
        let kind = fs::symlink_metadata(&path).map_err(failed)?.file_type();
        if kind.is_fifo() || kind.is_socket() || kind.is_block_device() || kind.is_char_device() {
            let message = format!("{} is neither a file nor a directory", path.display());
            if path == source {
                return Err(Error::Usage(message));
            }
            warnings.push(format!("left out: {message}"));
            continue;
        }
        archive
            .append_path_with_name(&path, &name)
            .map_err(failed)?;
        if kind.is_dir() {
            for entry in fs::read_dir(&path).map_err(failed)? {
                let entry = entry.map_err(failed)?;
                pending.push((entry.path(), name.join(entry.file_name())));
            }
        }
    }
    let mut header = tar::Header::new_gnu();
    header.set_size(0);
    let marked = archive.append_data(&mut header, "complete", io::empty());
    (marked.and_then(|()| archive.finish())).map_err(Error::io("copy", source))
}

/// A pipe whose reads fail once the copy is cancelled, even if the node sends nothing.
struct Cancellable<'a, P> {
    pipe: P,
    is_cancelled: &'a AtomicBool,
}

impl<P: Read + AsFd> Read for Cancellable<'_, P> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        const INTERVAL_MS: u8 = 100;
        loop {
            let mut ends = [PollFd::new(self.pipe.as_fd(), PollFlags::POLLIN)];
            let is_ready = poll(&mut ends, INTERVAL_MS) == Ok(1);
            if self.is_cancelled.load(Ordering::SeqCst) {
                return Err(io::Error::other("interrupted"));
            } else if is_ready {
                return self.pipe.read(buffer);
            }
        }
    }
}
