//! Turns a lab's text into a tree for the page.
//!
//! Labs are written for a terminal, where every character is shown. So whatever Markdown would drop
//! or run stays as it was typed: markup, entities, backslashes, and the stars of a wildcard.

use std::ops::Range;

use pulldown_cmark::{Event, OffsetIter, Parser, Tag as Markdown};

use crate::protocol::{Node, Tag, Text};

/// Anything nested deeper is shown as it was typed.
const MAX_DEPTH: usize = 16;

/// Whether a link to `url` can only lead to another page.
pub(crate) fn is_web_link(url: &str) -> bool {
    url.starts_with("https://") || url.starts_with("http://")
}

/// The tree for `source`.
pub(crate) fn parse(source: &str) -> Text {
    let mut text = Vec::new();
    for (is_verbatim, lines) in blocks(source) {
        if is_verbatim {
            text.push(element(Tag::Pre, dedent(&lines)));
            continue;
        }
        // Each choice of a question is on a line of its own.
        let start = |line: &str| if is_choice(line) { "  \n" } else { "\n" };
        let source = String::from_iter(lines.iter().flat_map(|line| [start(line), line]));
        let mut reader = Reader {
            source: &source,
            events: Parser::new(&source).into_offset_iter(),
            text_end: 0,
        };
        text.extend(reader.children(0));
    }
    text
}

fn element(tag: Tag, text: impl Into<String>) -> Node {
    let children = vec![Node::Text(text.into())];
    Node::Element { tag, children }
}

fn indent(line: &str) -> usize {
    line.len() - line.trim_start_matches([' ', '\t']).len()
}

fn is_choice(line: &str) -> bool {
    matches!(line.trim_start().as_bytes(), [b'a'..=b'z', b')', b' ', ..])
}

/// The length of the list marker that starts `words`, or 0.
fn marker_length(words: &str) -> usize {
    let digits = words.bytes().take_while(u8::is_ascii_digit).count();
    match words.as_bytes() {
        [b'-' | b'*', b' ', ..] => 2,
        _ if is_choice(words) => 3,
        _ if digits > 0 && words[digits..].starts_with(". ") => digits + 2,
        _ => 0,
    }
}

/// Splits `source` into prose and the lines that a terminal would show verbatim: tables, and
/// indented lines that continue no list item.
fn blocks(source: &str) -> Vec<(bool, Vec<&str>)> {
    let mut blocks: Vec<(bool, Vec<&str>)> = Vec::new();
    let (mut hang, mut is_fenced) = (None, false);
    for line in source.lines() {
        let (depth, words) = (indent(line), line.trim());
        let (marker, is_fence) = (marker_length(words), words.starts_with("```"));
        is_fenced ^= is_fence;
        let is_verbatim = if words.is_empty() {
            hang = None;
            blocks.last().is_some_and(|(is_verbatim, _)| *is_verbatim)
        } else if is_fenced || is_fence || marker == 0 && hang == Some(depth) {
            false
        } else {
            let is_verbatim = depth >= 4 || depth > 0 && marker == 0 || words.starts_with('|');
            hang = (!is_verbatim).then_some(depth + marker);
            is_verbatim
        };
        match blocks.last_mut() {
            Some((kind, lines)) if *kind == is_verbatim => lines.push(line),
            _ => blocks.push((is_verbatim, vec![line])),
        }
    }
    blocks
}

fn dedent(lines: &[&str]) -> String {
    let filled = lines.iter().filter(|line| !line.trim().is_empty());
    let depth = filled.map(|line| indent(line)).min().unwrap_or(0);
    let lines = lines.iter().map(|line| line.get(depth..).unwrap_or(""));
    Vec::from_iter(lines).join("\n").trim_end().to_owned()
}

struct Reader<'a> {
    source: &'a str,
    events: OffsetIter<'a>,
    /// Where the last piece of text ended.
    text_end: usize,
}

impl Reader<'_> {
    /// The nodes up to the end of the open element.
    fn children(&mut self, depth: usize) -> Vec<Node> {
        let mut nodes = Vec::new();
        while let Some((event, range)) = self.events.next() {
            let typed = &self.source[range.clone()];
            let node = match event {
                Event::End(_) => break,
                Event::Start(start) => self.element(&start, range, depth),
                Event::Code(code) => element(Tag::Code, &*code),
                Event::SoftBreak => Node::Text(" ".into()),
                Event::HardBreak if typed.starts_with('\\') => Node::Text("\\ ".into()),
                Event::HardBreak => Node::Element {
                    tag: Tag::Br,
                    children: Vec::new(),
                },
                _ => {
                    let skipped = self.source.get(self.text_end..range.start).unwrap_or("");
                    self.text_end = range.end;
                    let escape = if skipped.ends_with('\\') { "\\" } else { "" };
                    Node::Text([escape, typed].concat())
                }
            };
            match (nodes.last_mut(), node) {
                (Some(Node::Text(before)), Node::Text(text)) => before.push_str(&text),
                (_, node) => nodes.push(node),
            }
        }
        nodes
    }

    fn element(&mut self, start: &Markdown<'_>, range: Range<usize>, depth: usize) -> Node {
        let (before, typed) = (&self.source[..range.start], &self.source[range]);
        let is_emphasis = !before.ends_with(|last: char| !last.is_whitespace() && last != '(')
            && (typed.trim_start_matches('*'))
                .starts_with(|c: char| c.is_alphanumeric() || c == '`');
        let tag = match start {
            _ if depth >= MAX_DEPTH => None,
            Markdown::CodeBlock(_) => return element(Tag::Pre, self.skip().trim_end()),
            Markdown::Paragraph => Some(Tag::P),
            Markdown::BlockQuote(_) => Some(Tag::Blockquote),
            Markdown::List(None) => Some(Tag::Ul),
            Markdown::List(Some(start)) => Some(Tag::Ol { start: *start }),
            Markdown::Item => Some(Tag::Li),
            Markdown::Emphasis if is_emphasis => Some(Tag::Em),
            Markdown::Strong if is_emphasis => Some(Tag::Strong),
            Markdown::Link { dest_url, .. } if is_web_link(dest_url) => Some(Tag::A {
                href: dest_url.to_string(),
            }),
            _ => None,
        };
        if let Some(tag) = tag {
            let children = self.children(depth + 1);
            return Node::Element { tag, children };
        }
        self.skip();
        match start {
            Markdown::HtmlBlock | Markdown::Heading { .. } => element(Tag::P, typed.trim_end()),
            _ => Node::Text(typed.into()),
        }
    }

    /// Skips to the end of the open element, and returns its text.
    fn skip(&mut self) -> String {
        let (mut open, mut all) = (1_usize, String::new());
        while open > 0 {
            match self.events.next() {
                Some((Event::Start(_), _)) => open += 1,
                Some((Event::End(_), _)) | None => open -= 1,
                Some((Event::Text(text), _)) => all.push_str(&text),
                Some(_) => {}
            }
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Elements as `Tag{children}`.
    fn outline(text: &[Node]) -> String {
        let one = |node: &Node| match node {
            Node::Text(text) => text.clone(),
            Node::Element {
                tag: Tag::A { href },
                children,
            } => format!("A({href}){{{}}}", outline(children)),
            Node::Element { tag, children } => format!("{tag:?}{{{}}}", outline(children)),
        };
        text.iter().map(one).collect()
    }

    #[test]
    fn the_structure_is_that_which_a_terminal_shows() {
        for (source, expected) in [
            ("a `b`\nc *d* **e**", "P{a Code{b} c Em{d} Strong{e}}"),
            ("- a\n  b\n- c", "Ul{Li{a b}Li{c}}"),
            (
                "a:\n    b: 1\n\n      c: 2\n\nd",
                "P{a:}Pre{b: 1\n\n  c: 2}P{d}",
            ),
            ("a\n\n  b  c\n  d  e", "P{a}Pre{b  c\nd  e}"),
            ("| a |\n| b |", "Pre{| a |\n| b |}"),
            ("```\na:\n  b\n```", "Pre{a:\n  b}"),
            ("Why?\na) x\n   y\nb) z", "P{Why?Br{}a) x yBr{}b) z}"),
            ("[a](https://b.example)", "P{A(https://b.example){a}}"),
        ] {
            assert_eq!(outline(&parse(source)), expected, "{source:?}");
        }
    }

    #[test]
    fn markup_and_shell_syntax_stay_as_typed() {
        for source in [
            "<script>alert(1)</script>",
            "a <img src=x onerror=alert(1)> &lt; <NAME>",
            "[a](javascript:alert(1)) <javascript:alert(1)> [b](data:text/html,x)",
            "![a](https://b.example/c.png)",
            r"ls /var/*/pods/* __init__; grep 'a\.b\\c' \*",
            "# a comment",
        ] {
            assert_eq!(outline(&parse(source)), format!("P{{{source}}}"));
        }
        let deep = outline(&parse(&">".repeat(20_000)));
        assert_eq!(deep.matches("Blockquote").count(), MAX_DEPTH);
    }
}
