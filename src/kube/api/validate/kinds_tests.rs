//! Runs the cases in `kinds/cases.txt`.

use serde_json::{Value, json};

use crate::object::set_default;
use crate::resources::{Registry, Resource};

/// Manifests and Kubernetes' errors for them. The file describes its own format.
const CASES: &str = include_str!("kinds/cases.txt");

/// What the server makes of a manifest before it checks it.
fn decoded(resource: &Resource, mut object: Value) -> Value {
    resource
        .decode(&mut object)
        .expect("a manifest of that kind");
    resource.apply_defaults(&mut object);
    object
}

fn said(resource: &Resource, object: &Value, old: Option<&Value>) -> Vec<String> {
    let errors = resource.validate(object, old);
    let lines = errors
        .iter()
        .map(|error| error.to_string().replace('\n', "\\n"));
    lines.collect()
}

#[test]
fn manifests_get_the_answers_of_kubernetes() {
    let mut wrong = String::new();
    let mut current: Option<(&Resource, Value)> = None;
    let mut lines = CASES.lines().enumerate().peekable();
    while let Some((number, line)) = lines.next() {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let (word, text) = line.split_once(' ').expect("a kind and a manifest");
        let mut value = go::yaml::parse_one(text).expect(line);
        let mut expected = Vec::new();
        while let Some((_, error)) = lines.next_if(|(_, line)| line.starts_with("  ")) {
            expected.push(error.trim_start().to_string());
        }
        let found = match &current {
            Some((resource, old)) if word == "~" => {
                let new = crate::patch::merge_patch(old, &value);
                said(resource, &decoded(resource, new), Some(old))
            }
            _ => {
                let resource = Registry::builtin().by_name(word).expect(word);
                set_default(&mut value, "metadata.name", json!("x"));
                set_default(&mut value, "metadata.namespace", json!("default"));
                let object = decoded(resource, value);
                let found = said(resource, &object, None);
                current = Some((resource, object));
                found
            }
        };
        if found != expected {
            let number = number + 1;
            wrong += &format!("{number}: {line}\n  now: {found:#?}\n  right: {expected:#?}\n");
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
}
