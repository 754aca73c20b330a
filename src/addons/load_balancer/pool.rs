//! Pools, and the allocation of their addresses.

use std::{collections::BTreeSet, net::Ipv4Addr, ops::RangeInclusive, sync::Arc};

use ipnet::Ipv4Net;
use kube_api::object::{list, text};
use serde_json::Value;

#[derive(Clone)]
pub(crate) struct Pool {
    pub name: String,
    pub ranges: Vec<RangeInclusive<Ipv4Addr>>,
    /// Whether it serves Services that ask for neither it nor one of its addresses.
    pub is_automatic: bool,
    /// Whether it leaves out the addresses that end in .0 and .255.
    pub avoids_ends: bool,
}

/// What a Service asks for. Empty fields leave the choice open.
pub(crate) struct Request<'a> {
    pub address: &'a str,
    pub pool: &'a str,
}

/// An address and its pool, or why there is none.
pub(crate) type Allocation<'a> = Result<(Ipv4Addr, &'a Pool), String>;

/// Parses `FIRST-LAST` or a CIDR.
pub(crate) fn parse_range(range: &str) -> Option<RangeInclusive<Ipv4Addr>> {
    if let Some((first, last)) = range.split_once('-') {
        return Some(first.trim().parse().ok()?..=last.trim().parse().ok()?);
    }
    let (ip, length) = range.split_once('/')?;
    let network = Ipv4Net::new(ip.parse().ok()?, length.parse().ok()?).ok()?;
    Some(network.network()..=network.broadcast())
}

impl Pool {
    /// A pool that is named after its only range.
    pub(crate) fn of_range(range: &str) -> Option<Self> {
        Some(Self {
            name: range.into(),
            ranges: vec![parse_range(range)?],
            is_automatic: true,
            avoids_ends: false,
        })
    }

    pub(crate) fn contains(&self, ip: Ipv4Addr) -> bool {
        self.ranges.iter().any(|range| range.contains(&ip))
            && !(self.avoids_ends && matches!(ip.octets()[3], 0 | 255))
    }
}

impl Request<'_> {
    pub(crate) fn of(service: &Value) -> Request<'_> {
        Request {
            address: text(service, "spec.loadBalancerIP"),
            pool: "",
        }
    }

    fn accepts(&self, pool: &Pool) -> bool {
        self.pool.is_empty() || self.pool == pool.name
    }

    fn choose<'a>(&self, pools: &'a [Pool], taken: &BTreeSet<Ipv4Addr>) -> Allocation<'a> {
        let is_open = self.pool.is_empty() && self.address.is_empty();
        let is_usable = |pool: &&Pool| self.accepts(pool) && (pool.is_automatic || !is_open);
        let pools = Vec::from_iter(pools.iter().filter(is_usable));
        let found = pools.iter().find_map(|&pool| {
            let is_free = |ip: &Ipv4Addr| pool.contains(*ip) && !taken.contains(ip);
            let ip = match self.address {
                "" => pool.ranges.iter().cloned().flatten().find(is_free),
                address => address.parse().ok().filter(is_free),
            };
            Some((ip?, pool))
        });
        let names = Vec::from_iter(pools.iter().map(|pool| &*pool.name)).join(" or ");
        found.ok_or_else(|| match (&*names, self.pool, self.address) {
            ("", "", _) => "No IPAddressPool in metallb-system can assign an address".into(),
            ("", name, _) => format!("There is no IPAddressPool {name:?} in metallb-system"),
            (_, _, "") => format!("All addresses in the pool {names} are in use"),
            (_, _, ip) => format!("{ip} is in use, or not in the pool {names}"),
        })
    }
}

pub(crate) fn assigned_address(service: &Value) -> Option<Ipv4Addr> {
    let ingress = list(service, "status.loadBalancer.ingress").first()?;
    text(ingress, "ip").parse().ok()
}

/// The Services that lack a valid address, each with what it gets.
pub(crate) fn allocate<'a>(
    services: &'a [Arc<Value>],
    pools: &'a [Pool],
    request: fn(&Value) -> Request<'_>,
) -> Vec<(&'a Value, Allocation<'a>)> {
    let mut taken = BTreeSet::new();
    let mut pending: Vec<&Value> = services.iter().map(Arc::as_ref).collect();
    pending.retain(|service| {
        let request = request(service);
        !assigned_address(service).is_some_and(|ip| {
            (request.address.is_empty() || request.address.parse() == Ok(ip))
                && (pools.iter()).any(|pool| request.accepts(pool) && pool.contains(ip))
                && taken.insert(ip)
        })
    });
    pending.sort_by_key(|service| request(service).address.is_empty());
    let choose = |service| {
        let outcome = request(service).choose(pools, &taken);
        taken.extend(outcome.iter().map(|(ip, _)| *ip));
        (service, outcome)
    };
    pending.into_iter().map(choose).collect()
}
