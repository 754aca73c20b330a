//! Fits output on one screen. Truncated parts tell the reader how to see the rest.

use unicode_width::UnicodeWidthStr as _;

use crate::page::Page;

/// A part of a screen.
#[derive(Debug, Clone)]
pub(crate) struct Part {
    text: String,
    /// The line that replaces truncated lines; `None` if the part is never truncated.
    rest: Option<String>,
}

impl Part {
    /// A part that is never truncated. It is omitted if `text` is empty.
    pub(crate) fn fixed(text: impl Into<String>) -> Self {
        Self {
            text: text.into(),
            rest: None,
        }
    }

    /// A part that gets the remaining space, and ends with `rest` if it is truncated.
    pub(crate) fn flexible(text: impl Into<String>, rest: impl Into<String>) -> Self {
        Self {
            text: text.into(),
            rest: Some(rest.into()),
        }
    }
}

/// Joins the parts with blank lines. If the page has a height, truncates them to fit above the
/// prompt; later parts get space first.
pub(crate) fn fit(mut parts: Vec<Part>, page: Page) -> String {
    parts.retain(|part| !part.text.trim().is_empty());
    if let Some(room) = page.available_rows() {
        let rows = |text: &str| text.lines().map(|line| rows(line, page)).sum::<usize>();
        let fixed = parts.iter().filter(|part| part.rest.is_none());
        let fixed: usize = fixed.map(|part| rows(part.text.trim_end())).sum();
        let mut left = room.saturating_sub(fixed + parts.len().saturating_sub(1));
        for part in parts.iter_mut().rev() {
            if let Some(rest) = &part.rest {
                part.text = clip(part.text.trim_end(), left, rest, page);
                left -= rows(&part.text).min(left);
            }
        }
        parts.retain(|part| !part.text.is_empty());
    }
    let texts: Vec<&str> = parts.iter().map(|part| part.text.trim_end()).collect();
    texts.join("\n\n") + "\n"
}

/// How many terminal rows a line occupies once it wraps.
pub(crate) fn rows(line: &str, page: Page) -> usize {
    // Colour escape sequences end with `m`, and take no room.
    let mut parts = line.split('\u{1b}');
    let first = parts.next().unwrap_or_default().width();
    let others = parts.map(|part| part.split_once('m').unwrap_or_default().1.width());
    let wide = first + others.sum::<usize>();
    wide.div_ceil(page.columns.unwrap_or(usize::MAX).max(1))
        .max(1)
}

/// Truncates `text` to `room` rows, of which the last is then `rest`. Empty if `room` is 0.
fn clip(text: &str, room: usize, rest: &str, page: Page) -> String {
    let lines: Vec<&str> = text.lines().collect();
    if lines.iter().map(|line| rows(line, page)).sum::<usize>() <= room {
        return lines.join("\n");
    }
    let Some(mut left) = room.checked_sub(1) else {
        return String::new();
    };
    let mut shown = Vec::new();
    for line in lines {
        match left.checked_sub(rows(line, page)) {
            Some(fewer) => left = fewer,
            None => break,
        }
        shown.push(line);
    }
    while shown.last().is_some_and(|line| line.trim().is_empty()) {
        shown.pop();
    }
    shown.push(rest);
    shown.join("\n")
}

/// The beginning of `text` on one line of at most `width` columns, cut between two words.
pub(crate) fn excerpt(text: &str, width: usize) -> String {
    let mut line = String::new();
    let mut words = text.split_whitespace().peekable();
    while let Some(word) = words.next() {
        let space = usize::from(!line.is_empty());
        let mark = if words.peek().is_some() { 2 } else { 0 };
        if line.width() + space + word.width() + mark > width {
            if !line.is_empty() {
                line += " …";
            }
            break;
        }
        if space > 0 {
            line.push(' ');
        }
        line += word;
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::paint::Paint;

    const PAGE: Page = Page {
        paint: Paint { on: true },
        columns: Some(10),
        rows: None,
    };

    #[test]
    fn long_lines_wrap_and_colour_codes_have_no_width() {
        for (line, taken) in [
            ("", 1),
            ("1234567890", 1),
            ("12345678901", 2),
            (&PAGE.paint.dim("1234567890"), 1),
        ] {
            assert_eq!(rows(line, PAGE), taken, "{line}");
        }
        assert_eq!(clip("12345678901\na\nb", 3, "…", PAGE), "12345678901\n…");
    }

    #[test]
    fn later_parts_get_space_first() {
        let parts = || {
            vec![
                Part::fixed("title"),
                Part::flexible("intro 1\nintro 2\nintro 3", "… intro"),
                Part::fixed(""),
                Part::flexible("task 1\ntask 2", "… task"),
                Part::fixed("end"),
            ]
        };
        let all = "title\n\nintro 1\nintro 2\nintro 3\n\ntask 1\ntask 2\n\nend\n";
        for (rows, shown) in [
            (None, all),
            (Some(11), all),
            (
                Some(10),
                "title\n\nintro 1\n… intro\n\ntask 1\ntask 2\n\nend\n",
            ),
            (Some(9), "title\n\n… intro\n\ntask 1\ntask 2\n\nend\n"),
        ] {
            let page = Page { rows, ..PAGE };
            assert_eq!(fit(parts(), page), shown, "{rows:?}");
        }
    }

    #[test]
    fn truncated_parts_end_with_a_notice() {
        let text = "a\nb\n\nc\nd";
        for (room, shown) in [
            (5, text),
            (4, "a\nb\n… more"),
            (2, "a\n… more"),
            (1, "… more"),
            (0, ""),
        ] {
            assert_eq!(clip(text, room, "… more", PAGE), shown, "{room}");
        }
        for (width, shown) in [
            (11, "one two six"),
            (10, "one two …"),
            (8, "one …"),
            (4, ""),
        ] {
            assert_eq!(excerpt("one two\nsix", width), shown, "{width}");
        }
    }
}
