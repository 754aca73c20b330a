//! Terminal size, colour support and word wrapping.

use std::{
    io::{self, IsTerminal},
    os::fd::AsFd,
};

use unicode_width::UnicodeWidthStr as _;

use crate::paint::Paint;

/// Longer lines are hard to read, however wide the terminal is.
const MAX_COLUMNS: usize = 92;
/// Narrower lines would wrap after nearly every word.
const MIN_COLUMNS: usize = 24;
/// Terminals with fewer rows scroll.
const MIN_ROWS: usize = 8;
/// Code in backticks is kept on one line up to this length.
const MAX_UNBROKEN_CODE: usize = 60;
/// Lines indented by at least this much are printed verbatim.
const VERBATIM_INDENT: usize = 4;

/// How text is printed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Page {
    pub paint: Paint,
    /// The terminal's width; `None` if the output is not a terminal, which disables wrapping.
    pub columns: Option<usize>,
    /// The terminal's height; `None` disables truncation.
    pub rows: Option<usize>,
}

impl Page {
    pub(crate) fn for_stdout() -> Self {
        Self::for_stream(io::stdout(), Paint::for_stdout())
    }

    pub(crate) fn for_stderr() -> Self {
        Self::for_stream(io::stderr(), Paint::for_stderr())
    }

    fn for_stream(stream: impl IsTerminal + AsFd, paint: Paint) -> Self {
        let size = match stream.is_terminal() {
            true => sandbox::window_size(&stream),
            false => None,
        };
        Self {
            paint,
            columns: size.map(|(columns, _)| columns),
            rows: size.map(|(_, rows)| rows),
        }
    }

    /// The same page with unlimited height.
    pub(crate) fn unlimited(self) -> Self {
        Self { rows: None, ..self }
    }

    /// The same page with `lines` rows reserved for other output.
    pub(crate) fn reserve_rows(self, lines: usize) -> Self {
        Self {
            rows: self.rows.map(|rows| rows.saturating_sub(lines)),
            ..self
        }
    }

    /// How many lines fit above the prompt; `None` if unlimited.
    pub(crate) fn available_rows(self) -> Option<usize> {
        self.rows.map(|rows| rows.saturating_sub(1).max(MIN_ROWS))
    }

    fn width(self) -> Option<usize> {
        let columns = self.columns?;
        Some(columns.clamp(MIN_COLUMNS, MAX_COLUMNS))
    }

    /// Wraps `words` with a hanging indent: `first` precedes the first line and `rest` the others.
    /// Both must have the same visible width; only `first` may be coloured.
    pub(crate) fn wrap_hanging(self, first: &str, rest: &str, words: &str) -> String {
        let Some(width) = self.width() else {
            return format!("{first}{words}");
        };
        let mut text = first.to_owned();
        let indent = rest.width();
        let mut column = indent;
        for word in pieces(words) {
            let length = word.width();
            if column > indent && column + 1 + length > width {
                text.push('\n');
                text.push_str(rest);
                column = indent;
            } else if column > indent {
                text.push(' ');
                column += 1;
            }
            text.push_str(&word);
            column += length;
        }
        text
    }

    /// Wraps the long lines of a table, aligning continuation lines with the last column.
    pub(crate) fn wrap_table(self, text: &str) -> String {
        let Some(width) = self.width() else {
            return text.to_owned();
        };
        let fold = |line: &str| {
            if line.width() <= width {
                return line.to_owned();
            }
            let (first, words) = line.split_at(line.rfind("  ").map_or(0, |at| at + 2));
            self.wrap_hanging(first, &" ".repeat(first.width()), words)
        };
        text.split('\n').map(fold).collect::<Vec<_>>().join("\n")
    }

    /// Wraps a shell command with backslashes, so that it can still be copied and run.
    pub(crate) fn command(self, indent: &str, line: &str) -> String {
        let Some(columns) = self.columns.map(|columns| columns.max(MIN_COLUMNS)) else {
            return format!("{indent}{line}");
        };
        let depth = line.len() - line.trim_start().len();
        let first = format!("{indent}{}", " ".repeat(depth));
        let (mut text, mut column) = (first.clone(), first.width());
        let start = column;
        for (at, word) in shell_words(line.trim_start()).into_iter().enumerate() {
            let length = word.width();
            // Leave room for a space, the word and a trailing ` \`.
            if at > 0 && column > start && column + 1 + length + 2 > columns {
                text += &format!(" \\\n{first}  ");
                column = start + 2;
            } else if at > 0 {
                text.push(' ');
                column += 1;
            }
            text += word;
            column += length;
        }
        text
    }

    /// Indents `text` and reflows its paragraphs and list items, but not its indented blocks. If
    /// the page has no width, only indents.
    pub(crate) fn text(self, indent: &str, text: &str) -> String {
        if self.columns.is_none() {
            let lines = text.trim().lines();
            return lines
                .map(|line| format!("{indent}{line}").trim_end().to_owned())
                .collect::<Vec<_>>()
                .join("\n");
        }
        let mut out: Vec<String> = Vec::new();
        let mut open: Option<Paragraph> = None;
        for line in text.trim().lines() {
            let words = line.trim();
            let depth = line.len() - line.trim_start().len();
            let mark = marker(words);
            match &mut open {
                // A line aligned with the text of the open paragraph or item continues it.
                Some(paragraph)
                    if !words.is_empty() && mark.is_empty() && depth == paragraph.hang =>
                {
                    paragraph.words += " ";
                    paragraph.words += words;
                    continue;
                }
                _ => out.extend(open.take().map(|one| one.filled(self, indent))),
            }
            if words.is_empty() {
                out.push(String::new());
            } else if depth >= VERBATIM_INDENT
                || (depth > 0 && mark.is_empty())
                || words.starts_with('|')
            {
                out.push(format!("{indent}{line}").trim_end().to_owned());
            } else {
                open = Some(Paragraph {
                    first: format!("{}{mark}", " ".repeat(depth)),
                    hang: depth + mark.len(),
                    words: words[mark.len()..].to_owned(),
                });
            }
        }
        out.extend(open.map(|one| one.filled(self, indent)));
        out.join("\n")
    }
}

/// A paragraph or list item to reflow.
struct Paragraph {
    /// The list marker with its surrounding spaces; empty outside a list.
    first: String,
    /// The indent of continuation lines.
    hang: usize,
    words: String,
}

impl Paragraph {
    fn filled(&self, page: Page, indent: &str) -> String {
        let rest = format!("{indent}{}", " ".repeat(self.hang));
        page.wrap_hanging(&format!("{indent}{}", self.first), &rest, &self.words)
    }
}

/// Splits a command line at every unquoted space.
fn shell_words(line: &str) -> Vec<&str> {
    let (mut words, mut begin, mut quote) = (Vec::new(), 0, None);
    let mut before = ' ';
    for (at, letter) in line.char_indices() {
        match (quote, letter) {
            (None, '\'' | '"') if before != '\\' => quote = Some(letter),
            (Some(open), _) if open == letter => quote = None,
            (None, ' ') => {
                words.push(&line[begin..at]);
                begin = at + 1;
            }
            _ => {}
        }
        before = letter;
    }
    words.push(&line[begin..]);
    words
}

/// The list marker (`- `, `* ` or `1. `) that starts `line`; empty if there is none.
fn marker(line: &str) -> &str {
    if line.starts_with("- ") || line.starts_with("* ") {
        return &line[..2];
    }
    if matches!(line.as_bytes(), [b'a'..=b'z', b')', b' ', ..]) {
        return &line[..3];
    }
    let digits = line.bytes().take_while(u8::is_ascii_digit).count();
    match digits > 0 && line[digits..].starts_with(". ") {
        true => &line[..digits + 2],
        false => "",
    }
}

/// Splits a paragraph into words. Short code in backticks stays together, so it can be copied.
fn pieces(words: &str) -> Vec<String> {
    let all: Vec<&str> = words.split_whitespace().collect();
    let is_open = |text: &str| text.matches('`').count() % 2 == 1;
    let mut found = Vec::new();
    let mut at = 0;
    while at < all.len() {
        let mut piece = all[at].to_owned();
        let mut end = at + 1;
        while is_open(&piece) && end < all.len() && piece.len() <= MAX_UNBROKEN_CODE {
            piece = format!("{piece} {}", all[end]);
            end += 1;
        }
        if end > at + 1 && (is_open(&piece) || piece.width() > MAX_UNBROKEN_CODE) {
            piece = all[at].to_owned();
            end = at + 1;
        }
        found.push(piece);
        at = end;
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(columns: usize) -> Page {
        Page {
            paint: Paint { on: false },
            columns: Some(columns),
            rows: None,
        }
    }

    const TEXT: &str = "\
A paragraph whose lines were broken
by its author, with `code --of=some words` in it.

    a block that stays as it is, however long it may be

- one item that is long enough to be
  broken
- two
1. first
   and more
";

    #[test]
    fn paragraphs_are_reflowed_and_indented_blocks_are_not() {
        let filled = "  \
A paragraph whose lines were
  broken by its author, with
  `code --of=some words` in it.

      a block that stays as it is, however long it may be

  - one item that is long enough
    to be broken
  - two
  1. first and more";
        assert_eq!(page(32).text("  ", TEXT), filled);
        // Without a terminal, the text is unchanged.
        let plain = Page {
            columns: None,
            ..page(1)
        };
        assert_eq!(plain.text("", TEXT), TEXT.trim());
    }

    #[test]
    fn wide_lines_of_a_table_are_continued_in_their_column() {
        let text = "Usage: a\n\n  --one   what it is for, in a few words\n  --two  short\n";
        let folded =
            "Usage: a\n\n  --one   what it is for, in a\n          few words\n  --two  short\n";
        assert_eq!(page(32).wrap_table(text), folded);
    }

    #[test]
    fn wide_characters_take_two_columns() {
        let wrapped = page(24).text("", "备份数据库 然后恢复它 并检查集群");
        assert_eq!(wrapped, "备份数据库 然后恢复它\n并检查集群");
        let coloured = Paint { on: true }.bold(&"界".repeat(13));
        assert_eq!(crate::fit::rows(&coloured, page(26)), 1);
        assert_eq!(crate::fit::rows(&coloured, page(25)), 2);
    }

    #[test]
    fn wrapped_lines_fit_the_page() {
        for columns in 10..200 {
            let text = page(columns).text("   ", &"some words, `and code` ".repeat(40));
            let widest = text.lines().map(|line| line.chars().count()).max();
            assert!(
                widest <= Some(columns.clamp(MIN_COLUMNS, MAX_COLUMNS)),
                "{columns}"
            );
        }
    }

    #[test]
    fn a_wide_command_is_continued_between_its_words() {
        let line = "etcdctl --endpoints=https://127.0.0.1:2379 put a 'one two' >/dev/null";
        assert_eq!(page(80).command("  ", line), format!("  {line}"));
        assert_eq!(
            page(50).command("  ", line),
            "  etcdctl --endpoints=https://127.0.0.1:2379 put \\\n    a 'one two' >/dev/null"
        );
    }

    #[test]
    fn long_code_may_break() {
        let code = format!("`{}`", ["word"; 30].join(" "));
        assert!(
            page(50)
                .wrap_hanging("", "", &code)
                .lines()
                .all(|line| line.len() <= 50)
        );
    }
}
