//! A Pod's resolver settings, from its `dnsPolicy` and `dnsConfig`.

use cri::v1::DnsConfig;
use kube_api::object::{self, list, text};
use kube_client::Pod;
use serde_json::Value;

use super::strings;
use crate::config::Config;

/// The C library ignores further servers.
const MAX_SERVERS: usize = 3;

/// Calls `warn` with the reason and the message of each event. Fails if `resolvConf` can't be read.
pub(crate) fn config(
    config: &Config,
    pod: &Value,
    warn: &dyn Fn(&str, &str),
) -> Result<DnsConfig, String> {
    let mut dns = read_resolv_conf(&config.resolv_conf)?;
    let policy = text(pod, "spec.dnsPolicy");
    let uses_cluster = match policy {
        "" | "ClusterFirst" => !Pod(pod).uses_host_network(),
        _ => policy == "ClusterFirstWithHostNet",
    };
    if policy == "None" {
        dns = DnsConfig::default();
    } else if uses_cluster && !config.cluster_dns.is_empty() {
        dns.servers.clone_from(&config.cluster_dns);
        dns.options = vec!["ndots:5".into()];
        let domain = &config.cluster_domain;
        if !domain.is_empty() {
            let own = format!("{}.svc.{domain}", object::namespace(pod));
            dns.searches
                .splice(..0, [own, format!("svc.{domain}"), domain.clone()]);
        }
    } else if uses_cluster {
        let (name, namespace, uid) = (object::name(pod), object::namespace(pod), object::uid(pod));
        let message = format!(
            "pod: \"{name}_{namespace}({uid})\". kubelet does not have ClusterDNS IP configured and \
             cannot create Pod using \"ClusterFirst\" policy. Falling back to \"Default\" policy."
        );
        warn("MissingClusterDNS", &message);
    }
    merge(&mut dns, &pod["spec"]["dnsConfig"]);
    if dns.servers.len() > MAX_SERVERS {
        dns.servers.truncate(MAX_SERVERS);
        let message = format!(
            "Nameserver limits were exceeded, some nameservers have been omitted, the applied \
             nameserver line is: {}",
            dns.servers.join(" ")
        );
        warn("DNSConfigForming", &message);
    }
    Ok(dns)
}

fn merge(dns: &mut DnsConfig, extra: &Value) {
    for (known, field) in [
        (&mut dns.servers, "nameservers"),
        (&mut dns.searches, "searches"),
    ] {
        for one in [std::mem::take(known), strings(extra, field)].concat() {
            if !known.contains(&one) {
                known.push(one);
            }
        }
    }
    for option in list(extra, "options") {
        let name = text(option, "name");
        dns.options
            .retain(|known| known.split(':').next() != Some(name));
        dns.options.push(match text(option, "value") {
            "" => name.into(),
            value => format!("{name}:{value}"),
        });
    }
}

fn read_resolv_conf(path: &str) -> Result<DnsConfig, String> {
    let text = match path {
        "" => "nameserver 127.0.0.1".into(),
        _ => std::fs::read_to_string(path)
            .map_err(|error| go::os::path_error("open", path.as_ref(), &error))?,
    };
    let mut dns = DnsConfig::default();
    for line in text.lines() {
        let mut words = line.split_whitespace().map(str::to_owned);
        match words.next().as_deref() {
            Some("nameserver") => dns.servers.extend(words.next()),
            Some("search") => dns.searches = words.filter(|domain| domain != ".").collect(),
            Some("options") => dns.options.extend(words),
            _ => {}
        }
    }
    Ok(dns)
}
