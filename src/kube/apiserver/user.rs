//! The identity behind a request.

use std::collections::BTreeMap;

use kube_api::object::{entries, set_nonempty, strings, text};
use serde_json::{Value, json};

/// An authenticated (or anonymous) user.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct User {
    /// E.g. `kubernetes-admin`, `system:serviceaccount:default:default`.
    pub name: String,
    /// Its unique id; empty for most.
    pub uid: String,
    /// E.g. `system:masters`, `system:authenticated`.
    pub groups: Vec<String>,
    /// Further claims.
    pub extra: BTreeMap<String, Vec<String>>,
}

impl User {
    /// The anonymous user.
    pub(crate) fn anonymous() -> User {
        User {
            name: "system:anonymous".to_string(),
            groups: vec!["system:unauthenticated".to_string()],
            ..User::default()
        }
    }

    /// Reads a `UserInfo` or the spec of an access review, whose user is in the field `name`.
    pub(crate) fn from_value(value: &Value, name: &str) -> User {
        let extra = entries(value, "extra").map(|(key, values)| {
            let values = values
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(Value::as_str);
            (key.clone(), values.map(str::to_owned).collect())
        });
        User {
            name: text(value, name).to_owned(),
            uid: text(value, "uid").to_owned(),
            groups: strings(value, "groups").map(str::to_owned).collect(),
            extra: extra.collect(),
        }
    }

    pub(crate) fn in_group(&self, group: &str) -> bool {
        self.groups.iter().any(|own| own == group)
    }

    /// The node's name, if this is a kubelet.
    pub(crate) fn node(&self) -> Option<&str> {
        self.name
            .strip_prefix("system:node:")
            .filter(|_| self.in_group("system:nodes"))
    }

    /// The namespace and name, if this is a service account.
    pub(crate) fn service_account(&self) -> Option<(&str, &str)> {
        self.name
            .strip_prefix("system:serviceaccount:")?
            .split_once(':')
    }

    /// Adds `system:authenticated`, or `system:unauthenticated` for the anonymous user.
    pub(crate) fn with_implied_group(mut self) -> User {
        let group = match self.name.as_str() {
            "system:anonymous" => "system:unauthenticated",
            _ => "system:authenticated",
        };
        if !self.in_group(group) && !self.in_group("system:unauthenticated") {
            self.groups.push(group.to_owned());
        }
        self
    }

    /// As `status.userInfo` of reviews shows it.
    pub(crate) fn to_value(&self) -> Value {
        let mut value = json!({"username": self.name, "groups": self.groups});
        set_nonempty(&mut value, "uid", json!(self.uid));
        set_nonempty(&mut value, "extra", json!(self.extra));
        value
    }
}

/// The groups of the service accounts in a namespace.
pub(crate) fn service_account_groups(namespace: &str) -> Vec<String> {
    vec![
        "system:serviceaccounts".to_owned(),
        format!("system:serviceaccounts:{namespace}"),
    ]
}
