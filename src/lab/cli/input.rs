//! Scripts on standard input.

use std::{
    fs::File,
    io::{self, BufRead, BufReader, PipeWriter, Read, Write},
    os::fd::AsFd,
    process::Command,
    thread,
};

use engine::script::shell::Rewriter;

/// Passes standard input to a script's `shell`, through a pipe: a node could reopen any file for
/// writing. If it is a file with Windows line endings, prints a note and converts them.
///
/// # Errors
/// It can't be read, or there are no descriptors left.
pub fn connect(shell: &mut Command) -> io::Result<()> {
    let mut stdin = File::from(io::stdin().as_fd().try_clone_to_owned()?);
    let (reader, writer) = io::pipe()?;
    shell.stdin(reader);
    if !stdin.metadata()?.is_file() {
        thread::spawn(move || send(BufReader::new(stdin), writer));
        return Ok(());
    }
    let mut bytes = Vec::new();
    stdin.read_to_end(&mut bytes)?;
    if let Some(unix) = with_unix_line_endings(&bytes) {
        eprintln!("The script has Windows line endings (CRLF); converting them to LF.");
        bytes = unix;
    }
    thread::spawn(move || send(bytes.as_slice(), writer));
    Ok(())
}

/// Sends each line as it arrives. Fails if the shell ends before the script.
fn send(script: impl BufRead, mut shell: PipeWriter) -> io::Result<()> {
    let mut rewriter = Rewriter::default();
    for line in script.split(b'\n') {
        shell.write_all(&rewriter.line(&line?))?;
    }
    shell.write_all(&rewriter.finish())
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
