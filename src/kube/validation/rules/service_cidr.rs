//! Validation of ServiceCIDRs and IPAddresses. (`pkg/apis/networking/validation`, 1.37.)

use core::net::IpAddr;

use ipnet::IpNet;
use serde_json::json;

use super::address::{cidr, parse_sloppy};
use super::field::Field;
use super::{dns_subdomain, path_segment};

/// An IPAddress is named after its address, in the canonical form.
pub(crate) fn address_name(name: &str) -> Vec<String> {
    let problem = match parse_sloppy(name) {
        None => "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)".to_owned(),
        Some(_) if name.parse::<IpAddr>().is_err() => "must not have leading 0s".to_owned(),
        Some(ip) if ip != ip.to_canonical() => "must not be an IPv4-mapped IPv6 address".to_owned(),
        Some(ip) if ip.to_string() != name => format!("must be in canonical form (\"{ip}\")"),
        Some(_) => return Vec::new(),
    };
    vec![problem]
}

/// An IPAddress.
pub(crate) fn address(address: &Field<'_>) {
    let parent = address.at("spec.parentRef");
    if parent.is_set() {
        parent.at("group").optional(dns_subdomain);
        parent.at("resource").required_as(path_segment);
        parent.at("name").required_as(path_segment);
        parent.at("namespace").optional(path_segment);
    } else {
        parent.missing("");
    }
    if address.old.is_some() {
        parent.declared().immutable();
    }
}

/// A ServiceCIDR. An update can only add a range of the other IP family.
pub(crate) fn range(range: &Field<'_>) {
    let (all, blocks) = (range.at("spec.cidrs"), range.items("spec.cidrs"));
    if let Some(old) = all.old_value().as_array() {
        if blocks.len() != old.len() && (old.len(), blocks.len()) != (1, 2) {
            return all.invalid("field is immutable");
        }
        for (block, _) in blocks
            .iter()
            .zip(old)
            .filter(|(new, old)| new.value != *old)
        {
            block.invalid("field is immutable");
        }
    }
    match blocks.len() {
        0 => return all.missing("at least one CIDR required"),
        3.. => return all.invalid_as(&json!({"CIDRs": all.value}), "may only hold up to 2 values"),
        _ => {}
    }
    let parsed: Vec<_> = blocks.iter().filter_map(canonical_cidr).collect();
    if let [first, second] = parsed[..]
        && first.addr().is_ipv4() == second.addr().is_ipv4()
    {
        all.invalid("may specify no more than one IP for each IP family, i.e 192.168.0.0/24 and 2001:db8::/64");
    }
}

fn canonical_cidr(field: &Field<'_>) -> Option<IpNet> {
    let errors = field.error_count();
    let block = cidr(field, &[])?;
    if field.error_count() == errors && block.to_string() != field.text() {
        field.invalid(&format!("must be in canonical form (\"{block}\")"));
    }
    Some(block)
}
