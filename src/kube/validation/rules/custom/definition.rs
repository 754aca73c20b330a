//! Validation of CustomResourceDefinitions.
//!
//! Errors use the paths of Kubernetes' internal type, where a setting that all versions share is
//! directly in `spec`.

use serde_json::Value;

use super::{format, schema};
use crate::rules::field::Field;
use crate::rules::{dns_1035_label, dns_subdomain, webhook};
use kube_api::object::{flag, is_condition_true, list, remove, strings};
use kube_api::resources::custom::definition::{APPROVAL, approval};
use kube_api::schema::structural;

/// The rules of a setting, given the version that has it.
type SettingRules = fn(&Field<'_>, &Value);

/// A version's settings, and their names when all versions share them.
const SETTINGS: [(&str, &str, SettingRules); 4] = [
    ("schema", "validation", openapi_schema),
    ("subresources", "subresources", scale),
    (
        "additionalPrinterColumns",
        "additionalPrinterColumns",
        columns,
    ),
    ("selectableFields", "selectableFields", selectable_fields),
];

pub(crate) fn definition(object: &Field<'_>) {
    let (name, spec) = (object.at("metadata.name"), object.at("spec"));
    let (group, scope) = (spec.at("group"), spec.at("scope"));
    let expected = format!("{}.{}", spec.text_at("names.plural"), group.text());
    if object.old.is_none() && name.is_set() && name.text() != expected {
        name.invalid("must be spec.names.plural+\".\"+spec.group");
    }
    if group.required("")
        && report(&group, "", dns_subdomain(group.text()))
        && !group.text().contains('.')
    {
        group.invalid("should be a domain with at least one dot");
    }
    if scope.required("") {
        scope.one_of(&["Cluster", "Namespaced"]);
    }
    versions(&spec);
    spec.at("names")
        .require_fields(&["plural", "singular", "kind", "listKind"]);
    names(&spec.at("names"));
    for version in spec.items("versions").iter().take(1) {
        for (setting, shared_name, rules) in SETTINGS
            .iter()
            .filter(|setting| is_shared(&spec, setting.0))
        {
            rules(
                &version
                    .at(setting)
                    .with_path(&format!("spec.{shared_name}")),
                version.value,
            );
        }
    }
    conversion(&spec.at("conversion"));
    if is_condition_true(object.old_value(), "Established") {
        scope.immutable();
        spec.at("names.kind").immutable();
    }
    group.immutable();
    spec.at("names.plural").immutable();
    stored_versions(object);
    let annotation = object.at("metadata.annotations").key(APPROVAL);
    match approval(object.value) {
        Some(("MissingAnnotation", why)) => annotation.missing(&why),
        Some(("InvalidAnnotation", why)) => annotation.invalid(&why),
        _ => {}
    }
    if flag(spec.value, "preserveUnknownFields") {
        spec.at("preserveUnknownFields").invalid("cannot set to true, set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead");
    }
}

pub(crate) fn status(object: &Field<'_>) {
    names(&object.at("status.acceptedNames"));
}

/// Names what a new or changed definition asks for in vain.
pub(crate) fn warnings(object: &Field<'_>) {
    if object.old.is_some() && !object.at("spec.versions").changed() {
        return;
    }
    for version in object.items("spec.versions") {
        for schema in schema::descendants(&version.at("schema.openAPIV3Schema")) {
            match (schema.text_at("type"), schema.text_at("format")) {
                (_, "") | ("integer", "int32" | "int64") | ("number", "float" | "double") => {}
                ("" | "string", name) if format::conforms(name, "").is_some() => {}
                (_, name) => object.warn_plain(&format!("unrecognized format {}", go::quote(name))),
            }
        }
    }
}

/// Reports all problems as one error, and returns whether there were none.
fn report(field: &Field<'_>, prefix: &str, problems: Vec<String>) -> bool {
    if !problems.is_empty() {
        field.invalid(&format!("{prefix}{}", problems.join(",")));
    }
    problems.is_empty()
}

fn label(field: &Field<'_>) {
    report(field, "", dns_1035_label(field.text()));
}

fn names(names: &Field<'_>) {
    let given = |fields: [&str; 2]| {
        fields
            .map(|name| names.at(name))
            .into_iter()
            .filter(|field| !field.is_empty())
    };
    given(["plural", "singular"]).for_each(|name| label(&name));
    for kind in given(["kind", "listKind"]) {
        let problems = dns_1035_label(&kind.text().to_lowercase());
        report(
            &kind,
            "may have mixed case, but should otherwise match: ",
            problems,
        );
    }
    names.items("shortNames").iter().for_each(label);
    if !names.at("kind").is_empty() && names.value["kind"] == names.value["listKind"] {
        names
            .at("listKind")
            .invalid("kind and listKind may not be the same");
    }
    names.items("categories").iter().for_each(label);
}

fn is_shared(spec: &Field<'_>, setting: &str) -> bool {
    list(spec.value, "versions")
        .windows(2)
        .all(|pair| pair[0][setting] == pair[1][setting])
}

fn versions(spec: &Field<'_>) {
    let all = spec.items("versions");
    for schema in all
        .iter()
        .map(|version| version.at("schema.openAPIV3Schema"))
    {
        if !schema.is_set() {
            schema.missing("");
        }
    }
    let own = Vec::from_iter(
        SETTINGS
            .iter()
            .filter(|setting| !is_shared(spec, setting.0)),
    );
    for version in &all {
        label(&version.at("name"));
        let warning = version.at("deprecationWarning");
        if warning.is_set() && !flag(version.value, "deprecated") {
            warning.invalid("can only be set for deprecated versions");
        } else if warning.text().len() > 256 {
            warning.invalid("must be <= 256 characters long");
        }
        for (setting, _, rules) in &own {
            rules(&version.at(setting), version.value);
        }
    }
    let invalid = |why| {
        let mut shown = spec.value["versions"].clone();
        for version in shown.as_array_mut().into_iter().flatten() {
            SETTINGS
                .iter()
                .for_each(|setting| drop(remove(version, setting.0)));
        }
        spec.at("versions")
            .with_value(&shown)
            .invalid_typed("[CustomResourceDefinitionVersion", why);
    };
    if spec
        .items_with_duplicates("versions", &["name"])
        .iter()
        .any(|(_, repeated)| *repeated)
    {
        invalid("must contain unique version names");
    }
    if all
        .iter()
        .filter(|version| flag(version.value, "storage"))
        .count()
        != 1
    {
        invalid("must have exactly one version marked as storage version");
    }
    if let Some(first) = all
        .first()
        .map(|version| version.at("name"))
        .filter(|name| !name.is_empty())
    {
        label(&first.with_path("spec.version"));
    }
}

fn stored_versions(object: &Field<'_>) {
    const PATH: &str = "status.storedVersions";
    let stored = object.at(PATH);
    if stored.is_empty() {
        return stored.invalid_text("null", "must have at least one stored version");
    }
    let mut missing = Vec::from_iter(strings(object.value, PATH));
    for version in object.items("spec.versions") {
        let name = version.text_at("name");
        if flag(version.value, "storage") && !missing.contains(&name) {
            stored.invalid(&format!("must have the storage version {name}"));
        }
        missing.retain(|other| *other != name);
    }
    for version in object
        .items(PATH)
        .iter()
        .filter(|version| missing.contains(&version.text()))
    {
        let name = version.text();
        version.invalid(&format!("missing from spec.versions; {name} was previously a storage version, and must remain in spec.versions until a storage migration ensures no data remains persisted in {name} and removes {name} from status.storedVersions"));
    }
}

fn conversion(conversion: &Field<'_>) {
    let strategy = conversion.at("strategy");
    if strategy.text() == "Webhook" {
        let hook = conversion.at("webhook").with_path(&conversion.path);
        let path = format!("{}.webhookClientConfig", hook.path);
        let client = hook.at("clientConfig").with_path(&path);
        if client.is_set() {
            webhook::client_config(&client);
        } else {
            client.missing("required when strategy is set to Webhook");
        }
        return webhook::review_versions(&hook, "conversionReviewVersions", "");
    }
    if strategy.required("") {
        strategy.one_of(&["None", "Webhook"]);
    }
    for (field, name) in [
        ("clientConfig", "webhookClientConfig"),
        ("conversionReviewVersions", "conversionReviewVersions"),
    ] {
        if conversion.at("webhook").at(field).is_set() {
            conversion
                .at(name)
                .forbidden("should not be set when strategy is not set to Webhook");
        }
    }
}

fn openapi_schema(setting: &Field<'_>, version: &Value) {
    let root = setting.at("openAPIV3Schema");
    if root.is_set() {
        schema::validate(&root, version["subresources"]["status"].is_object());
    }
}

/// Requires a JSONPath, and returns whether there is one.
fn simple_path(path: &Field<'_>) -> bool {
    let valid = path.text().starts_with('.');
    if path.required("") && !valid {
        path.invalid("must be a simple json path starting with .");
    }
    valid
}

fn scale(subresources: &Field<'_>, _: &Value) {
    let scale = subresources.at("scale");
    let under = |setting, parents: &[&str], place| {
        let path = scale.at(setting);
        if simple_path(&path) && !parents.iter().any(|parent| path.text().starts_with(parent)) {
            path.invalid(&format!("should be a json path under {place}"));
        }
    };
    if scale.is_set() {
        under("specReplicasPath", &[".spec."], ".spec");
        under("statusReplicasPath", &[".status."], ".status");
    }
    if !scale.at("labelSelectorPath").is_empty() {
        under(
            "labelSelectorPath",
            &[".spec.", ".status."],
            "either .spec or .status",
        );
    }
}

fn columns(columns: &Field<'_>, _: &Value) {
    const TYPES: &str = "boolean,date,integer,number,string";
    const FORMATS: &str = "byte,date,date-time,double,float,int32,int64,password";
    for (index, column) in columns.value.as_array().into_iter().flatten().enumerate() {
        let column = columns.child(column, &format!("[{index}]"));
        column.require_fields(&["name"]);
        column
            .at("type")
            .required(&format!("must be one of {TYPES}"));
        for (field, allowed) in [(column.at("type"), TYPES), (column.at("format"), FORMATS)] {
            if !field.is_empty() && !allowed.split(',').any(|word| word == field.text()) {
                field.invalid(&format!("must be one of {allowed}"));
            }
        }
        simple_path(&column.child(&column.value["jsonPath"], ".JSONPath"));
    }
}

fn selectable_fields(fields: &Field<'_>, version: &Value) {
    let mut seen = std::collections::HashSet::new();
    for (index, field) in fields.value.as_array().into_iter().flatten().enumerate() {
        let path = fields.child(&field["jsonPath"], &format!("[{index}].jsonPath"));
        let mut steps = path.text().split('.');
        let start = steps.next().unwrap_or_default();
        let schema = steps.fold(&version["schema"]["openAPIV3Schema"], structural::field);
        if !start.is_empty() {
            path.invalid(&format!(
                "is an invalid path: expected [ or . but got: {start}"
            ));
        } else if schema.is_null() {
            path.invalid("is an invalid path: does not refer to a valid field");
        } else if path.required("") {
            if path.text().starts_with(".metadata.") {
                path.invalid("must not point to fields in metadata");
            }
            if !matches!(
                schema["type"].as_str(),
                Some("string" | "boolean" | "integer")
            ) {
                path.invalid("must point to a field of type string, boolean or integer. Enum string fields and strings with formats are allowed.");
            }
            if !seen.insert(path.text()) {
                path.duplicate();
            }
        }
    }
    if seen.len() > 8 {
        fields.too_many(seen.len(), 8);
    }
}
