//! A progress line for slow operations. It appears only on a terminal and is erased afterwards.

use std::{
    io::{self, IsTerminal, Write},
    sync::mpsc::{self, RecvTimeoutError, Sender},
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use grade::verdict::escape_controls;
use unicode_width::UnicodeWidthStr as _;

/// The delay before the line appears.
const INITIAL_DELAY: Duration = Duration::from_millis(500);
const REFRESH_INTERVAL: Duration = Duration::from_millis(200);
/// The width to assume if the terminal reports none.
const DEFAULT_COLUMNS: usize = 80;

/// Shows the progress line after half a second, until dropped.
pub(crate) struct ProgressLine(Option<(Sender<String>, JoinHandle<()>)>);

impl ProgressLine {
    /// On standard error, if that is a terminal. `doing` is the line's first word.
    pub(crate) fn on_stderr(doing: &'static str) -> Self {
        let stderr = io::stderr();
        if !stderr.is_terminal() {
            return Self(None);
        }
        let columns = sandbox::columns(&stderr).unwrap_or(DEFAULT_COLUMNS);
        let (sender, told) = mpsc::channel::<String>();
        let shown = thread::spawn(move || {
            let (begun, before_bytes) = (Instant::now(), download::received_bytes());
            let mut what = String::new();
            let mut width = 0_usize;
            loop {
                match told.recv_timeout(REFRESH_INTERVAL) {
                    Ok(now) => what = now,
                    Err(RecvTimeoutError::Timeout) => {}
                    Err(RecvTimeoutError::Disconnected) => break,
                }
                if begun.elapsed() >= INITIAL_DELAY {
                    let what = match download::received_bytes() - before_bytes {
                        0 => what.clone(),
                        bytes => format!("({}) {what}", go::humanize::bytes(bytes)),
                    };
                    let line = line(doing, &what, begun.elapsed().as_secs(), columns);
                    let length = line.width();
                    let blank = " ".repeat(width.saturating_sub(length));
                    let _ = write!(io::stderr(), "\r{line}{blank}");
                    width = length;
                }
            }
            if width > 0 {
                let _ = write!(io::stderr(), "\r{}\r", " ".repeat(width));
            }
            let _ = io::stderr().flush();
        });
        Self(Some((sender, shown)))
    }

    /// Sets the name of the current step.
    pub(crate) fn set_step(&self, what: &str) {
        if let Some((sender, _)) = &self.0 {
            // The receiving thread outlives the sender.
            let _ = sender.send(escape_controls(what));
        }
    }
}

impl Drop for ProgressLine {
    fn drop(&mut self) {
        if let Some((sender, shown)) = self.0.take() {
            drop(sender);
            let _ = shown.join();
        }
    }
}

/// Formats the line, truncated so that it never wraps: `\r` can overwrite only one row.
fn line(doing: &str, what: &str, seconds: u64, columns: usize) -> String {
    let (before, after) = (format!("{doing}: "), format!(" … {seconds} s"));
    let taken = before.width() + after.width() + 1;
    let mut what: String = what.chars().take(columns).collect();
    while what.width() > columns.saturating_sub(taken) {
        what.pop();
    }
    format!("{before}{what}{after}")
}

#[cfg(test)]
mod tests {
    use super::line;

    #[test]
    fn the_line_fits_the_terminal() {
        assert_eq!(line("looking", "a check", 3, 80), "looking: a check … 3 s");
        let cut = line("looking", &"long ".repeat(40), 12, 40);
        assert_eq!(cut.chars().count(), 39);
        assert!(cut.ends_with(" … 12 s"), "{cut}");
        assert_eq!(line("a", "集群已就绪", 1, 15), "a: 集群 … 1 s");
    }
}
