//! Conditions on the fields of an object.

pub(crate) mod cel;
mod condition;
#[cfg(test)]
mod condition_tests;
mod path;

use kube_api::jsonpath::{JsonPath, JsonPathError, expand_relaxed};
use kube_api::object::{list, text};
use kube_api::resources::Registry;
use lab_format::{Table, kube_names::require_object};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::{
    effective::{self, Effective, Related},
    object,
};
use crate::{
    probe::{ProbeContext, Result},
    verdict::Outcome,
};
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
    /// Kinds whose objects, from all namespaces, CEL expressions see as lists such as
    /// `related.nodes`.
    #[serde(default)]
    related: Vec<String>,
}

/// A condition on one field.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(extend("x-example" = r#"{ field = ".spec.replicas", value = "2" }"#))]
pub(crate) struct Item {
    #[serde(flatten)]
    pub condition: Condition,
}

impl Item {
    /// Validates the list `key` of a check on objects of `kind`, if that is known.
    pub(crate) fn validate_all(items: &[Self], check: &Table<'_>, key: &str, kind: Option<&str>) {
        for (item, table) in items.iter().zip(check.children(key)) {
            if item.condition.is_empty() {
                let message = format!("an item of `{key}` has no `field`");
                let label = "expected a JSONPath, as in field = \".data.name\"";
                table.error("field", "lab::object", &message, label);
            } else {
                item.condition.validate(&table, check, kind);
            }
        }
    }
}

impl Fields {
    /// Like [`Self::validate_live`], for [`Self::check`], which sees nothing but the object.
    pub(crate) fn validate(&self, table: &Table<'_>, reference: &str) {
        self.validate_live(table, reference);
        if self.needs().next().is_some() || self.needs_admission() {
            let message = "a condition on an earlier version can't depend on other objects";
            table.error(
                "",
                "lab::object",
                message,
                "expected only the object's own fields",
            );
        }
    }

    /// Reports missing, malformed or contradictory conditions on the object `reference`.
    pub(crate) fn validate_live(&self, table: &Table<'_>, reference: &str) {
        let word = reference.split('/').next().unwrap_or_default();
        let kind = Registry::builtin()
            .by_name(word)
            .map(|one| one.kind.as_str());
        self.single.validate(table, table, kind);
        Item::validate_all(&self.fields, table, "fields", kind);
        for kind in &self.related {
            require_object(table, "related", &format!("{kind}/name"));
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
        if let Some(kind) = kind.filter(|kind| pod_spec_path(kind).is_none()) {
            let message = format!("a {kind} has no containers");
            error(&message, "expected a Pod or a workload");
        }
    }

    fn conditions(&self) -> impl Iterator<Item = &Condition> {
        let listed = self.fields.iter().map(|item| &item.condition);
        let all = std::iter::once(&self.single).chain(listed);
        all.filter(|condition| !condition.is_empty())
    }

    /// The effective values that the conditions are about.
    pub(crate) fn effective(&self) -> impl Iterator<Item = Effective> {
        self.conditions().filter_map(|one| one.effective)
    }

    fn needs(&self) -> impl Iterator<Item = &str> {
        let mut kinds = Vec::from_iter(self.related.iter().map(String::as_str));
        for effective in self.effective() {
            kinds.extend_from_slice(effective.needs());
        }
        kinds.into_iter()
    }

    fn needs_admission(&self) -> bool {
        self.effective().any(|one| one == Effective::Rollout)
    }

    /// Lists the other objects that the conditions depend on.
    pub(crate) async fn related(
        &self,
        context: &ProbeContext<'_>,
        location: &str,
    ) -> Result<Related> {
        let mut related = Related::default();
        for kind in std::collections::BTreeSet::from_iter(self.needs()) {
            related.lists[kind] = object::list_all(context, "", kind, location).await?.into();
        }
        Ok(related)
    }

    /// Whether there is nothing to check.
    pub(crate) fn is_empty(&self) -> bool {
        self.image.is_empty() && self.conditions().next().is_none()
    }

    /// The JSONPaths and expressions of all conditions.
    pub(crate) fn paths(&self) -> Vec<&str> {
        self.conditions().map(Condition::source).collect()
    }

    /// What passing means for the object `reference`.
    pub(crate) fn default_name(&self, reference: &str) -> String {
        match (&Vec::from_iter(self.conditions())[..], self.image.as_str()) {
            ([], "") => format!("{reference} exists"),
            ([], image) => format!("{reference} uses {}", describe_image(image)),
            ([one], "") if !one.needs_words() => {
                format!("{} of {reference} {}", one.label(), one.predicate())
            }
            _ => format!("{reference} has the required settings"),
        }
    }

    /// Fails unless `object` meets all conditions. `container` narrows `image`, unless it is empty.
    /// Returns what was seen if there is just one condition, and otherwise nothing.
    pub(crate) fn check(&self, location: &str, object: &Value, container: &str) -> Result<String> {
        self.check_with(location, object, container, &Related::default())
    }

    /// Like [`Self::check`], for an object as it is now, with the result of [`Self::related`].
    pub(crate) async fn check_live(
        &self,
        context: &ProbeContext<'_>,
        location: &str,
        object: &Value,
        container: &str,
        related: &mut Related,
    ) -> Result<String> {
        if self.needs_admission() {
            related.refusal = effective::refusal(context, location, object).await?;
        }
        self.check_with(location, object, container, related)
    }

    fn check_with(
        &self,
        location: &str,
        object: &Value,
        container: &str,
        related: &Related,
    ) -> Result<String> {
        let mut seen = Vec::new();
        if !self.image.is_empty() {
            seen.push(self.check_image(location, object, container)?);
        }
        for condition in self.conditions() {
            seen.push(condition.check_with(location, object, container, related)?);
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
pub(super) fn pod_spec_path(kind: &str) -> Option<&'static str> {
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
