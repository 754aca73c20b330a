//! Validation of object metadata.

use std::collections::BTreeSet;

use serde_json::Value;

use super::field::Field;
use super::{Validation, path_segment, qualified_name};
use kube_api::object::{flag, list};

/// Maximum total size of the annotations, in bytes.
const MAX_ANNOTATION_BYTES: usize = 256 * 1024;

/// The kinds whose updates repeat the checks of a creation, and so that of `generateName`.
const REVALIDATED_ON_UPDATE: &str = "CSINode CSIStorageCapacity ConfigMap ControllerRevision EndpointSlice \
    Endpoints FlowSchema Ingress IngressClass LimitRange MutatingWebhookConfiguration Namespace Node \
    PersistentVolume PersistentVolumeClaim Pod PriorityLevelConfiguration RuntimeClass Secret \
    ServiceAccount StorageClass ValidatingWebhookConfiguration VolumeAttachment VolumeAttributesClass";

/// Checks an object's metadata. `subresource` is empty for the object itself.
pub(crate) fn metadata(validation: &Validation<'_>, object: &Field<'_>, subresource: &str) {
    let meta = object.at("metadata");
    let prefix = meta.at("generateName");
    let rechecked = !matches!(subresource, "status" | "finalize")
        && REVALIDATED_ON_UPDATE
            .split(' ')
            .any(|kind| object.value["kind"] == kind);
    if object.old.is_some() {
        prefix.optional(path_segment);
    }
    if prefix.is_set() && (object.old.is_none() || rechecked) {
        prefix.format(|prefix| (validation.name_format)(&as_prefix(prefix)));
    }
    if object.old.is_none() && meta.at("name").required("name or generateName is required") {
        meta.at("name").format(validation.name_format);
    }
    meta.at("generation").at_least(0);
    meta.at("labels").labels();
    annotations(&meta.at("annotations"));
    owners(&meta);
    finalizers(&meta);
    for field in ["uid", "deletionTimestamp", "deletionGracePeriodSeconds"] {
        meta.at(field).immutable();
    }
    if !validation.any_finalizers {
        meta.items("finalizers").iter().for_each(finalizer_domain);
    }
}

/// Makes a name out of a prefix, which may end in a dash.
pub(super) fn as_prefix(prefix: &str) -> String {
    match prefix.strip_suffix('-') {
        Some(rest) if !rest.is_empty() => format!("{rest}a"),
        _ => prefix.to_owned(),
    }
}

/// Checks annotation keys (case-insensitively) and the total size.
pub(super) fn annotations(annotations: &Field<'_>) {
    let mut size = 0;
    for (key, value) in annotations.value.as_object().into_iter().flatten() {
        let shown = Value::from(key.as_str());
        for problem in qualified_name(&key.to_lowercase()) {
            annotations.invalid_as(&shown, &problem);
        }
        size += key.len() + value.as_str().map_or(0, str::len);
    }
    if size > MAX_ANNOTATION_BYTES {
        annotations.too_long(MAX_ANNOTATION_BYTES);
    }
}

fn owners(meta: &Field<'_>) {
    let mut controller = String::new();
    for owner in meta.items("ownerReferences") {
        let version = owner.at("apiVersion");
        if version.text().ends_with('/') || version.text().matches('/').count() > 1 {
            version.invalid("must be <group>/<version> or <version>");
        }
        for field in ["apiVersion", "kind", "name", "uid"] {
            owner.at(field).required("must not be empty");
        }
        if version.text() == "v1" && owner.text_at("kind") == "Event" {
            owner.invalid_typed(
                "OwnerReference",
                "/v1, Kind=Event is disallowed from being an owner",
            );
        }
        let this = format!("{}/{}", owner.text_at("kind"), owner.text_at("name"));
        if !flag(owner.value, "controller") {
            continue;
        }
        if controller.is_empty() {
            controller = this;
        } else {
            meta.at("ownerReferences").invalid_typed("[OwnerReference", &format!(
                "Only one reference can have Controller set to true. Found \"true\" in references for {controller} and {this}"
            ));
        }
    }
}

fn finalizers(meta: &Field<'_>) {
    let all = meta.at("finalizers");
    let finalizers = meta.items("finalizers");
    for finalizer in &finalizers {
        all.with_value(finalizer.value).format(qualified_name);
    }
    let mut names: BTreeSet<&str> = finalizers.iter().map(Field::text).collect();
    if names.contains("orphan") && names.contains("foregroundDeletion") {
        all.invalid("finalizer orphan and foregroundDeletion cannot be both set");
    }
    for old in list(meta.old_value(), "finalizers")
        .iter()
        .filter_map(Value::as_str)
    {
        names.remove(old);
    }
    if !names.is_empty() && !meta.at("deletionTimestamp").old_value().is_null() {
        let added: Vec<String> = names.into_iter().map(go::quote).collect();
        let added = added.join(", ");
        all.forbidden(&format!("no new finalizers can be added if the object is being deleted, found new finalizers []string{{{added}}}"));
    }
}

/// Only Kubernetes' own finalizers may lack a domain.
pub(super) fn finalizer_domain(finalizer: &Field<'_>) {
    let name = finalizer.text();
    if !name.contains('/') && !matches!(name, "orphan" | "foregroundDeletion" | "kubernetes") {
        finalizer.invalid("name is neither a standard finalizer name nor is it fully qualified");
    }
}
