//! An object in a watch cache. Those of the most numerous kinds are kept as JSON text, which takes
//! a tenth of the memory and is what most responses need.

use std::sync::Arc;

use kube_api::object::{self, at, text};
use kube_api::selector::{FieldSelector, LabelSelector};
use serde_json::Value;

/// The field that kubelets select their Pods by.
pub(crate) const NODE_NAME: &str = "spec.nodeName";

#[derive(Clone)]
pub(crate) enum Cached {
    Parsed(Arc<Value>),
    Packed(Arc<Packed>),
}

/// An object of `v1` as text, and what it is usually selected by.
pub(crate) struct Packed {
    kind: &'static str,
    name: Box<str>,
    namespace: Box<str>,
    node: Box<str>,
    labels: Box<str>,
    /// The object without `apiVersion` and `kind`, as in a list.
    pub item: Box<str>,
}

impl Packed {
    /// The whole object.
    pub(crate) fn json(&self) -> String {
        let fields = self.item.strip_prefix('{').unwrap_or(&self.item);
        format!(r#"{{"apiVersion":"v1","kind":"{}",{fields}"#, self.kind)
    }

    fn field(&self, name: &str) -> Option<&str> {
        match name {
            "metadata.name" => Some(&self.name),
            "metadata.namespace" => Some(&self.namespace),
            NODE_NAME => Some(&self.node),
            _ => None,
        }
    }
}

impl Cached {
    /// Packs the object if it is of this kind of `v1`, and can be parsed again.
    pub(crate) fn new(mut value: Value, packed_kind: Option<&'static str>) -> Self {
        let Some(kind) = packed_kind.filter(|kind| {
            value["kind"] == *kind
                && value["apiVersion"] == "v1"
                && value["metadata"].is_object()
                && go::json::depth(&value) <= go::json::MAX_DEPTH
        }) else {
            return Self::Parsed(Arc::new(value));
        };
        object::remove(&mut value, "apiVersion");
        object::remove(&mut value, "kind");
        Self::Packed(Arc::new(Packed {
            kind,
            name: object::name(&value).into(),
            namespace: object::namespace(&value).into(),
            node: text(&value, NODE_NAME).into(),
            labels: go::json::compact(at(&value, "metadata.labels")).into(),
            // A copy wastes less memory than a buffer that is shrunk.
            item: go::json::compact(&value).as_str().into(),
        }))
    }

    /// The object as a tree. A packed one is parsed each time.
    pub(crate) fn value(&self) -> Arc<Value> {
        match self {
            Self::Parsed(value) => Arc::clone(value),
            Self::Packed(packed) => Arc::new(parse(&packed.json())),
        }
    }

    pub(crate) fn name(&self) -> &str {
        match self {
            Self::Parsed(value) => object::name(value),
            Self::Packed(packed) => &packed.name,
        }
    }

    pub(crate) fn namespace(&self) -> &str {
        match self {
            Self::Parsed(value) => object::namespace(value),
            Self::Packed(packed) => &packed.namespace,
        }
    }

    /// A Pod's node; empty if it has none.
    pub(crate) fn node(&self) -> &str {
        match self {
            Self::Parsed(value) => text(value, NODE_NAME),
            Self::Packed(packed) => &packed.node,
        }
    }

    pub(crate) fn matches(&self, labels: &LabelSelector, fields: &FieldSelector) -> bool {
        let packed = match self {
            Self::Packed(packed) => packed,
            Self::Parsed(value) => {
                return labels.matches(at(value, "metadata.labels")) && fields.matches(value);
            }
        };
        let mut needs_value = false;
        for (name, wanted, equal) in &fields.terms {
            match packed.field(name) {
                Some(found) if (found == wanted) != *equal => return false,
                Some(_) => {}
                None => needs_value = true,
            }
        }
        (labels.is_everything() || labels.matches(&parse(&packed.labels)))
            && (!needs_value || fields.matches(&self.value()))
    }
}

fn parse(text: &str) -> Value {
    // The text was written here, from a value that isn't too deep for the parser.
    serde_json::from_slice(text.as_bytes()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn pod() -> Value {
        json!({"apiVersion": "v1", "kind": "Pod", "spec": {"nodeName": "n"},
            "metadata": {"name": "p", "namespace": "ns", "labels": {"a": "b"},
                "annotations": {"text": "<\"\u{2028}\n>"}},
            "status": {"phase": "Running"}})
    }

    #[test]
    fn only_what_comes_back_unchanged_is_packed() {
        let mut deep = pod();
        deep["status"] = (0..200).fold(json!(1), |inner, _| json!([inner]));
        let mut other = pod();
        other["kind"] = "Secret".into();
        for (value, is_packed) in [(pod(), true), (deep, false), (other, false)] {
            let cached = Cached::new(value.clone(), Some("Pod"));
            assert_eq!(matches!(cached, Cached::Packed(_)), is_packed);
            assert_eq!(*cached.value(), value);
        }
    }

    #[test]
    fn both_forms_are_selected_alike() {
        for (labels, fields, is_selected) in [
            ("", "", true),
            ("a=b", "spec.nodeName=n,metadata.name=p", true),
            ("!a", "", false),
            ("", "spec.nodeName=", false),
            ("", "metadata.namespace!=ns", false),
            ("", "spec.nodeName!=m,status.phase=Running", true),
            ("", "spec.nodeName=n,status.phase=Failed", false),
        ] {
            let selectors = (LabelSelector::parse(labels), FieldSelector::parse(fields));
            let selectors = (selectors.0.unwrap(), selectors.1.unwrap());
            for kind in [None, Some("Pod")] {
                let found = Cached::new(pod(), kind).matches(&selectors.0, &selectors.1);
                assert_eq!(found, is_selected, "{labels} {fields} {kind:?}");
            }
        }
    }
}
