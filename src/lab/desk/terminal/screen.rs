//! What a terminal shows, so that a page can get it back.
//!
//! Replaying the output instead would make the page answer old queries again, as typed input.

use std::{collections::BTreeSet, fmt::Write as _};

use avt::{Color, Pen, Row};
use owo_colors::{Style, XtermColors};

use crate::protocol::Size;

const SCROLLBACK_ROWS: usize = 2000;
const CSI: &str = "\x1b[";
const RESET: &str = "\x1bc";
/// The start and the end of the sequence with which avt places the cursor. xterm.js ignores it.
const CURSOR_REPORT: (&str, char) = ("\u{90}1$t", '\u{9c}');
/// The modes for mouse and focus events, which avt doesn't keep.
const INPUT_MODES: [u16; 5] = [1000, 1002, 1003, 1004, 1006];

/// The contents and modes of a terminal.
pub(crate) struct Screen {
    terminal: avt::Terminal,
    /// The start of a character whose end has not arrived.
    incomplete: Vec<u8>,
    input_modes: BTreeSet<u16>,
}

impl Screen {
    /// An empty screen. `size` must not be zero.
    pub(crate) fn new(size: Size) -> Self {
        let (columns, rows) = (size.columns.into(), size.rows.into());
        let terminal = avt::Terminal::with_scrollback(columns, rows, Some(SCROLLBACK_ROWS));
        Self {
            terminal: terminal.expect("a size that is not zero"),
            incomplete: Vec::new(),
            input_modes: BTreeSet::new(),
        }
    }

    pub(crate) fn resize(&mut self, size: Size) {
        self.terminal.resize(size.columns.into(), size.rows.into());
    }

    /// Applies output, and returns it as whole characters.
    pub(crate) fn feed(&mut self, bytes: &[u8]) -> String {
        self.incomplete.extend_from_slice(bytes);
        let tail = self.incomplete.utf8_chunks().last();
        let kept = tail.map_or(0, |chunk| chunk.invalid().len());
        let rest = self.incomplete.split_off(self.incomplete.len() - kept);
        let text = String::from_utf8_lossy(&self.incomplete).into_owned();
        self.incomplete = rest;
        // avt trims its scrollback after each call, and one sequence can print 65,535 characters.
        for piece in text.split_inclusive('\x1b') {
            self.terminal.feed(piece);
        }
        text.split('\x1b').skip(1).for_each(|s| self.note_modes(s));
        text
    }

    /// `sequence` is what follows an escape character.
    fn note_modes(&mut self, sequence: &str) {
        if sequence.starts_with('c') {
            self.input_modes.clear();
        }
        let Some(rest) = sequence.strip_prefix("[?") else {
            return;
        };
        let (parameters, rest) = split_parameters(rest);
        for mode in parameters.split(';').filter_map(|mode| mode.parse().ok()) {
            if rest.starts_with('h') && INPUT_MODES.contains(&mode) {
                self.input_modes.insert(mode);
            } else if rest.starts_with('l') {
                self.input_modes.remove(&mode);
            }
        }
    }

    /// Output that brings any terminal of this size to the same state.
    pub(crate) fn restore(&self) -> String {
        let mut output = String::from(RESET);
        let (screen, (_, rows)) = (self.terminal.primary_screen(), self.terminal.size());
        let scrollback = screen.all_rows().count() - rows;
        for (at, row) in screen.all_rows().take(scrollback).enumerate() {
            write_row(&mut output, row, row.wraps_to_next() && at + 1 < scrollback);
        }
        if scrollback > 0 {
            let _ = write!(output, "{}{CSI}H", "\n".repeat(rows - 1));
        }
        for mode in &self.input_modes {
            let _ = write!(output, "{CSI}?{mode}h");
        }
        output + &for_xterm(&self.terminal.dump(), self.pending_wrap())
    }

    /// If the next character starts a new row: output that gets the cursor into that state, which
    /// only printing in the last column does.
    fn pending_wrap(&self) -> Option<String> {
        let cursor = self.terminal.cursor();
        let cells = self.terminal.screen().row(cursor.row)?.cells();
        let at = cells.iter().rposition(|cell| cell.width() > 0)?;
        let last = style(cells[at].pen()).style(cells[at].char());
        (cursor.col == cells.len()).then(|| format!("{CSI}{}G{CSI}m{last}", at + 1))
    }
}

fn split_parameters(text: &str) -> (&str, &str) {
    let end = text.find(|one: char| !matches!(one, '0'..=';'));
    text.split_at(end.unwrap_or(text.len()))
}

fn write_row(output: &mut String, row: &Row, wraps: bool) {
    let mut cells = row.cells();
    while let [rest @ .., last] = cells
        && !wraps
        && last.char() == ' '
        && last.pen().is_default()
    {
        cells = rest;
    }
    for run in cells.chunk_by(|one, next| one.pen() == next.pen()) {
        let visible = run.iter().filter(|cell| cell.width() > 0);
        let text = String::from_iter(visible.map(avt::Cell::char));
        let _ = write!(output, "{}", style(run[0].pen()).style(text));
    }
    if !wraps {
        output.push_str("\r\n");
    }
}

fn style(pen: &Pen) -> Style {
    type Effect = fn(Style) -> Style;
    let effects: [(bool, Effect); 6] = [
        (pen.is_bold(), Style::bold),
        (pen.is_faint(), Style::dimmed),
        (pen.is_italic(), Style::italic),
        (pen.is_underline(), Style::underline),
        (pen.is_inverse(), Style::reversed),
        (pen.is_strikethrough(), Style::strikethrough),
    ];
    let effects = effects.into_iter().filter(|(is_set, _)| *is_set);
    let style = effects.fold(Style::new(), |style, (_, add)| add(style));
    let style = match pen.foreground() {
        Some(Color::Indexed(index)) => style.color(XtermColors::from(index)),
        Some(Color::RGB(rgb)) => style.truecolor(rgb.r, rgb.g, rgb.b),
        None => style,
    };
    match pen.background() {
        Some(Color::Indexed(index)) => style.on_color(XtermColors::from(index)),
        Some(Color::RGB(rgb)) => style.on_truecolor(rgb.r, rgb.g, rgb.b),
        None => style,
    }
}

/// Replaces what xterm.js doesn't understand in a dump: the cursor's report, and colons in colours.
/// `pending_wrap` follows the last report, which is that of the visible cursor.
fn for_xterm(dump: &str, mut pending_wrap: Option<String>) -> String {
    let mut pieces = dump.split(CURSOR_REPORT.0).peekable();
    let mut placed = pieces.next().unwrap_or_default().to_owned();
    while let Some(piece) = pieces.next() {
        let (report, rest) = piece.split_once(CURSOR_REPORT.1).unwrap_or(("", piece));
        let position = Vec::from_iter(report.split(';').take(2)).join(";");
        let wrap = pending_wrap.take_if(|_| pieces.peek().is_none());
        let _ = write!(placed, "{CSI}{position}H{}{rest}", wrap.unwrap_or_default());
    }
    let placed = placed.replace('\u{9b}', CSI);
    let mut pieces = placed.split(CSI);
    let mut output = pieces.next().unwrap_or_default().to_owned();
    for (parameters, rest) in pieces.map(split_parameters) {
        let _ = write!(output, "{CSI}{}{rest}", parameters.replace(':', ";"));
    }
    output
}

#[cfg(test)]
mod tests {
    use super::*;

    const SIZE: Size = Size {
        columns: 12,
        rows: 4,
    };

    fn state(screen: &Screen) -> impl PartialEq + std::fmt::Debug + use<> {
        let cells = |screen: avt::Screen<'_>| {
            Vec::from_iter(screen.all_rows().map(|row| row.cells().to_vec()))
        };
        let terminal = &screen.terminal;
        (
            cells(terminal.primary_screen()),
            cells(terminal.screen()),
            terminal.cursor(),
            terminal.cursor_key_app_mode(),
            screen.input_modes.clone(),
        )
    }

    #[test]
    fn a_screen_restored_at_any_byte_ends_up_the_same() {
        let output = "one\r\n\x1b[1;31mred\x1b[0m é界\r\na line that wraps twice or so\r\n\
                      \x1b[48;2;1;2;3m1:2\x1b[0m\r\n4\r\n5\r\n$ vi\x1b[?1049h\x1b[?1h\x1b[2;3Hedit\
                      \x1b[?1049l\r\n$ ";
        for cut in 0..=output.len() {
            let (before, after) = output.as_bytes().split_at(cut);
            let (mut original, mut restored) = (Screen::new(SIZE), Screen::new(SIZE));
            original.feed(b"\x1b[?1006;1000h\x1b[?1004h\x1b[?1004l");
            original.feed(before);
            restored.feed(b"stale\r\n\n\n\n\n");
            let sent = original.restore();
            assert!(!sent.contains(CURSOR_REPORT.0), "{sent:?}");
            restored.feed(sent.as_bytes());
            assert_eq!(state(&restored), state(&original), "at {cut}");
            restored.feed(original.feed(after).as_bytes());
            assert_eq!(state(&restored), state(&original), "after {cut}");
            assert_eq!(restored.input_modes, [1000, 1006].into());
        }
    }
}
