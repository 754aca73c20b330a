//! The images of a control plane.

use kube_api::version::REGISTRY;

use crate::config::Config;

fn or<'a>(given: &'a str, default: &'a str) -> &'a str {
    if given.is_empty() { default } else { given }
}

/// The image of a component such as `kube-proxy`.
pub(crate) fn kubernetes(config: &Config, name: &str) -> String {
    let tag = config.cluster.kubernetes_version.replace('+', "_");
    format!("{}/{name}:{tag}", config.cluster.image_repository)
}

/// The tag of etcd's image.
pub(crate) fn etcd_tag(config: &Config) -> &str {
    let given = config
        .cluster
        .etcd
        .local
        .as_ref()
        .map_or("", |local| &local.image_tag);
    or(given, config.kubeadm.release.etcd)
}

pub(crate) fn etcd(config: &Config) -> String {
    let given = config
        .cluster
        .etcd
        .local
        .as_ref()
        .map_or("", |local| &local.image_repository);
    format!(
        "{}/etcd:{}",
        or(given, &config.cluster.image_repository),
        etcd_tag(config)
    )
}

pub(crate) fn coredns(config: &Config) -> String {
    let dns = &config.cluster.dns;
    let tag = or(&dns.image_tag, config.kubeadm.release.coredns);
    match or(&dns.image_repository, &config.cluster.image_repository) {
        REGISTRY => format!("{REGISTRY}/coredns/coredns:{tag}"),
        other => format!("{other}/coredns:{tag}"),
    }
}

pub(crate) fn pause(config: &Config) -> String {
    format!(
        "{}/pause:{}",
        config.cluster.image_repository, config.kubeadm.release.pause
    )
}

/// All images that a control plane needs.
pub(crate) fn all(config: &Config) -> Vec<String> {
    let cluster = &config.cluster;
    let mut images = super::manifests::Component::ALL
        .map(|part| kubernetes(config, part.name()))
        .to_vec();
    images.extend((!cluster.proxy.disabled).then(|| kubernetes(config, "kube-proxy")));
    images.extend((!cluster.dns.disabled).then(|| coredns(config)));
    images.push(pause(config));
    images.extend(cluster.etcd.local.is_some().then(|| etcd(config)));
    images
}
