//! What each group of crates may depend on, and how large it may grow.

use super::{
    assert_none, crates, files, folders, is_for_tests, manifest, names, shipped_lines, text,
};

/// What each group may use besides itself and `base`: whole groups, or single crates. The first
/// matching row counts.
const ALLOWED: &[(&str, &[&str])] = &[
    ("base", &[]),
    ("etcd", &[]),
    // kubeadm is a client of the container runtime.
    ("kube/kubeadm", &["kube", "etcd/wire", "node/cri"]),
    ("kube", &["etcd/wire"]),
    ("node", &["kube"]),
    ("addons", &["node", "kube"]),
    ("lab", &["addons", "node", "kube", "etcd"]),
];

/// Crates that only the program's `main` and the named crates may use. Everything else reaches a
/// server over the network, as it would reach upstream's.
const RESTRICTED: &[(&str, &[&str])] = &[
    ("etcd/server", &["etcd"]),
    ("kube/apiserver", &[]),
    ("kube/controllers", &[]),
    ("kube/scheduler", &[]),
    ("node/kubelet", &[]),
    ("node/runtime", &[]),
    ("lab/cli", &[]),
    ("base/testkit", &["kube/testkit"]),
    ("kube/testkit", &[]),
];

/// The most lines of shipped Rust, including comments and blank lines. Stay below them by deleting
/// code, never by writing densely or dropping comments.
const CEILINGS: &[(&[&str], usize)] = &[
    (&["base"], 10_000),
    (&["etcd"], 57_000),
    (&["kube"], 100_000),
    (&["node", "addons"], 79_000),
    (&["lab"], 60_000),
];

/// Whether `path` is one of the `folders`, or inside one.
fn is_in(path: &str, folders: &[&str]) -> bool {
    let path = std::path::Path::new(path);
    folders.iter().any(|folder| path.starts_with(folder))
}

#[test]
fn crates_use_only_allowed_crates() {
    let (mut found, folders) = (Vec::new(), folders());
    for user in crates() {
        let rule = ALLOWED.iter().find(|(group, _)| is_in(&user, &[group]));
        let (group, allowed) = rule.unwrap_or_else(|| panic!("src/{user} is in no group"));
        let manifest = manifest(&format!("src/{user}/Cargo.toml"));
        for section in super::SECTIONS {
            for used in names(&manifest, section)
                .iter()
                .filter_map(|name| folders.get(name))
            {
                let is_restricted = section != "dev-dependencies"
                    && RESTRICTED
                        .iter()
                        .any(|(name, users)| name == used && !is_in(&user, users));
                if is_restricted || !(is_in(used, &[group, "base"]) || is_in(used, allowed)) {
                    found.push(format!("src/{user}/Cargo.toml: {user} must not use {used}"));
                }
            }
        }
    }
    for (name, _) in RESTRICTED {
        assert!(folders.values().any(|own| own == name), "{name} is gone");
    }
    assert_none(found);
}

/// `--nocapture` shows each group's size.
#[test]
fn groups_stay_below_their_ceilings() {
    let mut found = Vec::new();
    for (groups, ceiling) in CEILINGS {
        let lines: usize = files()
            .iter()
            .filter(|name| {
                name.strip_prefix("src/")
                    .is_some_and(|path| is_in(path, groups))
            })
            .filter(|name| name.ends_with(".rs") && !is_for_tests(name))
            .filter(|name| !name.contains("/generated/") && !name.contains("/testkit/"))
            .filter_map(|name| Some(shipped_lines(&text(name)).last()?.0))
            .sum();
        let report = format!("{groups:?}: {lines} lines, {ceiling} allowed");
        println!("{report}");
        if !(1..=*ceiling).contains(&lines) {
            found.push(report);
        }
    }
    assert_none(found);
}
