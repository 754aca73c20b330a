//! Interactive prompts. Unrecognised input was probably meant for another program, so it repeats
//! the question instead of selecting the default.

use std::io::{self, BufRead, IsTerminal, Write};

use crate::page::Page;

/// A possible answer: its letter and its full text.
pub(crate) type Choice = (char, &'static str);

/// Whether someone is there to see and answer a question.
pub(crate) fn can_ask() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Asks until the user picks one of `choices`; an empty line picks the first. Returns its index, or
/// `None` at the end of input.
pub(crate) fn ask(question: &str, choices: &[Choice]) -> Option<usize> {
    let question = Page::for_stdout().wrap_hanging("", "", question.trim_end());
    ask_from(&mut io::stdin().lock(), &format!("{question} "), choices)
}

/// Asks a yes-or-no question. An empty line and the end of input mean no.
pub(crate) fn confirm(question: &str) -> bool {
    ask(&format!("{question} [y/N]"), &[('n', "no"), ('y', "yes")]) == Some(1)
}

fn ask_from(input: &mut impl BufRead, question: &str, choices: &[Choice]) -> Option<usize> {
    loop {
        eprint!("{question}");
        let _ = io::stderr().flush();
        let mut line = String::new();
        if !matches!(input.read_line(&mut line), Ok(1..)) {
            eprintln!();
            return None;
        }
        if let Some(chosen) = parse_choice(&line, choices) {
            return Some(chosen);
        }
        let words: Vec<String> = choices
            .iter()
            .map(|(letter, word)| format!("{letter} ({word})"))
            .collect();
        eprintln!("Please answer {}.", words.join(" or "));
    }
}

fn parse_choice(line: &str, choices: &[Choice]) -> Option<usize> {
    let answer = line.trim().to_lowercase();
    if answer.is_empty() {
        return Some(0);
    }
    choices
        .iter()
        .position(|(letter, word)| answer == letter.to_string() || word.starts_with(&answer))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CHOICES: &[Choice] = &[('g', "go on"), ('b', "begin")];

    #[test]
    fn unrecognised_input_is_not_a_choice() {
        for (input, answer) in [
            ("\n", Some(0)),
            ("G\n", Some(0)),
            ("go on\n", Some(0)),
            ("b\n", Some(1)),
            (" Begin \n", Some(1)),
            ("kubectl get pods\nb\n", Some(1)),
            ("bash\n", None),
            ("", None),
        ] {
            let mut lines = io::Cursor::new(input);
            assert_eq!(ask_from(&mut lines, "?", CHOICES), answer, "{input:?}");
        }
    }
}
