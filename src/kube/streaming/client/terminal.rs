//! The local terminal: raw mode, size and detach keys.

use nix::sys::termios::{SetArg, Termios, cfmakeraw, tcgetattr, tcsetattr};
use std::os::fd::AsFd as _;

/// Standard input's terminal in raw mode until dropped.
pub(crate) struct RawTerminal {
    before: Termios,
}

impl RawTerminal {
    /// Enters raw mode; `None` when standard input isn't a terminal.
    pub(crate) fn enter() -> Option<Self> {
        let stdin = std::io::stdin();
        let before = tcgetattr(stdin.as_fd()).ok()?;
        let mut raw = before.clone();
        cfmakeraw(&mut raw);
        tcsetattr(stdin.as_fd(), SetArg::TCSANOW, &raw).ok()?;
        Some(Self { before })
    }

    /// Columns and lines; 80 × 24 when the terminal does not know.
    pub(crate) fn size(&self) -> (u16, u16) {
        window_size().unwrap_or((80, 24))
    }
}

impl Drop for RawTerminal {
    fn drop(&mut self) {
        // Nothing can be done for a terminal that is gone.
        let _ = tcsetattr(std::io::stdin().as_fd(), SetArg::TCSANOW, &self.before);
    }
}

/// Asks `stty`, because the ioctl would need unsafe code.
fn window_size() -> Option<(u16, u16)> {
    let out = std::process::Command::new("stty")
        .arg("size")
        .stdin(std::process::Stdio::inherit())
        .output()
        .ok()?;
    let text = String::from_utf8(out.stdout).ok()?;
    let (lines, columns) = text.trim().split_once(' ')?;
    Some((columns.parse().ok()?, lines.parse().ok()?)).filter(|(c, l)| *c > 0 && *l > 0)
}

/// Finds the key sequence that ends a session and leaves the container running.
pub struct DetachKeys {
    keys: Vec<u8>,
    /// Input that could be the start of the sequence.
    held: Vec<u8>,
}

impl DetachKeys {
    /// The sequence to use if the user names none.
    pub const DEFAULT: &str = "ctrl-p,ctrl-q";

    /// Parses Docker's notation. An empty text means the default.
    pub fn parse(text: &str) -> Result<Self, String> {
        let text = if text.is_empty() { Self::DEFAULT } else { text };
        let keys = text.split(',').map(|name| match name.as_bytes() {
            [key] => Ok(*key),
            b"DEL" => Ok(0x7f),
            [
                b'c',
                b't',
                b'r',
                b'l',
                b'-',
                key @ (b'a'..=b'z' | b'@' | b'['..=b'_'),
            ] => Ok(key & 0x1f),
            _ => Err(format!(
                "could not bind detach keys: Unknown character: '{name}'"
            )),
        });
        Ok(Self {
            keys: keys.collect::<Result<_, _>>()?,
            held: Vec::new(),
        })
    }

    /// The input to send on; `None` once the sequence is complete.
    pub(super) fn filter(&mut self, input: &[u8]) -> Option<Vec<u8>> {
        let mut passed = Vec::new();
        for key in input {
            self.held.push(*key);
            while !self.keys.starts_with(&self.held) {
                passed.push(self.held.remove(0));
            }
            if self.held == self.keys {
                return None;
            }
        }
        Some(passed)
    }
}

#[cfg(test)]
mod tests {
    use super::DetachKeys;

    #[test]
    fn an_incomplete_detach_sequence_is_passed_on() {
        let mut keys = DetachKeys::parse("").unwrap();
        assert_eq!(keys.filter(b"a\x10").unwrap(), b"a");
        assert_eq!(keys.filter(b"b\x10\x10").unwrap(), b"\x10b\x10");
        assert_eq!(keys.filter(b"\x11"), None);
        assert!(DetachKeys::parse("ctrl-1").is_err());
    }
}
