//! Scripts on standard input.

use std::{
    fs::File,
    io::{self, Read, Seek, Write},
    os::fd::{AsFd, OwnedFd},
    process::{Command, Stdio},
    thread,
};

/// A copy of standard input. A node must not hold the original, which it could reopen for writing.
pub struct Script(OwnedFd);

impl Script {
    /// Takes over standard input. If it is a file with Windows line endings, which bash would
    /// misread, prints a note and converts them.
    ///
    /// # Errors
    /// It can't be read or copied.
    pub fn from_stdin() -> io::Result<Self> {
        let mut stdin = File::from(io::stdin().as_fd().try_clone_to_owned()?);
        if !stdin.metadata()?.is_file() {
            let (reader, mut writer) = io::pipe()?;
            thread::spawn(move || {
                // Not `io::copy`: splicing would lock the pipe while it waits for more input.
                let mut chunk = [0; 1 << 14];
                while let Ok(count @ 1..) = stdin.read(&mut chunk)
                    && writer.write_all(&chunk[..count]).is_ok()
                {}
            });
            return Ok(Self(reader.into()));
        }
        let mut bytes = Vec::new();
        stdin.read_to_end(&mut bytes)?;
        if let Some(unix) = with_unix_line_endings(&bytes) {
            eprintln!("The script has Windows line endings (CRLF); converting them to LF.");
            bytes = unix;
        }
        let mut file = tempfile::tempfile()?;
        file.write_all(&bytes)?;
        file.rewind()?;
        Ok(Self(file.into()))
    }

    /// Makes it the input of a shell, which continues where the previous one stopped reading.
    ///
    /// # Errors
    /// There are no descriptors left.
    pub fn connect(&self, shell: &mut Command) -> io::Result<()> {
        shell.stdin(Stdio::from(self.0.try_clone()?));
        Ok(())
    }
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
