//! Absolute paths, normalised like Go's `path` package.

/// The shortest path that means the same: no empty parts, no `.`, no `..`.
#[must_use]
pub fn clean(path: &str) -> String {
    let mut parts: Vec<&str> = Vec::new();
    for part in path.split('/') {
        match part {
            "" | "." => {}
            ".." => {
                parts.pop();
            }
            part => parts.push(part),
        }
    }
    format!("/{}", parts.join("/"))
}

/// Joins two paths.
#[must_use]
pub fn join(above: &str, below: &str) -> String {
    clean(&format!("{above}/{below}"))
}

/// The directory of a clean path and the name in it; the root has neither.
pub(super) fn split(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or(("", path))
}

/// The components of a clean path.
pub(super) fn parts(path: &str) -> impl Iterator<Item = &str> {
    path.split('/').filter(|part| !part.is_empty())
}

/// Whether any component of `key` below `watched` starts with an underscore.
pub(super) fn is_hidden(watched: &str, key: &str) -> bool {
    // A watch may lie deeper than the directory that was deleted.
    key.get(watched.len()..)
        .is_some_and(|below| clean(below).contains("/_"))
}
