//! Reads request bodies: media types, kinds, `fieldValidation` and limits.

use data_encoding::HEXLOWER;
use go::json::type_name;
use kube_api::object::{self, text};
use kube_api::resources::{EVICTIONS, Registry, Resource};
use kube_api::schema::DecodeError;
use serde_json::{Value, json};
use validation::FieldError;

use super::Context;
use crate::limits::{MAX_VALUES, check_size};
use crate::request::MEDIA_TYPES;
use crate::status::Failure;

/// How many unknown and duplicate fields are reported.
pub(crate) const MAX_FIELD_ERRORS: usize = 100;

/// A parsed body.
pub(crate) struct Document {
    pub value: Value,
    /// What strict decoding objects to.
    pub field_errors: Vec<String>,
}

impl Document {
    /// Parses JSON. It complains of duplicate fields and of the paths in `unknown`, in order.
    pub(crate) fn json(bytes: &[u8], unknown: &[String]) -> Result<Document, String> {
        let mut field_errors = Vec::new();
        let value = go::json::parse(bytes, MAX_VALUES, &mut |path, duplicate| {
            if field_errors.len() < MAX_FIELD_ERRORS
                && (duplicate || unknown.iter().any(|p| p == path))
            {
                field_errors.push(field_error(
                    if duplicate { "duplicate" } else { "unknown" },
                    path,
                ));
            }
        })?;
        Ok(Document {
            value,
            field_errors,
        })
    }

    pub(crate) fn yaml(bytes: &[u8]) -> Result<Document, String> {
        let parsed = go::yaml::parse_strict(&String::from_utf8_lossy(bytes), MAX_VALUES);
        let (value, mut duplicates) = parsed.map_err(|error| error.to_string())?;
        duplicates.truncate(MAX_FIELD_ERRORS);
        let all =
            (!duplicates.is_empty()).then(|| YAML_ERRORS.to_owned() + &duplicates.join("\n  "));
        Ok(Document {
            value,
            field_errors: Vec::from_iter(all),
        })
    }
}

const YAML_ERRORS: &str = "yaml: unmarshal errors:\n  ";

/// E.g. `unknown field "spec.foo"`.
pub(crate) fn field_error(what: &str, path: &str) -> String {
    format!("{what} field {}", go::quote(&format!("{path:.1024}")))
}

/// Parses a body by its media type. `broken` turns a syntax error into the response.
fn read(
    context: &Context,
    bytes: &[u8],
    broken: &dyn Fn(String) -> Failure,
) -> Result<Document, Failure> {
    let no_kind = |why| {
        broken(format!(
            "couldn't get version/kind; json parse error: {why}"
        ))
    };
    let mut document = match context.content_type.to_ascii_lowercase().as_str() {
        "" | "application/json" => Document::json(bytes, &[]).map_err(no_kind)?,
        "application/yaml" => Document::yaml(bytes).map_err(broken)?,
        kube_api::protobuf::MEDIA_TYPE => Document {
            value: kube_api::protobuf::decode(bytes, MAX_VALUES)
                .map_err(|error| broken(error.to_string()))?,
            field_errors: Vec::new(),
        },
        _ => {
            return Err(Failure::unsupported_media(
                415,
                "UnsupportedMediaType",
                MEDIA_TYPES,
            ));
        }
    };
    check_size(&document.value)?;
    match &mut document.value {
        Value::Object(_) => {}
        null @ Value::Null => *null = json!({}),
        other => {
            let target = r#"struct { APIVersion string "json:\"apiVersion,omitempty\""; Kind string "json:\"kind,omitempty\"" }"#;
            return Err(no_kind(cannot_unmarshal(other, "value", target)));
        }
    }
    for field in ["apiVersion", "kind"] {
        let value = &document.value[field];
        if !value.is_null() && !value.is_string() {
            return Err(no_kind(cannot_unmarshal(
                value,
                &format!("struct field .{field}"),
                "string",
            )));
        }
    }
    match text(&document.value, "apiVersion") {
        version if version.matches('/').count() > 1 => {
            Err(broken(format!("unexpected GroupVersion string: {version}")))
        }
        _ => Ok(document),
    }
}

pub(crate) fn cannot_unmarshal(value: &Value, place: &str, go_type: &str) -> String {
    format!(
        "json: cannot unmarshal {} into Go {place} of type {go_type}",
        type_name(value)
    )
}

/// Parses a body into a JSON object, without a schema.
pub(crate) fn parse(context: &Context, bytes: &[u8]) -> Result<Value, Failure> {
    Ok(read(context, bytes, &Failure::bad_request)?.value)
}

/// Parses and decodes a body of the resource's kind and version.
pub(crate) fn object(
    context: &Context,
    resource: &Resource,
    bytes: &[u8],
) -> Result<Value, Failure> {
    let wanted = &resource.kind;
    let unrecognized = |why| {
        let start = body_excerpt(bytes);
        Failure::bad_request(format!(
            "the object provided is unrecognized (must be of type {wanted}): {why} ({start})"
        ))
    };
    let Document {
        mut value,
        mut field_errors,
    } = read(context, bytes, &unrecognized)?;
    if !resource.is_builtin() {
        if text(&value, "kind").is_empty() {
            let body = String::from_utf8_lossy(bytes);
            return Err(unrecognized(format!(
                "Object 'Kind' is missing in '{body}'"
            )));
        }
        check_custom_type(resource, &value)?;
    }
    // Old clients still send this version, which has the same fields.
    if resource.is(&EVICTIONS) && value["apiVersion"] == "policy/v1beta1" {
        value["apiVersion"] = resource.api_version().into();
    }
    let (given, kind) = type_of(resource, &value);
    let refuse = |why| {
        let version = given.rsplit('/').next().unwrap_or_default();
        Failure::bad_request(format!(
            "{kind} in version \"{version}\" cannot be handled as a {wanted}: {why}"
        ))
    };
    check_kind(resource, &value).map_err(refuse)?;
    check_version(resource, &given)?;
    let unknown = decode(resource, &mut value).map_err(|why| refuse(why.to_string()))?;
    if !unknown.is_empty() {
        match Document::json(bytes, &unknown) {
            Ok(in_order) if resource.is_builtin() => field_errors = in_order.field_errors,
            _ => field_errors.extend(unknown.iter().map(|path| field_error("unknown", path))),
        }
    }
    report_field_errors(context, &field_errors).map_err(refuse)?;
    Ok(value)
}

fn check_version(resource: &Resource, given: &str) -> Result<(), Failure> {
    let expected = resource.api_version();
    if given == expected {
        return Ok(());
    }
    Err(Failure::bad_request(format!(
        "the API version in the data ({given}) does not match the expected API version ({expected})"
    )))
}

/// A custom object must state its version and kind.
pub(crate) fn check_custom_type(resource: &Resource, value: &Value) -> Result<(), Failure> {
    check_version(resource, text(value, "apiVersion"))?;
    let kind = text(value, "kind");
    if kind == resource.kind {
        return Ok(());
    }
    let error = FieldError::invalid("kind", &kind.into(), &format!("must be {}", resource.kind));
    Err(Failure::invalid_kind(
        &resource.group,
        kind,
        object::name(value),
        &[error],
    ))
}

/// Decodes a JSON object in place, and returns the paths of its first unknown fields.
pub(crate) fn decode(resource: &Resource, value: &mut Value) -> Result<Vec<String>, DecodeError> {
    // Both forms clear the record, but decoding drops empty lists.
    if *object::at(value, "metadata.managedFields") == json!([]) {
        object::set(value, "metadata.managedFields", json!([{}]));
    }
    let mut unknown = resource.decode(value)?;
    unknown.truncate(MAX_FIELD_ERRORS);
    object::set(value, "apiVersion", resource.api_version().into());
    object::set(value, "kind", resource.kind.as_str().into());
    Ok(unknown)
}

/// Turns complaints into warnings or an error, depending on `fieldValidation`.
pub(crate) fn report_field_errors(
    context: &Context,
    field_errors: &[String],
) -> Result<(), String> {
    match context.query.get("fieldValidation").unwrap_or("Warn") {
        "Strict" if !field_errors.is_empty() => {
            return Err(format!(
                "strict decoding error: {}",
                field_errors.join(", ")
            ));
        }
        "Warn" => {
            for line in field_errors
                .iter()
                .flat_map(|all| all.trim_start_matches(YAML_ERRORS).lines())
            {
                context.notes.warn(line.trim().to_owned());
            }
        }
        _ => {}
    }
    Ok(())
}

/// An object's `apiVersion` and `kind`, which default to the resource's.
fn type_of(resource: &Resource, value: &Value) -> (String, String) {
    let or = |field, default| match text(value, field) {
        "" => default,
        given => given.to_owned(),
    };
    (
        or("apiVersion", resource.api_version()),
        or("kind", resource.kind.clone()),
    )
}

/// Fails unless an object is of the resource's kind, in some version.
pub(crate) fn check_kind(resource: &Resource, value: &Value) -> Result<(), String> {
    let (version, kind) = type_of(resource, value);
    let own_version = version == resource.api_version();
    match Registry::builtin().by_kind(&version, &kind) {
        known if kind == resource.kind && (own_version || known.is_some()) => Ok(()),
        None => Err(not_registered(&version, &kind)),
        Some(other) => {
            other
                .decode(&mut value.clone())
                .map_err(|error| error.to_string())?;
            Err(format!(
                "converting ({}.{kind}) to ({}): unknown conversion",
                other.version,
                internal_type(resource)
            ))
        }
    }
}

/// The name of a kind's Go type inside Kubernetes, such as `core.Pod`.
pub(crate) fn internal_type(resource: &Resource) -> String {
    let package = resource
        .group
        .split('.')
        .next()
        .filter(|name| !name.is_empty());
    format!("{}.{}", package.unwrap_or("core"), resource.kind)
}

pub(crate) fn not_registered(version: &str, kind: &str) -> String {
    format!(
        "no kind \"{kind}\" is registered for version \"{version}\" in scheme \"pkg/runtime/scheme.go:111\""
    )
}

/// The start of a body, for error messages.
fn body_excerpt(bytes: &[u8]) -> String {
    let (start, rest) = bytes.split_at(bytes.len().min(30));
    let shown: String = match start {
        [] => "<empty>".into(),
        [b'{', ..] => String::from_utf8_lossy(start).into(),
        _ => HEXLOWER.encode(start),
    };
    shown + if rest.is_empty() { "" } else { " ..." }
}
