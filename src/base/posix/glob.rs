//! Shell wildcards: `*`, `?` and classes such as `[!a-c]`.

/// Whether a name has wildcards.
pub fn is_pattern(name: &str) -> bool {
    name.contains(['*', '?', '['])
}

/// Matches a whole name, like fnmatch(3) with `FNM_NOESCAPE`. An unclosed class matches nothing.
pub fn matches(mut pattern: &str, mut name: &str) -> bool {
    // Only the last `*` ever needs to take more of the name, so no pattern takes exponential time.
    let mut retry = None;
    loop {
        if let Some(rest) = pattern.strip_prefix('*') {
            (pattern, retry) = (rest, Some((rest, name.chars())));
        } else if let Some(rests) = match_one(pattern, name) {
            (pattern, name) = rests;
        } else if pattern.is_empty() && name.is_empty() {
            return true;
        } else if let Some((after_star, letters)) = &mut retry
            && letters.next().is_some()
        {
            (pattern, name) = (*after_star, letters.as_str());
        } else {
            return false;
        }
    }
}

/// Matches the first character of `name`, and returns what is left of both.
fn match_one<'p, 'n>(pattern: &'p str, name: &'n str) -> Option<(&'p str, &'n str)> {
    let (mut pattern, mut name) = (pattern.chars(), name.chars());
    let (wanted, letter) = (pattern.next()?, name.next()?);
    if wanted == '[' {
        let (class, rest) = pattern.as_str().split_once(']')?;
        return in_class(class, letter).then_some((rest, name.as_str()));
    }
    (wanted == '?' || wanted == letter).then_some((pattern.as_str(), name.as_str()))
}

fn in_class(class: &str, letter: char) -> bool {
    let (class, negated) = match class.strip_prefix(['!', '^']) {
        Some(rest) => (rest, true),
        None => (class, false),
    };
    let letters: Vec<char> = class.chars().collect();
    let mut within = false;
    let mut at = 0;
    while at < letters.len() {
        let is_range = letters.get(at + 1) == Some(&'-') && at + 2 < letters.len();
        let last = letters[if is_range { at + 2 } else { at }];
        within |= (letters[at]..=last).contains(&letter);
        at += if is_range { 3 } else { 1 };
    }
    within != negated
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_match_as_in_a_shell() {
        for (pattern, name, expected) in [
            ("kube*", "kubelet.service", true),
            ("*.timer", "note.timer", true),
            ("*.timer", "note.service", false),
            ("etcd?.service", "etcd1.service", true),
            ("etcd[0-2].service", "etcd3.service", false),
            ("etcd[!0-2].service", "etcd3.service", true),
            ("etcd", "etcd", true),
            ("a*b*c", "a-b-b-c", true),
            ("[", "[", false),
            ("[[]::1]:*", "[::1]:80", true),
            ("*", "", true),
            ("a*b", "a-b-c", false),
            (&"*a".repeat(40), &("a".repeat(80) + "b"), false),
        ] {
            assert_eq!(matches(pattern, name), expected, "{pattern} {name}");
        }
    }
}
