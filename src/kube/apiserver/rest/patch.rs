//! PATCH in its four forms.

use kube_api::apply::Conflicts;
use kube_api::object::{self, text};
use kube_api::patch::{PatchError, json_patch_limited, merge_patch, strategic_merge};
use kube_api::resources::Resource;
use kube_api::schema::DecodeError;
use serde_json::{Value, json};
use validation::FieldError;

use super::codec::{self, Document, cannot_unmarshal};
use super::update::read_modify_write;
use super::{Context, HandlerResult, view};
use crate::limits::{MAX_BODY_BYTES, check_size};
use crate::status::Failure;

const JSON: &str = "application/json-patch+json";
const MERGE: &str = "application/merge-patch+json";
const STRATEGIC: &str = "application/strategic-merge-patch+json";
pub(crate) const APPLY: &str = "application/apply-patch+yaml";

const MAX_OPERATIONS: usize = 10_000;
const GO_MAP: &str = "map[string]interface {}";

/// PATCH of an object or one of its subresources.
pub(crate) async fn patch(context: &Context, resource: &Resource, bytes: &[u8]) -> HandlerResult {
    let kind = view::kind(context, resource);
    match (context.content_type.as_str(), resource.is_builtin()) {
        (JSON | MERGE | APPLY, _) | (STRATEGIC, true) => {}
        (_, true) => {
            return Err(
                Failure::new(415, "UnsupportedMediaType", "415: Unsupported Media Type")
                    .with_details(json!({})),
            );
        }
        (_, false) => {
            return Err(Failure::unsupported_media(
                415,
                "UnsupportedMediaType",
                &[JSON, MERGE, APPLY].join(", "),
            ));
        }
    }
    if context.content_type == APPLY {
        let applied = read_configuration(context, resource, bytes)?;
        context.notes.record_body(&applied);
        return read_modify_write(context, resource, true, &mut |old| {
            apply(context, resource, old, &applied)
        })
        .await;
    }
    let patch = read_patch(&context.content_type, bytes)?;
    context.notes.record_body(&patch.value);
    let mut make = |old: &Value| {
        let new = patched(
            context,
            kind,
            view::to_client(context, resource, old),
            &patch,
        )?;
        view::check_name(context, resource, &new)?;
        view::from_client(context, resource, old, new)
    };
    read_modify_write(context, resource, false, &mut make).await
}

fn undecodable(why: String) -> Failure {
    Failure::bad_request(format!("error decoding patch: {why}"))
}

fn read_patch(media_type: &str, bytes: &[u8]) -> Result<Document, Failure> {
    let mut patch =
        Document::json(bytes, &[]).map_err(|_| Failure::bad_request("invalid JSON patch"))?;
    let not_a = |go_type| cannot_unmarshal(&patch.value, "value", go_type);
    match (media_type, &patch.value) {
        (JSON, Value::Array(operations)) => patch.field_errors = check_operations(operations)?,
        (JSON, _) => return Err(undecodable(not_a("[]handlers.jsonPatchOp"))),
        (_, Value::Object(_)) => check_size(&patch.value)?,
        (MERGE, _) => return Err(undecodable(not_a(GO_MAP))),
        _ => return Err(Failure::bad_request(not_a(GO_MAP))),
    }
    Ok(patch)
}

/// Returns the complaints about unknown fields.
fn check_operations(operations: &[Value]) -> Result<Vec<String>, Failure> {
    if operations.len() > MAX_OPERATIONS {
        return Err(Failure::too_large(&format!(
            "The allowed maximum operations in a JSON patch is {MAX_OPERATIONS}, got {}",
            operations.len()
        )));
    }
    let mut field_errors = Vec::new();
    for (index, operation) in operations.iter().enumerate() {
        let wrong = || undecodable(cannot_unmarshal(operation, "value", "handlers.jsonPatchOp"));
        for (name, value) in operation.as_object().ok_or_else(wrong)? {
            match name.as_str() {
                "op" | "path" | "from" if !value.is_string() && !value.is_null() => {
                    let place = format!("struct field jsonPatchOp.{name}");
                    return Err(undecodable(cannot_unmarshal(value, &place, "string")));
                }
                "op" | "path" | "from" | "value" => {}
                _ => field_errors.push(codec::field_error(
                    "json patch unknown",
                    &format!("[{index}].{name}"),
                )),
            }
        }
    }
    field_errors.truncate(codec::MAX_FIELD_ERRORS);
    Ok(field_errors)
}

/// Applies a patch to an object of `kind`, and decodes the result.
fn patched(
    context: &Context,
    kind: &Resource,
    old: Value,
    patch: &Document,
) -> Result<Value, Failure> {
    let strategic = kind.shape().filter(|_| context.content_type == STRATEGIC);
    let merged = match (&patch.value, &strategic) {
        (Value::Array(operations), _) => {
            let why = "the server rejected our request due to an error in our request";
            json_patch_limited(old, operations, MAX_BODY_BYTES)
                .ok_or_else(|| Failure::new(422, "Invalid", why).with_details(json!({})))?
        }
        (patch, None) => merge_patch(&old, patch),
        (patch, Some(shape)) => {
            strategic_merge(&old, patch, shape).map_err(|error| match error {
                PatchError::Malformed(why) => Failure::bad_request(why),
                other => Failure::storage(other.to_string()),
            })?
        }
    };
    check_size(&merged)?;
    let invalid = |why: String| {
        let quoted = match strategic {
            Some(_) => go::fmt::verb_v(&patch.value),
            None => merged.to_string(),
        };
        Failure::invalid_kind(
            "",
            "",
            "",
            &[FieldError::invalid("patch", &quoted.into(), &why)],
        )
    };
    if !kind.is_builtin() {
        codec::check_custom_type(kind, &merged)?;
    } else if strategic.is_none() {
        codec::check_kind(kind, &merged).map_err(invalid)?;
    }
    let mut new = merged.clone();
    let unknown = codec::decode(kind, &mut new).map_err(|why| {
        invalid(if strategic.is_some() {
            conversion_error(why)
        } else {
            why.to_string()
        })
    })?;
    let mut field_errors = patch.field_errors.clone();
    field_errors.extend(
        unknown
            .iter()
            .map(|path| codec::field_error("unknown", path)),
    );
    codec::report_field_errors(context, &field_errors).map_err(invalid)?;
    Ok(new)
}

/// Rewords a decoding error. After a strategic merge or an apply, Kubernetes converts maps into
/// structs directly, not through JSON.
fn conversion_error(error: DecodeError) -> String {
    let (found, wanted) = match error {
        DecodeError::WrongType { found, wanted, .. } => (found, wanted),
        DecodeError::Base64(why) => return format!("error decoding from json: {why}"),
        DecodeError::Malformed(why) => return why,
    };
    let found = match found {
        "array" => "slice",
        "object" => "map",
        "number" => "int64",
        other => other,
    };
    match wanted.as_str() {
        "string" if found == "int64" => "cannot convert int64 to string".to_owned(),
        _ if wanted.starts_with("[]") => format!("cannot restore slice from {found}"),
        _ if wanted.starts_with("map[") || wanted == "v1.ResourceList" => {
            format!("cannot restore map from {found}")
        }
        _ if wanted.contains('.') => format!("cannot restore struct from: {found}"),
        _ => format!("unrecognized type: {wanted}"),
    }
}

/// The checked body of a server-side apply, as a configuration of the resource's own kind.
fn read_configuration(
    context: &Context,
    resource: &Resource,
    bytes: &[u8],
) -> Result<Value, Failure> {
    let kind = view::kind(context, resource);
    let Document {
        value,
        field_errors,
    } = Document::yaml(bytes)
        .map_err(|why| Failure::bad_request(format!("error encoding patch: {why}")))?;
    check_size(&value)?;
    if !value.is_object() && !value.is_null() {
        let why = cannot_unmarshal(&value, "value", GO_MAP);
        return Err(undecodable(format!(
            "error unmarshaling JSON: while decoding JSON: {why}"
        )));
    }
    if value["apiVersion"] != kind.api_version() || value["kind"] != kind.kind {
        return Err(Failure::bad_request(format!(
            "invalid object type: {}",
            type_name(&value)
        )));
    }
    if !object::at(&value, "metadata.managedFields").is_null() {
        return Err(Failure::bad_request("metadata.managedFields must be nil"));
    }
    kube_api::apply::check(kind, &value).map_err(|why| {
        Failure::storage(format!(
            "failed to create typed patch object ({}): {why}",
            identity(&value)
        ))
    })?;
    codec::report_field_errors(context, &field_errors).map_err(|_| {
        let why = field_errors.concat();
        Failure::bad_request(format!(
            "error strict decoding patch: error converting YAML to JSON: {why}"
        ))
    })?;
    if view::is_scale(context) {
        return view::apply_scale(resource, resource.with_type_meta(&json!({})), &value);
    }
    Ok(value)
}

/// E.g. `/v1, Kind=Pod`.
fn type_name(object: &Value) -> String {
    let version = text(object, "apiVersion");
    let (group, version) = kube_api::resources::split_api_version(version);
    format!("{group}/{version}, Kind={}", text(object, "kind"))
}

fn identity(object: &Value) -> String {
    format!(
        "{}/{}; {}",
        object::namespace(object),
        object::name(object),
        type_name(object)
    )
}

fn apply(
    context: &Context,
    resource: &Resource,
    old: &Value,
    applied: &Value,
) -> Result<Value, Failure> {
    let force = context.query.is_true("force");
    let merged = view::write_as(context, resource, old, |writer, old| {
        writer.apply(old, applied, force)
    });
    let mut new = merged.map_err(|conflicts| conflict(&conflicts))?;
    check_size(&new)?;
    codec::decode(resource, &mut new).map_err(conversion_error).map_err(|why| {
        Failure::storage(format!(
            "failed to convert new object ({}) to proper version: unable to convert unstructured object to {}: {why}",
            identity(applied), type_name(applied)
        ))
    })?;
    let uid = object::uid(&new);
    if old.is_null() && !uid.is_empty() {
        let why = format!(
            "uid mismatch: the provided object specified uid {uid}, and no existing object was found"
        );
        return Err(Failure::conflict(resource, &context.info.name, &why));
    }
    view::check_name(context, resource, &new)?;
    let mut new = resource.to_stored(new);
    resource.apply_defaults(&mut new);
    Ok(new)
}

fn conflict(conflicts: &Conflicts) -> Failure {
    let (mut causes, mut lines) = (Vec::new(), Vec::new());
    for (owner, fields) in conflicts {
        lines.push(format!("conflicts with {owner}:"));
        for field in fields {
            lines.push(format!("- {field}"));
            let message = format!("conflict with {owner}");
            causes.push(
                json!({"reason": "FieldManagerConflict", "message": message, "field": field}),
            );
        }
    }
    let summary = match causes.as_slice() {
        [only] => format!(
            "1 conflict: {}: {}",
            text(only, "message"),
            text(only, "field")
        ),
        all => format!("{} conflicts: {}", all.len(), lines.join("\n")),
    };
    Failure::new(409, "Conflict", format!("Apply failed with {summary}"))
        .with_details(json!({"causes": causes}))
}
