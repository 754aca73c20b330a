//! Debian's version numbers, and the relations between packages.

use std::cmp::Ordering;
use std::fmt;

/// Compares two versions as Debian's policy says. An empty one comes first.
pub(crate) fn compare(left: &str, right: &str) -> Ordering {
    let parts = split(left).into_iter().zip(split(right));
    let first = left.is_empty().cmp(&right.is_empty()).reverse();
    parts.fold(first, |order, (a, b)| order.then(compare_part(a, b)))
}

/// The epoch, the upstream version and the revision.
fn split(version: &str) -> [&str; 3] {
    let (epoch, rest) = version.split_once(':').unwrap_or(("", version));
    let (upstream, revision) = rest.rsplit_once('-').unwrap_or((rest, ""));
    [epoch, upstream, revision]
}

fn compare_part(mut left: &str, mut right: &str) -> Ordering {
    while !left.is_empty() || !right.is_empty() {
        let order = take_run(&mut left).cmp(&take_run(&mut right));
        if order.is_ne() {
            return order;
        }
    }
    Ordering::Equal
}

/// Takes some text and the number after it from the front, in a form that sorts correctly.
fn take_run<'a>(rest: &mut &'a str) -> (Vec<i32>, usize, &'a str) {
    let tail = rest.trim_start_matches(|c: char| !c.is_ascii_digit());
    let text = &rest[..rest.len() - tail.len()];
    *rest = tail.trim_start_matches(|c: char| c.is_ascii_digit());
    let number = tail[..tail.len() - rest.len()].trim_start_matches('0');
    let weights = text.bytes().map(|byte| match byte {
        b'~' => -1,
        _ if byte.is_ascii_alphabetic() => i32::from(byte),
        _ => i32::from(byte) + 256,
    });
    (weights.chain([0]).collect(), number.len(), number)
}

/// Whether `left OPERATOR right` holds; `None` for an unknown operator.
pub(crate) fn holds(left: &str, operator: &str, right: &str) -> Option<bool> {
    let order = compare(left, right);
    Some(match operator {
        "lt" | "<<" => order.is_lt(),
        "le" | "<=" | "<" => order.is_le(),
        "eq" | "=" => order.is_eq(),
        "ne" => order.is_ne(),
        "ge" | ">=" | ">" => order.is_ge(),
        "gt" | ">>" => order.is_gt(),
        _ => return None,
    })
}

/// A package in a field such as `Depends`: `cri-tools (>= 1.30.0)`.
#[derive(Debug, Clone)]
pub(crate) struct Relation {
    pub name: String,
    /// An operator and a version.
    pub limit: Option<(String, String)>,
}

impl Relation {
    /// A field's groups of alternatives.
    pub(crate) fn parse_all(field: &str) -> Vec<Vec<Self>> {
        let groups = field.split(',').filter(|group| !group.trim().is_empty());
        groups
            .map(|group| group.split('|').map(Self::parse).collect())
            .collect()
    }

    fn parse(text: &str) -> Self {
        let (name, limit) = text.split_once('(').unwrap_or((text, ""));
        let limit = limit.trim_matches([' ', ')']);
        let version = limit.trim_start_matches(['<', '=', '>']);
        let operator = &limit[..limit.len() - version.len()];
        Self {
            name: name.split(':').next().unwrap_or(name).trim().into(),
            limit: (!limit.is_empty()).then(|| (operator.into(), version.trim().into())),
        }
    }

    pub(crate) fn allows(&self, version: &str) -> bool {
        let mut limits = self.limit.iter();
        limits.all(|(operator, limit)| holds(version, operator, limit) == Some(true))
    }
}

impl fmt::Display for Relation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.limit {
            Some((operator, version)) => write!(f, "{} ({operator} {version})", self.name),
            None => f.write_str(&self.name),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_ordered() {
        let sorted = [
            "", "1.0~~", "1.0~rc1", "1.0", "1.0-1", "1.0-1.1", "1.0a", "1.0+b", "1.9", "1.10",
            "1:0.1",
        ];
        for (i, left) in sorted.iter().enumerate() {
            for (j, right) in sorted.iter().enumerate() {
                assert_eq!(compare(left, right), i.cmp(&j), "{left} {right}");
            }
        }
        assert!(compare("0:1.01-0", "1.1").is_eq());
    }
}
