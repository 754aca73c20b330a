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
fn unsupported_features_are_named_and_other_servers_follow() {
    let first = Server::start(Side::Ours, &Setup::default());
    let second = first.another(&Setup::default());
    let create = |strategy: &str| {
        let schema = json!({"type": "object", "x-kubernetes-validations": [{"rule": "false"}]});
        let definition = json!({"metadata": {"name": "cats.example.com"}, "spec": {
            "group": "example.com", "scope": "Cluster", "names": {"plural": "cats", "kind": "Cat"},
            "conversion": {"strategy": strategy},
            "versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": schema}}]}});
        rows::describe(
            &first.send(&Request::new("POST", DEFINITIONS, definition.to_string())),
            &[],
        )
    };
    for (strategy, status, text) in [
        ("Webhook", "422", "conversion webhooks are not supported"),
        (
            "None",
            "201",
            "CEL rules (x-kubernetes-validations) are not evaluated",
        ),
    ] {
        let answer = create(strategy);
        assert!(
            answer.starts_with(status) && answer.contains(text),
            "{answer}"
        );
    }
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
