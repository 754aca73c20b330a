//! What the kubelet's tasks share.

use std::{collections::BTreeMap, time::Duration};

use base64::{Engine, prelude::BASE64_STANDARD};
use component::Clock;
use jiff::Timestamp;
use kube_api::{object, resources::Resource};
use serde_json::Value;
use tokio::sync::watch;

use crate::{
    config::Config, config::resources::Resources, events::Recorder, paths::Paths, runtime::Health,
};

pub(crate) struct Context {
    pub config: Config,
    pub clock: Clock,
    pub paths: Paths,
    pub resources: Resources,
    pub client: kube_client::Client,
    pub runtime: cri::Client,
    pub recorder: Recorder,
    pub health: watch::Receiver<Health>,
    /// `None` until they have been listed.
    pub services: watch::Receiver<Option<Vec<Value>>>,
}

impl Context {
    /// The current time.
    pub(crate) fn now(&self) -> Timestamp {
        Timestamp::from_microsecond(self.clock.now_us()).unwrap_or_default()
    }

    /// The time since a timestamp of the runtime.
    pub(crate) fn since(&self, time_ns: i64) -> Duration {
        let elapsed_ns = self.now().as_nanosecond() - i128::from(time_ns);
        Duration::from_nanos(elapsed_ns.try_into().unwrap_or(0))
    }

    /// Gets the ConfigMap or Secret that `reference` names. It is null if it is missing and optional.
    pub(crate) async fn referenced(
        &self,
        kind: &Resource,
        pod: &Value,
        reference: &Value,
    ) -> Result<Value, String> {
        let name = reference["secretName"]
            .as_str()
            .unwrap_or(object::text(reference, "name"));
        match self.client.get(kind, object::namespace(pod), name).await {
            Ok(found) => Ok(found),
            Err(error) if !error.is_not_found() => Err(error.to_string()),
            Err(_) if object::flag(reference, "optional") => Ok(Value::Null),
            Err(_) => Err(format!("{} {name:?} not found", kind.singular)),
        }
    }
}

/// The decoded entries of a ConfigMap's or Secret's `data` or `binaryData`.
pub(crate) fn entries(source: &Value, field: &str) -> BTreeMap<String, Vec<u8>> {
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
