//! Unified diffs that match Python's `difflib`, which Kubernetes' diff library follows.

use std::collections::HashMap;
use std::fmt::Write as _;
use std::ops::Range;

/// Lines of context around a change.
const CONTEXT_LINES: usize = 3;
/// Matching takes quadratic time, so longer texts aren't compared.
const MAX_LINES: usize = 3000;

/// A pair of ranges that are either equal or replace each other.
#[derive(Clone)]
struct Opcode {
    same: bool,
    old: Range<usize>,
    new: Range<usize>,
}

/// The difference between two texts; empty if there is none.
pub(super) fn diff(old: &str, new: &str) -> String {
    with_context(old, new, CONTEXT_LINES)
}

/// The difference between two texts, with so many equal lines around each change.
pub fn with_context(old: &str, new: &str, context_lines: usize) -> String {
    let (old, new): (Vec<&str>, Vec<&str>) = (old.lines().collect(), new.lines().collect());
    if old.len().max(new.len()) > MAX_LINES && old != new {
        return "(too large to show the difference)\n".to_owned();
    }
    let mut out = String::new();
    for group in hunks(opcodes(&old, &new), context_lines.min(MAX_LINES)) {
        let (Some(first), Some(last)) = (group.first(), group.last()) else {
            continue;
        };
        let (was, is) = (
            hunk_range(first.old.start, last.old.end),
            hunk_range(first.new.start, last.new.end),
        );
        let _ = writeln!(out, "@@ -{was} +{is} @@");
        for piece in group {
            let mut put = |sign, lines: &[&str]| {
                for line in lines {
                    let _ = writeln!(out, "{sign}{line}");
                }
            };
            if piece.same {
                put(' ', &old[piece.old]);
            } else {
                put('-', &old[piece.old]);
                put('+', &new[piece.new]);
            }
        }
    }
    out
}

/// Formats a hunk's range: the first line, and the count unless it is one.
fn hunk_range(start: usize, end: usize) -> String {
    match end - start {
        0 => format!("{start},0"),
        1 => (start + 1).to_string(),
        count => format!("{},{count}", start + 1),
    }
}

fn opcodes(old: &[&str], new: &[&str]) -> Vec<Opcode> {
    let mut places: HashMap<&str, Vec<usize>> = HashMap::new();
    for (index, line) in new.iter().enumerate() {
        places.entry(line).or_default().push(index);
    }
    // Ignore very common lines, like difflib's "autojunk" heuristic.
    if new.len() >= 200 {
        places.retain(|_, places| places.len() <= new.len() / 100 + 1);
    }
    let mut same = Vec::new();
    matching_blocks(old, new, &places, 0..old.len(), 0..new.len(), &mut same);
    let mut pieces: Vec<Opcode> = Vec::new();
    let (mut i, mut j) = (0, 0);
    same.push((old.len(), new.len(), 0));
    for (a, b, length) in same {
        if i < a || j < b {
            pieces.push(Opcode {
                same: false,
                old: i..a,
                new: j..b,
            });
        }
        (i, j) = (a + length, b + length);
        match pieces.last_mut() {
            Some(last) if last.same && last.old.end == a && last.new.end == b => {
                (last.old.end, last.new.end) = (i, j);
            }
            _ if length > 0 => pieces.push(Opcode {
                same: true,
                old: a..i,
                new: b..j,
            }),
            _ => {}
        }
    }
    pieces
}

/// Finds the longest run of equal lines, then those before and after it.
fn matching_blocks(
    old: &[&str],
    new: &[&str],
    places: &HashMap<&str, Vec<usize>>,
    a: Range<usize>,
    b: Range<usize>,
    found: &mut Vec<(usize, usize, usize)>,
) {
    let (mut i, mut j, mut length) = (a.start, b.start, 0);
    let mut lengths: HashMap<usize, usize> = HashMap::new();
    for at in a.clone() {
        let mut next = HashMap::new();
        let others = places.get(old[at]).into_iter().flatten();
        for other in others.filter(|other| b.contains(other)) {
            let before = other.checked_sub(1).and_then(|before| lengths.get(&before));
            let run = before.copied().unwrap_or(0) + 1;
            next.insert(*other, run);
            if run > length {
                (i, j, length) = (at + 1 - run, other + 1 - run, run);
            }
        }
        lengths = next;
    }
    while i > a.start && j > b.start && old[i - 1] == new[j - 1] {
        (i, j, length) = (i - 1, j - 1, length + 1);
    }
    while i + length < a.end && j + length < b.end && old[i + length] == new[j + length] {
        length += 1;
    }
    if length == 0 {
        return;
    }
    matching_blocks(old, new, places, a.start..i, b.start..j, found);
    found.push((i, j, length));
    matching_blocks(
        old,
        new,
        places,
        i + length..a.end,
        j + length..b.end,
        found,
    );
}

/// Groups nearby changes and their context into hunks.
fn hunks(pieces: Vec<Opcode>, context_lines: usize) -> Vec<Vec<Opcode>> {
    let last = pieces.len().saturating_sub(1);
    if pieces.iter().all(|piece| piece.same) {
        return Vec::new();
    }
    let mut groups = vec![Vec::new()];
    for (index, piece) in pieces.into_iter().enumerate() {
        let length = piece.old.len();
        let cut = |skip: usize, keep: usize| Opcode {
            same: true,
            old: piece.old.start + skip..piece.old.start + skip + keep,
            new: piece.new.start + skip..piece.new.start + skip + keep,
        };
        let short = length.min(context_lines);
        let (head, tail) = (cut(0, short), cut(length - short, short));
        let mut add = |piece| {
            if let Some(group) = groups.last_mut() {
                group.push(piece);
            }
        };
        match piece.same {
            true if index == 0 => add(tail),
            true if index == last => add(head),
            true if length > 2 * context_lines => {
                add(head);
                groups.push(vec![tail]);
            }
            _ => add(piece),
        }
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::diff;

    #[test]
    fn hunks_have_three_lines_of_context() {
        let text = |change: &str| {
            let lines = (1..=20).map(|n| match n {
                7 => change.to_string(),
                n => n.to_string(),
            });
            lines.collect::<Vec<_>>().join("\n")
        };
        assert_eq!(diff(&text("7"), &text("7")), "");
        assert_eq!(
            diff(&text("7"), &text("x\ny")),
            "@@ -4,7 +4,8 @@\n 4\n 5\n 6\n-7\n+x\n+y\n 8\n 9\n 10\n"
        );
        assert_eq!(diff("a", "b"), "@@ -1 +1 @@\n-a\n+b\n");
        assert_eq!(diff("", "b"), "@@ -0,0 +1 @@\n+b\n");
    }
}
