//! Flags among the words that a program is started with.

/// The last value of `flag`, in any form that the program accepts: etcd uses Go's `flag`
/// package, which also takes `-name`, and Kubernetes' programs use pflag, which doesn't.
pub(crate) fn value_of<'a>(words: &[&'a str], flag: &str) -> Option<&'a str> {
    let (name, _) = go::flag::split(flag)?;
    let is_etcd = words.first()?.rsplit('/').next() == Some("etcd");
    if is_etcd || !flag.starts_with("--") {
        go::flag::lookup(words, name)
    } else {
        go::pflag::lookup(words, name)
    }
}

/// Whether the arguments contain `flag`: `--name=value` in either form, unless a later argument
/// overrides it, or any other argument verbatim.
pub(crate) fn has(words: &[&str], flag: &str) -> bool {
    match flag.split_once('=') {
        Some((name, value)) if name.starts_with('-') => value_of(words, name) == Some(value),
        _ => words.contains(&flag),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_etcd_takes_long_flags_with_one_dash() {
        let value = |program| value_of(&[program, "--name=a", "-name", "b"], "--name");
        assert_eq!(value("/usr/bin/etcd"), Some("b"));
        assert_eq!(value("kube-apiserver"), Some("a"));
    }

    #[test]
    fn flags_are_read_in_both_forms_and_the_last_counts() {
        let words = [
            "etcd",
            "--name=a",
            "--data-dir",
            "/d",
            "--name=b",
            "--namespace=x",
            "--force-new-cluster",
        ];
        assert_eq!(value_of(&words, "--name"), Some("b"));
        assert_eq!(value_of(&words, "--data-dir"), Some("/d"));
        assert_eq!(value_of(&words, "--wal-dir"), None);
        for (flag, there) in [
            ("--name=b", true),
            ("--name=a", false),
            ("--data-dir=/d", true),
            ("--force-new-cluster", true),
            ("--wal-dir=/w", false),
        ] {
            assert_eq!(has(&words, flag), there, "{flag}");
        }
    }
}
