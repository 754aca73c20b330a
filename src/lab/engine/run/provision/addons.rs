//! Chooses a cluster's add-ons from the mirror's manifests.

use kubeadm::config::Config;
use kubeadm::phases::addons::{Addon, AddonSettings};
use mirror::addons::{MANIFESTS, Manifest, Settings};

use super::{Step, list};
use lab_format::model::{Cluster, Network};

/// The add-ons that `kubeadm init` installs.
const SYSTEM: [Addon; 2] = [Addon::KubeProxy, Addon::CoreDns];

fn is_system(manifest: &Manifest) -> bool {
    SYSTEM.map(Addon::name).contains(&manifest.addon)
}

fn is_chosen(manifest: &Manifest, cluster: Cluster) -> bool {
    serde_json::json!(cluster.network) == manifest.addon
        || Vec::from(cluster.addons)
            .iter()
            .any(|addon| serde_json::json!(addon) == manifest.addon)
}

/// The manifests of the add-on with this name.
fn render(name: &str, settings: &AddonSettings<'_>) -> Vec<String> {
    let settings = Settings {
        version: settings.version,
        coredns_version: settings.coredns_version,
        api_server: settings.api_server,
        pod_subnet: settings.pod_subnet,
    };
    let manifests = MANIFESTS.iter().filter(|manifest| manifest.addon == name);
    manifests.map(|one| one.render(&settings)).collect()
}

/// The steps that install the add-ons of a cluster that was created with `config`.
///
/// # Errors
/// One of kubeadm's own manifests is malformed.
pub(crate) fn install(cluster: Cluster, config: &Config) -> Result<Vec<Step>, String> {
    let mut steps = Vec::new();
    if cluster.system_addons {
        let [proxy, dns] = SYSTEM.map(|addon| addon.objects(config, render));
        steps.push(Step {
            name: "installing kube-proxy and coredns".into(),
            script: "submit create --field-manager=kubeadm",
            input: list([proxy?, dns?].concat()),
        });
    }
    for manifest in MANIFESTS
        .iter()
        .filter(|manifest| is_chosen(manifest, cluster))
    {
        steps.push(Step {
            name: format!("installing {}", manifest.addon),
            script: "submit apply",
            input: manifest.text.into(),
        });
    }
    Ok(steps)
}

/// The step that waits for the add-ons; `None` if the lab doesn't depend on them.
pub(crate) fn wait(cluster: Cluster) -> Option<Step> {
    let installed = MANIFESTS
        .iter()
        .filter(|manifest| is_system(manifest) || is_chosen(manifest, cluster));
    // Without a Pod network, most add-ons can't start.
    (cluster.awaits_addons && cluster.network != Network::None).then(|| Step {
        name: "waiting for the add-ons".into(),
        script: include_str!("await-addons.sh"),
        input: installed
            .flat_map(|manifest| [manifest.ready, "\0"])
            .collect(),
    })
}
