//! Reads the objects of `-f` and `-k`.
//!
//! Reference: `cli-runtime/pkg/resource/visitor.go` of Kubernetes 1.37.

use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::files::{self, Manifest};
use crate::source::{self, Item};
use crate::{discovery, mapping};
use go::quote;
use kube_api::object::{list, text};
use kube_api::{resources, schema};
use serde_json::{Value, json};

/// The usable objects, and the errors of the others. A syntax or validation error also skips the
/// rest of its file.
///
/// # Errors
/// A flag is invalid, a file can't be read, or the server doesn't respond.
pub(crate) async fn read(cx: &Cx) -> Outcome<(Vec<Item>, Vec<Error>)> {
    let validates = validates(cx)?;
    let manifests = manifests(cx)?;
    let (mut items, mut errors) = (Vec::new(), Vec::new());
    if let Some(first) = manifests.first().filter(|_| !cx.bool("local")) {
        if validates {
            discovery::schemas(cx, &first.name).await?;
        }
        if let Err(e) = discovery::ensure_cached(cx, 1).await {
            let prefix = format!("unable to recognize {}:", quote(&first.name));
            return Ok((items, vec![e.context(&prefix)]));
        }
    }
    for manifest in &manifests {
        let (documents, error) = documents(manifest, validates);
        for object in documents.into_iter().flat_map(flatten) {
            match item(cx, object, &manifest.name).await {
                Ok(item) => items.push(item),
                Err(e) => errors.push(e),
            }
        }
        errors.extend(error.map(Error::Message));
    }
    // The selector of `expose` is the new Service's.
    if cx.command != "expose" {
        let selector = kube_api::selector::LabelSelector::parse(cx.text("selector"))
            .map_err(|e| Error::Message(e.to_string()))?;
        items.retain(|item| selector.matches(&item.object["metadata"]["labels"]));
    }
    Ok((items, errors))
}

fn manifests(cx: &Cx) -> Outcome<Vec<Manifest>> {
    let (names, recursive) = (cx.flags.list("filename"), cx.bool("recursive"));
    match cx.text("kustomize") {
        "" => files::read_manifests(&names, recursive),
        _ if !names.is_empty() => fail("only one of -f or -k can be specified"),
        _ if recursive => fail("the -k flag can't be used with -f or -R"),
        target => Ok(vec![Manifest {
            name: target.to_owned(),
            text: crate::kustomization::build(target, kustomize::Restriction::RootOnly)?,
        }]),
    }
}

/// Whether the command validates manifests.
///
/// # Errors
/// The value of `--validate` is invalid.
pub(crate) fn validates(cx: &Cx) -> Outcome<bool> {
    match cx.text("validate") {
        "" | "false" | "ignore" => Ok(false),
        "true" | "strict" | "warn" => Ok(cx.command != "replace" || !cx.bool("force")),
        other => fail(format!(
            "invalid - validate option {other:?}; must be one of: strict (or true), warn, ignore (or false)"
        )),
    }
}

/// A file's documents up to the first error, and that error.
fn documents(manifest: &Manifest, validates: bool) -> (Vec<Value>, Option<String>) {
    let (name, mut documents) = (&manifest.name, Vec::new());
    for document in go::yaml::documents(&manifest.text) {
        let error = match document {
            Err(e) if e.is_in_separator() => format!("error parsing {name}: {}", e.message),
            Err(e) => format!("error parsing {name}: error converting YAML to JSON: {e}"),
            Ok(document) => match validate(&document.value) {
                Err(e) if validates => format!(
                    "error validating {}: error validating data: {e}; if you choose to ignore these errors, turn validation off with --validate=false",
                    quote(name)
                ),
                _ => {
                    documents.push(document.value);
                    continue;
                }
            },
        };
        return (documents, Some(error));
    }
    (documents, None)
}

/// Checks that a document names its type. The server validates the rest.
///
/// # Errors
/// It isn't an object, or its `apiVersion` or `kind` is missing or malformed.
pub(crate) fn validate(document: &Value) -> Outcome {
    if !document.is_object() {
        return fail("invalid object to validate");
    }
    let problems = ["apiVersion", "kind"].map(|field| match &document[field] {
        Value::Null => Some(format!("{field} not set")),
        Value::String(value) if field == "apiVersion" && value.matches('/').count() > 1 => {
            Some(format!("unexpected GroupVersion string: {value}"))
        }
        Value::String(_) => None,
        _ => Some(format!("{field} isn't string type")),
    });
    Error::collect(problems.into_iter().flatten().map(Error::Message).collect())
}

/// The items of a list, or else the document itself.
pub(crate) fn flatten(document: Value) -> Vec<Value> {
    let kind = text(&document, "kind").strip_suffix("List");
    let Some(kind) = kind.filter(|_| document["items"].is_array()) else {
        return vec![document];
    };
    let mut items = list(&document, "items").to_vec();
    for item in &mut items {
        // The items of a typed list, such as a PodList, need not repeat their type.
        if !kind.is_empty() && item.is_object() && item.get("kind").is_none() {
            item["kind"] = kind.into();
            item["apiVersion"] = document["apiVersion"].clone();
        }
    }
    items
}

/// Checks the part that all kinds share.
///
/// # Errors
/// The object has no kind, or a field of its metadata has the wrong type.
pub(crate) fn check_metadata(object: &Value, source: &str) -> Outcome {
    let mut metadata = json!({"metadata": object["metadata"]});
    // Any built-in kind has the schema of the metadata.
    let shape = resources::CONFIG_MAPS.shape();
    let why = match shape.map(|shape| schema::decode_as(&shape, &mut metadata)) {
        _ if text(object, "kind").is_empty() => format!("Object 'Kind' is missing in '{object}'"),
        Some(Err(e)) => e
            .to_string()
            .replace("field ConfigMap.", "field metadataOnlyObject."),
        _ => return Ok(()),
    };
    fail(format!("unable to decode {}: {why}", quote(source)))
}

async fn item(cx: &Cx, object: Value, source: &str) -> Outcome<Item> {
    check_metadata(&object, source)?;
    let res = mapping::by_kind(cx, &object, source).await?;
    let item = source::resolve_namespace(cx, &res, object, source)?;
    match (source::check_name(&item.name), cx.command) {
        // The server can generate a name, and `apply` has its own message.
        (Ok(()), _) | (_, "create" | "apply") => Ok(item),
        _ if cx.bool("local") => Ok(item),
        (Err(e), "delete") => Err(e.with_source("deleting", source)),
        (Err(e), "replace") => Err(e.with_source("replacing", source)),
        (Err(e), _) => Err(e),
    }
}
