//! `kubeadm init phase addon`, which brings back a deleted or damaged CoreDNS or kube-proxy.

use kube_api::{
    object::{self, text},
    resources::{CONFIG_MAPS, Registry},
};
use kube_client::Client;
use serde_json::Value;

use super::{cluster, command_line::CommandLine, images};

/// Each add-on's command, and its name in messages.
const ADDONS: [(&str, &str); 2] = [("coredns", "CoreDNS"), ("kube-proxy", "kube-proxy")];

/// What the add-ons' manifests need to know about their cluster.
pub struct AddonSettings<'a> {
    pub version: &'a str,
    pub coredns_version: &'a str,
    /// A URL.
    pub api_server: &'a str,
    pub pod_subnet: &'a str,
}

/// Returns the manifests of the add-on with this name, as YAML.
pub type RenderAddon = fn(&str, &AddonSettings<'_>) -> Vec<String>;

/// `name` is an add-on or `all`.
pub fn install(name: &str, line: &CommandLine, render: RenderAddon) -> Result<String, String> {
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
    let configuration = match &line.config {
        Some(path) => read_configuration(path)?,
        None => runtime.block_on(configuration(&client))?,
    };
    let version = line.kubernetes_version.as_deref();
    let version = version.or(configuration["kubernetesVersion"].as_str());
    let version = version.map_or(Ok(component::version()), images::parse_version)?;
    let pod_subnet = line.pod_network_cidr.as_deref();
    let pod_subnet = pod_subnet.unwrap_or(text(&configuration, "networking.podSubnet"));
    if !pod_subnet.is_empty() && pod_subnet.parse::<ipnet::Ipv4Net>().is_err() {
        return Err(format!(
            "networking.podSubnet: Invalid value: {pod_subnet:?}: couldn't parse subnet"
        ));
    }
    let settings = AddonSettings {
        version: &version.to_string(),
        coredns_version: component::version().release.coredns,
        api_server: &client.url(),
        pod_subnet,
    };
    let mut output = String::new();
    for (addon, title) in chosen {
        let manifests = render(addon, &settings).into_iter();
        let documents = String::from_iter(manifests.map(|one| format!("---\n{one}")));
        if line.print_manifest {
            output += &documents;
            continue;
        }
        for object in go::yaml::parse_documents(&documents).map_err(|error| error.to_string())? {
            runtime.block_on(create_or_update(&client, &object))?;
        }
        output += &format!("[addons] Applied essential addon: {title}\n");
    }
    Ok(output)
}

/// The ClusterConfiguration in a file; null if it has none.
fn read_configuration(path: &str) -> Result<Value, String> {
    let failed = |why| format!("unable to read config from {path:?} : {why}");
    let file = std::fs::read_to_string(path)
        .map_err(|error| failed(format!("open {path}: {}", go::errno(&error))))?;
    let documents = go::yaml::parse_documents(&file).map_err(|error| failed(error.to_string()))?;
    let mut documents = documents.into_iter();
    let found = documents.find(|document| document["kind"] == "ClusterConfiguration");
    Ok(found.unwrap_or_default())
}

/// The ClusterConfiguration in the cluster.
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
