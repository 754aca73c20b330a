//! Reads etcd's log lines on a node, from Pod logs and the journal.

use std::io::{BufRead, BufReader, Read as _};

use serde_json::Value;

use crate::{
    node::{Entry, Node},
    verdict::Outcome,
};

/// The rotated and the current journal, as the sandbox's init writes them.
pub(crate) const JOURNALS: [&str; 2] = [
    "/var/log/journal/node.journal.1",
    "/var/log/journal/node.journal",
];
const POD_LOGS: &str = "/var/log/pods";
/// Logs are rotated long before this, but a sparse file can have any size.
const MAX_LOG_BYTES: u64 = 64 << 20;

/// All of etcd's JSON log lines on the node that contain `mark`.
///
/// # Errors
/// A log exists but is unreadable.
pub(crate) fn etcd_lines(node: &Node<'_>, mark: &str) -> Result<Vec<Value>, Outcome> {
    let mut paths: Vec<String> = JOURNALS.map(str::to_owned).to_vec();
    for pod in node.list(POD_LOGS)? {
        if !pod.starts_with("kube-system_etcd-") {
            continue;
        }
        let dir = format!("{POD_LOGS}/{pod}/etcd");
        let names = node.list(&dir)?;
        paths.extend(names.iter().map(|name| format!("{dir}/{name}")));
    }
    let mut found = Vec::new();
    for path in paths {
        for_each_line(node, &path, &mut |line| {
            found.extend(inner_json(line).filter(|_| line.contains(mark)));
        })?;
    }
    Ok(found)
}

/// Calls `visit` with each line of the log at `path`, if there is one.
///
/// # Errors
/// It is unreadable.
pub(crate) fn for_each_line(
    node: &Node<'_>,
    path: &str,
    visit: &mut dyn FnMut(&str),
) -> Result<(), Outcome> {
    if let Entry::File(file, _) = node.entry(path)? {
        for line in BufReader::new(file.take(MAX_LOG_BYTES)).split(b'\n') {
            let line = line.map_err(|error| node.unreadable(path, &error))?;
            visit(&String::from_utf8_lossy(&line));
        }
    }
    Ok(())
}

/// Unwraps etcd's line from the container log or journal format.
fn inner_json(line: &str) -> Option<Value> {
    let json: Value = serde_json::from_str(&line[line.find('{')?..]).ok()?;
    match json["message"].as_str() {
        Some(message) => inner_json(message),
        None => Some(json),
    }
}

#[cfg(test)]
mod tests {
    use super::inner_json;

    #[test]
    fn etcds_lines_are_unwrapped() {
        let etcd = r#"{"level":"info","msg":"became leader"}"#;
        let container = format!("2026-11-27T18:00:00Z stderr F {etcd}");
        let journal = serde_json::json!({"unit": "etcd.service", "message": etcd}).to_string();
        for line in [etcd, container.as_str(), journal.as_str()] {
            let json = inner_json(line).unwrap_or_else(|| panic!("{line}"));
            assert_eq!(json["msg"], "became leader", "{line}");
        }
        for other in ["", "started", "{", r#"{"message":"Started etcd."}"#] {
            assert_eq!(inner_json(other), None, "{other}");
        }
    }
}
