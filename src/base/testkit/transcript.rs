//! Questions with their answers, and the text format in which they are recorded.

use std::fmt::{self, Display};
use std::hash::Hasher as _;

/// Longer lines are cut, and end in the digest of the whole line.
const MAX_LINE_CHARS: usize = 4000;

/// What a program was asked and what it answered, in order.
///
/// As text, a question is a line that starts with `$`, and each line of its answer starts
/// with `|`. Control characters other than tabs are escaped.
#[derive(Clone, Default)]
pub struct Transcript(Vec<(String, String)>);

impl Transcript {
    /// A transcript with one entry.
    pub fn of(question: impl Display, answer: impl Display) -> Self {
        Self::from_iter([(question, answer)])
    }

    /// Appends an entry. Questions may repeat, and answers may be empty.
    pub fn add(&mut self, question: impl Display, answer: impl Display) {
        self.push(&question.to_string(), &answer.to_string());
    }

    /// Appends an entry whose answer has one line per item.
    pub fn add_lines(&mut self, question: impl Display, lines: impl IntoIterator<Item = String>) {
        self.add(question, Vec::from_iter(lines).join("\n"));
    }

    fn push(&mut self, question: &str, answer: &str) {
        let lines: Vec<_> = answer.split('\n').map(printable).collect();
        self.0.push((printable(question), lines.join("\n")));
    }

    /// The first response to a question.
    ///
    /// # Panics
    /// If the question was not asked, which means that the recording is stale.
    #[track_caller]
    pub fn answer(&self, question: &str) -> &str {
        let question = printable(question);
        match self.0.iter().find(|(asked, _)| *asked == question) {
            Some((_, answer)) => answer,
            None => panic!(
                "no answer to `{question}` is recorded; run `{}`",
                crate::reference::record_command()
            ),
        }
    }

    /// How many answers contain `text`.
    pub fn count(&self, text: &str) -> usize {
        let answers = self.0.iter().map(|(_, answer)| answer);
        answers.filter(|answer| answer.contains(text)).count()
    }

    /// Panics unless some answer contains `text`.
    #[track_caller]
    pub fn assert_contains(&self, text: &str) {
        assert!(self.count(text) > 0, "no {text:?} in:\n{self}");
    }

    /// Panics with all differences from the reference's transcript.
    #[track_caller]
    pub fn assert_matches(&self, theirs: &Self) {
        if let Some(differences) = theirs.differences(self, ["theirs", "ours"]) {
            panic!("{differences}");
        }
    }

    /// A copy with `mask` applied to each answer.
    pub fn masked(&self, mask: fn(&str) -> String) -> Self {
        let entries = self.0.iter();
        Self(
            entries
                .map(|(question, answer)| (question.clone(), mask(answer)))
                .collect(),
        )
    }

    /// Describes how `other` differs; `None` if the two are equal.
    pub(crate) fn differences(&self, other: &Self, [left, right]: [&str; 2]) -> Option<String> {
        let mut found = Vec::new();
        for at in 0..self.0.len().max(other.0.len()) {
            match [self.0.get(at), other.0.get(at)] {
                [a, b] if a == b => {}
                [Some((question, a)), Some((same, b))] if question == same => {
                    found.push(format!("$ {question}\n{}", changed_lines(a, b)));
                }
                entries => {
                    let [a, b] = entries.map(|entry| entry.map_or("(none)", |entry| &entry.0));
                    found.push(format!("question {} differs:\n- {a}\n+ {b}\n", at + 1));
                    break;
                }
            }
        }
        let (count, total, found) = (found.len(), self.0.len(), found.join("\n"));
        (count > 0).then(|| format!("{count} of {total} differ (- {left}, + {right}):\n{found}"))
    }

    /// Reads the text format. A text without entries is an error.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let mut entries: Vec<(&str, Vec<&str>)> = Vec::new();
        for line in text.lines().filter(|line| !line.is_empty()) {
            match (
                line.split_once(' ').unwrap_or((line, "")),
                entries.last_mut(),
            ) {
                (("$", question), _) => entries.push((question, Vec::new())),
                (("|", line), Some((_, answer))) => answer.push(line),
                _ => return Err(format!("unexpected line {line:?}")),
            }
        }
        if entries.is_empty() {
            return Err("it has no answers".into());
        }
        let entries = entries.into_iter();
        Ok(Self(
            entries
                .map(|(question, lines)| (question.into(), lines.join("\n")))
                .collect(),
        ))
    }
}

impl<Q: Display, A: Display> FromIterator<(Q, A)> for Transcript {
    fn from_iter<I: IntoIterator<Item = (Q, A)>>(entries: I) -> Self {
        let mut transcript = Self::default();
        for (question, answer) in entries {
            transcript.add(question, answer);
        }
        transcript
    }
}

impl Display for Transcript {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (question, answer) in &self.0 {
            writeln!(out, "\n$ {question}")?;
            for line in answer.split('\n') {
                writeln!(out, "|{}{line}", if line.is_empty() { "" } else { " " })?;
            }
        }
        Ok(())
    }
}

/// Two texts without the lines that they share at their start and end.
fn changed_lines(a: &str, b: &str) -> String {
    let [mut a, mut b] = [a, b].map(|text| Vec::from_iter(text.split('\n')));
    while !a.is_empty() && a.last() == b.last() {
        a.pop();
        b.pop();
    }
    let shared = a.iter().zip(&b).take_while(|(a, b)| a == b).count();
    let removed = a[shared..].iter().map(|line| format!("- {line}\n"));
    let added = b[shared..].iter().map(|line| format!("+ {line}\n"));
    removed.chain(added).collect()
}

fn printable(line: &str) -> String {
    let mut out = String::new();
    let mut chars = line.chars();
    for c in chars.by_ref().take(MAX_LINE_CHARS) {
        if c.is_control() && c != '\t' {
            out.extend(c.escape_default());
        } else {
            out.push(c);
        }
    }
    if chars.next().is_some() {
        out += &format!("… ({})", digest(line.as_bytes()));
    }
    out
}

/// The length and 64-bit FNV-1a hash of data that is too large to record.
pub fn digest(bytes: &[u8]) -> String {
    let mut hasher = fnv::FnvHasher::default();
    hasher.write(bytes);
    format!("{} bytes, FNV-1a {:016x}", bytes.len(), hasher.finish())
}

/// The result of a command as a response. A status of `None` means that a signal ended it.
pub fn outcome(status: Option<i32>, stdout: &str, stderr: &str) -> String {
    let mut out = status.map_or("killed".into(), |status| format!("exit status {status}"));
    for (name, text) in [("stdout", stdout), ("stderr", stderr)] {
        match text.strip_suffix('\n') {
            Some(text) => out += &format!("\n--- {name}\n{text}"),
            None if text.is_empty() => {}
            None => out += &format!("\n--- {name}, without a final newline\n{text}"),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_survive_the_text_format_and_stay_distinct() {
        let long = ["a", "b"].map(|end| "x".repeat(MAX_LINE_CHARS) + end);
        let answers = [
            "", " ", "\n", "a", "a\n", "a\r\n", "$ a\n| b", "\0", &long[0], &long[1],
        ];
        for written in answers {
            let text = Transcript::of("two\nlines", written).to_string();
            let read = Transcript::parse(&text).unwrap();
            for other in answers {
                let found = read.differences(&Transcript::of("two\nlines", other), ["", ""]);
                assert_eq!(found.is_none(), written == other, "{written:?} {other:?}");
            }
        }
    }

    #[test]
    fn added_removed_and_reordered_questions_differ() {
        let asked = |questions: &str| Transcript::from_iter(questions.chars().map(|c| (c, "ok")));
        for other in ["", "a", "abc", "ba"] {
            assert!(asked("ab").differences(&asked(other), ["", ""]).is_some());
        }
    }
}
