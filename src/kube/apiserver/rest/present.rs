//! Objects and lists in the form that the client accepts: whole, as tables, or only their metadata.

use std::sync::Arc;

use kube_api::protobuf::encode_list;
use kube_api::resources::Resource;
use serde_json::{Value, json};

use super::{Context, HandlerResult, formatted_response, protobuf_response, view};
use crate::request::{Format, Representation};
use crate::status::Failure;

impl Context {
    /// Responds with a stored object.
    pub fn object(&self, resource: &Resource, code: u16, object: &Value) -> HandlerResult {
        Ok(formatted_response(
            code,
            &self.present(resource, object)?,
            self.accept.format,
        ))
    }

    /// A stored object in the negotiated shape.
    pub fn present(&self, resource: &Resource, object: &Value) -> Result<Value, Failure> {
        let shown = view::to_client(self, resource, object);
        match &self.accept.shape {
            Representation::Plain => Ok(shown),
            Representation::Metadata(version) => Ok(partial_metadata(version, &shown)),
            Representation::MetadataList(_) => Err(mismatch("List", "is not a list", resource, "")),
            Representation::Table(version) => {
                self.table(view::kind(self, resource), version, &[shown], None)
            }
        }
    }

    /// Responds with a list of stored objects.
    pub fn list(
        &self,
        resource: &Resource,
        items: &[Arc<Value>],
        metadata: Value,
    ) -> HandlerResult {
        // Objects that need no conversion aren't copied.
        if self.accept.format == Format::Protobuf
            && self.accept.shape == Representation::Plain
            && resource.stored_version() == resource
            && let Some(list) = encode_list(resource, &metadata, &mut items.iter().map(Arc::as_ref))
        {
            return Ok(protobuf_response(200, list.bytes));
        }
        let shown = items.iter().map(|object| resource.to_served(object));
        let list = |api_version: String, kind: &str, items: Value| {
            let mut list = json!({"kind": format!("{kind}List"), "apiVersion": api_version, "metadata": metadata});
            list["items"] = items;
            list
        };
        let untyped = |mut item: Value| {
            if let Some(fields) = item.as_object_mut() {
                fields.remove("kind");
                fields.remove("apiVersion");
            }
            item
        };
        let value = match &self.accept.shape {
            Representation::Plain => match &resource.custom {
                None => list(
                    resource.api_version(),
                    &resource.kind,
                    shown.map(untyped).collect(),
                ),
                Some(custom) => {
                    let mut list = list(resource.api_version(), "", shown.collect());
                    list["kind"] = custom.list_kind.as_str().into();
                    kube_api::object::set_default(&mut list, "metadata.continue", "".into());
                    list
                }
            },
            Representation::Metadata(_) => return Err(mismatch("", "is a list", resource, "List")),
            Representation::MetadataList(version) => {
                let items = items
                    .iter()
                    .map(|item| partial_metadata(version, item))
                    .collect();
                list(
                    format!("meta.k8s.io/{version}"),
                    "PartialObjectMetadata",
                    items,
                )
            }
            Representation::Table(version) => {
                self.table(resource, version, &Vec::from_iter(shown), Some(metadata))?
            }
        };
        Ok(formatted_response(200, &value, self.accept.format))
    }

    fn table(
        &self,
        kind: &Resource,
        version: &str,
        objects: &[Value],
        list: Option<Value>,
    ) -> Result<Value, Failure> {
        let include = self.query.get("includeObject").unwrap_or("Metadata");
        if !matches!(include, "Metadata" | "Object" | "None") {
            return Err(Failure::bad_request(format!(
                "Unable to convert to Table as requested: includeObject: Invalid value: {}: must be 'Metadata', 'Object', 'None', or empty",
                go::quote(include)
            )));
        }
        Ok(kube_api::table::table(
            &kind.printer,
            objects,
            list,
            include,
            version,
            component::now(),
        ))
    }
}

fn partial_metadata(version: &str, object: &Value) -> Value {
    json!({"kind": "PartialObjectMetadata", "apiVersion": format!("meta.k8s.io/{version}"),
        "metadata": object["metadata"]})
}

/// `wanted` and `found` are `List` or empty.
fn mismatch(wanted: &str, why: &str, resource: &Resource, found: &str) -> Failure {
    let go_type = super::codec::internal_type(resource);
    let message = format!(
        "you requested PartialObjectMetadata{wanted}, but the requested object {why} (*{go_type}{found})"
    );
    Failure::new(406, "NotAcceptable", message)
}
