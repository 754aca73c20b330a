//! Go's words for errors of the operating system and of TLS, and for spans of time: the
//! programs that ours stand for are written in Go, and people search for what those say.
//!
//! Source: Go 1.22, `crypto/tls/alert.go`, `crypto/x509/verify.go`, `syscall/zerrors_*.go`.
//! Where Go has no such error, the words are of the same kind.

#![forbid(unsafe_code)]

pub mod completion;
mod duration;
mod zone;

use std::io;

pub use duration::{duration, parse_duration};
pub use zone::local_zone;

/// An error of the operating system: `no such file or directory`.
#[must_use]
pub fn errno(error: &io::Error) -> String {
    plain(&error.to_string())
}

/// The mode of a directory as `os.FileMode` prints it: `drwxr-xr-x`, `dtrwxrwxrwx`.
#[must_use]
pub fn directory_mode(mode: u32) -> String {
    const SPECIAL: [(u32, char); 3] = [(0o4000, 'u'), (0o2000, 'g'), (0o1000, 't')];
    let special = SPECIAL
        .iter()
        .filter(|(bit, _)| mode & bit != 0)
        .map(|(_, letter)| *letter);
    let access = (0..9).map(|at| match mode & (0o400 >> at) {
        0 => '-',
        _ => ['r', 'w', 'x'][at % 3],
    });
    std::iter::once('d').chain(special).chain(access).collect()
}

/// Without the number, and in small letters at the start.
fn plain(text: &str) -> String {
    let text = text.split(" (os error").next().unwrap_or(text);
    let mut letters = text.chars();
    match letters.next() {
        Some(first) => first.to_lowercase().chain(letters).collect(),
        None => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn modes_read_as_go_prints_them() {
        assert_eq!(directory_mode(0o40_755), "drwxr-xr-x");
        assert_eq!(directory_mode(0o41_777), "dtrwxrwxrwx");
        assert_eq!(directory_mode(0o42_700), "dgrwx------");
    }

    #[test]
    fn errors_are_said_as_go_says_them() {
        assert_eq!(
            errno(&io::Error::from_raw_os_error(2)),
            "no such file or directory"
        );
    }
}
