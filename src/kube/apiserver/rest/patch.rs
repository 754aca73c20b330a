//! PATCH in its four forms.

use kube_api::object::{self, set};
use kube_api::resources::Resource;
use serde_json::{Value, json};

use super::create::strictness;
use super::update::change;
use super::{Answer, Context, warn};
use crate::status::Failure;

fn unsupported_type(resource: &Resource) -> Failure {
    let strategic = if resource.is_builtin() {
        "application/strategic-merge-patch+json, "
    } else {
        ""
    };
    let types = format!(
        "application/json-patch+json, application/merge-patch+json, {strategic}application/apply-patch+yaml"
    );
    Failure::unsupported_media(415, "UnsupportedMediaType", &types)
}

fn patch_failure(error: kube_api::patch::PatchError) -> Failure {
    match error {
        kube_api::patch::PatchError::Malformed(text) => Failure::bad_request(text),
        kube_api::patch::PatchError::Unprocessable(_) => Failure::new(
            422,
            "Invalid",
            "the server rejected our request due to an error in our request",
        ),
        kube_api::patch::PatchError::Unmergeable(text) => Failure::new(500, "", text),
    }
}

/// PATCH of an object or one of its subresources.
pub async fn patch(context: &Context, resource: &Resource, bytes: &[u8]) -> Answer {
    let apply = context.content_type == "application/apply-patch+yaml";
    let patch: Value = if apply {
        let text = String::from_utf8_lossy(bytes);
        go::yaml::parse_documents(&text)
            .map_err(|e| Failure::bad_request(format!("error decoding YAML: {e}")))?
            .into_iter()
            .next()
            .unwrap_or(Value::Null)
    } else {
        serde_json::from_slice(bytes)
            .map_err(|e| Failure::bad_request(format!("error decoding patch: {e}")))?
    };
    if apply {
        return super::patch::apply(context, resource, patch).await;
    }
    let kind = context.content_type.clone();
    let mut warnings = Vec::new();
    let mut make = |old: &Value| {
        let shown = resource.to_served(old);
        let patched = apply_form(resource, &kind, &shown, &patch)?;
        // A strategic merge patch can't change the kind; for other types, that is an error.
        let strategic = kind == "application/strategic-merge-patch+json";
        let told = if strategic {
            go::fmt::verb_v(&patch)
        } else {
            if let Some(why) = another_kind(resource, &patched) {
                return Err(no_object(&patched.to_string(), &why));
            }
            patched.to_string()
        };
        let (decoded, unknown) = redecode(context, resource, &shown, patched, &told)?;
        warnings = unknown;
        Ok(resource.to_stored(decoded))
    };
    let changed = change(context, resource, true, &mut make).await?;
    let mut response = context.object(resource, 200, &changed)?;
    warn(&mut response, &warnings);
    Ok(response)
}

/// Applies a patch of the given media type to a value of the resource's kind.
pub fn apply_form(
    resource: &Resource,
    media: &str,
    old: &Value,
    patch: &Value,
) -> Result<Value, Failure> {
    if media != "application/json-patch+json" && !patch.is_object() {
        let what = if patch.is_array() { "array" } else { "value" };
        return Err(Failure::bad_request(format!(
            "error decoding patch: json: cannot unmarshal {what} into Go value of type map[string]interface {{}}"
        )));
    }
    match media {
        "application/json-patch+json" => {
            kube_api::patch::json_patch_served(old, patch).map_err(patch_failure)
        }
        "application/merge-patch+json" => Ok(kube_api::patch::merge_patch(old, patch)),
        "application/strategic-merge-patch+json" if resource.is_builtin() => {
            let root = resource.shape().ok_or_else(|| unsupported_type(resource))?;
            kube_api::patch::strategic_merge(old, patch, &root).map_err(patch_failure)
        }
        _ => Err(unsupported_type(resource)),
    }
}

/// The error if a patch changed the object's kind or version.
fn another_kind(resource: &Resource, patched: &Value) -> Option<String> {
    let own = resource.api_version();
    let kind = match object::text(patched, "kind") {
        "" => resource.kind.as_str(),
        kind => kind,
    };
    let version = match object::text(patched, "apiVersion") {
        "" => own.as_str(),
        version => version,
    };
    if kind == resource.kind && version == own {
        return None;
    }
    Some(
        match kube_api::resources::Registry::builtin().by_kind(version, kind) {
            None => format!(
                "no kind \"{kind}\" is registered for version \"{version}\" in scheme \"pkg/runtime/scheme.go:111\""
            ),
            Some(other) => {
                let package = match resource.group.split('.').next() {
                    None | Some("") => "core",
                    Some(package) => package,
                };
                format!(
                    "converting ({}.{kind}) to ({package}.{}): unknown conversion",
                    other.version, resource.kind
                )
            }
        },
    )
}

/// The error for a patch that produces an invalid object.
fn no_object(told: &str, why: &str) -> Failure {
    let error = kube_api::validate::FieldError::invalid("patch", &json!(told), why);
    let mut failure = Failure::invalid_kind("", "", "", &[error]);
    failure.details = json!({"causes": failure.details["causes"]});
    failure
}

/// Decodes the patched object and checks that it is still the same one. `told` describes the patch
/// in errors.
fn redecode(
    context: &Context,
    resource: &Resource,
    old: &Value,
    mut patched: Value,
    told: &str,
) -> Result<(Value, Vec<String>), Failure> {
    let handled = format!(
        "{} in version \"{}\" cannot be handled as a {}",
        resource.kind, resource.version, resource.kind
    );
    let unknown = resource
        .decode(&mut patched)
        .map_err(|error| no_object(told, &error.to_string()))?;
    let warnings = strictness(context, &handled, &unknown)?;
    if object::name(&patched) != object::name(old) {
        return Err(Failure::bad_request(format!(
            "the name of the object ({}) does not match the name on the URL ({})",
            object::name(&patched),
            object::name(old)
        )));
    }
    let namespace = object::namespace(&patched);
    if !namespace.is_empty() && namespace != object::namespace(old) {
        return Err(Failure::bad_request(
            "the namespace of the provided object does not match the namespace sent on the request",
        ));
    }
    set(&mut patched, "apiVersion", json!(resource.api_version()));
    set(&mut patched, "kind", json!(resource.kind));
    Ok((patched, warnings))
}

/// Server-side apply.
async fn apply(context: &Context, resource: &Resource, mut patch: Value) -> Answer {
    let manager = context.query.get("fieldManager").unwrap_or("").to_string();
    let force = context.query.truth("force");
    let warnings = super::create::decode(context, resource, &mut patch)?;
    if !object::list(&patch, "metadata.managedFields").is_empty() {
        return Err(Failure::bad_request("metadata.managedFields must be nil"));
    }
    let mut patch = resource.to_stored(patch);
    let (namespace, name) = (&context.info.namespace, &context.info.name);
    if context.app.read(resource, namespace, name).await?.is_none() {
        // Permission to patch doesn't imply permission to create.
        let mut info = context.info.clone();
        info.verb = "create".to_string();
        super::authorize(&context.app, &context.user, &info)?;
        set(&mut patch, "metadata.name", json!(name));
        let mut new = patch.clone();
        kube_api::apply::mark_applied(resource, &patch, &mut new);
        let created = super::create::create_value(context, resource, new).await?;
        let mut response = context.object(resource, 201, &created)?;
        warn(&mut response, &warnings);
        return Ok(response);
    }
    let mut make = |old: &Value| {
        kube_api::apply::apply(resource, old, &patch, &manager, force).map_err(|conflicts| {
            let causes: Vec<Value> = conflicts
                .iter()
                .map(|c| json!({"reason": "FieldManagerConflict", "message": c.message(), "field": c.field}))
                .collect();
            Failure {
                details: json!({"causes": causes}),
                ..Failure::new(409, "Conflict", kube_api::apply::conflict_text(&conflicts))
            }
        })
    };
    let changed = change(context, resource, true, &mut make).await?;
    let mut response = context.object(resource, 200, &changed)?;
    warn(&mut response, &warnings);
    Ok(response)
}
