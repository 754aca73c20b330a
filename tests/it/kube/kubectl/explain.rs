//! What the server's schemas give to `explain`, beyond the published specification.

use serde_json::Value;

use super::Session;
use crate::support::side::Side;

fn output(session: &Session, line: &str) -> String {
    let (out, err, code) = session.raw(Side::Ours, line, None);
    assert_eq!(code, Some(0), "{line}: {err}");
    out
}

#[test]
fn built_in_fields_have_their_enum_values() {
    let session = Session::start();
    let text = output(&session, "explain pod.spec.volumes.hostPath.type");
    for part in [
        "ENUM:\n    \"\"\n    BlockDevice\n",
        "Possible enum values:\n",
        " - `\"Socket\"` needs a Unix socket",
    ] {
        assert!(text.contains(part), "{text}");
    }
    let document = output(&session, "get --raw /openapi/v2");
    let document: Value = serde_json::from_str(&document).unwrap();
    let table = include_str!("../../../../src/kube/apiserver/rest/enums.txt");
    let names = Vec::from_iter(table.lines().filter(|line| line.starts_with("api")));
    assert!(names.len() > 90, "{names:?}");
    for name in names {
        let (definition, field) = name.rsplit_once('.').unwrap();
        let schema = &document["definitions"][format!("io.k8s.{definition}")]["properties"][field];
        let inner = schema.get("items").or(schema.get("additionalProperties"));
        assert!(inner.unwrap_or(schema)["enum"][1].is_string(), "{name}");
    }
}

/// Returns the number of fields.
fn assert_described(schema: &Value, path: &str) -> usize {
    assert!(schema["description"].is_string(), "{path}");
    let fields = schema.get("items").unwrap_or(schema)["properties"].as_object();
    let count = |(name, field)| 1 + assert_described(field, &format!("{path}.{name}"));
    fields.into_iter().flatten().map(count).sum()
}

#[test]
fn every_field_of_the_gateway_api_is_described() {
    let session = Session::start();
    let manifest = include_str!("../../../../src/node/mirror/addons/gateway-api.yaml");
    std::fs::write(session.dir().join("crds.yaml"), manifest).unwrap();
    // This also shows that each definition fits into the annotation of `apply`.
    output(&session, "apply -f crds.yaml");
    let list: Value = serde_json::from_str(&output(&session, "get crds -o json")).unwrap();
    let mut count = 0;
    for definition in kube_api::object::list(&list, "items") {
        let schema = &definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
        count += assert_described(
            schema,
            kube_api::object::text(definition, "spec.names.kind"),
        );
    }
    assert!(count > 250, "{count}");
}
