//! Records the kubelet's Events, which `kubectl describe` shows.

use std::time::Duration;

use component::Clock;
use kube_api::object;
use kube_client::{Client, EventSink};
use serde_json::{Value, json};

/// An event usually comes with a status update, which users wait for and which goes first.
const DELAY: Duration = Duration::from_millis(20);

/// Records events in the background.
#[derive(Clone)]
pub(crate) struct Recorder {
    events: EventSink,
    clock: Clock,
    node: String,
}

impl Recorder {
    pub(crate) fn new(client: Client, clock: Clock, node: &str) -> Self {
        let events = EventSink::start(client, DELAY);
        Self {
            events,
            clock,
            node: node.to_owned(),
        }
    }

    /// `kind` is `Normal` or `Warning`; `container` is empty for the Pod itself.
    pub(crate) fn record(
        &self,
        about: &Value,
        container: &str,
        kind: &str,
        reason: &str,
        message: &str,
    ) {
        let (now_us, seconds) = (self.clock.now_us(), self.clock.rfc3339());
        let namespace = match object::namespace(about) {
            "" => "default",
            namespace => namespace,
        };
        let mut involved = json!({
            "apiVersion": "v1",
            "kind": about["kind"].as_str().unwrap_or("Pod"),
            "name": object::name(about),
            "uid": object::uid(about),
        });
        if !object::namespace(about).is_empty() {
            involved["namespace"] = json!(namespace);
        }
        for field in ["initContainers", "containers", "ephemeralContainers"] {
            if object::list(&about["spec"], field)
                .iter()
                .any(|spec| spec["name"] == container)
            {
                involved["fieldPath"] = json!(format!("spec.{field}{{{container}}}"));
            }
        }
        let name = format!("{}.{:x}", object::name(about), now_us * 1000);
        let event = json!({
            "apiVersion": "v1",
            "count": 1,
            "eventTime": null,
            "firstTimestamp": seconds,
            "involvedObject": involved,
            "kind": "Event",
            "lastTimestamp": seconds,
            "message": message,
            "metadata": { "name": name, "namespace": namespace },
            "reason": reason,
            "reportingComponent": "kubelet",
            "reportingInstance": self.node,
            "source": { "component": "kubelet", "host": self.node },
            "type": kind,
        });
        self.events.send(event);
    }
}
