//! What `flag` and `pflag` have in common.

/// Splits `-name` or `--name=value` into name and value; `None` if the word is an argument.
pub fn split(word: &str) -> Option<(&str, Option<&str>)> {
    let rest = word.strip_prefix('-').filter(|rest| !rest.is_empty())?;
    let mut parts = rest.strip_prefix('-').unwrap_or(rest).splitn(2, '=');
    Some((parts.next()?, parts.next()))
}

pub(crate) fn lookup_with_prefix<'a>(
    words: &[&'a str],
    prefix: &str,
    name: &str,
) -> Option<&'a str> {
    let mut found = None;
    for (at, word) in words
        .iter()
        .enumerate()
        .take_while(|(_, word)| **word != "--")
    {
        if let Some((given, inline)) = split(word)
            && given == name
            && word.starts_with(prefix)
        {
            found = inline.or(words.get(at + 1).copied());
        }
    }
    found
}
