//! Holds back Pods whose claims are missing, unbound or being deleted, and finds their volumes or
//! has them provisioned. (`pkg/scheduler/framework/plugins/volumebinding`, 1.37.)
//!
//! A Pod goes through [`for_pod`] once, and [`reservations`] for each node. Those of the chosen node
//! go to [`Binder::reserve`]. The Pod is bound after [`Binder::wait`], which needs a task of its own.

use std::sync::Arc;
use std::time::Duration;

use kube_api::object::{self, at, list, strings, text};
use kube_api::quantity::Quantity;
use kube_api::volumes::{
    best_match, check_owner, claim_name, claim_names, is_free_for, is_reserved, is_usable_on,
    reserve, waits_for_pod,
};
use kube_client::{Client, Informer, Node, Pod};
use serde_json::Value;
use tokio::sync::watch;

const UNBOUND: &str = "pod has unbound immediate PersistentVolumeClaims";
/// The annotation that tells a provisioner where to create a claim's volume.
const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";
const NO_PROVISIONER: &str = "kubernetes.io/no-provisioner";
/// How long a Pod keeps its place on a node while its claims are unbound.
const BIND_TIMEOUT: Duration = Duration::from_secs(600);

/// One of a Pod's claims, with its StorageClass.
pub(crate) struct Claim {
    object: Arc<Value>,
    class: Option<Arc<Value>>,
}

/// An object to update, so that a claim gets a volume on a node.
pub(crate) enum Reservation {
    /// An existing volume, which now names the claim.
    Volume(Value),
    /// The claim, which now names the node for its provisioner.
    Claim(Value),
}

/// Why a Pod can't have its volumes on a node.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum VolumeConflict {
    NodeAffinity,
    NoVolume,
    Lost,
    InUse,
}

impl VolumeConflict {
    pub(crate) fn message(self) -> &'static str {
        match self {
            Self::NodeAffinity => "node(s) didn't match PersistentVolume's node affinity",
            Self::NoVolume => "node(s) didn't find available persistent volumes to bind",
            Self::Lost => {
                "node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)"
            }
            Self::InUse => {
                "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod \
                 access mode already in-use by another pod"
            }
        }
    }
}

/// The Pod's claims, or why they make it unschedulable on any node. `claim` looks one up by
/// `namespace/name`, and `class` looks up a StorageClass.
pub(crate) fn for_pod(
    pod: Pod<'_>,
    claim: impl Fn(&str) -> Option<Arc<Value>>,
    class: impl Fn(&str) -> Option<Arc<Value>>,
) -> Result<Vec<Claim>, String> {
    let mut claims = Vec::<Claim>::new();
    for volume in list(pod.json(), "spec.volumes") {
        let Some(name) = claim_name(pod.json(), volume) else {
            continue;
        };
        let (what, is_ephemeral) = (
            format!("persistentvolumeclaim \"{name}\""),
            volume["ephemeral"].is_object(),
        );
        let Some(claim) = claim(&format!("{}/{name}", pod.namespace())) else {
            return Err(match is_ephemeral {
                true => format!("waiting for ephemeral volume controller to create the {what}"),
                false => format!("{what} not found"),
            });
        };
        if text(&claim, "status.phase") == "Lost" {
            let volume = text(&claim, "spec.volumeName");
            return Err(format!(
                "{what} bound to non-existent persistentvolume {volume:?}"
            ));
        }
        if object::is_deleting(&claim) {
            return Err(format!("{what} is being deleted"));
        }
        if is_ephemeral {
            check_owner(pod.json(), &claim)?;
        }
        if !claims.iter().any(|old| object::name(&old.object) == name) {
            claims.push(Claim {
                class: class(text(&claim, "spec.storageClassName")),
                object: claim,
            });
        }
    }
    // The smallest claim chooses its volume first.
    let size =
        |claim: &Claim| Quantity::parse(text(&claim.object, "spec.resources.requests.storage"));
    claims.sort_by_key(|claim| size(claim).map(Quantity::value));
    let is_usable = |Claim { object, class }: &Claim| {
        is_bound(object) || waits_for_pod(object, class.as_deref())
    };
    match claims.iter().all(is_usable) {
        true => Ok(claims),
        false => Err(UNBOUND.to_owned()),
    }
}

/// Whether `other` uses one of these claims that allows only one Pod.
pub(crate) fn is_taken_by(claims: &[Claim], other: Pod<'_>) -> bool {
    claims.iter().any(|Claim { object: claim, .. }| {
        strings(claim, "spec.accessModes").any(|mode| mode == "ReadWriteOncePod")
            && other.namespace() == object::namespace(claim)
            && claim_names(other.json()).any(|name| name == object::name(claim))
    })
}

/// What to update so that each of a Pod's claims gets a volume on the node, or why that can't be.
pub(crate) fn reservations(
    claims: &[Claim],
    volumes: &[Arc<Value>],
    node: Node<'_>,
) -> Result<Vec<Reservation>, VolumeConflict> {
    if claims.is_empty() {
        return Ok(Vec::new());
    }
    let mut free = volumes.to_vec();
    free.retain(|volume| is_reserved(volume) || is_usable_on(volume, node.json()));
    let mut updates = Vec::new();
    for Claim {
        object: claim,
        class,
    } in claims
    {
        if is_bound(claim) {
            let name = text(claim, "spec.volumeName");
            let volume = volumes.iter().find(|volume| object::name(volume) == name);
            if !is_usable_on(volume.ok_or(VolumeConflict::Lost)?, node.json()) {
                return Err(VolumeConflict::NodeAffinity);
            }
            continue;
        }
        let selected = object::annotation(claim, SELECTED_NODE);
        if selected.is_empty()
            && let Some(volume) = best_match(claim, &free)
            && is_usable_on(&volume, node.json())
        {
            free.retain(|other| !Arc::ptr_eq(other, &volume));
            if !is_reserved(&volume) {
                updates.push(Reservation::Volume(reserve(&volume, claim)));
            }
            continue;
        }
        let is_possible = class
            .as_ref()
            .is_some_and(|class| provisions_on(class, node));
        if !is_possible || !["", node.name()].contains(&selected) {
            return Err(VolumeConflict::NoVolume);
        }
        if selected.is_empty() {
            let mut claim = Value::clone(claim);
            object::set_annotation(&mut claim, SELECTED_NODE, node.name());
            updates.push(Reservation::Claim(claim));
        }
    }
    Ok(updates)
}

/// Whether the class has a provisioner, and its `allowedTopologies` include the node.
fn provisions_on(class: &Value, node: Node<'_>) -> bool {
    let has_label = |wanted: &Value| {
        let label = &at(node.json(), "metadata.labels")[text(wanted, "key")];
        list(wanted, "values").contains(label)
    };
    let selects = |term: &Value| {
        let labels = list(term, "matchLabelExpressions");
        !labels.is_empty() && labels.iter().all(has_label)
    };
    let terms = list(class, "allowedTopologies");
    class["provisioner"] != NO_PROVISIONER && (terms.is_empty() || terms.iter().any(selects))
}

/// Whether the volume controller has finished binding the claim.
pub(crate) fn is_bound(claim: &Value) -> bool {
    text(claim, "status.phase") == "Bound"
}

/// Whether the Pods that are waiting may fit after this change of a claim.
pub(crate) fn may_help(old: Option<&Value>, new: Option<&Value>) -> bool {
    let (Some(old), Some(new)) = (old, new) else {
        return true;
    };
    let selected = |claim| object::annotation(claim, SELECTED_NODE);
    is_bound(old) != is_bound(new)
        || text(old, "spec.storageClassName") != text(new, "spec.storageClassName")
        || !["", selected(new)].contains(&selected(old))
}

/// Makes reservations, and waits for the volume controller and provisioners to act on them.
pub(crate) struct Binder {
    client: Client,
    claims: Arc<Informer>,
    volumes: Arc<Informer>,
    changes: watch::Sender<()>,
}

impl Binder {
    /// A binder that watches these informers, which must not have started yet.
    pub(crate) fn new(client: Client, claims: &Arc<Informer>, volumes: &Arc<Informer>) -> Self {
        let changes = watch::Sender::new(());
        for store in [claims, volumes] {
            let changes = changes.clone();
            store.on_change(move |_, _| changes.send_replace(()));
        }
        Self {
            client,
            claims: Arc::clone(claims),
            volumes: Arc::clone(volumes),
            changes,
        }
    }

    /// Writes the reservations. The informers have them afterwards, so the next Pod sees them.
    pub(crate) async fn reserve(&self, reservations: Vec<Reservation>) -> kube_client::Result<()> {
        for reservation in reservations {
            let (store, new) = match reservation {
                Reservation::Volume(volume) => (&self.volumes, volume),
                Reservation::Claim(claim) => (&self.claims, claim),
            };
            store.observe(&self.client.update(&store.resource, &new, "").await?);
        }
        Ok(())
    }

    /// Waits until the claims are bound to volumes that the node can use. An error
    /// is the message of a `FailedScheduling` event.
    pub(crate) async fn wait(&self, claims: &[Claim], node: Node<'_>) -> Result<(), String> {
        let mut changes = self.changes.subscribe();
        let bound = async {
            loop {
                let mut are_bound = true;
                for claim in claims.iter().filter(|claim| !is_bound(&claim.object)) {
                    are_bound &= self.has_volume(&claim.object, node)?;
                }
                if are_bound {
                    return Ok::<(), String>(());
                }
                // The sender lives as long as the binder.
                let _ = changes.changed().await;
            }
        };
        let outcome = tokio::time::timeout(BIND_TIMEOUT, bound).await;
        let outcome = outcome.unwrap_or_else(|_| Err("context deadline exceeded".to_owned()));
        outcome.map_err(|why| {
            format!("running PreBind plugin \"VolumeBinding\": binding volumes: {why}")
        })
    }

    /// Whether the claim is bound by now, or why it won't get a volume on the node.
    fn has_volume(&self, old: &Value, node: Node<'_>) -> Result<bool, String> {
        let (key, name) = (object::key(old), object::name(old));
        let claim = self.claims.get(&key);
        let claim = claim.filter(|claim| object::uid(claim) == object::uid(old));
        let claim = claim.ok_or_else(|| {
            format!("failed to check provisioning pvc: persistentvolumeclaim {key:?} not found")
        })?;
        let volume_name = text(&claim, "spec.volumeName");
        if let Some(volume) = self.volumes.get(volume_name) {
            return match is_usable_on(&volume, node.json()) {
                true => Ok(is_bound(&claim)),
                false => Err(format!(
                    "pv {volume_name:?} node affinity doesn't match node {:?}: no matching NodeSelectorTerms",
                    node.name()
                )),
            };
        }
        let is_owned = |volume: &Arc<Value>| is_reserved(volume) && is_free_for(old, volume);
        // A provisioner removes the annotation to ask for another node.
        let is_expected = !volume_name.is_empty()
            || object::annotation(&claim, SELECTED_NODE) == node.name()
            || self.volumes.all().iter().any(is_owned);
        match is_expected {
            true => Ok(false),
            false => Err(format!("provisioning failed for PVC {name:?}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kube_api::resources::{
        EVENTS, NODES, PERSISTENT_VOLUME_CLAIMS as CLAIMS, PERSISTENT_VOLUMES, PODS,
        STORAGE_CLASSES,
    };
    use kube_testkit::FakeApi;
    use serde_json::json;

    #[test]
    fn a_pod_waits_for_its_claims() {
        let pod = json!({"metadata": {"namespace": "a"}, "spec": {"volumes": [{"name": "v"},
            {"name": "w", "persistentVolumeClaim": {"claimName": "c"}}]}});
        for (claim, expected) in [
            (json!({"status": {"phase": "Bound"}}), None),
            (json!({}), Some(UNBOUND)),
            (json!({"spec": {"storageClassName": "late"}}), None),
            (
                json!({"spec": {"storageClassName": "late", "volumeName": "v"}}),
                Some(UNBOUND),
            ),
            (
                json!({"metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}}),
                Some("persistentvolumeclaim \"c\" is being deleted"),
            ),
            (
                json!({"spec": {"volumeName": "v"}, "status": {"phase": "Lost"}}),
                Some("persistentvolumeclaim \"c\" bound to non-existent persistentvolume \"v\""),
            ),
            (Value::Null, Some("persistentvolumeclaim \"c\" not found")),
        ] {
            let found = |key: &str| {
                assert_eq!(key, "a/c");
                claim.is_object().then(|| Arc::new(claim.clone()))
            };
            let late = Arc::new(json!({"volumeBindingMode": "WaitForFirstConsumer"}));
            let class = |name: &str| (name == "late").then(|| Arc::clone(&late));
            assert_eq!(for_pod(Pod(&pod), found, class).err().as_deref(), expected);
        }
    }

    #[test]
    fn claims_get_volumes_on_the_node() {
        let volume = |name: &str, node: &str, owner: Option<&str>| {
            let term = json!({"matchFields": [{"operator": "In", "values": [node]}]});
            Arc::new(json!({"metadata": {"name": name}, "spec": {
                "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}},
                "claimRef": owner.map(|name| json!({"name": name}))}}))
        };
        let volumes = [
            volume("a1", "a", None),
            volume("b1", "b", None),
            volume("b2", "b", None),
            volume("b3", "b", Some("owner")),
        ];
        let class = |name: &str| match name {
            "anywhere" => json!({"provisioner": "p"}),
            "zoned" => json!({"provisioner": "p", "allowedTopologies": [{},
                {"matchLabelExpressions": [{"key": "zone", "values": ["b", "c"]}]}]}),
            _ => json!({"provisioner": NO_PROVISIONER}),
        };
        let claim = |name: &str| {
            let object = match name.split_once(':') {
                Some(("bound", volume)) => {
                    json!({"spec": {"volumeName": volume}, "status": {"phase": "Bound"}})
                }
                Some((_, node)) => json!({"metadata": {"annotations": {SELECTED_NODE: node}}}),
                None => json!({"metadata": {"name": name}}),
            };
            Claim {
                object: Arc::new(object),
                class: Some(Arc::new(class(name.split(':').next().unwrap()))),
            }
        };
        let describe = |reservation: &Reservation| match reservation {
            Reservation::Volume(volume) => object::name(volume).to_owned(),
            Reservation::Claim(claim) => {
                format!("new:{}", object::annotation(claim, SELECTED_NODE))
            }
        };
        for (claims, node, expected) in [
            ("x", "a", Ok("a1")),
            ("x y", "b", Ok("b1 b2")),
            ("x y", "a", Err(VolumeConflict::NoVolume)),
            ("owner", "b", Ok("")),
            ("owner", "a", Err(VolumeConflict::NoVolume)),
            ("bound:b3", "b", Ok("")),
            ("bound:b3", "a", Err(VolumeConflict::NodeAffinity)),
            ("bound:gone", "a", Err(VolumeConflict::Lost)),
            ("anywhere", "a", Ok("a1")),
            ("x anywhere", "a", Ok("a1 new:a")),
            ("anywhere:a", "a", Ok("")),
            ("anywhere:a", "b", Err(VolumeConflict::NoVolume)),
            ("zoned", "c", Ok("new:c")),
            ("zoned", "d", Err(VolumeConflict::NoVolume)),
        ] {
            let all: Vec<_> = claims.split(' ').map(claim).collect();
            let object = json!({"metadata": {"name": node, "labels": {"zone": node}}});
            let names = reservations(&all, &volumes, Node(&object))
                .map(|updates| Vec::from_iter(updates.iter().map(describe)).join(" "));
            assert_eq!(names, expected.map(String::from), "{claims} on {node}");
        }
    }

    /// The scheduler, a node, and a Pod `user` whose claim `data` is being provisioned.
    async fn provisioning() -> FakeApi {
        let api = FakeApi::default();
        api.create(&NODES, "node", crate::tests::NODE);
        api.create(
            &STORAGE_CLASSES,
            "late",
            "provisioner: p, volumeBindingMode: WaitForFirstConsumer",
        );
        api.create(&CLAIMS, "data", "spec: {storageClassName: late}");
        let volumes = "volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]";
        api.create(
            &PODS,
            "user",
            &format!("spec: {{schedulerName: default-scheduler, {volumes}}}"),
        );
        crate::tests::start(&api, "");
        api.run_until(1.0).await;
        assert_eq!(selected_node(&api), "node");
        api
    }

    fn selected_node(api: &FakeApi) -> String {
        object::annotation(&api.get(&CLAIMS, "data").unwrap(), SELECTED_NODE).to_owned()
    }

    fn has_event(api: &FakeApi, end: &str) -> bool {
        let events = api.list(&EVENTS);
        events
            .iter()
            .any(|event| text(event, "message").ends_with(end))
    }

    #[tokio::test(start_paused = true)]
    async fn a_pod_is_bound_after_provisioning_and_holds_up_no_other() {
        let api = provisioning().await;
        let node_of = |pod| text(&api.get(&PODS, pod).unwrap(), "spec.nodeName").to_owned();
        api.create(&PODS, "other", "spec: {schedulerName: default-scheduler}");
        api.run_until(2.0).await;
        assert_eq!([node_of("user"), node_of("other")], ["", "node"]);

        api.create(&PERSISTENT_VOLUMES, "new", "");
        api.patch(
            &CLAIMS,
            "data",
            "spec: {volumeName: new}, status: {phase: Bound}",
        );
        api.run_until(3.0).await;
        assert_eq!(node_of("user"), "node");
    }

    #[tokio::test(start_paused = true)]
    async fn a_pod_is_scheduled_again_if_provisioning_fails_or_takes_too_long() {
        let api = provisioning().await;
        api.patch(&CLAIMS, "data", "metadata: {annotations: null}");
        api.run_until(599.0).await;
        assert!(has_event(&api, "provisioning failed for PVC \"data\""));
        assert_eq!(selected_node(&api), "node");
        assert!(!has_event(&api, "context deadline exceeded"));
        api.run_until(700.0).await;
        assert!(has_event(&api, "context deadline exceeded"));
    }
}
