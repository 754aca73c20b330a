//! `kubeadm init phase addon`, which brings back a deleted or damaged CoreDNS or kube-proxy.

use depot::addons::{MANIFESTS, Settings};
use kube_api::{
    object::{self, text},
    resources::{CONFIG_MAPS, Registry},
};
use kube_client::Client;
use serde_json::Value;

use super::{cluster, line::Line};

/// Each add-on's command, and its name in messages.
const ADDONS: [(&str, &str); 2] = [("coredns", "CoreDNS"), ("kube-proxy", "kube-proxy")];

/// `name` is an add-on or `all`.
pub fn install(name: &str, line: &Line) -> Result<String, String> {
    let is_chosen = |addon: &&(&str, &str)| name == "all" || name == addon.0;
    let chosen: Vec<_> = ADDONS.iter().filter(is_chosen).collect();
    if chosen.is_empty() {
        return Err(format!(
            "unknown command {name:?} for \"kubeadm init phase addon\""
        ));
    }
    let client = cluster::client(line)?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| error.to_string())?;
    let configuration = runtime.block_on(configuration(&client))?;
    let version = line.kubernetes_version.as_deref();
    let version = version.unwrap_or(text(&configuration, "kubernetesVersion"));
    let pod_subnet = line.pod_network_cidr.as_deref();
    let settings = Settings {
        version: &format!("v{}", version.trim_start_matches('v')),
        coredns_version: component::version().release.coredns,
        api_server: &client.url(),
        pod_subnet: pod_subnet.unwrap_or(text(&configuration, "networking.podSubnet")),
    };
    let mut output = String::new();
    for (addon, title) in chosen {
        for manifest in MANIFESTS.iter().filter(|one| one.addon == *addon) {
            let objects = go::yaml::parse_documents(&manifest.render(&settings));
            for object in objects.map_err(|error| error.to_string())? {
                runtime.block_on(create_or_update(&client, &object))?;
            }
        }
        output += &format!("[addons] Applied essential addon: {title}\n");
    }
    Ok(output)
}

/// The ClusterConfiguration.
async fn configuration(client: &Client) -> Result<Value, String> {
    let map = client
        .get(&CONFIG_MAPS, "kube-system", "kubeadm-config")
        .await
        .map_err(|error| format!("failed to get config map: {error}"))?;
    go::yaml::parse_one(text(&map, "data.ClusterConfiguration"))
        .map_err(|error| format!("failed to decode cluster configuration data: {error}"))
}

async fn create_or_update(client: &Client, new: &Value) -> Result<(), String> {
    let kind = text(new, "kind");
    let resource = Registry::builtin()
        .by_kind(text(new, "apiVersion"), kind)
        .ok_or_else(|| format!("unknown kind {kind:?}"))?;
    let namespace = object::namespace(new);
    let outcome = match client.get(resource, namespace, object::name(new)).await {
        // As kubeadm does, keep the administrator's Corefile.
        Ok(_) if new["data"]["Corefile"].is_string() => return Ok(()),
        Ok(_) => client.update(resource, new, "").await,
        Err(error) if error.is_not_found() => client.create(resource, namespace, new.clone()).await,
        Err(error) => Err(error),
    };
    outcome
        .map(drop)
        .map_err(|error| format!("unable to create or update {kind}: {error}"))
}
