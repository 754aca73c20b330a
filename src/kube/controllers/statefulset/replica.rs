//! The Pod and the claims of one replica.

use kube_api::object::{self, at, flag, list, text};
use kube_api::resources::{PODS, STATEFUL_SETS};
use serde_json::{Value, json};

use crate::history::REVISION_LABEL;
use crate::workload::set_or_omit;
use crate::{owner, template};

const NAME_LABEL: &str = "statefulset.kubernetes.io/pod-name";
const OWNERS: &str = "metadata.ownerReferences";

/// The Pod for an ordinal, from the template in a ControllerRevision.
pub(crate) fn pod(set: &Value, ordinal: i64, revision: &Value) -> Value {
    let template = at(revision, "data.spec.template");
    let mut pod = PODS.with_type_meta(&template::pod(template, set, &STATEFUL_SETS));
    let name = format!("{}-{ordinal}", object::name(set));
    let revision_label = format!("metadata.labels.{REVISION_LABEL}");
    object::set(&mut pod, &revision_label, json!(object::name(revision)));
    object::set(&mut pod, "metadata.name", json!(name));
    object::set(&mut pod, "spec.hostname", json!(name));
    set_or_omit(
        &mut pod,
        "spec.subdomain",
        json!(text(set, "spec.serviceName")),
    );
    label(&mut pod, ordinal);

    let claimed: Vec<_> = list(set, "spec.volumeClaimTemplates")
        .iter()
        .map(object::name)
        .collect();
    let volume = |claim| json!({"name": claim, "persistentVolumeClaim": {"claimName": format!("{claim}-{name}")}});
    let mut others = list(&pod, "spec.volumes").to_vec();
    others.retain(|volume| !claimed.contains(&text(volume, "name")));
    set_or_omit(
        &mut pod,
        "spec.volumes",
        claimed.iter().map(volume).chain(others).collect(),
    );
    pod
}

/// Sets the labels that identify a replica. Returns whether the one with its name was wrong.
pub(crate) fn label(pod: &mut Value, ordinal: i64) -> bool {
    let was_wrong = object::label(pod, NAME_LABEL) != object::name(pod);
    pod["metadata"]["labels"][NAME_LABEL] = json!(object::name(pod));
    pod["metadata"]["labels"]["apps.kubernetes.io/pod-index"] = json!(ordinal.to_string());
    was_wrong
}

/// The claims that a Pod should have.
pub(crate) fn claims(set: &Value, pod: &Value) -> Vec<Value> {
    let mut claims = list(set, "spec.volumeClaimTemplates").to_vec();
    for claim in &mut claims {
        claim["metadata"]["name"] = json!(format!("{}-{}", object::name(claim), object::name(pod)));
        object::copy(set, claim, "metadata.namespace");
        for (key, value) in object::map(set, "spec.selector.matchLabels")
            .into_iter()
            .flatten()
        {
            claim["metadata"]["labels"][key] = value.clone();
        }
    }
    claims
}

/// Whether a claim belongs to an earlier object with the kind and name of `owner`.
pub(crate) fn has_stale_owner(claim: &Value, owner: &Value) -> bool {
    list(claim, OWNERS).iter().any(|other| {
        other["kind"] == owner["kind"]
            && other["name"] == object::name(owner)
            && other["uid"] != object::uid(owner)
    })
}

/// The claim with the owner whose deletion should delete it too; `None` if nothing changes.
/// `stays` is false for a Pod that is being scaled away.
pub(crate) fn with_retention(
    set: &Value,
    pod: &Value,
    stays: bool,
    claim: &Value,
) -> Option<Value> {
    if has_stale_owner(claim, set) || has_stale_owner(claim, pod) {
        return None;
    }
    let policy = at(set, "spec.persistentVolumeClaimRetentionPolicy");
    let mut owners = list(claim, OWNERS).to_vec();
    owners.retain(|other| other["uid"] != object::uid(set) && other["uid"] != object::uid(pod));
    if !owners.iter().any(|other| flag(other, "controller")) {
        if !stays && policy["whenScaled"] == "Delete" {
            owners.push(owner(pod, &PODS));
        } else if policy["whenDeleted"] == "Delete" {
            owners.push(owner(set, &STATEFUL_SETS));
        }
    }
    (owners != list(claim, OWNERS)).then(|| {
        let mut claim = claim.clone();
        set_or_omit(&mut claim, OWNERS, json!(owners));
        claim
    })
}
