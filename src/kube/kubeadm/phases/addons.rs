//! CoreDNS and kube-proxy: fits their manifests to a configuration.

use kube_api::object::text;
use serde_json::{Value, json};

use super::{images, objects};
use crate::config::{Config, JOINING_GROUP, components};
use crate::error::{Context as _, Result};

/// What the add-ons' manifests need to know about their cluster.
pub struct AddonSettings<'a> {
    /// The version of Kubernetes, for kube-proxy's image.
    pub version: &'a str,
    /// The version for CoreDNS's image.
    pub coredns_version: &'a str,
    /// A URL.
    pub api_server: &'a str,
    /// The Pods' address range, as a CIDR; empty if none is configured.
    pub pod_subnet: &'a str,
}

/// Returns the manifests of the add-on with this name, as YAML.
pub type RenderAddon = fn(&str, &AddonSettings<'_>) -> Vec<String>;

/// An add-on that every cluster gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Addon {
    /// The cluster's DNS server.
    CoreDns,
    /// The DaemonSet that routes traffic to Services.
    KubeProxy,
}

impl Addon {
    /// Its name in commands.
    pub fn name(self) -> &'static str {
        match self {
            Self::CoreDns => "coredns",
            Self::KubeProxy => "kube-proxy",
        }
    }

    /// Its objects.
    pub fn objects(self, config: &Config, render: RenderAddon) -> Result<Vec<Value>> {
        let settings = AddonSettings {
            version: &config.cluster.kubernetes_version,
            coredns_version: config.kubeadm.release.coredns,
            api_server: &config.cluster_url(),
            pod_subnet: &config.cluster.networking.pod_subnet,
        };
        let manifests = render(self.name(), &settings).join("\n---\n");
        let mut all = go::yaml::parse_documents(&manifests)
            .context(format!("unable to decode {}", self.name()))?;
        let mut more = Vec::new();
        for object in &mut all {
            match (self, text(object, "kind")) {
                (Self::CoreDns, "Service") => {
                    object["spec"]["clusterIP"] = json!(config.cluster.service_address(10))
                }
                (Self::CoreDns, "Deployment") => set_image(object, images::coredns(config)),
                (Self::CoreDns, "ConfigMap") => {
                    let corefile = text(object, "data.Corefile")
                        .replace("cluster.local", &config.cluster.networking.dns_domain);
                    object["data"]["Corefile"] = corefile.into();
                }
                (Self::KubeProxy, "DaemonSet") => {
                    set_image(object, images::kubernetes(config, "kube-proxy"))
                }
                (Self::KubeProxy, "ConfigMap") => {
                    object["data"]["config.conf"] =
                        go::yaml::to_string(&components::kube_proxy(config))
                            .trim_end()
                            .into();
                    if config.proxy.is_null() {
                        objects::mark_generated(object);
                    }
                    more.extend(objects::readers(
                        "kube-proxy",
                        object,
                        &[objects::group(JOINING_GROUP)],
                    ));
                }
                _ => {}
            }
        }
        Ok([all, more].concat())
    }
}

fn set_image(workload: &mut Value, image: String) {
    workload["spec"]["template"]["spec"]["containers"][0]["image"] = image.into();
}
