//! Validation of Endpoints and EndpointSlices. (`pkg/apis/{core,discovery}/validation`, 1.37.)

use super::address::{ip, require_reachable};
use super::field::Field;
use super::{dns_label, dns_subdomain, label_value, qualified_name};

const PROTOCOLS: [&str; 3] = ["SCTP", "TCP", "UDP"];

/// Checks Endpoints. Values that were accepted before stay valid.
pub(crate) fn endpoints(endpoints: &Field<'_>) {
    if endpoints.old.is_some() && !endpoints.at("subsets").changed() {
        return;
    }
    for subset in endpoints.items("subsets") {
        if subset.at("addresses").is_empty() && subset.at("notReadyAddresses").is_empty() {
            subset.missing("must specify `addresses` or `notReadyAddresses`");
        }
        for list in ["addresses", "notReadyAddresses"] {
            subset.items(list).iter().for_each(address);
        }
        let ports = subset.items("ports");
        for port in &ports {
            let name = port.at("name");
            if !name.is_empty() {
                name.format(dns_label);
            } else if ports.len() > 1 {
                name.missing("");
            }
            let number = port.at("port");
            number
                .with_value(&port.int_at("port").into())
                .between(1, 65535);
            port.at("protocol").one_of(&PROTOCOLS);
            app_protocol(port);
        }
    }
}

fn address(address: &Field<'_>) {
    let field = address.at("ip");
    let parsed = ip(&field);
    if !address.at("hostname").is_empty() {
        address.at("hostname").format(dns_label);
    }
    if address.at("nodeName").is_set() {
        address.at("nodeName").format(dns_subdomain);
    }
    match parsed {
        Some(ip) => require_reachable(&field, ip),
        None => field.invalid("must be a valid IP address"),
    }
}

fn app_protocol(port: &Field<'_>) {
    let protocol = port.at("appProtocol");
    if protocol.is_set() {
        protocol.format(qualified_name);
    }
}

/// An EndpointSlice.
pub(crate) fn slice(slice: &Field<'_>) {
    if slice.at("ports").at_most_items(20000) {
        for (port, repeated) in &slice.items_with_duplicates("ports", &["name"]) {
            let name = port.at("name");
            if !name.is_empty() {
                name.format(dns_label);
            }
            if *repeated {
                name.duplicate();
            }
            port.at("protocol").one_of(&PROTOCOLS);
            app_protocol(port);
        }
    }
    let kind = slice.at("addressType");
    let same = slice.old.is_some() && !slice.at("endpoints").changed();
    if !same && slice.at("endpoints").at_most_items(1000) {
        for endpoint in slice.items("endpoints") {
            self::endpoint(&endpoint, kind.text());
        }
    }
    kind.immutable_with(|kind| {
        if kind.required("") {
            kind.one_of(&["FQDN", "IPv4", "IPv6"]);
        }
    });
}

fn endpoint(endpoint: &Field<'_>, kind: &str) {
    for address in endpoint.items("addresses") {
        match kind {
            "IPv4" | "IPv6" => {
                let before = address.error_count();
                let parsed = ip(&address);
                let Some(ip) = parsed.filter(|_| address.error_count() == before) else {
                    continue;
                };
                if ip.is_ipv4() != (kind == "IPv4") {
                    let list = endpoint.at("addresses").with_value(address.value);
                    list.invalid(&format!("must be an {kind} address"));
                }
                require_reachable(&address, ip);
            }
            "FQDN" => domain(&address),
            _ => {}
        }
    }
    if endpoint.at("nodeName").is_set() {
        endpoint.at("nodeName").format(dns_subdomain);
    }

    if endpoint.at("hostname").is_set() {
        endpoint.at("hostname").format(dns_label);
    }
    for (path, format) in [
        ("hints.forZones", label_value as super::NameFormat),
        ("hints.forNodes", dns_subdomain),
    ] {
        if !endpoint.at(path).at_most_items(8) {
            break;
        }
        for (hint, repeated) in endpoint.items_with_duplicates(path, &["name"]) {
            if repeated {
                hint.at("name").duplicate();
            }
            hint.at("name").format(format);
        }
    }
    let addresses = endpoint.at("addresses").declared();
    if addresses.required("") {
        addresses.at_most_items(100);
    }
}

fn domain(address: &Field<'_>) {
    if !address.required("") {
        return;
    }
    let name = address.text();
    let name = name.strip_suffix('.').unwrap_or(name);
    let before = address.error_count();
    address.format(|_| dns_subdomain(name));
    if address.error_count() == before && !name.contains('.') {
        address.invalid("should be a domain with at least two segments separated by dots");
    }
}
