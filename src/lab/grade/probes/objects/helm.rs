//! Helm's releases, from the Secrets in which it stores their revisions.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;

use kube_api::object::{at, label, namespace, text};
use serde_json::{Value, json};

use crate::{probe::Result, probes::flags::flatten, verdict::Outcome};

/// The word for releases in `objects`.
pub(super) const KIND: &str = "release";
const MAX_BYTES: u64 = 8 << 20;

/// An object for each release that isn't uninstalled.
pub(super) fn releases(location: &str, secrets: &[Value]) -> Result<Vec<Value>> {
    let mut stored = Vec::from_iter(
        secrets
            .iter()
            .filter(|one| one["type"] == "helm.sh/release.v1"),
    );
    stored.sort_by_key(|one| label(one, "version").parse::<u64>().ok());
    let mut histories = BTreeMap::new();
    for one in stored {
        histories
            .entry((namespace(one), label(one, "name")))
            .or_insert((one, one))
            .1 = one;
    }
    histories.retain(|_, (_, latest)| label(latest, "status") != "uninstalled");
    let read = |((_, name), (oldest, latest))| {
        let release = decode(oldest).zip(decode(latest));
        let release = release.and_then(|(oldest, latest)| summary(&oldest, &latest));
        release.ok_or_else(|| Outcome::error(location, format!("the release {name} is damaged")))
    };
    histories.into_iter().map(read).collect()
}

fn decode(secret: &Value) -> Option<Value> {
    let packed = go::base64::decode(text(secret, "data.release"))
        .and_then(go::base64::decode)
        .ok()?;
    let mut bytes = Vec::new();
    flate2::read::GzDecoder::new(&packed[..])
        .take(MAX_BYTES)
        .read_to_end(&mut bytes)
        .ok()?;
    serde_json::from_slice(&bytes).ok()
}

fn summary(oldest: &Value, latest: &Value) -> Option<Value> {
    let values = |revision| ["config", "chart.values"].map(|path| flatten("", at(revision, path)));
    let ([given_before, defaults_before], [given, defaults]) = (values(oldest), values(latest));
    let now = BTreeMap::from_iter(defaults.iter().chain(&given));
    let before = BTreeMap::from_iter(defaults.iter().chain(&defaults_before).chain(&given_before));
    let changed = given
        .keys()
        .chain(given_before.keys())
        .filter(|key| now.get(key) != before.get(key));
    let mut manifest = go::yaml::parse_documents(text(latest, "manifest")).ok()?;
    manifest.retain(Value::is_object);
    let chart = at(latest, "chart.metadata");
    Some(json!({
        "kind": "Release",
        "metadata": {"name": latest["name"], "namespace": latest["namespace"]},
        "chart": format!("{}-{}", text(chart, "name"), text(chart, "version")),
        "revision": latest["version"],
        "state": at(latest, "info.status"),
        "description": at(latest, "info.description"),
        "values": now,
        "changed": BTreeSet::from_iter(changed),
        "manifest": manifest,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_given_values_that_differ_count_as_changed() {
        let revision = |tag, config| json!({"config": config, "chart": {"values": {"tag": tag, "a": {"b": 1}}}});
        for (config, changed) in [
            (json!({"page": "x"}), json!([])),
            (json!({"page": "x", "a": {"b": "1"}}), json!([])),
            (json!({"a": {"b": 2}}), json!(["a.b", "page"])),
        ] {
            let release = summary(&revision(1, json!({"page": "x"})), &revision(2, config));
            assert_eq!(release.unwrap()["changed"], changed);
        }
    }
}
