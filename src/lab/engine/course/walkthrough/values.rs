//! Puts the values of a lab's variables into shell commands, without changing what they do.

use std::collections::{BTreeMap, BTreeSet};

use crate::script::eventually::starts_command;

/// What surrounds a variable.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Context {
    Unquoted,
    DoubleQuoted,
    /// A here-document whose delimiter is not quoted.
    Document,
    Prose,
}

/// The values of one run. Where a value can't take the place of its variable, as in `${name%.db}`,
/// the variable stays, and [`Values::export`] defines it.
pub(crate) struct Values<'a> {
    all: &'a BTreeMap<String, String>,
    /// The variables that the script changes.
    assigned: BTreeSet<&'a str>,
    remaining: BTreeSet<&'a str>,
}

impl<'a> Values<'a> {
    pub(crate) fn new(all: &'a BTreeMap<String, String>, script: &str) -> Self {
        let is_assigned = |name: &&str| {
            occurrences(script, name).any(|(before, after)| {
                let last = before.trim_end_matches(' ');
                let declares = last.ends_with("export") || last.ends_with("local");
                after.starts_with('=') && (starts_command(before) || declares)
                    || after.starts_with(" in ") && last.ends_with("for")
                    || last.ends_with("read")
                    || last.ends_with("read -r")
            })
        };
        Self {
            all,
            assigned: all.keys().map(String::as_str).filter(is_assigned).collect(),
            remaining: BTreeSet::new(),
        }
    }

    /// Remembers the variables that `command` may still need.
    pub(crate) fn note_remaining(&mut self, command: &str) {
        let is_used = |name: &&str| {
            occurrences(command, name).any(|(before, _)| {
                let line = before.rsplit('\n').next().unwrap_or_default();
                ["$", "${", "${#"].iter().any(|sign| line.ends_with(sign))
                    || line.rfind("((") > line.rfind("))")
            })
        };
        let names = self.all.keys().map(String::as_str);
        self.remaining.extend(names.filter(is_used));
    }

    /// The command that defines the remaining variables, if there are any.
    pub(crate) fn export(&self) -> Option<String> {
        let define = |name: &&str| format!(" {name}={}", quoted(&self.all[*name]));
        let definitions: String = self.remaining.iter().map(define).collect();
        (!definitions.is_empty()).then(|| format!("export{definitions}"))
    }

    pub(crate) fn in_prose(&self, text: &str) -> String {
        self.in_text(text, Context::Prose)
    }

    /// Replaces the variables that bash would expand in `command`.
    pub(crate) fn in_command(&self, command: &str) -> String {
        let (mut out, mut rest) = (String::new(), command);
        // The contexts to return to at each closing parenthesis.
        let (mut context, mut outer) = (Context::Unquoted, Vec::new());
        let mut documents = Vec::new();
        while let Some(letter) = rest.chars().next() {
            let is_bare = context == Context::Unquoted;
            let mut length = letter.len_utf8();
            match letter {
                '\\' => length += rest[1..].chars().next().map_or(0, char::len_utf8),
                '\'' if is_bare => length = rest[1..].find('\'').map_or(rest.len(), |at| at + 2),
                '#' if is_bare && (out.is_empty() || out.ends_with(char::is_whitespace)) => {
                    length = rest.find('\n').unwrap_or(rest.len());
                }
                '"' if is_bare => context = Context::DoubleQuoted,
                '"' => context = Context::Unquoted,
                '(' if is_bare || out.ends_with('$') && !out.ends_with("\\$") => {
                    outer.push(std::mem::replace(&mut context, Context::Unquoted));
                }
                ')' if is_bare => context = outer.pop().unwrap_or(context),
                '<' if is_bare && rest.starts_with("<<<") => length = 3,
                '<' if is_bare && rest.starts_with("<<") => {
                    length = 2;
                    documents.push(delimiter(&rest[2..]));
                }
                '\n' if is_bare => {
                    out.push('\n');
                    rest = &rest[1..];
                    for delimiter in documents.drain(..) {
                        rest = self.document(rest, delimiter, &mut out);
                    }
                    continue;
                }
                '$' => {
                    rest = self.variable(rest, context, &mut out);
                    continue;
                }
                _ => {}
            }
            out += &rest[..length];
            rest = &rest[length..];
        }
        out
    }

    /// Copies the here-document that `text` starts with, and returns what follows it.
    fn document<'t>(&self, text: &'t str, delimiter: &str, out: &mut String) -> &'t str {
        let end = delimiter.replace(['\'', '"', '\\'], "");
        let mut length = 0;
        for line in text.split_inclusive('\n') {
            length += line.len();
            if line.trim_matches(['\t', '\n']) == end {
                break;
            }
        }
        let (body, rest) = text.split_at(length);
        match end == delimiter {
            true => *out += &self.in_text(body, Context::Document),
            false => *out += body,
        }
        rest
    }

    /// Replaces variables in text where quotes mean nothing.
    fn in_text(&self, mut rest: &str, context: Context) -> String {
        let mut out = String::new();
        while let Some(at) = rest.find(['$', '\\']) {
            out += &rest[..at];
            rest = &rest[at..];
            if rest.starts_with('$') {
                rest = self.variable(rest, context, &mut out);
            } else {
                let length = 1 + rest[1..].chars().next().map_or(0, char::len_utf8);
                out += &rest[..length];
                rest = &rest[length..];
            }
        }
        out + rest
    }

    /// Writes the value of the variable that `text` starts with, or else the text itself. Returns
    /// what follows.
    fn variable<'t>(&self, text: &'t str, context: Context, out: &mut String) -> &'t str {
        let braced = text.strip_prefix("${");
        let inner = braced.unwrap_or(&text[1..]);
        let (name, after) = inner.split_at(inner.find(|one| !is_name(one)).unwrap_or(inner.len()));
        let after = braced.map_or(Some(after), |_| after.strip_prefix('}'));
        let is_named = name.starts_with(|first: char| !first.is_ascii_digit());
        let Some(after) = after.filter(|_| is_named) else {
            let length = if text.starts_with("$$") { 2 } else { 1 };
            *out += &text[..length];
            return &text[length..];
        };
        let value = self.all.get(name).filter(|_| !self.assigned.contains(name));
        match value.and_then(|value| literal(value, context, out)) {
            Some(value) => *out += &value,
            // The value of the next variable must not become part of this name.
            None if after.starts_with('$') => *out += &format!("${{{name}}}"),
            None => *out += &text[..text.len() - after.len()],
        }
        after
    }
}

fn is_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}

/// The text before and after each occurrence of the word `name`.
fn occurrences<'t>(text: &'t str, name: &'t str) -> impl Iterator<Item = (&'t str, &'t str)> {
    let sides = |(at, name): (usize, &str)| (&text[..at], &text[at + name.len()..]);
    let all = text.match_indices(name).map(sides);
    all.filter(|(before, after)| !before.ends_with(is_name) && !after.starts_with(is_name))
}

/// The delimiter of a here-document as written, given the text after `<<`.
fn delimiter(text: &str) -> &str {
    let text = text.strip_prefix('-').unwrap_or(text).trim_start();
    let ends = |letter: char| letter.is_whitespace() || ";|&>)".contains(letter);
    text.split(ends).next().unwrap_or_default()
}

/// Whether `word` means itself without quotes.
fn is_plain(word: &str) -> bool {
    let is_plain = |letter: char| letter.is_alphanumeric() || "_-./:=@,+%".contains(letter);
    !word.is_empty() && word.chars().all(is_plain)
}

fn quoted(value: &str) -> String {
    match is_plain(value) {
        true => value.to_owned(),
        false => format!("'{}'", value.replace('\'', r"'\''")),
    }
}

/// How to write `value` after `before`; `None` if only the variable is sure to mean the same.
fn literal(value: &str, context: Context, before: &str) -> Option<String> {
    let escaped = |special: &str| {
        let escape = |letter| special.contains(letter).then_some('\\');
        let letters = value.chars();
        letters
            .flat_map(|letter| escape(letter).into_iter().chain([letter]))
            .collect()
    };
    match context {
        Context::Prose => Some(value.to_owned()),
        _ if value.contains('\n') => None,
        Context::Document => Some(escaped("\\$`")),
        // An interactive shell would look for `!` in its history.
        Context::DoubleQuoted => (!value.contains('!')).then(|| escaped("\\$`\"")),
        Context::Unquoted if value.is_empty() || value.contains(['*', '?', '[', '\t']) => None,
        Context::Unquoted if !value.contains(' ') => Some(quoted(value)),
        Context::Unquoted => {
            // Bash splits the value into words, except in these places.
            let line = before.rsplit('\n').next().unwrap_or_default();
            let word = line.rsplit(' ').next().unwrap_or_default();
            let is_split =
                !word.contains('=') && !["<<<", "[[", "case "].iter().any(|one| line.contains(one));
            (is_split && value.split(' ').all(is_plain)).then(|| value.to_owned())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_replace_the_variables_that_bash_would_expand() {
        let all = [("ns", "shop"), ("dish", "fish pie"), ("odd", "a'\"$b")];
        let all = all.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let all = BTreeMap::from(all);
        for (command, typed, needs_export) in [
            ("a $ns ${ns}x $nsx é $", "a shop shopx $nsx é $", false),
            ("label ns=$ns $x$ns $1", "label ns=shop ${x}shop $1", false),
            (
                "a \"it's $dish\" $dish",
                "a \"it's fish pie\" fish pie",
                false,
            ),
            (r#"a $odd "$odd""#, r#"a 'a'\''"$b' "a'\"\$b""#, false),
            (r#"a '$ns' \$ns "'$ns'""#, r#"a '$ns' \$ns "'shop'""#, true),
            (
                r#""$(a '$ns' "$ns") $ns""#,
                r#""$(a '$ns' "shop") shop""#,
                true,
            ),
            ("a # it's\nb $ns", "a # it's\nb shop", false),
            ("a <<E\n'$ns'\nE\nb $ns", "a <<E\n'shop'\nE\nb shop", false),
            ("a $ns <<'E'\n$ns\nE", "a shop <<'E'\n$ns\nE", true),
            ("a <<<$ns\nb '$x' $ns", "a <<<shop\nb '$x' shop", false),
            ("x=$dish", "x=$dish", true),
            ("a ${ns%p}", "a ${ns%p}", true),
            ("a $((ns + 1))", "a $((ns + 1))", true),
            (
                "for ns in a; do b $ns; done",
                "for ns in a; do b $ns; done",
                true,
            ),
            ("a 'open", "a 'open", false),
        ] {
            let mut values = Values::new(&all, command);
            assert_eq!(values.in_command(command), typed);
            values.note_remaining(typed);
            assert_eq!(values.export().is_some(), needs_export, "{command}");
        }
    }
}
