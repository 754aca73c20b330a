//! Rules for what the labs teach.

use super::{assert_none, files, text};

/// What etcd 3.6 removed from `etcdctl`: a command, and one of its arguments.
const REMOVED: [(&str, &str); 3] = [
    ("snapshot", "restore"),
    ("snapshot", "status"),
    ("defrag", "--data-dir"),
];

/// Proves that the commands of older notes still work with etcd 3.5.
const OLD_SOLUTION: &str = "labs/etcd-backup-restore/solutions/etcdctl.sh";

/// Whether a line of text or of a script uses something that etcd 3.6 removed.
fn is_outdated(line: &str) -> bool {
    let is_removed = |command: &str| {
        let words = command.split([' ', '=', '"', '\'', '(', ')', ',', '/']);
        let words = Vec::from_iter(words.skip_while(|word| *word != "etcdctl"));
        let has = |word| words.contains(word);
        REMOVED.iter().any(|(name, more)| has(name) && has(more))
    };
    line.contains("ETCDCTL_API") && !line.contains("Older notes")
        || line.split(['`', ';', '|', '&', '>']).any(is_removed)
}

#[test]
fn labs_teach_nothing_that_etcd_has_removed() {
    assert!(is_outdated("sudo etcdctl -w table snapshot status a.db"));
    assert!(is_outdated("Run `etcdctl defrag --data-dir=/a`."));
    assert!(!is_outdated(
        "`etcdctl snapshot save`, `etcdutl snapshot status`"
    ));
    // Wrong turns are never shown, and may do what students do.
    let is_taught = |name: &&String| {
        name.starts_with("labs/") && !name.contains("/wrong/") && *name != OLD_SOLUTION
            || *name == "src/lab/cli/verbs/new.rs"
            || *name == "src/lab/cli/course/starter.toml"
    };
    let mut found = Vec::new();
    for name in files().iter().filter(is_taught) {
        let text = text(name).replace("\\\n", " ");
        for line in text.lines().filter(|line| is_outdated(line)) {
            found.push(format!("{name}: etcd 3.6 removed this: {line}"));
        }
    }
    assert_none(found);
}
