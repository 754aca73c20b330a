//! Creates the claims of generic ephemeral volumes (`pkg/controller/volume/ephemeral`, 1.37). Their
//! Pod owns them, so the garbage collector deletes them with it.

use std::sync::Arc;

use kube_api::object::{self, list, text};
use kube_api::resources::{PERSISTENT_VOLUME_CLAIMS, PODS};
use kube_api::volumes::{check_owner, claim_name};
use kube_client::{Error, Result};
use serde_json::{Value, json};

use crate::{Shared, owner};

/// Starts the controller.
pub(crate) fn start(shared: &Arc<Shared>) {
    let needs_work = |pod: &Value| !object::is_deleting(pod) && volumes(pod).next().is_some();
    shared.reconcile("ephemeral", &PODS, needs_work, sync);
}

fn volumes(pod: &Value) -> impl Iterator<Item = &Value> {
    let all = list(pod, "spec.volumes").iter();
    all.filter(|volume| volume["ephemeral"].is_object())
}

async fn sync(shared: Arc<Shared>, key: String) -> Result<()> {
    let pod = shared.store(&PODS).get(&key);
    let Some(pod) = pod.filter(|pod| !object::is_deleting(pod)) else {
        return Ok(());
    };
    for volume in volumes(&pod) {
        if let Err(error) = ensure_claim(&shared, &pod, volume).await {
            let message = format!("ephemeral volume {}: {error}", text(volume, "name"));
            let events = shared.events.for_component("ephemeral_volume");
            events.warning(&PODS.with_type_meta(&pod), "FailedBinding", message);
            return Err(error);
        }
    }
    Ok(())
}

async fn ensure_claim(shared: &Shared, pod: &Value, volume: &Value) -> Result<()> {
    let (client, kind) = (&shared.client, &PERSISTENT_VOLUME_CLAIMS);
    let (namespace, name) = (object::namespace(pod), claim_name(pod, volume));
    let name = name.unwrap_or_default();
    match client.get(kind, namespace, &name).await {
        Err(error) if error.is_not_found() => {}
        found => return check_owner(pod, &found?).map_err(Error::Config),
    }
    let mut claim = volume["ephemeral"]["volumeClaimTemplate"].clone();
    claim["metadata"]["name"] = json!(name);
    claim["metadata"]["ownerReferences"] = json!([owner(pod, &PODS)]);
    client.create(kind, namespace, claim).await.map(drop)
}
