use serde_json::{Value, json};

use super::{ProtobufError, decode, describes, encode, encode_list, watch_frame};
use crate::resources::{self, Registry, Resource};
use crate::schema::Type;
use crate::storage::{self, MediaType};

fn field(number: u8, content: &[u8]) -> Vec<u8> {
    let mut out = match number << 3 | 2 {
        tag if number < 16 => vec![tag],
        tag => vec![tag | 0x80, number >> 4],
    };
    match content.len() {
        length @ ..0x80 => out.push(length as u8),
        length => out.extend([length as u8 | 0x80, (length >> 7) as u8]),
    }
    [&out, content].concat()
}

fn enveloped(api_version: &str, kind: &str, raw: &[u8]) -> Vec<u8> {
    let kind = [field(1, api_version.as_bytes()), field(2, kind.as_bytes())].concat();
    [b"k8s\0".to_vec(), field(1, &kind), field(2, raw)].concat()
}

fn round_trip(object: &Value) -> Value {
    let encoded = encode(object).expect("a described kind");
    assert!(encoded.is_complete, "{}", object["kind"]);
    decode(&encoded.bytes, usize::MAX).expect("decodes")
}

/// A value with every field of its schema: all zero, or all at the edge of their types.
fn filled(name: &str, kind: &Type, zero: bool) -> Value {
    let pick = |empty: Value, full: Value| if zero { empty } else { full };
    match kind {
        Type::Any if matches!(name, "data" | "fieldsV1" | "default" | "example" | "enum") => {
            pick(json!({}), json!({"f:a": {".": {}}, "<&>": [null, 1.5]}))
        }
        // The other ones are structs without fields, or schemas within schemas.
        Type::Any => json!({}),
        Type::Text => pick(json!(""), json!(format!("{name} \0é"))),
        Type::Bytes => pick(json!(""), json!("AP8K")),
        Type::Integer(32) => pick(json!(0), json!(i32::MIN)),
        Type::Integer(_) => pick(json!(0), json!(i64::MAX)),
        Type::Boolean => json!(!zero),
        Type::Number => pick(json!(0), json!(-0.25)),
        Type::IntOrString => pick(json!(0), json!("25%")),
        Type::Quantity => pick(json!("0"), json!("1500m")),
        Type::Time if crate::time::has_microseconds(name) => pick(
            json!("1970-01-01T00:00:00.000000Z"),
            json!("1969-12-31T23:59:58.000001Z"),
        ),
        Type::Time => pick(json!("1970-01-01T00:00:00Z"), json!("9999-01-02T03:04:05Z")),
        Type::List(item) => json!([filled(name, item, zero), filled(name, item, zero)]),
        Type::Map(item) => json!({"": filled(name, item, zero), "k": filled(name, item, zero)}),
        Type::Struct(shape) => {
            let is_object = shape.fields.contains_key("metadata");
            let fields = (shape.fields.iter())
                .filter(|(name, _)| !(is_object && matches!(name.as_str(), "apiVersion" | "kind")));
            fields
                .map(|(name, kind)| (name.clone(), filled(name, kind, zero)))
                .collect()
        }
    }
}

fn example(resource: &Resource, zero: bool) -> Value {
    let shape = Type::Struct(resource.shape().expect("a schema"));
    resource.with_type_meta(&filled("", &shape, zero))
}

/// The path and the values of the first difference.
fn difference(path: &str, left: &Value, right: &Value) -> Option<String> {
    let below = |step: &str, left, right| difference(&format!("{path}.{step}"), left, right);
    let inner = match (left, right) {
        _ if left == right => return None,
        (Value::Object(one), Value::Object(other)) => {
            (one.keys().chain(other.keys())).find_map(|key| below(key, &left[key], &right[key]))
        }
        (Value::Array(one), Value::Array(other)) => {
            (one.iter().zip(other)).find_map(|(left, right)| below("[]", left, right))
        }
        _ => None,
    };
    inner.or_else(|| Some(format!("{path}: {left} became {right}")))
}

#[test]
fn every_field_of_every_kind_survives() {
    let kinds = Registry::builtin().iter().map(AsRef::as_ref);
    let mut lost = Vec::new();
    for resource in kinds.chain([&*resources::SCALES, &*resources::TOKEN_REQUESTS]) {
        assert!(describes(resource), "{resource:?}");
        let full = example(resource, false);
        lost.extend(difference(&resource.kind, &full, &round_trip(&full)));
    }
    assert_eq!(lost, [""; 0]);
}

#[test]
fn stored_objects_keep_their_zero_values_and_gain_none() {
    let mut lost = Vec::new();
    for resource in Registry::builtin().iter().filter(|kind| kind.is_stored()) {
        let resource = resource.stored_version();
        let empty = resource.with_type_meta(&json!({}));
        for mut object in [example(resource, true), example(resource, false), empty] {
            resource.apply_defaults(&mut object);
            // In invalid objects, defaults can be zero values, which Go leaves out too.
            crate::defaults::normalize(&resource.shape().expect("a schema"), &mut object);
            crate::object::remove(&mut object, "metadata.resourceVersion");
            let stored = storage::encode(resource, &object, MediaType::Protobuf);
            let is_json = resource.group.starts_with("api");
            assert_eq!(storage::is_protobuf(&stored), !is_json, "{resource:?}");
            let read = storage::decode(&stored).expect("decodes");
            lost.extend(difference(&resource.kind, &object, &read));
        }
    }
    assert_eq!(lost, [""; 0]);
}

#[test]
fn schemas_nest_in_every_way() {
    let text = json!({"type": "string", "enum": ["a", null, 1], "default": ""});
    let schema = json!({"type": "object", "properties": {
        "closed": {"additionalProperties": false, "maximum": 0, "minimum": -1.5},
        "open": {"additionalProperties": true, "x-kubernetes-preserve-unknown-fields": false},
        "map": {"additionalProperties": text, "dependencies": {"a": ["b"], "c": text}},
        "list": {"items": {"items": {}}, "not": {"anyOf": [text, {}]}},
        "tuple": {"items": [text, text]},
    }});
    let definition = json!({"spec": {"versions": [{"schema": {"openAPIV3Schema": schema}}]}});
    let read = round_trip(&resources::CUSTOM_RESOURCE_DEFINITIONS.with_type_meta(&definition));
    let read = &read["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
    assert_eq!(*read, schema);
}

#[test]
fn what_protobuf_cannot_express_is_stored_as_json() {
    for fields in [
        json!({"unknown": 1}),
        json!({"spec": {"kind": "x", "replicas": 1, "unknown": 1}}),
        json!({"spec": {"replicas": 1_i64 << 31}}),
        json!({"spec": {"replicas": "1"}}),
        json!({"spec": []}),
        json!({"metadata": {"creationTimestamp": "today"}}),
        json!({"metadata": {"labels": ["a"]}}),
        json!({"kind": "Unknown"}),
    ] {
        let mut object = resources::DEPLOYMENTS.with_type_meta(&json!({}));
        json_patch::merge(&mut object, &fields);
        let stored = storage::encode(&resources::DEPLOYMENTS, &object, MediaType::Protobuf);
        assert_eq!(stored, format!("{object}\n").as_bytes());
    }
    let custom = Resource::custom("networking.k8s.io/v1", "IPBlock", "blocks", json!({}));
    assert!(!describes(&custom));
}

#[test]
fn lists_and_events_have_their_own_framing() {
    let items = [json!({"data": {"k": "v".repeat(20_000)}}), json!({})];
    let metadata = json!({"continue": "x", "remainingItemCount": 0});
    let list =
        json!({"apiVersion": "v1", "kind": "ConfigMapList", "metadata": metadata, "items": items});
    let direct = encode_list(&resources::CONFIG_MAPS, &metadata, &mut items.iter());
    let direct = direct.expect("a list").bytes;
    assert_eq!(direct, encode(&list).expect("a list").bytes);
    let read = decode(&direct, 100).expect("decodes");
    assert_eq!(read["metadata"], metadata);
    assert_eq!(read["items"][0]["data"], items[0]["data"]);
    assert_eq!(
        watch_frame("ADDED", b"k8s\0"),
        b"\0\0\0\x0f\x0a\x05ADDED\x12\x06\x0a\x04k8s\0"
    );
}

#[test]
fn other_writers_may_pack_lists_and_skip_zeros() {
    let security = [field(4, &[1, 2]), field(15, b"unknown")].concat();
    let bytes = enveloped("v1", "Pod", &field(2, &field(14, &security)));
    assert_eq!(
        decode(&bytes, 100).expect("decodes")["spec"],
        json!({"containers": null, "securityContext": {"supplementalGroups": [1, 2]}})
    );
}

#[test]
fn broken_messages_are_refused() {
    let map = |metadata: &[u8]| enveloped("v1", "ConfigMap", &field(1, metadata));
    let owner = |raw: &[u8]| map(&field(17, &field(7, &field(1, raw))));
    let deep = (0..300).fold(Vec::new(), |inner, _| field(28, &inner));
    let deep = field(2, &field(7, &field(4, &field(1, &deep))));
    let definition = enveloped("apiextensions.k8s.io/v1", "CustomResourceDefinition", &deep);
    let far = b"\x08\xff\xff\xff\xff\xff\xff\xff\xff\x7f";
    for (bytes, error) in [
        (b"{}".to_vec(), ProtobufError::Prefix),
        (map(b"\x0a\x02a"), ProtobufError::Malformed),
        (map(b"\x08\x01"), ProtobufError::Malformed),
        (enveloped("a.io/v1", "Pod", b""), ProtobufError::UnknownKind),
        (map(&field(8, far)), ProtobufError::Time),
        (owner(b"{"), ProtobufError::Json),
        (map(&field(14, b"").repeat(1000)), ProtobufError::TooLarge),
        (definition, ProtobufError::TooDeep),
    ] {
        assert_eq!(decode(&bytes, 1000), Err(error));
    }
    let valid = encode(&example(&resources::SERVICES, false)).expect("a Service");
    for index in 0..valid.bytes.len() {
        let mut damaged = valid.bytes.clone();
        damaged[index] ^= 0x85;
        // It must not panic.
        let _ = decode(&damaged, 1000);
    }
}
