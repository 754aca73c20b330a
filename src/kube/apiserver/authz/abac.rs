//! Attribute-based access control: one JSON policy per line of `--authorization-policy-file`.

use kube_api::object::{flag, text};
use serde_json::{Value, json};

use super::{Attributes, Decision};
use crate::config_file;
use crate::user::User;

const VERSION: &str = "abac.authorization.kubernetes.io/v1beta1";

/// The specs of a policy file.
pub(crate) struct Policies(Vec<Value>);

impl Policies {
    pub(crate) fn load(path: &str) -> Result<Self, String> {
        let mut specs = Vec::new();
        for (index, line) in config_file::read(path)?.lines().enumerate() {
            let fail = |why: String| {
                format!(
                    "error reading policy file {path}, line {}: {line}: {why}",
                    index + 1
                )
            };
            match config_file::parse(line).map_err(fail)? {
                Value::Null => {}
                policy if policy["apiVersion"] == VERSION && policy["kind"] == "Policy" => {
                    specs.push(policy["spec"].clone())
                }
                _ => {
                    return Err(fail(format!(
                        "only the kind Policy of {VERSION} is supported"
                    )));
                }
            }
        }
        Ok(Self(specs))
    }

    fn for_user<'a>(&'a self, user: &'a User) -> impl Iterator<Item = &'a Value> {
        self.0
            .iter()
            .filter(|spec| match (text(spec, "user"), text(spec, "group")) {
                ("*", _) | (_, "*") => user.in_group("system:authenticated"),
                ("", "") => false,
                (name, group) => {
                    (name.is_empty() || name == user.name)
                        && (group.is_empty() || user.in_group(group))
                }
            })
    }

    pub(crate) fn authorize(&self, user: &User, wanted: &Attributes) -> Decision {
        let mut specs = self
            .for_user(user)
            .filter(|spec| wanted.is_read() || !flag(spec, "readonly"));
        let allowed = specs.any(|spec| match wanted.resource.as_str() {
            "" => super::path_covers(text(spec, "nonResourcePath"), &wanted.path),
            resource => {
                covers(spec, "namespace", &wanted.namespace)
                    && covers(spec, "resource", resource)
                    && covers(spec, "apiGroup", &wanted.group)
            }
        });
        if allowed {
            Decision::allow()
        } else {
            Decision::no_opinion("No policy matched.")
        }
    }

    /// The user's policies in a namespace, as RBAC rules.
    pub(crate) fn rules(&self, user: &User, namespace: &str) -> Vec<Value> {
        let mut rules = Vec::new();
        for spec in self
            .for_user(user)
            .filter(|spec| covers(spec, "namespace", namespace))
        {
            let verbs: &[&str] = if flag(spec, "readonly") {
                &["get", "list", "watch"]
            } else {
                &["*"]
            };
            let (resource, path) = (text(spec, "resource"), text(spec, "nonResourcePath"));
            if !resource.is_empty() {
                rules.push(json!({"verbs": verbs, "apiGroups": [text(spec, "apiGroup")], "resources": [resource]}));
            }
            if !path.is_empty() {
                rules.push(json!({"verbs": verbs, "nonResourceURLs": [path]}));
            }
        }
        rules
    }
}

fn covers(spec: &Value, field: &str, value: &str) -> bool {
    ["*", value].contains(&text(spec, field))
}
