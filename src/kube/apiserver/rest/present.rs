//! Objects and lists in the form that the client accepts: whole, as tables, or only their metadata.

use std::convert::Infallible;
use std::iter::once;

use kube_api::protobuf::encode_list;
use kube_api::resources::Resource;
use serde_json::{Value, json};

use super::{
    Body, Context, HandlerResult, formatted_response, json_text_response, protobuf_response, view,
};
use crate::cached::Cached;
use crate::request::{Format, Representation};
use crate::status::Failure;

/// How many objects of a list in JSON are written at a time.
const ITEMS_PER_PART: usize = 32;

impl Context {
    /// Responds with a stored object.
    pub(crate) fn object(&self, resource: &Resource, code: u16, object: &Value) -> HandlerResult {
        Ok(formatted_response(
            code,
            &self.present(resource, object)?,
            self.accept.format,
        ))
    }

    /// A stored object in the negotiated shape.
    pub(crate) fn present(&self, resource: &Resource, object: &Value) -> Result<Value, Failure> {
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

    /// Whether the client gets whole objects, without any conversion.
    pub(crate) fn wants_as_stored(&self, resource: &Resource) -> bool {
        self.accept.shape == Representation::Plain
            && !view::is_scale(self)
            && resource.custom.is_none()
            && resource.stored_version() == resource
    }

    /// Responds with a list of stored objects.
    pub(crate) fn list(
        &self,
        resource: &Resource,
        items: &[Cached],
        metadata: Value,
    ) -> HandlerResult {
        if self.wants_as_stored(resource) {
            if self.accept.format == Format::Json {
                let parts = json_list(resource, items.to_vec(), &metadata);
                if items.len() <= ITEMS_PER_PART {
                    return Ok(json_text_response(200, parts.collect()));
                }
                let body = Body::from_stream(tokio_stream::iter(parts.map(Ok::<_, Infallible>)));
                return Ok(json_text_response(200, String::new()).map(|_| body));
            }
            if self.accept.format == Format::Protobuf
                && let Some(bytes) = protobuf_list(resource, items, &metadata)
            {
                return Ok(protobuf_response(200, bytes));
            }
        }
        let shown = items.iter().map(|item| resource.to_served(&item.value()));
        let list = |api_version: String, kind: &str, items: Value| {
            let mut list = json!({"kind": format!("{kind}List"), "apiVersion": api_version, "metadata": metadata});
            list["items"] = items;
            list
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
                    .map(|item| partial_metadata(version, &item.value()))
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

fn untyped(mut item: Value) -> Value {
    if let Some(fields) = item.as_object_mut() {
        fields.remove("kind");
        fields.remove("apiVersion");
    }
    item
}

/// A list in JSON, in parts that are written on demand. Packed objects aren't parsed.
fn json_list(
    resource: &Resource,
    items: Vec<Cached>,
    metadata: &Value,
) -> impl Iterator<Item = String> + use<> {
    let head = format!(r#"{{"apiVersion":"{}","items":["#, resource.api_version());
    let (kind, metadata) = (&resource.kind, go::json::compact(metadata));
    let tail = format!("],\"kind\":\"{kind}List\",\"metadata\":{metadata}}}\n");
    let parts = (0..items.len()).step_by(ITEMS_PER_PART).map(move |start| {
        let mut text = String::new();
        for (index, item) in (start..).zip(&items[start..]).take(ITEMS_PER_PART) {
            if index > 0 {
                text.push(',');
            }
            match item {
                Cached::Packed(packed) => text += &packed.item,
                Cached::Parsed(value) => text += &go::json::compact(&untyped(Value::clone(value))),
            }
        }
        text
    });
    once(head).chain(parts).chain(once(tail))
}

/// A list in protobuf. Only one object is parsed at a time.
fn protobuf_list(resource: &Resource, items: &[Cached], metadata: &Value) -> Option<Vec<u8>> {
    encode_list(resource, metadata, items.iter().map(Cached::value)).map(|list| list.bytes)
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

#[cfg(test)]
mod tests {
    use kube_api::resources::PODS;

    use super::*;

    #[test]
    fn a_list_is_the_same_if_written_in_parts() {
        let pod =
            |n| json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": format!("<{n}")}});
        let metadata = json!({"resourceVersion": "7"});
        for count in [0, 1, 50] {
            let pods = Vec::from_iter((0..count).map(pod));
            let kinds = [Some("Pod"), None].into_iter().cycle();
            let items = pods.iter().zip(kinds);
            let items = Vec::from_iter(items.map(|(pod, kind)| Cached::new(pod.clone(), kind)));
            let whole = encode_list(&PODS, &metadata, pods.iter()).unwrap();
            assert_eq!(protobuf_list(&PODS, &items, &metadata), Some(whole.bytes));
            let whole = json!({"apiVersion": "v1", "kind": "PodList", "metadata": metadata,
                "items": Vec::from_iter(pods.into_iter().map(untyped))});
            let text = String::from_iter(json_list(&PODS, items, &metadata));
            assert_eq!(text, go::json::compact(&whole) + "\n");
        }
    }
}
