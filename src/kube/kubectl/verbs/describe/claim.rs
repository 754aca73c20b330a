//! The parts of a PersistentVolumeClaim that Pods and StatefulSets show too.

use super::page::{Page, amount, annotation_rows, pairs, value_or};
use kube_api::object::{annotation, list, text};
use kube_api::volumes::access_modes;
use serde_json::Value;

/// The claim template of an ephemeral volume.
pub(super) fn claim_template(page: &mut Page, template: &Value) {
    page.field("    StorageClass", class_of(template));
    page.field("    Volume", text(template, "spec.volumeName"));
    let (labels, annotations) = (
        &template["metadata"]["labels"],
        &template["metadata"]["annotations"],
    );
    page.rows("    Labels", &indent_rows(pairs(labels)));
    page.rows(
        "    Annotations",
        &indent_rows(annotation_rows(annotations)),
    );
    size(page, "    ", template);
}

/// Upstream kubectl indents these values, too, but for continued ones.
fn indent_rows(mut rows: Vec<String>) -> Vec<String> {
    if rows.is_empty() {
        rows.push("<none>".to_owned());
    }
    for row in rows.iter_mut().filter(|row| !row.starts_with(' ')) {
        row.insert_str(0, "    ");
    }
    rows
}

/// A claim's capacity and data source.
pub(super) fn size(page: &mut Page, space: &str, claim: &Value) {
    let (spec, got) = (&claim["spec"], &claim["status"]);
    let (mut capacity, mut modes) = (String::new(), String::new());
    if !text(spec, "volumeName").is_empty() {
        capacity = amount(&got["capacity"]["storage"]);
        modes = access_modes(list(got, "accessModes"));
    }
    page.field(&format!("{space}Capacity"), capacity);
    page.field(&format!("{space}Access Modes"), modes);
    page.optional_field(&format!("{space}VolumeMode"), &spec["volumeMode"]);
    let source = &spec["dataSource"];
    if source.is_object() {
        page.line(format_args!("{space}DataSource:"));
        for (title, part) in [("APIGroup", "apiGroup"), ("Kind", "kind"), ("Name", "name")] {
            page.optional_field(&format!("{space}  {title}"), &source[part]);
        }
    }
}

/// The claims that a StatefulSet makes for each Pod.
pub(super) fn claim_templates(page: &mut Page, templates: &[Value]) {
    if templates.is_empty() {
        page.field("Volume Claims", "<none>");
        return;
    }
    page.line("Volume Claims:");
    for template in templates {
        page.field("  Name", kube_api::object::name(template));
        page.field("  StorageClass", class_of(template));
        page.labels("  Labels", &template["metadata"]["labels"]);
        page.labels("  Annotations", &template["metadata"]["annotations"]);
        let asked = &template["spec"]["resources"]["requests"]["storage"];
        let asked = if asked.is_null() {
            "<default>".to_owned()
        } else {
            amount(asked)
        };
        page.field("  Capacity", asked);
        page.field(
            "  Access Modes",
            value_or(&template["spec"]["accessModes"], "[]"),
        );
    }
}

/// The class of a volume or claim; the annotation is older than the field.
pub(super) fn class_of(object: &Value) -> &str {
    match annotation(object, "volume.beta.kubernetes.io/storage-class") {
        "" => text(object, "spec.storageClassName"),
        class => class,
    }
}
