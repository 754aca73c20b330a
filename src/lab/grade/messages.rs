//! Messages that several probes share.

use kube_api::resources::Registry;

use crate::verdict::Outcome;

/// The failure for an object that should exist.
pub(crate) fn missing(location: impl Into<String>, kind: &str, name: &str) -> Outcome {
    let article = match kind.starts_with(['A', 'E', 'I', 'O']) {
        true => "an",
        false => "a",
    };
    let expected = format!("{article} {kind} named {name}");
    Outcome::failed(location, format!("the {kind} does not exist"), expected)
}

/// Names the object that an etcd key stores, as in `the Deployment web`. Other keys stay as they
/// are.
pub(crate) fn stored_at(key: &str) -> String {
    let described = Registry::builtin().iter().find_map(|resource| {
        let rest = key.strip_prefix(&resource.key_prefix(""))?;
        let kind = &resource.kind;
        match (&Vec::from_iter(rest.split('/'))[..], resource.namespaced) {
            ([.., ""], _) => None,
            ([name], false) | (["default", name], true) => Some(format!("the {kind} {name}")),
            ([namespace, name], true) => {
                Some(format!("the {kind} {name} in namespace {namespace}"))
            }
            _ => None,
        }
    });
    described.unwrap_or_else(|| key.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_named_after_their_objects() {
        for (key, words) in [
            ("/registry/deployments/default/a", "the Deployment a"),
            ("/registry/pods/b/a", "the Pod a in namespace b"),
            ("/registry/minions/a", "the Node a"),
            ("/registry/pods/b/", "/registry/pods/b/"),
            ("/shop/a", "/shop/a"),
        ] {
            assert_eq!(stored_at(key), words);
        }
    }
}
