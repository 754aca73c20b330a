//! Flags among the words that a program is started with.

use std::collections::BTreeMap;

use lab_format::Table;
use serde_json::Value;

use crate::probe::Result;

/// Values by name. A flag is `--name`; without a value it is `true`, like any other word.
pub(crate) type Settings = BTreeMap<String, String>;

/// The settings of a program. etcd also takes them from its environment, or else only from its
/// configuration file, which `read` fetches.
pub(crate) fn settings(
    argv: &[String],
    environment: &BTreeMap<String, String>,
    read: &dyn Fn(&str) -> Result<String>,
) -> Result<Settings> {
    let mut all = Settings::new();
    for (name, value) in environment.iter().filter(|(_, value)| !value.is_empty()) {
        if let Some(name) = name.strip_prefix("ETCD_") {
            all.insert(
                format!("--{}", name.to_lowercase().replace('_', "-")),
                value.clone(),
            );
        }
    }
    let mut words = argv
        .iter()
        .map(String::as_str)
        .filter(|word| !word.is_empty())
        .peekable();
    while let Some(word) = words.next() {
        let (name, value) = match go::flag::split(word) {
            Some((name, value)) => (
                format!("--{name}"),
                value.or_else(|| words.next_if(|next| !next.starts_with('-'))),
            ),
            None => (word.to_owned(), None),
        };
        all.insert(name, value.unwrap_or("true").to_owned());
    }
    let is_etcd = argv
        .first()
        .is_some_and(|program| program.ends_with("etcd"));
    match all.get("--config-file").filter(|_| is_etcd) {
        Some(path) => Ok(flatten(
            "--",
            &go::yaml::parse_one(&read(path)?).unwrap_or_default(),
        )),
        None => Ok(all),
    }
}

/// The fields of a configuration by their dotted paths, each after `prefix`.
pub(crate) fn flatten(prefix: &str, document: &Value) -> Settings {
    // Each field has a copy of its path, so a map with a longer one stays one field.
    const MAX_PATH_BYTES: usize = 128;
    let fields = document.as_object().into_iter().flatten();
    Settings::from_iter(fields.flat_map(|(name, value)| match value {
        Value::Object(_) if prefix.len() + name.len() < MAX_PATH_BYTES => {
            flatten(&format!("{prefix}{name}."), value)
        }
        Value::String(text) => [(format!("{prefix}{name}"), text.clone())].into(),
        other => [(format!("{prefix}{name}"), other.to_string())].into(),
    }))
}

/// Reports an item of the list `key` that isn't `NAME=VALUE`.
pub(crate) fn require_values(table: &Table<'_>, key: &str, items: &[String]) {
    if let Some(item) = items.iter().find(|item| !item.contains('=')) {
        let message = format!("`{item}` has no value");
        table.error(key, "lab::missing-key", &message, "expected `NAME=VALUE`");
    }
}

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
    fn etcds_configuration_file_replaces_its_flags_and_environment() {
        let environment = [("ETCD_DATA_DIR".into(), "/a".into())].into();
        for (line, expected) in [
            ("etcd", "/a"),
            ("etcd --debug -data-dir /b", "/b"),
            ("etcd --data-dir=/b --config-file=/f", "/c"),
        ] {
            let argv = Vec::from_iter(line.split(' ').map(String::from));
            let all = settings(&argv, &environment, &|_| Ok("data-dir: /c".into()));
            assert_eq!(all.unwrap()["--data-dir"], expected);
        }
    }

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
