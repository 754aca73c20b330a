//! The architecture and system errors, worded as in Go.

use std::{io, path::Path};

use crate::quote;

/// This machine's architecture, as in `runtime.GOARCH`. For x86-64 and ARM64, Debian has the same names.
pub const ARCH: &str = match std::env::consts::ARCH.as_bytes() {
    b"x86_64" => "amd64",
    b"aarch64" => "arm64",
    b"powerpc64" => "ppc64le",
    _ => std::env::consts::ARCH,
};

/// A Go `PathError`: `open a.db: no such file or directory`.
pub fn path_error(operation: &str, path: &Path, error: &io::Error) -> String {
    format!("{operation} {}: {}", path.display(), errno(error))
}

/// Why a program can't be run, worded as in `os/exec`.
pub fn exec_error(program: &[u8], error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::NotFound if !program.contains(&b'/') => {
            format!(
                "exec: {}: executable file not found in $PATH",
                quote(program)
            )
        }
        _ => format!(
            "fork/exec {}: {}",
            String::from_utf8_lossy(program),
            errno(error)
        ),
    }
}

/// The name of a signal in Go's `syscall` package.
pub fn signal_name(signal: i32) -> String {
    let name = match signal {
        1 => "hangup",
        2 => "interrupt",
        3 => "quit",
        4 => "illegal instruction",
        5 => "trace/breakpoint trap",
        6 => "aborted",
        7 => "bus error",
        8 => "floating point exception",
        9 => "killed",
        10 => "user defined signal 1",
        11 => "segmentation fault",
        12 => "user defined signal 2",
        13 => "broken pipe",
        14 => "alarm clock",
        15 => "terminated",
        other => return format!("signal {other}"),
    };
    name.to_owned()
}

/// Go's message for a system error: `no such file or directory`.
#[must_use]
pub fn errno(error: &io::Error) -> String {
    go_style_message(&error.to_string())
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

/// Drops the error number and lowercases the first letter.
fn go_style_message(text: &str) -> String {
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
    fn modes_are_formatted_like_go() {
        assert_eq!(directory_mode(0o40_755), "drwxr-xr-x");
        assert_eq!(directory_mode(0o41_777), "dtrwxrwxrwx");
        assert_eq!(directory_mode(0o42_700), "dgrwx------");
    }

    #[test]
    fn errors_match_go() {
        assert_eq!(
            errno(&io::Error::from_raw_os_error(2)),
            "no such file or directory"
        );
    }
}
