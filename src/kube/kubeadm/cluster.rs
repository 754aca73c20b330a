//! Reads a cluster's configuration, and creates the objects that several commands create.

use std::time::Duration;

use kube_api::object::{self, annotation, text};
use kube_api::resources::{CONFIG_MAPS, DEPLOYMENTS, NODES, PODS, SECRETS};
use pki::certificate::Certificate;
use serde_json::{Value, json};

use crate::api::Api;
use crate::config::{APIEndpoint, BootstrapToken, Config, Field as _, Taint};
use crate::credentials::Credentials;
use crate::error::{Context as _, Result, go_list};
use crate::load::{self, Documents, Socket, Unknown};
use crate::patches::Patches;
use crate::phases::addons::{Addon, RenderAddon};
use crate::phases::{manifests, objects, token};
use crate::wait::poll;
use crate::{host, paths};

/// How long commands that also work without a cluster wait for its configuration.
pub(crate) const SHORT_TIMEOUT: Duration = Duration::from_millis(350);

/// Says that the configuration is being read. `prefix` names the command.
pub(crate) fn announce_fetch(prefix: &str) {
    say!(
        "[{prefix}] Reading configuration from the \"kubeadm-config\" ConfigMap in namespace \"kube-system\"..."
    );
    say!(
        "[{prefix}] Use 'kubeadm init phase upload-config kubeadm --config your-config-file' to re-upload it."
    );
}

/// The cluster's configuration, with those of the kubelet and kube-proxy. It says nothing about
/// this node yet; see [`fetch_for_this_node`].
pub(crate) fn fetch(api: &Api, timeout: Duration) -> Result<Config> {
    let get = || {
        api.get(&CONFIG_MAPS, "kube-system", "kubeadm-config")
            .context("failed to get config map")
    };
    let map = poll(timeout, get)?;
    let stored = map["data"]["ClusterConfiguration"].as_str().ok_or("unexpected error when reading kubeadm-config ConfigMap: ClusterConfiguration key value pair missing")?;
    let mut config = Documents::parse(stored)
        .and_then(|documents| documents.init(Unknown::Warning))
        .context("failed to decode cluster configuration data")?;
    let failed = "failed to get component configs: could not download the kubelet configuration from ConfigMap \"kubelet-config\"";
    let map = api
        .get(&CONFIG_MAPS, "kube-system", "kubelet-config")
        .context(failed)?;
    config.kubelet = component_config(&map, "kubelet").context(failed)?;
    // kube-proxy is optional, and nodes may not read its configuration.
    if let Ok(map) = api.get(&CONFIG_MAPS, "kube-system", "kube-proxy") {
        config.proxy =
            component_config(&map, "config.conf").context("failed to get component configs")?;
    }
    load::complete_cluster(&mut config)?;
    Ok(config)
}

fn component_config(map: &Value, key: &str) -> Result<Value> {
    let missing = || {
        format!(
            "unexpected error when reading {} ConfigMap: {key} key value pair missing",
            object::name(map)
        )
    };
    let parsed = go::yaml::parse_one(map["data"][key].as_str().ok_or_else(missing)?)
        .map_err(|error| error.to_string())?;
    if parsed.is_object() {
        Ok(parsed)
    } else {
        Err(missing())
    }
}

/// The name of this node: the one in its kubelet's certificate, or else the host name.
pub(crate) fn node_name() -> String {
    let pem = Credentials::load(paths::KUBELET_CONF)
        .and_then(|kubelet| kubelet.user_data("client-certificate"));
    let subject = pem
        .and_then(|pem| Certificate::parse(pem.as_bytes()))
        .map(|cert| cert.subject.name);
    subject.map_or_else(
        |_| host::hostname(),
        |name| name.trim_start_matches("system:node:").into(),
    )
}

/// Whether this node has an API server's manifest.
pub(crate) fn is_control_plane() -> bool {
    host::exists(&format!("{}/kube-apiserver.yaml", paths::MANIFESTS))
}

/// Like [`fetch`], with this node's name, runtime and taints, and on a control plane its API
/// server's address.
pub(crate) fn fetch_for_this_node(api: &Api, timeout: Duration) -> Result<Config> {
    let mut config = fetch(api, timeout)?;
    let name = node_name();
    let found = api
        .get(&NODES, "", &name)
        .context("failed to get node registration: failed to get corresponding node")?;
    let instance =
        host::read(&format!("{}/instance-config.yaml", paths::KUBELET)).unwrap_or_default();
    let node = &mut config.init.node;
    node.cri_socket = text(
        &go::yaml::parse_one(&instance).unwrap_or_default(),
        "containerRuntimeEndpoint",
    )
    .into();
    Socket::Detect.complete(&mut node.cri_socket)?;
    node.taints = Vec::<Taint>::decode(
        &found["spec"]["taints"],
        &Default::default(),
        &mut Vec::new(),
    )
    .ok();
    if is_control_plane() {
        config.init.endpoint = api_endpoint(api, &name).context(format!("failed to getAPIEndpoint: could not retrieve API endpoints for node {name:?} using pod annotations"))?;
    }
    config.init.node.name = name;
    Ok(config)
}

/// The annotation in the API server's manifest, or else in its mirror Pod.
fn api_endpoint(api: &Api, node: &str) -> Result<APIEndpoint> {
    let manifest =
        host::read(&format!("{}/kube-apiserver.yaml", paths::MANIFESTS)).unwrap_or_default();
    let mut pod = go::yaml::parse_one(&manifest).unwrap_or_default();
    if annotation(&pod, manifests::API_ENDPOINT).is_empty() {
        pod = api
            .get(&PODS, "kube-system", &format!("kube-apiserver-{node}"))
            .map_err(|error| error.to_string())?;
    }
    let given = annotation(&pod, manifests::API_ENDPOINT);
    let parts =
        go::url::split_host_port(given).and_then(|(host, port)| Some((host, port.parse().ok()?)));
    let (address, bind_port) =
        parts.ok_or_else(|| format!("invalid advertise address endpoint: {given}"))?;
    Ok(APIEndpoint {
        advertise_address: address.into(),
        bind_port,
    })
}

pub(crate) fn upload_kubeadm_config(api: &Api, config: &Config) -> Result {
    say!(
        "[upload-config] Storing the configuration used in ConfigMap \"kubeadm-config\" in the \"kube-system\" Namespace"
    );
    api.apply_all(&objects::kubeadm_config(config))
        .context("error uploading the kubeadm ClusterConfiguration")
}

pub(crate) fn upload_kubelet_config(api: &Api, config: &Config) -> Result {
    say!(
        "[kubelet] Creating a ConfigMap \"kubelet-config\" in namespace kube-system with the configuration for the kubelets in the cluster"
    );
    api.apply_all(&objects::kubelet_config(config))
        .context("error creating kubelet configuration ConfigMap")
}

/// Creates the bindings that let nodes join.
pub(crate) fn allow_joining(api: &Api) -> Result {
    for (what, objects) in objects::node_permissions() {
        say!("[bootstrap-token] Configured RBAC rules to allow {what}");
        api.apply_all(&objects)?;
    }
    Ok(())
}

/// Creates a token that doesn't exist yet, and returns its Secret.
pub(crate) fn create_token(api: &Api, new: &BootstrapToken) -> Result<Value> {
    let (secret, (id, _)) = (
        token::secret(new, component::now())?,
        token::split(&new.token)?,
    );
    let name = object::name(&secret);
    if let Ok(Some(_)) = api.find(&SECRETS, "kube-system", name) {
        return Err(format!("a token with id {id:?} already exists"));
    }
    api.apply(&secret).context(format!(
        "failed to create or update bootstrap token with name {name}"
    ))
}

/// Gives this node the labels and taints of a control plane, once it has registered.
pub(crate) fn mark_control_plane(api: &Api, config: &Config) -> Result {
    let (name, taints) = (
        &config.init.node.name,
        config.init.node.taints.as_deref().unwrap_or_default(),
    );
    say!(
        "[mark-control-plane] Marking the node {name} as control-plane by adding the labels: {}",
        go_list(objects::CONTROL_PLANE_LABELS)
    );
    if !taints.is_empty() {
        say!(
            "[mark-control-plane] Marking the node {name} as control-plane by adding the taints {}",
            go_list(taints)
        );
    }
    poll(api.timeout, || {
        let node = api
            .find(&NODES, "", name)?
            .or(api.is_dry_run.then(|| json!({})));
        let node = node.ok_or_else(|| format!("nodes {name:?} not found"))?;
        api.patch(&NODES, name, &objects::mark_control_plane(&node, taints))
            .context(format!("error patching Node {name:?}"))
    })
}

/// An add-on's objects, with the user's patches.
pub(crate) fn addon_objects(
    addon: Addon,
    config: &Config,
    patches: &Patches,
    render: RenderAddon,
) -> Result<Vec<Value>> {
    let patch = |object: Value| match text(&object, "kind") {
        "Deployment" => patches
            .apply("corednsdeployment", object)
            .context("could not apply patches to the CoreDNS Deployment"),
        "DaemonSet" => patches
            .apply("kubeproxydaemonset", object)
            .context("could not apply patches to the kube-proxy DaemonSet"),
        _ => Ok(object),
    };
    addon
        .objects(config, render)?
        .into_iter()
        .map(patch)
        .collect()
}

/// Creates or updates an add-on. CoreDNS keeps its Corefile and its number of replicas.
pub(crate) fn install_addon(api: &Api, addon: Addon, objects: Vec<Value>) -> Result {
    for mut new in objects {
        if new["data"]["Corefile"].is_string()
            && api.find(&CONFIG_MAPS, "kube-system", "coredns")?.is_some()
        {
            continue;
        }
        if new["kind"] == "Deployment"
            && new["spec"]["replicas"] == 2
            && let Some(old) = api.find(&DEPLOYMENTS, "kube-system", "coredns")?
        {
            object::copy(&old, &mut new, "spec.replicas");
        }
        api.apply(&new)?;
    }
    let title = if addon == Addon::CoreDns {
        "CoreDNS"
    } else {
        addon.name()
    };
    say!("[addons] Applied essential addon: {title}");
    Ok(())
}

/// The command with which a worker joins the cluster of the kubeconfig `path`.
pub(crate) fn join_command(path: &str, token: &str) -> Result<String> {
    let admin = Credentials::load(path).context("failed to load kubeconfig")?;
    let ca = admin
        .ca()
        .context("failed to load CA certificate referenced by kubeconfig")?;
    if ca.is_empty() {
        return Err("no CA certificates found in kubeconfig".into());
    }
    let authorities = Certificate::parse_all(ca.as_bytes())
        .context("failed to parse CA certificate from kubeconfig")?;
    let hashes = authorities
        .iter()
        .map(|ca| format!("--discovery-token-ca-cert-hash {} ", ca.public_key_hash()));
    Ok(format!(
        "kubeadm join {} --token {token} \\\n\t{}",
        admin.server().replace("https://", ""),
        String::from_iter(hashes)
    ))
}
