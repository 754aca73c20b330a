//! A Pod's affinity to other Pods, in parsed form.

use kube_api::object::{self, at, int, list, strings, text};
use kube_api::selector::LabelSelector;
use kube_client::Informer;
use serde_json::Value;

use super::PodInfo;

/// A `PodAffinityTerm`.
pub(crate) struct Term {
    selector: LabelSelector,
    namespaces: Vec<String>,
    namespace_selector: Option<LabelSelector>,
    pub topology_key: String,
    /// Negative for preferred anti-affinity, and 0 for required terms.
    pub weight: i64,
}

impl Term {
    fn new(term: &Value, own_namespace: &str, weight: i64) -> Self {
        let mut namespaces = Vec::from_iter(strings(term, "namespaces").map(String::from));
        let namespace_selector = Some(&term["namespaceSelector"]).filter(|found| !found.is_null());
        if namespaces.is_empty() && namespace_selector.is_none() {
            namespaces.push(own_namespace.to_owned());
        }
        Self {
            selector: LabelSelector::from_object(&term["labelSelector"]),
            namespaces,
            namespace_selector: namespace_selector.map(LabelSelector::from_object),
            topology_key: text(term, "topologyKey").to_owned(),
            weight,
        }
    }

    pub(crate) fn matches(&self, pod: &PodInfo, namespaces: &Informer) -> bool {
        let selects = |selector: &LabelSelector| {
            let namespace = namespaces.get(&pod.namespace).unwrap_or_default();
            selector.matches(at(&namespace, "metadata.labels"))
        };
        (self.namespaces.contains(&pod.namespace)
            || self.namespace_selector.as_ref().is_some_and(selects))
            && self.selector.matches(pod.labels())
    }
}

/// A Pod's affinity and anti-affinity to other Pods.
pub(crate) struct Terms {
    pub required: Vec<Term>,
    pub forbidden: Vec<Term>,
    pub preferred: Vec<Term>,
}

impl Terms {
    pub(crate) fn new(pod: &Value) -> Self {
        let (affinity, namespace) = (at(pod, "spec.affinity"), object::namespace(pod));
        let required = |kind: &str| {
            let path = "requiredDuringSchedulingIgnoredDuringExecution";
            let terms = list(&affinity[kind], path).iter();
            terms.map(|term| Term::new(term, namespace, 0)).collect()
        };
        let mut preferred = Vec::new();
        for (kind, sign) in [("podAffinity", 1), ("podAntiAffinity", -1)] {
            let path = "preferredDuringSchedulingIgnoredDuringExecution";
            for item in list(&affinity[kind], path) {
                let weight = sign * int(item, "weight").unwrap_or(0);
                preferred.push(Term::new(&item["podAffinityTerm"], namespace, weight));
            }
        }
        Self {
            required: required("podAffinity"),
            forbidden: required("podAntiAffinity"),
            preferred,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.required.is_empty() && self.forbidden.is_empty() && self.preferred.is_empty()
    }

    pub(crate) fn all_required_match(&self, pod: &PodInfo, namespaces: &Informer) -> bool {
        (self.required.iter()).all(|term| term.matches(pod, namespaces))
    }
}
