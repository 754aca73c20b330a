//! Validation of object metadata.

use serde_json::Value;

use super::field::Field;
use super::{NameFormat, qualified_name};
use crate::object::flag;

/// Maximum total size of the annotations, in bytes.
const ANNOTATIONS: usize = 256 * 1024;

/// Checks an object's metadata. The name may be empty only with `generateName`.
pub(super) fn metadata(name_format: NameFormat, object: &Field<'_>) {
    let meta = object.at("metadata");
    if meta.at("name").required("name or generateName is required") && object.old.is_none() {
        meta.at("name").format(name_format);
    }
    meta.at("labels").labels();
    annotations(&meta.at("annotations"));
    owners(&meta);
    finalizers(&meta);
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
    if size > ANNOTATIONS {
        annotations.too_long(ANNOTATIONS);
    }
}

fn owners(meta: &Field<'_>) {
    let mut controller = String::new();
    for owner in meta.items("ownerReferences") {
        for field in ["apiVersion", "kind", "name", "uid"] {
            owner.at(field).declared().required("must not be empty");
        }
        let this = format!("{}/{}", owner.text_at("kind"), owner.text_at("name"));
        if !flag(owner.value, "controller") {
            continue;
        }
        if controller.is_empty() {
            controller = this;
        } else {
            meta.at("ownerReferences").invalid(&format!(
                "Only one reference can have Controller set to true. Found \"true\" in references for {controller} and {this}"
            ));
        }
    }
}

fn finalizers(meta: &Field<'_>) {
    let all = meta.at("finalizers");
    let finalizers = meta.items("finalizers");
    for finalizer in &finalizers {
        all.of(finalizer.value).format(qualified_name);
    }
    for finalizer in &finalizers {
        let name = finalizer.text();
        if !name.contains('/') && !matches!(name, "orphan" | "foregroundDeletion" | "kubernetes") {
            finalizer
                .invalid("name is neither a standard finalizer name nor is it fully qualified");
        }
    }
}
