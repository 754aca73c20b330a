//! Binds claims to PersistentVolumes (`pkg/controller/volume/persistentvolume`, 1.32). There is no
//! dynamic provisioning.

use std::collections::HashSet;
use std::sync::Arc;

use kube_api::object::{self, at, set, text};
use kube_api::resources;
use kube_api::volumes::{best, is_free_for, is_reserved, mismatch, reserve, waits_for_pod};
use kube_client::{Queue, Result, work};
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::Shared;

/// A single queue key, because a freed volume could match any claim.
const ALL: &str = "all";

const NO_VOLUMES: &str =
    "no persistent volumes available for this claim and no storage class is set";
const NO_CONSUMER: &str = "waiting for first consumer to be created before binding";

/// Starts the controller.
pub fn start(shared: &Arc<Shared>) {
    let queue = Queue::new();
    for kind in [
        &resources::PERSISTENT_VOLUMES,
        &resources::PERSISTENT_VOLUME_CLAIMS,
        &resources::STORAGE_CLASSES,
    ] {
        let wake = Arc::clone(&queue);
        shared.store(kind).on_change(move |_, _| wake.add(ALL));
    }
    let (shared, told) = (Arc::clone(shared), Arc::new(Told::default()));
    work("persistentvolume", &queue, 1, move |_| {
        let (shared, told) = (Arc::clone(&shared), Arc::clone(&told));
        async move { sync(&shared, &told).await }
    });
}

/// The events already recorded for pending claims, by UID and message.
type Told = Mutex<HashSet<(String, String)>>;

async fn sync(shared: &Shared, told: &Told) -> Result<()> {
    let (volumes, claims) = (
        shared.store(&resources::PERSISTENT_VOLUMES),
        shared.store(&resources::PERSISTENT_VOLUME_CLAIMS),
    );
    volumes.synced().await;
    claims.synced().await;
    shared.store(&resources::STORAGE_CLASSES).synced().await;
    let mut refused = Ok(());
    let all = claims.all();
    let lives = |uid: &str| all.iter().any(|claim| object::uid(claim) == uid);
    told.lock().retain(|(uid, _)| lives(uid));
    for claim in &all {
        if text(claim, "status.phase") == "Bound" || object::deleting(claim) {
            continue;
        }
        let classes = shared.store(&resources::STORAGE_CLASSES);
        let class = classes.get(text(claim, "spec.storageClassName"));
        let volume = best(claim, &volumes.all());
        // The scheduler reserves a volume for such a claim.
        if waits_for_pod(claim, class.as_deref()) && !volume.as_deref().is_some_and(is_reserved) {
            tell(shared, told, claim, "WaitForFirstConsumer", NO_CONSUMER);
            continue;
        }
        match volume {
            // One failure must not hold up the other claims.
            Some(volume) => refused = refused.and(bind(shared, &volume, claim).await),
            None => {
                let named = volumes.get(text(claim, "spec.volumeName"));
                if let Some((reason, message)) =
                    why_pending(claim, named.as_deref(), class.as_deref())
                {
                    tell(shared, told, claim, reason, &message);
                }
            }
        }
    }
    for volume in volumes.all() {
        let phase = phase(&volume, |key| claims.get(key));
        if text(&volume, "status.phase") != phase {
            let mut new = (*volume).clone();
            set(&mut new, "status.phase", json!(phase));
            match shared
                .client
                .update(&volumes.resource, &new, "status")
                .await
            {
                Ok(written) => volumes.observe(&written),
                Err(error) => refused = refused.and(Err(error)),
            }
        }
    }
    refused
}

/// The event for a claim that no volume fits, given the volume and the class that it names.
fn why_pending(
    claim: &Value,
    volume: Option<&Value>,
    class: Option<&Value>,
) -> Option<(&'static str, String)> {
    let name = text(claim, "spec.volumeName");
    if !name.is_empty() {
        if !is_free_for(claim, volume?) {
            let message = format!("volume {name:?} already bound to a different claim.");
            return Some(("FailedBinding", message));
        }
        let why = mismatch(claim, volume?)?;
        let message = format!("Cannot bind to requested volume {name:?}: {why}");
        return Some(("VolumeMismatch", message));
    }
    let provisioner = class.map(|class| text(class, "provisioner"));
    let message = match (text(claim, "spec.storageClassName"), provisioner) {
        ("", _) => return Some(("FailedBinding", NO_VOLUMES.into())),
        (name, None) => format!("storageclass.storage.k8s.io {name:?} not found"),
        (_, Some(name @ "kubernetes.io/no-provisioner")) => {
            format!("no volume plugin matched name: {name}")
        }
        _ => return None,
    };
    Some(("ProvisioningFailed", message))
}

/// Records why a claim is pending, once per message.
fn tell(shared: &Shared, told: &Told, claim: &Value, reason: &str, message: &str) {
    if told
        .lock()
        .insert((object::uid(claim).to_owned(), message.to_owned()))
    {
        let claim = resources::PERSISTENT_VOLUME_CLAIMS.typed(claim);
        let events = shared.events.of("persistentvolume-controller");
        match message {
            NO_VOLUMES | NO_CONSUMER => events.normal(&claim, reason, message),
            _ => events.warning(&claim, reason, message),
        }
    }
}

/// A volume's phase, derived from its claim.
fn phase(volume: &Value, claim: impl Fn(&str) -> Option<Arc<Value>>) -> &'static str {
    let owner = at(volume, "spec.claimRef");
    if !owner.is_object() || text(owner, "uid").is_empty() {
        return "Available";
    }
    let key = format!("{}/{}", text(owner, "namespace"), text(owner, "name"));
    match claim(&key) {
        Some(claim) if object::uid(&claim) == text(owner, "uid") => "Bound",
        _ => "Released",
    }
}

/// Binds a volume and a claim. The volume is written first, since other claims may compete for it.
async fn bind(shared: &Shared, volume: &Value, claim: &Value) -> Result<()> {
    let (volumes, claims) = (
        shared.store(&resources::PERSISTENT_VOLUMES),
        shared.store(&resources::PERSISTENT_VOLUME_CLAIMS),
    );
    let owned = reserve(volume, claim);
    volumes.observe(&shared.client.update(&volumes.resource, &owned, "").await?);
    let mut bound = claim.clone();
    object::set_annotation(&mut bound, "pv.kubernetes.io/bind-completed", "yes");
    if text(claim, "spec.volumeName").is_empty() {
        set(&mut bound, "spec.volumeName", json!(object::name(volume)));
        object::set_annotation(&mut bound, "pv.kubernetes.io/bound-by-controller", "yes");
    }
    let mut bound = shared.client.update(&claims.resource, &bound, "").await?;
    set(
        &mut bound,
        "status",
        json!({"phase": "Bound", "accessModes": at(volume, "spec.accessModes"),
            "capacity": at(volume, "spec.capacity")}),
    );
    let written = shared.client.update(&claims.resource, &bound, "status");
    claims.observe(&written.await?);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn volume(name: &str, size: &str, more: Value) -> Arc<Value> {
        let mut volume = json!({"metadata": {"name": name}, "spec": {"capacity": {"storage": size},
            "accessModes": ["ReadWriteOnce", "ReadOnlyMany"], "volumeMode": "Filesystem"}});
        for (field, value) in more.as_object().into_iter().flatten() {
            volume["spec"][field] = value.clone();
        }
        Arc::new(volume)
    }

    fn claim(size: &str, mode: &str, class: &str) -> Value {
        json!({"metadata": {"name": "data", "namespace": "default", "uid": "u1"},
            "spec": {"accessModes": [mode], "storageClassName": class,
                "resources": {"requests": {"storage": size}}}})
    }

    #[test]
    fn a_claim_gets_the_smallest_volume_that_fits() {
        let other = json!({"claimRef": {"namespace": "default", "name": "other"}});
        let mine = json!({"claimRef": {"namespace": "default", "name": "data"}});
        let volumes = [
            volume("large", "10Gi", json!({})),
            volume("small", "1Gi", json!({})),
            volume("fitting", "2Gi", json!({})),
            volume("taken", "2Gi", other),
            volume("fast", "2Gi", json!({"storageClassName": "fast"})),
        ];
        for (size, mode, class, expected) in [
            ("2Gi", "ReadWriteOnce", "", Some("fitting")),
            ("3Gi", "ReadOnlyMany", "", Some("large")),
            ("500Mi", "ReadWriteOnce", "", Some("small")),
            ("20Gi", "ReadWriteOnce", "", None),
            ("1Gi", "ReadWriteMany", "", None),
            ("1Gi", "ReadWriteOnce", "fast", Some("fast")),
        ] {
            let found = best(&claim(size, mode, class), &volumes);
            let name = found.as_deref().map(object::name);
            assert_eq!(name, expected, "{size} {mode} {class}");
        }
        let reserved = [volumes[1].clone(), volume("mine", "5Gi", mine)];
        let found = best(&claim("1Gi", "ReadWriteOnce", ""), &reserved);
        assert_eq!(found.as_deref().map(object::name), Some("mine"));
    }

    #[test]
    fn a_pending_claim_says_why() {
        let mut claim = claim("2Gi", "ReadWriteMany", "fast");
        let class = json!({"provisioner": "kubernetes.io/no-provisioner"});
        for (class, end) in [
            (None, "\"fast\" not found"),
            (Some(&class), "no-provisioner"),
        ] {
            let (_, message) = why_pending(&claim, None, class).unwrap();
            assert!(message.ends_with(end), "{message}");
        }
        claim["spec"]["volumeName"] = json!("v");
        assert_eq!(why_pending(&claim, None, None), None);
        for (size, spec, end) in [
            (
                "2Gi",
                json!({"claimRef": {"uid": "u0"}}),
                "different claim.",
            ),
            ("1Gi", json!({}), "too small"),
            ("2Gi", json!({}), "storageClassName does not match"),
            ("2Gi", json!({"storageClassName": "fast"}), "accessMode"),
        ] {
            let (_, message) = why_pending(&claim, Some(&volume("v", size, spec)), None).unwrap();
            assert!(message.ends_with(end), "{message}");
        }
    }

    #[test]
    fn a_volume_whose_claim_is_gone_is_released() {
        let owned = json!({"claimRef": {"namespace": "default", "name": "data", "uid": "u1"}});
        let owned = volume("a", "1Gi", owned);
        let there = |uid: &'static str| {
            move |key: &str| {
                assert_eq!(key, "default/data");
                Some(Arc::new(json!({"metadata": {"uid": uid}})))
            }
        };
        assert_eq!(phase(&owned, there("u1")), "Bound");
        assert_eq!(phase(&owned, there("u2")), "Released");
        assert_eq!(phase(&owned, |_| None), "Released");
        assert_eq!(phase(&volume("b", "1Gi", json!({})), |_| None), "Available");
    }
}
