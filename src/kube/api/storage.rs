//! Objects as etcd holds them, apart from encryption.

use serde_json::{Map, Value};

use crate::defaults::{self, field, items_mut};
use crate::object::{at, remove, set, set_default};
use crate::protobuf::{self, MAGIC};
use crate::resources::Resource;

/// What `--storage-media-type` chooses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MediaType {
    /// JSON for every kind.
    Json,
    /// Protobuf for most built-in kinds.
    Protobuf,
}

/// The built-in groups that Kubernetes always stores as JSON.
const JSON_GROUPS: [&str; 2] = ["apiextensions.k8s.io", "apiregistration.k8s.io"];

/// The bytes that an object is stored as, without its resource version. What protobuf can't
/// express completely is stored as JSON.
pub fn encode(resource: &Resource, object: &Value, media_type: MediaType) -> Vec<u8> {
    let mut object = object.clone();
    remove(&mut object, "metadata.resourceVersion");
    if media_type == MediaType::Protobuf
        && resource.is_builtin()
        && !JSON_GROUPS.contains(&resource.group.as_str())
        && let Some(encoded) = protobuf::encode(&object).filter(|encoded| encoded.is_complete)
    {
        return encoded.bytes;
    }
    let mut bytes = object.to_string().into_bytes();
    bytes.push(b'\n');
    bytes
}

/// Whether a stored value is in protobuf.
pub fn is_protobuf(stored: &[u8]) -> bool {
    stored.starts_with(MAGIC)
}

/// Reads a stored object in either encoding; `None` if it is neither.
pub fn decode(stored: &[u8]) -> Option<Value> {
    if is_protobuf(stored) {
        let mut object = protobuf::decode(stored, usize::MAX).ok()?;
        if object["kind"] == "StatefulSet" {
            defaults::claim_template_types(&mut object);
        }
        return Some(object);
    }
    let mut object = serde_json::from_slice(stored)
        .ok()
        .filter(Value::is_object)?;
    if object["apiVersion"] == "apiextensions.k8s.io/v1beta1" {
        upgrade_definition(&mut object);
    }
    Some(object)
}

/// Converts a CustomResourceDefinition from `v1beta1`, in which Kubernetes still stores them. That
/// version states once what all versions of the custom kind have in common.
fn upgrade_definition(definition: &mut Value) {
    set(definition, "apiVersion", "apiextensions.k8s.io/v1".into());
    let Some(spec) = field(definition, "spec") else {
        return;
    };
    remove(spec, "version");
    if *at(spec, "preserveUnknownFields") == false {
        remove(spec, "preserveUnknownFields");
    }
    for (old, new) in [
        ("validation", "schema"),
        ("subresources", "subresources"),
        ("additionalPrinterColumns", "additionalPrinterColumns"),
        ("selectableFields", "selectableFields"),
    ] {
        if let Some(shared) = remove(spec, old) {
            items_mut(spec, "versions").for_each(|own| set_default(own, new, shared.clone()));
        }
    }
    let columns = |version| items_mut(version, "additionalPrinterColumns");
    for column in items_mut(spec, "versions").flat_map(columns) {
        if let Some(path) = remove(column, "JSONPath") {
            set(column, "jsonPath", path);
        }
    }
    let mut webhook = Map::new();
    for (old, new) in [
        ("conversion.webhookClientConfig", "clientConfig"),
        (
            "conversion.conversionReviewVersions",
            "conversionReviewVersions",
        ),
    ] {
        webhook.extend(remove(spec, old).map(|value| (new.to_owned(), value)));
    }
    crate::object::set_nonempty(spec, "conversion.webhook", webhook);
}
