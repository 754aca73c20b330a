//! Domain names as text. An absolute name ends with a dot, and the root is `.`.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use simple_dns::Name;

pub fn absolute(name: &str) -> String {
    format!("{}.", name.strip_suffix('.').unwrap_or(name))
}

/// Absolute and in lower case.
pub fn normalize(name: &str) -> String {
    absolute(name).to_ascii_lowercase()
}

pub fn join(labels: &str, zone: &str) -> String {
    format!("{labels}.{}", zone.trim_start_matches('.'))
}

/// Why a name can't be sent, in BIND's words.
pub fn defect(name: &str) -> Option<&'static str> {
    let name = name.strip_suffix('.').unwrap_or(name);
    if !name.is_empty() && name.split('.').any(str::is_empty) {
        Some("empty label")
    } else if name.split('.').any(|label| label.len() > 63) {
        Some("label too long")
    } else {
        (name.len() > 253).then_some("ran out of space")
    }
}

pub fn to_wire(name: &str) -> Name<'static> {
    Name::new_unchecked(name.trim_end_matches('.')).into_owned()
}

/// Whether a name is the zone or below it. Both must be normalized.
pub fn is_in(name: &str, zone: &str) -> bool {
    zone == "."
        || name
            .strip_suffix(zone)
            .is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

/// The most specific zone that contains a normalized name.
pub fn closest<'a>(name: &str, zones: &'a [String]) -> Option<&'a str> {
    zones
        .iter()
        .map(String::as_str)
        .filter(|zone| is_in(name, zone))
        .max_by_key(|zone| zone.len())
}

pub fn is_reverse(name: &str) -> bool {
    name.ends_with(".in-addr.arpa.") || name.ends_with(".ip6.arpa.")
}

/// The name of an address's PTR record.
pub fn reverse(address: IpAddr) -> String {
    match address {
        IpAddr::V4(ip) => format!(
            "{}.in-addr.arpa.",
            Ipv4Addr::from(ip.to_bits().swap_bytes())
        ),
        IpAddr::V6(ip) => {
            let digits = format!("{:032x}", ip.to_bits());
            digits
                .chars()
                .rev()
                .flat_map(|digit| [digit, '.'])
                .collect::<String>()
                + "ip6.arpa."
        }
    }
}

/// The inverse of [`reverse`].
pub fn address(name: &str) -> Option<IpAddr> {
    if let Some(octets) = name.strip_suffix(".in-addr.arpa.") {
        let reversed: Ipv4Addr = octets.parse().ok()?;
        return Some(Ipv4Addr::from(reversed.to_bits().swap_bytes()).into());
    }
    let digits: String = name.strip_suffix(".ip6.arpa.")?.rsplit('.').collect();
    let ip = Ipv6Addr::from(u128::from_str_radix(&digits, 16).ok()?).into();
    (reverse(ip) == name).then_some(ip)
}

/// The words after `keyword` on each such line of a `resolv.conf`.
pub fn resolver_lines<'a>(text: &'a str, keyword: &str) -> Vec<Vec<&'a str>> {
    let lines = text.lines().map(str::split_whitespace);
    lines
        .filter_map(|mut words| (words.next()? == keyword).then(|| words.collect()))
        .collect()
}

/// The name servers in a `resolv.conf`.
pub fn servers(text: &str) -> Vec<IpAddr> {
    let lines = resolver_lines(text, "nameserver");
    lines
        .iter()
        .filter_map(|words| words.first()?.parse().ok())
        .collect()
}
