//! Shell scripts: splits them into the commands that a learner would type, and runs them that way.

pub(crate) mod eventually;
pub mod shell;
pub mod streams;

use lab_format::task_marker;

/// A comment and the commands that follow it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    /// The lines of the comment.
    pub words: Vec<String>,
    /// Each may span lines: a continued line, a loop, a here-document.
    pub commands: Vec<String>,
}

/// The prefix of a comment that explains why the commands below it aren't graded.
const OPTIONAL: &str = "optional:";

impl Step {
    /// The reason given in the step's `optional:` comment, if it has one.
    pub fn optional(&self) -> Option<String> {
        let lines = self.prose().skip_while(|line| !line.starts_with(OPTIONAL));
        let reason = lines.collect::<Vec<_>>().join(" ");
        Some(reason.strip_prefix(OPTIONAL)?.trim().to_owned())
    }

    /// What the comment tells a student, on one line.
    pub fn reason(&self) -> String {
        let lines = self.prose().take_while(|line| !line.starts_with(OPTIONAL));
        lines.collect::<Vec<_>>().join(" ").trim().to_owned()
    }

    /// The lines of the comment, without `# task:` and `#!`.
    fn prose(&self) -> impl Iterator<Item = &str> {
        let lines = self.words.iter().map(String::as_str);
        lines.filter(|line| task_marker(line).is_none() && !line.starts_with("!/"))
    }
}

/// Splits a script into steps. Each comment block starts a new one; blank lines are ignored.
pub fn steps(script: &str) -> Vec<Step> {
    let mut steps: Vec<Step> = Vec::new();
    let mut scan = Scan::default();
    for line in script.lines() {
        let (trimmed, open) = (line.trim(), scan.is_open());
        if !open && trimmed.is_empty() {
            continue;
        }
        if !open && trimmed.starts_with('#') {
            let words = trimmed.trim_start_matches('#').trim().to_owned();
            match steps.last_mut() {
                Some(step) if step.commands.is_empty() => step.words.push(words),
                _ => steps.push(Step {
                    words: vec![words],
                    commands: Vec::new(),
                }),
            }
            continue;
        }
        if steps.is_empty() {
            steps.push(Step {
                words: Vec::new(),
                commands: Vec::new(),
            });
        }
        if let Some(step) = steps.last_mut() {
            match step.commands.last_mut() {
                Some(command) if open => {
                    command.push('\n');
                    command.push_str(line);
                }
                _ => step.commands.push(line.to_owned()),
            }
            scan.feed(line);
        }
    }
    steps
}

/// Whether `command` has a loop that sleeps, outside of quotes and here-documents.
pub fn has_waiting_loop(command: &str) -> bool {
    let mut scan = Scan::default();
    command.lines().for_each(|line| scan.feed(line));
    scan.sleeps_in_loop
}

/// Follows a script line by line, to find where its commands end.
#[derive(Default)]
pub(crate) struct Scan {
    /// The number of open parentheses.
    parentheses: usize,
    /// The nesting depth of compound commands.
    depth: usize,
    /// How many of those are loops.
    loops: usize,
    sleeps_in_loop: bool,
    /// The quote that is open; `$` for `$'`.
    quote: Option<char>,
    /// The last line ended with a backslash.
    continued: bool,
    /// The last line ended with `|`, `||` or `&&`.
    joined: bool,
    /// The here-documents so far: the delimiter, and whether leading tabs are
    /// stripped (`<<-`).
    documents: Vec<(String, bool)>,
    /// How many of them have ended.
    ended_documents: usize,
}

impl Scan {
    pub(crate) fn feed(&mut self, line: &str) {
        match self.documents().first().filter(|_| !self.continued) {
            None => self.line(line),
            Some((delimiter, tabs)) => {
                let line = line.trim_start_matches(|letter| *tabs && letter == '\t');
                self.ended_documents += usize::from(line == delimiter);
            }
        }
    }

    /// Whether bash would ask for another line.
    pub(crate) fn is_open(&self) -> bool {
        self.is_incomplete() || !self.documents().is_empty()
    }

    /// Like [`Self::is_open`], apart from here-documents.
    pub(crate) fn is_incomplete(&self) -> bool {
        self.continued || self.joined || self.quote.is_some() || self.depth + self.parentheses > 0
    }

    pub(crate) fn is_continued(&self) -> bool {
        self.continued
    }

    /// The here-documents that haven't ended.
    pub(crate) fn documents(&self) -> &[(String, bool)] {
        &self.documents[self.ended_documents..]
    }

    fn line(&mut self, line: &str) {
        let mut begins = !self.continued;
        let defines_function = line.trim_start().starts_with("function ");
        self.continued = false;
        // The last two characters, ignoring whitespace and comments.
        let mut last = [' ', ' '];
        let mut word = String::new();
        let mut letters = line.chars().peekable();
        while let Some(letter) = letters.next() {
            if !letter.is_whitespace() && (self.quote, letter, word.is_empty()) != (None, '#', true)
            {
                last = [last[1], letter];
            }
            match (self.quote, letter) {
                (Some('\'' | '$'), '\'') | (Some('"'), '"') => self.quote = None,
                (Some('\''), _) => {}
                (_, '\\') => {
                    self.continued = letters.next().is_none();
                    word.push('\\');
                }
                (Some(_), _) => {}
                (None, '\'' | '"') => {
                    let has_escapes = letter == '\'' && word.ends_with('$');
                    self.quote = Some(if has_escapes { '$' } else { letter });
                    word.push(letter);
                }
                (None, '#') if word.is_empty() => break,
                (None, '<') if letters.peek() == Some(&'<') => {
                    letters.next();
                    self.document(&mut letters);
                }
                (None, ';' | '&' | '|' | '(' | ')') => {
                    // A pattern of `case` has only the closing one.
                    self.parentheses = (self.parentheses + usize::from(letter == '('))
                        .saturating_sub(usize::from(letter == ')'));
                    self.word(&word, begins);
                    word.clear();
                    begins = true;
                }
                (None, letter) if letter.is_whitespace() => {
                    if !word.is_empty() {
                        begins = self.word(&word, begins)
                            || (defines_function && letters.peek() == Some(&'{'));
                        word.clear();
                    }
                }
                (None, letter) => word.push(letter),
            }
        }
        self.word(&word, begins);
        if last[1] != ' ' {
            self.joined = self.quote.is_none() && (last[1] == '|' || last == ['&', '&']);
        }
    }

    /// Updates the nesting depth for `word`. Returns whether a command can start after it.
    fn word(&mut self, word: &str, begins: bool) -> bool {
        if !begins {
            return false;
        }
        match word {
            "do" => self.loops += 1,
            "done" => self.loops = self.loops.saturating_sub(1),
            "sleep" => self.sleeps_in_loop |= self.loops > 0,
            _ => {}
        }
        match word {
            "do" | "if" | "case" | "{" => self.depth += 1,
            "done" | "fi" | "esac" | "}" => self.depth = self.depth.saturating_sub(1),
            // These don't change the depth: a loop is counted from its `do`.
            "while" | "until" | "then" | "else" | "elif" | "!" | "time" => {}
            _ => return false,
        }
        word != "case"
    }

    /// Reads a here-document's delimiter after `<<`. Ignores here-strings (`<<<`).
    fn document(&mut self, letters: &mut std::iter::Peekable<std::str::Chars<'_>>) {
        if letters.next_if_eq(&'<').is_some() {
            return;
        }
        let tabs = letters.next_if_eq(&'-').is_some();
        while letters.next_if(|letter| *letter == ' ').is_some() {}
        let mut delimiter = String::new();
        while let Some(letter) = letters.next_if(|letter| {
            !letter.is_whitespace() && !matches!(letter, ';' | '|' | '>' | '&' | ')')
        }) {
            if !matches!(letter, '\'' | '"' | '\\') {
                delimiter.push(letter);
            }
        }
        // Within `((`, it is a shift.
        if self.parentheses < 2 {
            self.documents.push((delimiter, tabs));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn step(words: &[&str], commands: &[&str]) -> Step {
        let owned = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
        Step {
            words: owned(words),
            commands: owned(commands),
        }
    }

    #[test]
    fn scripts_are_split_into_what_a_person_would_type() {
        let script = "# First.\none\ntwo \\\n  more\n\n# Then.\n# Really.\n\
                      for a in b; do\n  c\ndone\nfor a in b; do c; done\n";
        assert_eq!(
            steps(script),
            [
                step(&["First."], &["one", "two \\\n  more"]),
                step(
                    &["Then.", "Really."],
                    &["for a in b; do\n  c\ndone", "for a in b; do c; done"]
                ),
            ]
        );
    }

    #[test]
    fn a_command_ends_where_bash_takes_it() {
        for whole in [
            "echo done do if",
            "sleep 1 & # || no more",
            "a && { b; c; }",
            "if a; then\n  b\nelse\n  c\nfi",
            "case $a in\n  x) y ;;\nesac",
            "cat <<EOF >file\nfor a; do\n# 'none\nEOF",
            "cat <<-'END'\n\tEOF\n\tEND",
            "ssh node <<A; cat <<B\nx\nA\ny\nB",
            "cat <<<'one line'",
            "echo 'two\nlines' \"and\nmore\"",
            "echo it\\'s # it's",
            "f() {\n  a\n}",
            "while read a; do b; done <file",
            "a |\n  b &&\nc || # not yet\n  d",
        ] {
            assert_eq!(steps(whole), [step(&[], &[whole])], "{whole}");
        }
    }

    #[test]
    fn loops_that_sleep_are_found() {
        for (command, waits) in [
            ("until a; do sleep 1; done", true),
            ("for i in $(seq 9); do\n  a && break\n  sleep 1\ndone", true),
            ("for i in a; do b; done; sleep 1", false),
            ("kubectl run a -- sh -c 'while :; do sleep 1; done'", false),
            ("cat <<END\nwhile :; do sleep 1; done\nEND", false),
        ] {
            assert_eq!(has_waiting_loop(command), waits, "{command}");
        }
    }

    #[test]
    fn a_comment_says_which_steps_are_optional() {
        let script = "# Look at it first.\n# optional: it only\n# looks\na\n# Then act.\nb";
        let reasons: Vec<_> = steps(script).iter().map(Step::optional).collect();
        assert_eq!(reasons, [Some("it only looks".to_owned()), None]);
    }
}
