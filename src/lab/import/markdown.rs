//! Converts Killercoda's Markdown to the text of a lab. It is not CommonMark: a fence may end with
//! an action, as in `{{exec}}`.

use std::sync::LazyLock;

use regex_lite::Regex;

use crate::text::{is_unprintable, programs, regex};

/// Inline code with its action, or a tag that gives structure.
static TOKEN: LazyLock<Regex> = LazyLock::new(|| {
    regex(
        r"(?i)`([^`]+)`(\{\{(?:exec[^}]*|copy|open)?\}\})?|<(/?(?:details|summary))\b[^>]*>|<!--|-->",
    )
});

/// Replacements outside of code, in order.
static PROSE: LazyLock<[(Regex, &str); 5]> = LazyLock::new(|| {
    [
        (r"(?i)<img\b[^>]*>|!\[[^\]]*\]\([^)]*\)", "(picture)"),
        (
            r"(?i)</?(?:br|p|b|i|em|strong|div|span|center|h[1-6r])(?:\s[^>]*|/)?>|\*\*",
            "",
        ),
        (r"(?i)</?(?:code|kbd)>", "`"),
        (r"\[([^\]]+)\]\(([^)]+)\)", "$1 ($2)"),
        (r"\{\{TRAFFIC_HOST1_(\d+)\}\}", "http://localhost:$1"),
    ]
    .map(|(pattern, replacement)| (regex(pattern), replacement))
});

/// Programs that show that a block without a language holds commands.
const COMMANDS: [&str; 9] = [
    "kubectl",
    "k",
    "cat",
    "echo",
    "mkdir",
    "sed",
    "etcdctl",
    "systemctl",
    "openssl",
];

/// A block of code, or code within a line.
#[derive(Debug)]
pub(crate) struct Code {
    pub text: String,
    /// Whether it is a block of shell commands, or has `{{exec}}`.
    pub is_shell: bool,
    /// Whether it has `{{exec}}`: a click runs it.
    pub is_clickable: bool,
}

/// Text with its code.
#[derive(Debug, Default)]
pub(crate) struct Section {
    /// What a folded section shows while it is closed.
    pub summary: String,
    pub text: String,
    pub code: Vec<Code>,
}

impl Section {
    /// Whether its summary announces a solution.
    pub(crate) fn is_solution(&self) -> bool {
        let summary = self.summary.to_lowercase();
        let has = |words: &[&str]| words.iter().any(|word| summary.contains(word));
        has(&["solution", "answer"]) && !has(&["resolution"])
    }
}

/// A converted file.
#[derive(Debug, Default)]
pub(crate) struct Document {
    pub body: Section,
    /// The outermost `<details>`.
    pub folded: Vec<Section>,
}

#[derive(Default)]
struct Reader {
    document: Document,
    /// The number of open `<details>`.
    depth: usize,
    is_in_summary: bool,
    is_in_comment: bool,
}

pub(crate) fn parse(markdown: &str) -> Document {
    let markdown = markdown.replace(|letter| is_unprintable(letter) || letter == '\r', "");
    let mut reader = Reader::default();
    let mut lines = markdown.lines();
    while let Some(line) = lines.next() {
        let words = line.trim_start();
        let info = words.trim_start_matches('`');
        let fence = &words[..words.len() - info.len()];
        if fence.len() < 3 || info.contains('`') || reader.is_in_comment {
            reader.line(line);
            continue;
        }
        let margin = &line[..line.len() - words.len()];
        let (mut text, mut action) = (String::new(), "");
        for line in lines.by_ref() {
            if let Some(rest) = line.trim_start().strip_prefix(fence) {
                action = rest;
                break;
            }
            text += line.strip_prefix(margin).unwrap_or(line);
            text += "\n";
        }
        reader.block(info.trim(), text, action.contains("{{exec"));
    }
    let Document { body, folded } = &mut reader.document;
    for section in folded.iter_mut().chain([body]) {
        section.text = tidy(&section.text);
    }
    reader.document
}

impl Reader {
    fn section(&mut self) -> &mut Section {
        let Document { body, folded } = &mut self.document;
        folded.last_mut().filter(|_| self.depth > 0).unwrap_or(body)
    }

    fn write(&mut self, text: &str) {
        match (self.is_in_comment, self.is_in_summary) {
            (true, _) => {}
            (_, true) => self.section().summary += text,
            _ => self.section().text += text,
        }
    }

    fn prose(&mut self, text: &str) {
        let mut text = text.to_owned();
        if text.contains(['<', '[', '*', '{']) {
            for (pattern, replacement) in PROSE.iter() {
                text = pattern.replace_all(&text, *replacement).into_owned();
            }
        }
        self.write(&text);
    }

    fn line(&mut self, line: &str) {
        let title = line.trim_start_matches('#');
        let is_heading = title.len() < line.len() && title.starts_with(' ');
        let line = if is_heading { title.trim() } else { line };
        // Blank lines keep a heading from being joined with its neighbours.
        self.write(if is_heading { "\n" } else { "" });
        let mut end = 0;
        for token in TOKEN.captures_iter(line) {
            let Some(whole) = token.get(0) else { continue };
            self.prose(&line[end..whole.start()]);
            end = whole.end();
            match (token.get(1), token.get(3)) {
                (Some(code), _) => {
                    let action = token.get(2).map_or("", |action| action.as_str());
                    self.inline(code.as_str(), action.starts_with("{{exec"));
                }
                (_, Some(tag)) => self.tag(&tag.as_str().to_ascii_lowercase()),
                _ if whole.as_str() == "<!--" => self.is_in_comment = true,
                _ if self.is_in_comment => self.is_in_comment = false,
                _ => self.write(whole.as_str()),
            }
        }
        self.prose(&line[end..]);
        self.write(if is_heading { "\n\n" } else { "\n" });
    }

    fn tag(&mut self, name: &str) {
        if self.is_in_comment {
            return;
        }
        self.is_in_summary = name == "summary" && self.depth == 1;
        match name {
            "details" if self.depth == 0 => {
                self.document.folded.push(Section::default());
                self.depth = 1;
            }
            "details" => self.depth += 1,
            "/details" => self.depth = self.depth.saturating_sub(1),
            _ => {}
        }
    }

    fn inline(&mut self, code: &str, is_clickable: bool) {
        self.write(&format!("`{code}`"));
        if is_clickable && !self.is_in_comment {
            self.section().code.push(Code {
                text: format!("{code}\n"),
                is_shell: true,
                is_clickable,
            });
        }
    }

    fn block(&mut self, language: &str, text: String, is_clickable: bool) {
        let indented: String = text.lines().flat_map(|line| ["    ", line, "\n"]).collect();
        self.write(&format!("\n{indented}\n"));
        let first = text.lines().find(|line| !line.starts_with('#'));
        let program = first.and_then(|line| programs(line).next());
        let is_shell = match language {
            "bash" | "sh" | "shell" => true,
            "" | "plain" => program.is_some_and(|program| COMMANDS.contains(&program)),
            _ => false,
        };
        self.section().code.push(Code {
            text,
            is_shell: is_shell || is_clickable,
            is_clickable,
        });
    }
}

/// Removes trailing spaces, repeated blank lines, and blank lines at both ends.
fn tidy(text: &str) -> String {
    let mut lines: Vec<&str> = text.lines().map(str::trim_end).collect();
    lines.dedup_by(|one, other| one.is_empty() && other.is_empty());
    lines.join("\n").trim_matches('\n').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_becomes_plain_text() {
        for (markdown, text) in [
            ("## A **b**\nc<br>", "A b\n\nc"),
            ("Run `ls`{{exec}} in `<p>`{{copy}}", "Run `ls` in `<p>`"),
            (
                "a\n  ```yaml\n  b:\n    c\n  ```{{copy}}\nd",
                "a\n\n    b:\n      c\n\nd",
            ),
            ("a\n```\n<details> **", "a\n\n    <details> **"),
            (
                "[web]({{TRAFFIC_HOST1_80}}) ![a](b.png)",
                "web (http://localhost:80) (picture)",
            ),
            (
                "a <!-- b\n<details> --> c --> <pod-name>",
                "a  c --> <pod-name>",
            ),
            ("a\u{1b}[2J\r\n</details>b", "a[2J\nb"),
        ] {
            assert_eq!(parse(markdown).body.text, text, "{markdown}");
        }
    }

    #[test]
    fn details_are_set_aside_with_their_commands() {
        let document = parse(
            "a\n<details><summary>Tip</summary>b</details>\n<details>\n\
             <summary><b>Solution</b></summary>\n\n```\nkubectl get ns\n```\n```\nNAME\n```\n\
             <details><summary>More</summary>`id`{{exec}}</details>\n</details>\nc",
        );
        assert_eq!(document.body.text, "a\n\nc");
        let [tip, solution] = &document.folded[..] else {
            panic!("{document:?}");
        };
        assert_eq!((tip.text.as_str(), tip.is_solution()), ("b", false));
        assert!(solution.is_solution());
        let commands = solution.code.iter().filter(|code| code.is_shell);
        let commands: String = commands.map(|code| code.text.as_str()).collect();
        assert_eq!(commands, "kubectl get ns\nid\n");
    }
}
