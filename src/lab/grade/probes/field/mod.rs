//! Conditions on the fields of an object, for the probes `object` and `pods`.

mod condition;
mod path;

use kube_api::jsonpath::{JsonPath, JsonPathError, expand_relaxed};
use kube_api::object::{list, text};
use kube_api::resources::Registry;
use lab_format::Table;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use crate::{probe::Result, verdict::Outcome};
use changes::value::FieldKind;
use condition::Condition;
pub(crate) use path::describe;

// A doc comment would become part of the probes' descriptions.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct Fields {
    #[serde(flatten)]
    single: Condition,
    /// Several conditions, which must all hold. A report shows the first that doesn't.
    #[serde(default)]
    fields: Vec<Item>,
    /// The image that one of the containers must have, such as `nginx:1.27`; `nginx:*` accepts any
    /// tag. Init containers count only if `container` names them.
    #[serde(default)]
    image: String,
}

/// A condition on one field.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(extend("x-example" = r#"{ field = ".spec.replicas", value = "2" }"#))]
struct Item {
    #[serde(flatten)]
    condition: Condition,
}

impl Fields {
    /// Reports missing, malformed or contradictory conditions on the object `reference`.
    pub(crate) fn validate(&self, table: &Table<'_>, reference: &str) {
        self.single.validate(table);
        for (item, table) in self.fields.iter().zip(table.children("fields")) {
            match item.condition.path.is_empty() {
                true => {
                    let message = "an item of `fields` has no `field`";
                    let label = "expected a JSONPath, as in field = \".data.name\"";
                    table.error("field", "lab::object", message, label);
                }
                false => item.condition.validate(&table),
            }
        }
        if !table.has("image") {
            return;
        }
        let error = |message: &str, label| table.error("image", "lab::object", message, label);
        let name = self.image.strip_suffix(":*").unwrap_or(&self.image);
        if name.is_empty() || kube_api::image::reference_error(name).is_some() {
            let message = format!("`{}` is not an image reference", self.image);
            error(&message, "expected a name such as nginx:1.27 or nginx:*");
        }
        let word = reference.split('/').next().unwrap_or_default();
        if let Some(resource) = Registry::builtin().by_name(word)
            && pod_spec_path(&resource.kind).is_none()
        {
            let message = format!("a {} has no containers", resource.kind);
            error(&message, "expected a Pod or a workload");
        }
    }

    fn conditions(&self) -> impl Iterator<Item = &Condition> {
        let listed = self.fields.iter().map(|item| &item.condition);
        let all = std::iter::once(&self.single).chain(listed);
        all.filter(|condition| !condition.path.is_empty())
    }

    /// Whether there is nothing to check.
    pub(crate) fn is_empty(&self) -> bool {
        self.image.is_empty() && self.conditions().next().is_none()
    }

    /// The JSONPaths of all conditions.
    pub(crate) fn paths(&self) -> Vec<&str> {
        self.conditions().map(|one| one.path.as_str()).collect()
    }

    /// What passing means for the object `reference`.
    pub(crate) fn default_name(&self, reference: &str) -> String {
        match (&Vec::from_iter(self.conditions())[..], self.image.as_str()) {
            ([], "") => format!("{reference} exists"),
            ([], image) => format!("{reference} uses {}", describe_image(image)),
            ([one], "") => format!("{} of {reference} {}", one.label(), one.predicate()),
            _ => format!("{reference} has the required settings"),
        }
    }

    /// Fails unless `object` meets all conditions. `container` narrows `image`, unless it is empty.
    /// Returns what was seen if there is just one condition, and otherwise nothing.
    pub(crate) fn check(&self, location: &str, object: &Value, container: &str) -> Result<String> {
        let mut seen = Vec::new();
        if !self.image.is_empty() {
            seen.push(self.check_image(location, object, container)?);
        }
        for condition in self.conditions() {
            seen.push(condition.check(location, object)?);
        }
        Ok(seen.pop().filter(|_| seen.is_empty()).unwrap_or_default())
    }

    fn check_image(&self, location: &str, object: &Value, container: &str) -> Result<String> {
        // The items of a list have no kind, and only Pods are listed. Custom workloads usually have
        // a template.
        let kind = object["kind"].as_str().unwrap_or("Pod");
        let spec = pod_spec_path(kind).unwrap_or("spec.template.spec");
        let containers = |key: &str| list(object, &format!("{spec}.{key}"));
        let mut candidates = Vec::from_iter(containers("containers"));
        if !container.is_empty() {
            candidates.extend(containers("initContainers"));
            candidates.retain(|one| one["name"] == container);
        }
        let has = |one: &&Value| {
            let (name, image) = (text(one, "name"), text(one, "image"));
            format!("container {name} has the image {image}")
        };
        let is_right = |one: &&&Value| FieldKind::Image.same(text(one, "image"), &self.image);
        let found = match candidates.iter().find(is_right) {
            Some(one) => return Ok(has(one)),
            None if candidates.is_empty() => format!("there is no container {container}"),
            None => Vec::from_iter(candidates.iter().map(has)).join(", "),
        };
        let expected = describe_image(&self.image);
        Err(Outcome::failed(location, found.trim_end(), expected))
    }
}

fn describe_image(image: &str) -> String {
    match image.strip_suffix(":*") {
        Some(name) => format!("the image {name}, with any tag"),
        None => format!("the image {image}"),
    }
}

/// Where a built-in kind describes its Pods.
fn pod_spec_path(kind: &str) -> Option<&'static str> {
    match kind {
        "Pod" => Some("spec"),
        "CronJob" => Some("spec.jobTemplate.spec.template.spec"),
        "PodTemplate" => Some("template.spec"),
        "Deployment" | "ReplicaSet" | "StatefulSet" | "DaemonSet" | "Job" => {
            Some("spec.template.spec")
        }
        "ReplicationController" => Some("spec.template.spec"),
        _ => None,
    }
}

/// The value at `field`, as `kubectl get -o jsonpath` prints it. Empty if there is none.
///
/// # Errors
/// `field` is not a valid JSONPath.
pub(crate) fn value_at(object: &Value, field: &str) -> std::result::Result<String, JsonPathError> {
    JsonPath::parse(&expand_relaxed(field)?)?
        .allow_missing_keys(true)
        .render(object)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_image_is_found_in_any_workload() {
        let pod = json!({"spec": {
            "initContainers": [{"name": "init", "image": "busybox"}],
            "containers": [{"name": "a", "image": "redis"}, {"name": "b", "image": "nginx:1.27"}],
        }});
        let job = json!({"kind": "Job", "spec": {"template": pod}});
        let cron_job = json!({"kind": "CronJob", "spec": {"jobTemplate": job}});
        for (image, container, passes) in [
            ("nginx:1.27", "", true),
            ("nginx:*", "b", true),
            ("nginx", "", false),
            ("nginx:1.27", "a", false),
            ("nginx:1.27", "c", false),
            ("busybox", "", false),
            ("busybox", "init", true),
        ] {
            let fields = Fields::deserialize(json!({"image": image})).unwrap();
            for object in [&pod, &job, &cron_job] {
                let outcome = fields.check("here", object, container);
                assert_eq!(outcome.is_ok(), passes, "{image} {container} {outcome:?}");
            }
        }
    }
}
