//! Our standard streams, as those of a script on a node.

use std::{
    fs::File,
    io::{self, BufRead, BufReader, Cursor, Read, Write},
    os::{fd::AsFd, unix::fs::MetadataExt},
};

use engine::script::streams::Streams;
use sandbox::TerminalFilter;

use crate::args::Format;

/// Where a script's output goes. It is filtered unless it goes to a file, since it may end up on a
/// terminal.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Destination {
    /// To our standard output and standard error.
    Both,
    /// To standard error, because standard output is for the grade.
    Stderr,
    /// To standard error, and filtered even if that is a file.
    Transcript,
}

impl From<Format> for Destination {
    fn from(format: Format) -> Self {
        match format {
            Format::Text => Self::Both,
            Format::Json => Self::Stderr,
        }
    }
}

/// The streams for `script`, or else for the script on standard input.
///
/// # Errors
/// Standard input can't be read, or there are no descriptors left.
pub(crate) fn for_script(script: Option<Vec<u8>>, to: Destination) -> io::Result<Streams> {
    let (stdout, stderr) = (duplicate(io::stdout())?, duplicate(io::stderr())?);
    let identity = |file: &File| file.metadata().map(|found| (found.dev(), found.ino()));
    let is_separate = to == Destination::Both && identity(&stdout)? != identity(&stderr)?;
    let writer = |file: File| -> io::Result<Box<dyn Write + Send>> {
        Ok(
            match to != Destination::Transcript && file.metadata()?.is_file() {
                true => Box::new(file),
                false => Box::new(Filtered::new(file)),
            },
        )
    };
    Ok(Streams {
        script: script.map_or_else(standard_input, |bytes| Ok(whole_script(bytes)))?,
        stdout: is_separate.then(|| writer(stdout)).transpose()?,
        stderr: writer(stderr)?,
    })
}

fn duplicate(stream: impl AsFd) -> io::Result<File> {
    stream.as_fd().try_clone_to_owned().map(File::from)
}

/// A writer that applies a [`TerminalFilter`].
pub(crate) struct Filtered<W>(W, TerminalFilter);

impl<W> Filtered<W> {
    pub(crate) fn new(stream: W) -> Self {
        Self(stream, TerminalFilter::default())
    }
}

impl<W: Write> Write for Filtered<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write_all(&self.1.apply(bytes))?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

/// A file is read at once, and anything else as it arrives.
fn standard_input() -> io::Result<Box<dyn BufRead + Send>> {
    let mut stdin = duplicate(io::stdin())?;
    if !stdin.metadata()?.is_file() {
        return Ok(Box::new(BufReader::new(stdin)));
    }
    let mut bytes = Vec::new();
    stdin.read_to_end(&mut bytes)?;
    Ok(whole_script(bytes))
}

/// Converts Windows line endings, with a note.
fn whole_script(mut bytes: Vec<u8>) -> Box<dyn BufRead + Send> {
    if let Some(unix) = with_unix_line_endings(&bytes) {
        eprintln!("The script has Windows line endings (CRLF); converting them to LF.");
        bytes = unix;
    }
    Box::new(Cursor::new(bytes))
}

/// The text without its carriage returns if every line ends with one; else `None`.
fn with_unix_line_endings(bytes: &[u8]) -> Option<Vec<u8>> {
    let mut unix = Vec::with_capacity(bytes.len());
    let mut lines = bytes.split_inclusive(|byte| *byte == b'\n').peekable();
    let mut any = false;
    while let Some(line) = lines.next() {
        match line.strip_suffix(b"\r\n") {
            Some(line) => {
                unix.extend_from_slice(line);
                unix.push(b'\n');
                any = true;
            }
            // The last line may be unterminated.
            None if !line.ends_with(b"\n") && lines.peek().is_none() => {
                unix.extend_from_slice(line.strip_suffix(b"\r").unwrap_or(line));
            }
            None => return None,
        }
    }
    any.then_some(unix)
}

#[cfg(test)]
mod tests {
    use super::with_unix_line_endings;

    #[test]
    fn only_crlf_files_are_converted() {
        for (text, unix) in [
            ("a\r\nb\r\n", Some("a\nb\n")),
            ("a\r\nb", Some("a\nb")),
            ("a\r\n\r\nb\r", Some("a\n\nb")),
            ("a\nb\n", None),
            // A deliberate carriage return.
            ("printf 'a\r\n'\nb\n", None),
            ("a\r\nb\n", None),
            ("a", None),
            ("", None),
        ] {
            let found = with_unix_line_endings(text.as_bytes());
            assert_eq!(found.as_deref(), unix.map(str::as_bytes), "{text:?}");
        }
    }
}
