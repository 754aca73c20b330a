//! The `key` probe.

use lab_format::{Cluster, Table, defaults};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};

/// Checks a key in the node's running etcd.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct KeyProbe {
    /// The key, or with `below`, a prefix.
    key: String,
    /// If false, the key must not exist.
    #[serde(default = "defaults::yes")]
    exists: bool,
    /// The exact value that it must have. If empty, any value passes.
    #[serde(default)]
    value: String,
    /// A prefix that the value must have, such as the marker of encryption at rest.
    #[serde(default)]
    starts_with: String,
    /// Checks every key with the prefix `key`. There must be at least one.
    #[serde(default)]
    below: bool,
    /// It must have been created after the lab started.
    #[serde(default)]
    since_start: bool,
    /// The minimum number of times it must have been written.
    #[serde(default)]
    #[schemars(range(min = 1, max = 1000))]
    written: u32,
    /// A value that it must have had earlier. Requires `keep_history`.
    #[serde(default)]
    earlier_value: String,
}

impl Probe for KeyProbe {
    const KEY: &str = "key";

    fn default_name(&self) -> String {
        match (self.exists, self.below) {
            (false, _) => format!("{} is not in etcd", self.key),
            (true, true) => format!("the keys under {} are correct", self.key),
            (true, false) => format!("{} is in etcd", self.key),
        }
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        if !self.earlier_value.is_empty() {
            cluster.require_history(table, "earlier_value");
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let location = format!("etcd, key {}", self.key);
        let cannot_check =
            |reason: String| Outcome::error(&location, format!("etcd does not answer: {reason}"));
        if self.below {
            return check_prefix(context, self).await;
        }
        let found = context.etcd.get(context.address, &self.key).await;
        let pair = match found.map_err(cannot_check)? {
            None if !self.exists => return Ok(Outcome::passed("there is no such key")),
            None => {
                let elsewhere = similar_keys(context, &self.key)
                    .await
                    .map_err(cannot_check)?;
                let found = match elsewhere.as_slice() {
                    [] => "there is no such key".to_owned(),
                    others => format!("there is no such key, but there is {}", others.join(", ")),
                };
                return Err(Outcome::failed(location, found, "the key"));
            }
            Some(_) if !self.exists => {
                return Err(Outcome::failed(location, "the key exists", "no such key"));
            }
            Some(pair) => pair,
        };
        if self.since_start && pair.create_revision <= context.baseline.revision {
            let found = "a key that is older than this lab";
            return Err(Outcome::failed(
                location,
                found,
                "a key created since the lab started",
            ));
        }
        if !self.value.is_empty() && pair.value[..] != *self.value.as_bytes() {
            let found = format!("the value {}", format_value(&pair.value));
            let expected = format!("the value `{}`", self.value);
            return Err(Outcome::failed(location, found, expected));
        }
        if pair.version < i64::from(self.written) {
            let found = format!("version {}", pair.version);
            let expected = format!("a key that was written {} times", self.written);
            return Err(Outcome::failed(location, found, expected));
        }
        check_value_prefix(&self.starts_with, &self.key, &pair.value)?;
        let mut revision = pair.mod_revision;
        while !self.earlier_value.is_empty() {
            let earlier = context
                .etcd
                .get_at(context.address, &self.key, revision.max(2) - 1)
                .await;
            match earlier.map_err(cannot_check)? {
                Some(pair) if pair.value == self.earlier_value.as_bytes() => break,
                Some(pair) if pair.mod_revision < revision => revision = pair.mod_revision,
                _ => {
                    return Err(Outcome::failed(
                        location,
                        "it never had that value",
                        &self.earlier_value,
                    ));
                }
            }
        }
        Ok(Outcome::passed("the key exists"))
    }
}

async fn check_prefix(context: &ProbeContext<'_>, probe: &KeyProbe) -> Result {
    let location = format!("etcd, keys under {}", probe.key);
    let pairs = context
        .etcd
        .with_prefix(context.address, &probe.key, true)
        .await;
    let pairs = pairs
        .map_err(|reason| Outcome::error(&location, format!("etcd does not answer: {reason}")))?;
    match (pairs.is_empty(), probe.exists) {
        (true, true) => return Err(Outcome::failed(location, "no keys", "keys")),
        (true, false) => return Ok(Outcome::passed("no keys")),
        (false, false) => {
            let found = format!("matching keys: {}", pairs.len());
            return Err(Outcome::failed(location, found, "none"));
        }
        (false, true) => {}
    }
    for pair in &pairs {
        let key = String::from_utf8_lossy(&pair.key);
        check_value_prefix(&probe.starts_with, &key, &pair.value)?;
    }
    Ok(Outcome::passed(format!(
        "all {} keys are correct",
        pairs.len()
    )))
}

fn check_value_prefix(wanted: &str, key: &str, value: &[u8]) -> Result<()> {
    if value.starts_with(wanted.as_bytes()) {
        return Ok(());
    }
    let found = format!(
        "a value that begins with {}",
        format_value(&value[..value.len().min(28)])
    );
    let expected = format!("one that begins with `{wanted}`");
    Err(Outcome::failed(format!("etcd, key {key}"), found, expected))
}

/// Other keys whose last part is the same, five at most.
async fn similar_keys(
    context: &ProbeContext<'_>,
    key: &str,
) -> std::result::Result<Vec<String>, String> {
    let last = |key: &str| key.rsplit('/').next().unwrap_or(key).to_owned();
    let wanted = last(key);
    let all = context.etcd.with_prefix(context.address, "", false).await?;
    let mut found: Vec<String> = all
        .iter()
        .map(|pair| String::from_utf8_lossy(&pair.key).into_owned())
        .filter(|other| last(other) == wanted)
        .collect();
    found.truncate(5);
    Ok(found)
}

/// Formats a value: in full if it is short text, otherwise its start and length.
fn format_value(value: &[u8]) -> String {
    match std::str::from_utf8(value) {
        Ok(text) if text.len() <= 60 && !text.contains(char::is_control) => format!("`{text}`"),
        _ => {
            let text: String = String::from_utf8_lossy(value)
                .chars()
                .take(40)
                .map(|letter| if letter.is_control() { '.' } else { letter })
                .collect();
            format!("`{text}…` ({} bytes)", value.len())
        }
    }
}
