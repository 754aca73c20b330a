//! How a lab names Pods, addresses and ports.

use std::{net::Ipv4Addr, ops::RangeInclusive};

use ipnet::Ipv4Net;
use kube_api::selector::LabelSelector;
use serde_json::{Map, Value};

use super::endpoints::Endpoint;

/// The protocols that NetworkPolicies know.
pub(crate) const PROTOCOLS: [&str; 3] = ["TCP", "UDP", "SCTP"];

pub(crate) type Labels = Map<String, Value>;

/// Some clients or servers.
#[derive(Debug)]
pub(crate) enum Party {
    Pods {
        /// `None` means any.
        namespace: Option<String>,
        labels: Labels,
    },
    /// Anything but Pods at these addresses.
    Addresses(Ipv4Net),
}

impl Party {
    /// Parses `NAMESPACE[/KEY=VALUE,…]`, an address or a CIDR.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let address = text.parse::<Ipv4Addr>().map(Ipv4Net::from);
        if let Some(cidr) = address.ok().or_else(|| text.parse().ok()) {
            return Some(Self::Addresses(cidr));
        }
        let (namespace, selector) = text.split_once('/').unwrap_or((text, ""));
        let is_in_name = |one: char| matches!(one, 'a'..='z' | '0'..='9' | '-');
        if namespace != "*" && (namespace.is_empty() || !namespace.chars().all(is_in_name)) {
            return None;
        }
        LabelSelector::parse(selector).ok()?;
        let mut labels = Labels::new();
        for label in selector.split_terminator(',') {
            let (key, value) = label.split_once('=')?;
            if key.ends_with('!') || value.starts_with('=') {
                return None;
            }
            labels.insert(key.trim().into(), value.trim().into());
        }
        let namespace = (namespace != "*").then(|| namespace.to_owned());
        Some(Self::Pods { namespace, labels })
    }

    pub(crate) fn includes(&self, endpoint: &Endpoint<'_>) -> bool {
        match (self, endpoint.namespace) {
            (Self::Pods { namespace, labels }, Some(home)) => {
                let name = kube_api::object::name(home);
                namespace.as_ref().is_none_or(|wanted| wanted == name)
                    && endpoint.has_labels(labels)
            }
            (Self::Addresses(cidr), None) => cidr.contains(&endpoint.address),
            _ => false,
        }
    }

    /// Whether a Pod could belong to both.
    pub(crate) fn overlaps(&self, other: &Self) -> bool {
        let (Some((one, ours)), Some((other, theirs))) = (self.pods(), other.pods()) else {
            return false;
        };
        let agrees = |(key, value)| theirs.get::<String>(key).is_none_or(|own| own == value);
        (one.is_none() || other.is_none() || one == other) && ours.iter().all(agrees)
    }

    /// The namespace and the labels, unless this names addresses.
    pub(crate) fn pods(&self) -> Option<(Option<&str>, &Labels)> {
        match self {
            Self::Pods { namespace, labels } => Some((namespace.as_deref(), labels)),
            Self::Addresses(_) => None,
        }
    }
}

/// A port of a server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Port {
    pub protocol: &'static str,
    pub number: u16,
}

/// Consecutive ports of one protocol.
pub(crate) struct PortRange {
    pub protocol: &'static str,
    pub numbers: RangeInclusive<u16>,
}

impl PortRange {
    /// Parses `FIRST[-LAST][/PROTOCOL]`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (numbers, protocol) = text.split_once('/').unwrap_or((text, "TCP"));
        let mut known = PROTOCOLS.into_iter();
        let protocol = known.find(|known| known.eq_ignore_ascii_case(protocol))?;
        let (first, last) = numbers.split_once('-').unwrap_or((numbers, numbers));
        let numbers = first.parse().ok()?..=last.parse().ok()?;
        (!numbers.is_empty() && *numbers.start() > 0).then_some(Self { protocol, numbers })
    }

    pub(crate) fn includes(&self, port: Port) -> bool {
        self.protocol == port.protocol && self.numbers.contains(&port.number)
    }
}
