//! The `applied` probe.

use std::sync::Arc;

use changes::{Area, Change, ChangeKind, FieldChange, Snapshot, Source, Stored, normalize};
use kube_api::{
    object::{name, set_default, text},
    resources::{CUSTOM_RESOURCE_DEFINITIONS, Registry, Resource, custom::served_versions},
};
use lab_format::{Cluster, Table, defaults};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use crate::{
    probe::{Probe, ProbeContext, Result},
    probes::objects::items,
    verdict::Outcome,
};

/// The fields that the API server fills in after the defaults, by kind.
const ADMITTED: [(&str, &str); 5] = [
    (
        "Service",
        "clusterIPs ipFamilies ipFamilyPolicy nodePort healthCheckNodePort",
    ),
    (
        "Pod",
        "serviceAccount serviceAccountName priority preemptionPolicy",
    ),
    ("PersistentVolumeClaim", "storageClassName"),
    ("Namespace", "finalizers"),
    ("Job", "selector labels.*job-name"),
];

/// Checks that the objects of a file are as the file said when the lab opened. It also passes while
/// none of them has been created or changed, so let another check ask for the result.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct AppliedProbe {
    /// The path of the file.
    #[serde(rename = "applied")]
    path: String,
    /// The namespace of the objects that name none.
    #[serde(default = "defaults::namespace")]
    namespace: String,
    /// Fields that may differ, as for `unchanged`.
    #[serde(default)]
    except: Vec<String>,
}

impl Probe for AppliedProbe {
    const KEY: &str = "applied";

    fn default_name(&self) -> String {
        let other = if self.except.is_empty() { "" } else { "other " };
        format!("{} is applied without {other}changes", self.path)
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        cluster.require_kubernetes(table, Self::KEY);
        table.require_absolute(Self::KEY, &self.path);
        super::validate_fields(table, "except", &self.except);
    }

    fn sources(&self, node: &str) -> Vec<Source> {
        vec![self.file(node), Source::keyspace()]
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let [opened, _] = super::originals(context, &Source::keyspace())?;
        let location = context.node.location(&self.path);
        let unreadable = |reason| Outcome::error(&location, reason);
        let (mut is_begun, mut failure) = (false, None);
        for mut wanted in self.manifests(context)? {
            let missing = crate::messages::missing(&location, text(&wanted, "kind"), name(&wanted));
            let Some(resource) = resource_of(&wanted, context.now).map_err(unreadable)? else {
                // Only a group with a dot in its name can still be defined.
                if !text(&wanted, "apiVersion").contains('.') {
                    let reason = format!("there is no kind `{}`", text(&wanted, "kind"));
                    return Err(Outcome::grader_error(&location, reason));
                }
                failure.get_or_insert(missing);
                continue;
            };
            if resource.namespaced {
                set_default(
                    &mut wanted,
                    "metadata.namespace",
                    self.namespace.clone().into(),
                );
            }
            let key = resource.key(text(&wanted, "metadata.namespace"), name(&wanted));
            let original = opened.object(&key).map_err(unreadable)?;
            let Some(found) = context.now.object(&key).map_err(unreadable)? else {
                is_begun |= original.is_some();
                failure.get_or_insert(missing);
                continue;
            };
            is_begun |=
                original.is_none_or(|old| !changes::compare_objects(old, found.clone()).is_empty());
            let fields = self.differences(&resource, wanted, found);
            if !fields.is_empty() {
                let change = Change {
                    item: Source::keyspace().item(&key),
                    kind: ChangeKind::Modified(fields),
                };
                let expected = format!("what {} said at the start", self.path);
                failure.get_or_insert(Outcome::failed(
                    change.item.to_string(),
                    change.describe(),
                    expected,
                ));
            }
        }
        match is_begun {
            true => Ok(failure.unwrap_or(Outcome::passed(""))),
            false => Ok(Outcome::passed("nothing has been applied yet")),
        }
    }
}

impl AppliedProbe {
    fn file(&self, node: &str) -> Source {
        Source {
            root: self.path.clone(),
            ..Source::new(Area::File, node)
        }
    }

    fn manifests(&self, context: &ProbeContext<'_>) -> Result<Vec<Value>> {
        let source = self.file(context.node.name);
        let [_, healthy] = super::originals(context, &source)?;
        let found = match healthy
            .entries(&source)
            .ok()
            .and_then(|all| all.get(&self.path))
        {
            Some(Stored::File(file)) => normalize::documents(&self.path, &file.contents),
            _ => None,
        };
        found
            .map(|all| all.iter().flat_map(items).cloned().collect())
            .ok_or_else(|| {
                Outcome::grader_error(&self.path, "the lab opened without manifests in this file")
            })
    }

    fn differences(
        &self,
        resource: &Resource,
        mut wanted: Value,
        mut found: Value,
    ) -> Vec<FieldChange> {
        // A field of the wrong type then shows up as a difference.
        if resource.decode(&mut wanted).is_ok() {
            wanted = resource.to_stored(wanted);
            resource.apply_defaults(&mut wanted);
        }
        resource.apply_defaults(&mut found);
        let admitted = ADMITTED.iter().filter(|(kind, _)| *kind == resource.kind);
        let admitted = Vec::from_iter(admitted.flat_map(|(_, fields)| fields.split(' ')));
        let mut fields = changes::compare_objects(wanted, found);
        fields.retain(|field| {
            !(super::is_new_label(field)
                || field.path == ["apiVersion"]
                || admitted.iter().any(|pattern| field.is_added_to(pattern))
                || self.except.iter().any(|pattern| field.is_within(pattern)))
        });
        fields
    }
}

/// `None` if the cluster doesn't serve the manifest's kind.
fn resource_of(
    manifest: &Value,
    now: &Snapshot,
) -> std::result::Result<Option<Arc<Resource>>, String> {
    let (version, kind) = (text(manifest, "apiVersion"), text(manifest, "kind"));
    if let Some(builtin) = Registry::builtin().by_kind(version, kind) {
        return Ok(Some(builtin.clone()));
    }
    let definitions = now.objects(&CUSTOM_RESOURCE_DEFINITIONS)?;
    let mut served = definitions.iter().flat_map(served_versions);
    Ok(served
        .find(|one| one.kind == kind && one.api_version() == version)
        .map(Arc::new))
}
