//! MetalLB's configuration: IPAddressPools, L2Advertisements and the annotations of Services.

use std::sync::Arc;

use component::log;
use kube_api::object::{self, at, flag, list, strings};
use kube_api::resources::{NODES, Resource};
use kube_api::selector::LabelSelector;
use kube_client::Informer;
use network::daemon::Watcher;
use serde_json::{Value, json};

use crate::pool::{Pool, Request, parse_range};

const NAMESPACE: &str = "metallb-system";
/// The annotation that names the pool of a Service's address.
pub(crate) const FROM_POOL: &str = "metallb.io/ip-allocated-from-pool";
/// The query for the speakers' Pods.
pub(crate) const SPEAKERS: &str = "labelSelector=app%3Dmetallb,component%3Dspeaker\
                            &fieldSelector=metadata.namespace%3Dmetallb-system";

pub(crate) struct MetalLb {
    pools: Arc<Informer>,
    advertisements: Arc<Informer>,
    nodes: Arc<Informer>,
}

impl MetalLb {
    pub(crate) fn watch(watcher: &mut Watcher) -> Self {
        let custom = |kind, plural| {
            let resource = Resource::custom("metallb.io/v1beta1", kind, plural, json!({}));
            Arc::new(resource)
        };
        Self {
            pools: watcher.watch(&custom("IPAddressPool", "ipaddresspools"), ""),
            advertisements: watcher.watch(&custom("L2Advertisement", "l2advertisements"), ""),
            nodes: watcher.watch(&NODES, ""),
        }
    }

    pub(crate) fn pools(&self) -> Vec<Pool> {
        let pools = self.pools.in_namespace(NAMESPACE);
        pools.iter().map(|pool| read_pool(pool)).collect()
    }

    /// Whether a node may announce the addresses of a pool.
    pub(crate) fn is_advertised(&self, pool: &Pool, node: &str) -> bool {
        let pool = self.pools.get(&format!("{NAMESPACE}/{}", pool.name));
        let advertisements = self.advertisements.in_namespace(NAMESPACE);
        pool.zip(self.nodes.get(node)).is_some_and(|(pool, node)| {
            (advertisements.iter()).any(|advertisement| advertises(advertisement, &pool, &node))
        })
    }
}

fn read_pool(pool: &Value) -> Pool {
    let name = object::name(pool);
    let ranges = strings(pool, "spec.addresses").filter_map(|written| {
        let range = parse_range(written).filter(|range| !range.is_empty());
        if range.is_none() {
            log::warning(
                "pool_controller.go",
                &format!("IPAddressPool {name}: invalid range {written:?}"),
            );
        }
        range
    });
    Pool {
        name: name.into(),
        ranges: ranges.collect(),
        is_automatic: at(pool, "spec.autoAssign") != false,
        avoids_ends: flag(pool, "spec.avoidBuggyIPs"),
    }
}

/// An empty list in an L2Advertisement selects everything.
fn advertises(advertisement: &Value, pool: &Value, node: &Value) -> bool {
    let [names, pools, nodes, interfaces] = [
        "ipAddressPools",
        "ipAddressPoolSelectors",
        "nodeSelectors",
        "interfaces",
    ]
    .map(|field| list(&advertisement["spec"], field));
    let selects = |selectors: &[Value], item| {
        let labels = at(item, "metadata.labels");
        (selectors.iter()).any(|selector| LabelSelector::from_object(selector).matches(labels))
    };
    let has = |names: &[Value], wanted: &str| names.iter().any(|name| name == wanted);
    (names.is_empty() && pools.is_empty() || has(names, object::name(pool)) || selects(pools, pool))
        && (nodes.is_empty() || selects(nodes, node))
        && (interfaces.is_empty() || has(interfaces, crate::INTERFACE))
}

/// What a Service asks for, also with MetalLB's current or former annotations.
pub(crate) fn request(service: &Value) -> Request<'_> {
    let annotation = |name: &str| {
        let values = ["metallb.io", "metallb.universe.tf"]
            .map(|prefix| object::annotation(service, &format!("{prefix}/{name}")));
        values.into_iter().find(|value| !value.is_empty())
    };
    Request {
        address: annotation("loadBalancerIPs").unwrap_or(Request::of(service).address),
        pool: annotation("address-pool").unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn yaml(text: &str) -> Value {
        go::yaml::parse_one(text).unwrap()
    }

    #[test]
    fn pools_and_requests_decide_the_address() {
        let pools = [
            "{metadata: {name: kept}, spec: {addresses: [10.0.1.9/24], autoAssign: false, avoidBuggyIPs: true}}",
            "{metadata: {name: main}, spec: {addresses: [300.0.0.0/8, 10.0.0.0/33, 10.0.0.1/32, 10.0.0.5 - 10.0.0.6]}}",
            "{metadata: {name: used}, spec: {addresses: [10.0.0.1/32], autoAssign: false}}",
        ];
        let pools = pools.map(|pool| read_pool(&yaml(pool)));
        let holding = |ip: &str| json!({"status": {"loadBalancer": {"ingress": [{"ip": ip}]}}});
        #[rustfmt::skip]
        let cases = [
            ("", "", "10.0.0.5 main"),
            ("10.0.1.7", "", "unchanged"),
            ("10.9.9.9", "", "10.0.0.5 main"),
            ("10.0.0.1", "", "10.0.0.5 main"),
            ("10.0.0.6", "metallb.io/address-pool: kept", "10.0.1.1 kept"),
            ("", "metallb.universe.tf/loadBalancerIPs: 10.0.1.7", "10.0.1.7 kept"),
            ("", "metallb.io/loadBalancerIPs: 10.0.1.255", "10.0.1.255 is in use, or not in"),
            ("", "metallb.io/loadBalancerIPs: 10.0.0.1", "10.0.0.1 is in use, or not in"),
            ("", "metallb.io/address-pool: used", "All addresses in the pool used are"),
            ("", "metallb.io/address-pool: typo", "There is no IPAddressPool \"typo\""),
        ];
        for (held, annotation, expected) in cases {
            let mut service = holding(held);
            service["metadata"] = yaml(&format!("annotations: {{{annotation}}}"));
            let services = [holding("10.0.0.1"), service].map(Arc::new);
            let outcome = match crate::pool::allocate(&services, &pools, request).pop() {
                None => "unchanged".into(),
                Some((_, Ok((ip, pool)))) => format!("{ip} {}", pool.name),
                Some((_, Err(reason))) => reason,
            };
            assert!(outcome.starts_with(expected), "{annotation}: {outcome}");
        }
    }

    #[test]
    fn advertisements_select_pools_nodes_and_interfaces() {
        let item = yaml("metadata: {name: main, labels: {zone: a}}");
        for (spec, expected) in [
            ("", true),
            ("ipAddressPools: [main]", true),
            ("ipAddressPools: [other]", false),
            ("ipAddressPoolSelectors: [{matchLabels: {zone: a}}]", true),
            ("ipAddressPoolSelectors: [{matchLabels: {zone: b}}]", false),
            ("nodeSelectors: [{matchLabels: {zone: a}}]", true),
            ("nodeSelectors: [{matchLabels: {zone: b}}]", false),
            ("interfaces: [eth0]", true),
            ("interfaces: [eth1]", false),
        ] {
            let advertisement = yaml(&format!("spec: {{{spec}}}"));
            assert_eq!(advertises(&advertisement, &item, &item), expected, "{spec}");
        }
    }
}
