//! Password prompts: prints to standard output and reads a line with terminal echo disabled.

use std::io::{self, IsTerminal as _, Read as _, Write as _};

use nix::sys::termios::{self, LocalFlags, SetArg, Termios};

/// Prompts for a password and trims it. Returns an empty string at end of input.
pub fn ask(prompt: &str) -> io::Result<String> {
    prompt_with(prompt, read_line).map(|line| line.trim().to_owned())
}

/// Prompts and calls `read` with echo disabled.
pub fn prompt_with(
    prompt: &str,
    read: impl FnOnce(&mut io::Stdin) -> io::Result<String>,
) -> io::Result<String> {
    let mut out = io::stdout();
    out.write_all(prompt.as_bytes())?;
    out.flush()?;
    let line = {
        let _quiet = EchoGuard::begin();
        read(&mut io::stdin())?
    };
    // The user's newline wasn't echoed.
    out.write_all(b"\n")?;
    out.flush()?;
    Ok(line)
}

/// Reads a byte at a time, so that what follows the line is left for the next reader.
fn read_line(input: &mut impl io::Read) -> io::Result<String> {
    let mut line = Vec::new();
    let mut byte = [0];
    while input.read(&mut byte)? == 1 && byte[0] != b'\n' {
        line.push(byte[0]);
    }
    Ok(String::from_utf8_lossy(&line).into_owned())
}

/// The first word of standard input; empty when its first line has none.
pub fn read_word() -> io::Result<String> {
    let mut line = String::new();
    for byte in io::stdin().lock().bytes() {
        match byte? {
            b'\n' => break,
            byte => line.push(byte as char),
        }
    }
    Ok(line.split_whitespace().next().unwrap_or("").to_owned())
}

/// Disables terminal echo until it is dropped or a signal ends the program.
struct EchoGuard {
    before: Option<Termios>,
    watching: Option<signal_hook::iterator::Handle>,
}

impl EchoGuard {
    fn begin() -> Self {
        let stdin = io::stdin();
        let before = match stdin.is_terminal() {
            true => termios::tcgetattr(&stdin).ok(),
            false => None,
        };
        let watching = before.clone().and_then(restore_at_signals);
        if let Some(before) = &before {
            let mut quiet = before.clone();
            quiet.local_flags.remove(LocalFlags::ECHO);
            // If echo can't be disabled, prompt anyway.
            let _ = termios::tcsetattr(&stdin, SetArg::TCSADRAIN, &quiet);
        }
        Self { before, watching }
    }
}

/// Restores terminal echo if a signal ends the program.
fn restore_at_signals(before: Termios) -> Option<signal_hook::iterator::Handle> {
    use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
    let mut signals = signal_hook::iterator::Signals::new([SIGHUP, SIGINT, SIGTERM]).ok()?;
    let handle = signals.handle();
    std::thread::spawn(move || {
        if let Some(signal) = signals.forever().next() {
            let _ = termios::tcsetattr(io::stdin(), SetArg::TCSADRAIN, &before);
            let _ = signal_hook::low_level::emulate_default_handler(signal);
        }
    });
    Some(handle)
}

impl Drop for EchoGuard {
    fn drop(&mut self) {
        if let Some(watching) = &self.watching {
            watching.close();
        }
        if let Some(before) = &self.before {
            let _ = termios::tcsetattr(io::stdin(), SetArg::TCSADRAIN, before);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::read_line;

    #[test]
    fn reads_one_line_at_a_time() {
        let mut input = &b"one\r\ntwo"[..];
        assert_eq!(read_line(&mut input).unwrap(), "one\r");
        assert_eq!(read_line(&mut input).unwrap(), "two");
        assert_eq!(read_line(&mut input).unwrap(), "");
    }
}
