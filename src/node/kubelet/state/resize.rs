//! How the resources of a running container differ from those in its spec.

use kube_api::object::{list, text};
use serde_json::{Value, json};

use super::Container;

/// The resources with which a container runs.
#[derive(Default)]
pub(crate) struct Applied {
    /// As in its spec.
    pub resources: Value,
    /// The Pod's, which apply if it has none of its own.
    pub pod_limits: Value,
}

impl Applied {
    /// What the spec of one of the Pod's containers asks for.
    pub(crate) fn new(pod: &Value, spec: &Value) -> Self {
        Self {
            resources: spec["resources"].clone(),
            pod_limits: pod["spec"]["resources"]["limits"].clone(),
        }
    }

    pub(crate) fn limit(&self, resource: &str) -> &Value {
        (self.resources["limits"].get(resource)).unwrap_or(&self.pod_limits[resource])
    }

    /// The resources whose request or limit is another in `other`.
    pub(crate) fn differences(&self, other: &Self) -> Vec<&'static str> {
        let differs = |name: &&str| {
            self.resources["requests"][name] != other.resources["requests"][name]
                || self.limit(name) != other.limit(name)
        };
        ["cpu", "memory"].into_iter().filter(differs).collect()
    }
}

impl Container {
    /// The resources that have to be changed in the running container.
    pub(crate) fn outdated_resources(&self, pod: &Value) -> Vec<&'static str> {
        match self.running() {
            Some(_) => self.applied.differences(&Applied::new(pod, &self.spec)),
            None => Vec::new(),
        }
    }

    /// Whether its `resizePolicy` demands a restart for that.
    pub(crate) fn needs_restart_to_resize(&self, pod: &Value) -> bool {
        list(&self.spec, "resizePolicy").iter().any(|policy| {
            policy["restartPolicy"] == "RestartContainer"
                && (self.outdated_resources(pod).iter()).any(|name| policy["resourceName"] == *name)
        })
    }
}

/// The message of an event about a resize. `error` may be empty.
pub(crate) fn message(title: &str, pod: &Value, error: &str) -> String {
    let mut fields = Vec::new();
    for field in ["initContainers", "containers"] {
        let summaries = list(&pod["spec"], field).iter().map(|spec| {
            let resources = spec.get("resources").cloned().unwrap_or(json!({}));
            json!({"name": text(spec, "name"), "resources": resources})
        });
        let summaries = Vec::from_iter(summaries);
        if !summaries.is_empty() {
            fields.push(format!("{field:?}:{}", json!(summaries)));
        }
    }
    fields.push(format!("\"generation\":{}", pod["metadata"]["generation"]));
    if !error.is_empty() {
        fields.push(format!("\"error\":{}", json!(error)));
    }
    format!("Pod resize {title}: {{{}}}", fields.join(","))
}
