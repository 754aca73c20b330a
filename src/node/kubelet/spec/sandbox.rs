//! A Pod's sandbox: its host name, ports and hosts file.

use std::collections::BTreeMap;

use cri::v1;
use kube_api::object::{self, list, text};
use kube_client::Pod;
use serde_json::Value;

use super::{pod_labels, security, strings};
use crate::{config::Config, context::Context};

const LOOPBACK_HOSTS: &str = "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n\
    fe00::0\tip6-localnet\nfe00::0\tip6-mcastprefix\nfe00::1\tip6-allnodes\nfe00::2\tip6-allrouters\n";

pub(crate) fn config(
    context: &Context,
    pod: &Value,
    attempt: u32,
    dns: v1::DnsConfig,
) -> v1::PodSandboxConfig {
    let map = |path| -> BTreeMap<String, String> {
        let entries = object::map(pod, path).into_iter().flatten();
        entries
            .filter_map(|(key, value)| Some((key.clone(), value.as_str()?.into())))
            .collect()
    };
    let mut labels = map("metadata.labels");
    labels.extend(pod_labels(pod));

    let hostname = match host_names(&context.config, pod) {
        _ if Pod(pod).uses_host_network() => String::new(),
        (_, Some(full)) if object::flag(pod, "spec.setHostnameAsFQDN") => full,
        (short, _) => short,
    };
    let ports = list(pod, "spec.containers")
        .iter()
        .flat_map(|spec| list(spec, "ports"));
    let sysctls = list(pod, "spec.securityContext.sysctls").iter();
    v1::PodSandboxConfig {
        metadata: Some(v1::PodSandboxMetadata {
            name: object::name(pod).into(),
            uid: object::uid(pod).into(),
            namespace: object::namespace(pod).into(),
            attempt,
        }),
        hostname,
        log_directory: context.paths.log_dir(pod).display().to_string(),
        dns_config: Some(dns),
        port_mappings: ports.map(port_mapping).collect(),
        labels,
        annotations: map("metadata.annotations"),
        linux: Some(v1::LinuxPodSandboxConfig {
            security_context: Some(security::for_sandbox(pod)),
            sysctls: sysctls
                .map(|one| {
                    (
                        text(one, "name").replace('/', "."),
                        text(one, "value").into(),
                    )
                })
                .collect(),
            ..Default::default()
        }),
    }
}

fn port_mapping(port: &Value) -> v1::PortMapping {
    let number = |field| object::int(port, field).unwrap_or(0) as i32;
    v1::PortMapping {
        protocol: v1::Protocol::from_str_name(text(port, "protocol"))
            .unwrap_or_default()
            .into(),
        container_port: number("containerPort"),
        host_port: number("hostPort"),
        host_ip: text(port, "hostIP").into(),
    }
}

/// The host name and, with a subdomain, the fully qualified one.
fn host_names(config: &Config, pod: &Value) -> (String, Option<String>) {
    let spec = &pod["spec"];
    if let Some(name) = spec["hostnameOverride"].as_str() {
        return (name.into(), None);
    }
    let name = spec["hostname"].as_str().unwrap_or(object::name(pod));
    let name = name.get(..63).unwrap_or(name).trim_end_matches(['-', '.']);
    let full = spec["subdomain"].as_str().map(|subdomain| {
        format!(
            "{name}.{subdomain}.{}.svc.{}",
            object::namespace(pod),
            config.cluster_domain
        )
    });
    (name.into(), full)
}

/// The `/etc/hosts` of a Pod that has its address.
pub(crate) fn hosts_file(config: &Config, pod: &Value) -> String {
    let mut hosts = if Pod(pod).uses_host_network() {
        let node = std::fs::read_to_string("/etc/hosts").unwrap_or_default();
        format!("# Kubernetes-managed hosts file (host network).\n{node}")
    } else {
        let (short, full) = host_names(config, pod);
        let (address, full) = (
            Pod(pod).ip(),
            full.map(|full| full + "\t").unwrap_or_default(),
        );
        format!("# Kubernetes-managed hosts file.\n{LOOPBACK_HOSTS}{address}\t{full}{short}\n")
    };
    let aliases = list(pod, "spec.hostAliases");
    if !aliases.is_empty() {
        hosts += "\n# Entries added by HostAliases.\n";
    }
    for alias in aliases {
        hosts += &format!(
            "{}\t{}\n",
            text(alias, "ip"),
            strings(alias, "hostnames").join("\t")
        );
    }
    hosts
}
