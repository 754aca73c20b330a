//! Chooses a cluster's add-ons from the mirror's manifests.

use std::net::Ipv4Addr;

use mirror::addons::{MANIFESTS, Manifest, Settings};

use super::POD_SUBNET;
use lab_format::model::{Cluster, Network};

/// The add-ons that `kubeadm init` installs.
const SYSTEM: [&str; 2] = ["kube-proxy", "coredns"];

/// A script for the first control plane. It expects the nodes' addresses in `$NODE_IPS`.
pub struct Step {
    /// What it does, for error messages.
    pub name: String,
    pub script: String,
    /// Its standard input.
    pub input: String,
}

fn is_system(manifest: &Manifest) -> bool {
    SYSTEM.contains(&manifest.addon)
}

fn is_chosen(manifest: &Manifest, cluster: Cluster) -> bool {
    serde_json::json!(cluster.network) == manifest.addon
        || Vec::from(cluster.addons)
            .iter()
            .any(|addon| serde_json::json!(addon) == manifest.addon)
}

fn render(manifest: &Manifest, cluster: Cluster, api: Ipv4Addr) -> String {
    let version = cluster.kubernetes.0;
    manifest.render(&Settings {
        version: &version.to_string(),
        coredns_version: version.release.coredns,
        api_server: &format!("https://{api}:6443"),
        pod_subnet: POD_SUBNET,
    })
}

/// The steps that install the add-ons of a bootstrapped cluster, and wait for them if the lab
/// depends on them. `api` is the address of its first API server.
pub fn steps(cluster: Cluster, api: Ipv4Addr) -> Vec<Step> {
    let mut steps = Vec::new();
    let system = MANIFESTS.iter().filter(|manifest| is_system(manifest));
    let system: Vec<String> = system
        .map(|manifest| render(manifest, cluster, api))
        .collect();
    if cluster.system_addons {
        steps.push(Step {
            name: format!("installing {}", SYSTEM.join(" and ")),
            script: "kubectl create --field-manager=kubeadm -f - >/dev/null".into(),
            input: system.join("\n---\n"),
        });
    }
    for manifest in MANIFESTS
        .iter()
        .filter(|manifest| is_chosen(manifest, cluster))
    {
        steps.push(Step {
            name: format!("installing {}", manifest.addon),
            script: "kubectl apply -f - >/dev/null".into(),
            input: render(manifest, cluster, api),
        });
    }
    // Without a Pod network, most add-ons can't start.
    if cluster.awaits_addons && cluster.network != Network::None {
        let installed = MANIFESTS
            .iter()
            .filter(|manifest| is_system(manifest) || is_chosen(manifest, cluster));
        steps.push(Step {
            name: "waiting for the add-ons".into(),
            script: include_str!("await-addons.sh").into(),
            input: installed
                .flat_map(|manifest| [manifest.ready, "\0"])
                .collect(),
        });
    }
    steps
}
