//! `eventually 'COMMAND'`: the shell function with which scripts wait for a result.

const NAME: &str = "eventually";

/// The environment variable that defines the function in bash.
pub(crate) fn definition() -> (String, String) {
    let body = include_str!("eventually.sh").trim_end();
    (format!("BASH_FUNC_{NAME}%%"), body.to_owned())
}

/// The command that is repeated, if `command` is one call of the function and nothing else.
pub(crate) fn repeated(command: &str) -> Option<String> {
    let (inner, rest) = call(command.trim())?;
    rest.is_empty().then_some(inner)
}

/// `command` with a plain loop in place of each call, for shells that don't have the function.
pub(crate) fn as_loops(command: &str) -> String {
    let (mut text, mut rest) = (String::new(), command);
    while let Some(at) = rest.find(NAME) {
        text += &rest[..at];
        rest = &rest[at..];
        match starts_command(&text).then(|| call(rest)).flatten() {
            Some((inner, after)) => {
                let separator = if inner.contains('\n') { "\n" } else { "; " };
                text += &format!("until {inner}{separator}do sleep 1; done");
                rest = after;
            }
            None => {
                text += NAME;
                rest = &rest[NAME.len()..];
            }
        }
    }
    text + rest
}

/// Whether a command can start after `before`.
pub(crate) fn starts_command(before: &str) -> bool {
    let before = before.trim_end_matches([' ', '\t']);
    before.is_empty()
        || before.ends_with(['\n', ';', '&', '|', '(', '{', '!'])
        || ["do", "then", "else", "if"].iter().any(|keyword| {
            let rest = before.strip_suffix(keyword);
            rest.is_some_and(|rest| rest.is_empty() || rest.ends_with([' ', '\n', ';']))
        })
}

/// The unquoted argument of the call that `text` starts with, and the text after it.
fn call(text: &str) -> Option<(String, &str)> {
    let mut text = text.strip_prefix(NAME)?.strip_prefix(' ')?.trim_start();
    text = text.strip_prefix("\\\n").unwrap_or(text).trim_start();
    let (mut inner, mut quote, mut end) = (String::new(), None, text.len());
    let mut letters = text.char_indices();
    while let Some((at, letter)) = letters.next() {
        match (quote, letter) {
            (None, '\'' | '"') => quote = Some(letter),
            (Some(open), _) if open == letter => quote = None,
            (None | Some('"'), '\\') => match letters.next()?.1 {
                '\n' => {}
                next if quote.is_none() || "\\\"$`".contains(next) => inner.push(next),
                next => inner.extend(['\\', next]),
            },
            (None, ' ' | '\t' | '\n' | ';' | '&' | '|' | ')' | '>') => {
                end = at;
                break;
            }
            _ => inner.push(letter),
        }
    }
    let inner = inner.trim();
    (quote.is_none() && !inner.is_empty()).then(|| (inner.to_owned(), &text[end..]))
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn the_argument_is_unquoted() {
        for (command, inner) in [
            ("eventually 'a | grep \"b c\"'", Some("a | grep \"b c\"")),
            (r#"eventually "a '\$b' \"c\" \.""#, Some(r#"a '$b' "c" \."#)),
            ("eventually \\\n  'it'\\''s'", Some("it's")),
            ("eventually 'a' && b", None),
            ("eventually 'a", None),
            ("echo eventually 'a'", None),
        ] {
            assert_eq!(repeated(command).as_deref(), inner, "{command}");
        }
        assert_eq!(
            as_loops("for a in b; do eventually 'c $a'; done; echo eventually 'd'"),
            "for a in b; do until c $a; do sleep 1; done; done; echo eventually 'd'"
        );
    }

    #[test]
    fn only_the_last_attempt_is_shown_and_its_variables_stay() {
        let bash = |script| {
            let mut bash = Command::new("bash");
            let output = bash.args(["-ec", script]).envs([definition()]).output();
            let output = output.expect("bash runs");
            (
                output.status.code(),
                String::from_utf8(output.stdout).unwrap(),
            )
        };
        let third = bash("eventually 'echo try $((++n)); [ $n = 3 ]'; echo after $n");
        assert_eq!(third, (Some(0), "try 3\nafter 3\n".into()));
        let never = bash("eventually 'SECONDS=$((SECONDS + 70)); echo no; false'");
        assert_eq!(never, (Some(1), "no\n".into()));
    }
}
