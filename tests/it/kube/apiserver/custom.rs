//! CustomResourceDefinitions and their objects.

use serde_json::json;

use super::rows;
use crate::support::apiserver::{Request, Server, Setup};
use crate::support::side::Side;

const DEFINITIONS: &str = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";

#[test]
fn custom_kinds_get_the_reference_answers() {
    let table = rows::read("custom/objects") + &rows::read("custom/lifecycle");
    super::compare("custom", &Setup::default(), &|server| {
        let mut answers = rows::run(server, &table);
        for prefix in ["/registry/apiextensions.k8s.io/", "/registry/example"] {
            answers.add(format!("keys in {prefix}"), server.keys(prefix));
        }
        answers
    });
}

#[test]
fn other_servers_follow_a_definition() {
    let first = Server::start(Side::Ours, &Setup::default());
    let second = first.another(&Setup::default());
    let definition = json!({"metadata": {"name": "cats.example.com"}, "spec": {
        "group": "example.com", "scope": "Cluster", "names": {"plural": "cats", "kind": "Cat"},
        "versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object"}}}]}});
    let created = first.send(&Request::new("POST", DEFINITIONS, definition.to_string()));
    assert_eq!(created.status, 201);
    let list = Request::new("GET", "/apis/example.com/v1/cats", "");
    second.until(&list, &|got| got.status == 200);
    second.send(&Request::new(
        "DELETE",
        &format!("{DEFINITIONS}/cats.example.com"),
        "",
    ));
    for server in [first, second] {
        server.until(&list, &|got| got.status == 404);
    }
}
