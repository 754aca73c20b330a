//! Scripts on standard input.

use std::{
    fs::File,
    io::{self, Read, Seek, Write},
    os::fd::AsFd,
    process::Stdio,
};

/// If standard input is a file with Windows line endings, which bash would misread, prints a note
/// and returns a converted copy.
pub fn changed() -> Option<File> {
    // Leave read errors for the shell to report.
    let script = from_windows().ok().flatten();
    if script.is_some() {
        eprintln!("The script has Windows line endings (CRLF); converting them to LF.");
    }
    script
}

/// Standard input for a shell. It continues where the previous shell stopped reading.
pub fn for_shell(changed: Option<&File>) -> Stdio {
    let script = changed.and_then(|script| script.try_clone().ok());
    script.map_or_else(Stdio::inherit, Stdio::from)
}

/// A copy of standard input with Unix line endings; `None` if it needs none or isn't a file.
fn from_windows() -> io::Result<Option<File>> {
    let mut stdin = File::from(io::stdin().as_fd().try_clone_to_owned()?);
    if !stdin.metadata()?.is_file() {
        return Ok(None);
    }
    let begin = stdin.stream_position()?;
    let mut bytes = Vec::new();
    stdin.read_to_end(&mut bytes)?;
    // The shell shares this file offset.
    stdin.seek(io::SeekFrom::Start(begin))?;
    let Some(unix) = with_unix_ends(&bytes) else {
        return Ok(None);
    };
    let mut file = tempfile::tempfile()?;
    file.write_all(&unix)?;
    file.rewind()?;
    Ok(Some(file))
}

/// The text without its carriage returns if every line ends with one; else `None`.
fn with_unix_ends(bytes: &[u8]) -> Option<Vec<u8>> {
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
    use super::with_unix_ends;

    #[test]
    fn only_a_file_from_windows_is_changed() {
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
            let found = with_unix_ends(text.as_bytes());
            assert_eq!(found.as_deref(), unix.map(str::as_bytes), "{text:?}");
        }
    }
}
