//! What label selectors select, including what doesn't exist yet.

use std::collections::BTreeSet;

use kube_api::object::{at, label, list, name, namespace, strings, text};
use kube_api::selector::LabelSelector;
use serde_json::{Value, json};

use super::{Related, pod_of};

const NAME_LABEL: &str = "kubernetes.io/metadata.name";

fn selects(selector: &Value, object: &Value) -> bool {
    LabelSelector::from_object(selector).matches(at(object, "metadata.labels"))
}

/// The workloads in the namespace of `object` whose next Pod passes the test.
fn workloads(object: &Value, related: &Related, test: impl Fn(&Value) -> bool) -> Vec<String> {
    let all = ["deploy", "sts", "ds"]
        .into_iter()
        .flat_map(|kind| related.beside(object, kind));
    all.filter(|one| test(&pod_of(one)))
        .map(|one| format!("{}/{}", text(one, "kind").to_lowercase(), name(one)))
        .collect()
}

/// Whether an affinity term or a spread constraint of `pod` is about `other`.
fn is_about(term: &Value, key: &str, pod: &Value, other: &Value) -> bool {
    let own = |field| strings(term, field).filter(|key| !label(pod, key).is_empty());
    term["topologyKey"] == key
        && selects(&term["labelSelector"], other)
        && own("matchLabelKeys").all(|key| label(pod, key) == label(other, key))
        && own("mismatchLabelKeys").all(|key| label(pod, key) != label(other, key))
}

pub(super) fn affinity(pod: &Value, kind: &str, key: &str, related: &Related) -> Vec<String> {
    let home = related
        .all("ns")
        .iter()
        .find(|one| name(one) == namespace(pod));
    let covers_home = |term: &&Value| {
        let (names, selector) = (list(term, "namespaces"), &term["namespaceSelector"]);
        (names.is_empty() && selector.is_null())
            || names.iter().any(|one| one == namespace(pod))
            || home.is_some_and(|home| selects(selector, home))
    };
    let spans_revisions =
        |term: &&Value| strings(term, "matchLabelKeys").all(|key| key != "pod-template-hash");
    let path = format!("spec.affinity.{kind}.requiredDuringSchedulingIgnoredDuringExecution");
    workloads(pod, related, |other| {
        let mut terms = list(pod, &path)
            .iter()
            .filter(covers_home)
            .filter(spans_revisions);
        terms.any(|term| is_about(term, key, pod, other))
    })
}

pub(super) fn spread(pod: &Value, key: &str, related: &Related) -> Vec<String> {
    workloads(pod, related, |other| {
        list(pod, "spec.topologySpreadConstraints")
            .iter()
            .any(|one| {
                let is_per_revision =
                    strings(one, "matchLabelKeys").any(|key| key == "pod-template-hash");
                one["whenUnsatisfiable"] == "DoNotSchedule"
                    && one["maxSkew"] == 1
                    && is_about(one, key, pod, other)
                    && (!is_per_revision || pod == other)
            })
    })
}

pub(super) fn selected(object: &Value, related: &Related) -> Vec<String> {
    let selector = at(object, "spec.selector");
    if object["kind"] != "Service" {
        return workloads(object, related, |pod| selects(selector, pod));
    }
    let selector = LabelSelector::from_map(selector);
    let mut found = workloads(object, related, |pod| {
        selector.matches(at(pod, "metadata.labels"))
    });
    let by_hand = related.beside(object, "endpointslices").filter(|slice| {
        let manager = label(slice, "endpointslice.kubernetes.io/managed-by");
        label(slice, "kubernetes.io/service-name") == name(object)
            && manager != "endpointslice-controller.k8s.io"
    });
    found.extend(by_hand.map(|slice| format!("the hand-written EndpointSlice {}", name(slice))));
    found
}

/// A future namespace has no label but its name, which may be one that the selector mentions.
pub(super) fn route_namespaces<'a>(
    gateway: &'a Value,
    listener: &str,
    related: &'a Related,
) -> Option<Vec<&'a str>> {
    let listener = list(gateway, "spec.listeners")
        .iter()
        .find(|one| one["name"] == listener)?;
    let selector = match text(listener, "allowedRoutes.namespaces.from") {
        "All" => return Some(vec!["all namespaces"]),
        "Selector" => at(listener, "allowedRoutes.namespaces.selector"),
        _ => return Some(vec![namespace(gateway)]),
    };
    let existing = related.all("ns");
    let mentioned = list(selector, "matchExpressions")
        .iter()
        .filter(|one| one["key"] == NAME_LABEL);
    let future = mentioned
        .flat_map(|one| strings(one, "values"))
        .chain(selector["matchLabels"][NAME_LABEL].as_str())
        .chain(["any new namespace"])
        .filter(|new| existing.iter().all(|one| name(one) != *new))
        .filter(|new| {
            selects(
                selector,
                &json!({"metadata": {"labels": {NAME_LABEL: new}}}),
            )
        });
    let present = existing
        .iter()
        .filter(|one| selects(selector, one))
        .map(name);
    Some(present.chain(BTreeSet::from_iter(future)).collect())
}
