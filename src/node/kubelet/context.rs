//! What the kubelet's tasks share.

use std::collections::BTreeMap;

use base64::{Engine, prelude::BASE64_STANDARD};
use kube_api::{object, resources::Resource};
use serde_json::Value;
use tokio::sync::watch;

use crate::{config::Config, events::Recorder, runtime::Health};

pub struct Context {
    pub config: Config,
    pub client: kube_client::Client,
    pub runtime: cri::Client,
    pub recorder: Recorder,
    pub health: watch::Receiver<Health>,
    /// `None` until they have been listed.
    pub services: watch::Receiver<Option<Vec<Value>>>,
}

impl Context {
    /// Gets the ConfigMap or Secret that `reference` names. It is null if it is missing and optional.
    pub async fn referenced(
        &self,
        kind: &Resource,
        pod: &Value,
        reference: &Value,
    ) -> Result<Value, String> {
        let name = reference["secretName"]
            .as_str()
            .unwrap_or(object::text(reference, "name"));
        match self
            .client
            .get_path(&kind.path(object::namespace(pod), name))
            .await
        {
            Ok(found) => Ok(found),
            Err(error) if !error.is_not_found() => Err(error.to_string()),
            Err(_) if object::flag(reference, "optional") => Ok(Value::Null),
            Err(_) => Err(format!("{} {name:?} not found", kind.singular)),
        }
    }
}

/// The decoded entries of a ConfigMap's or Secret's `data` or `binaryData`.
pub fn entries(source: &Value, field: &str) -> BTreeMap<String, Vec<u8>> {
    let is_encoded = source["kind"] == "Secret" || field == "binaryData";
    let mut entries = BTreeMap::new();
    for (key, value) in object::map(source, field).into_iter().flatten() {
        let text = value.as_str().unwrap_or_default();
        let bytes = if is_encoded {
            BASE64_STANDARD.decode(text).unwrap_or_default()
        } else {
            text.into()
        };
        entries.insert(key.clone(), bytes);
    }
    entries
}
