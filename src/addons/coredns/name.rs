//! Domain names as text. An absolute name ends with a dot, and the root is `.`.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use simple_dns::Name;

pub(crate) fn absolute(name: &str) -> String {
    format!("{}.", name.strip_suffix('.').unwrap_or(name))
}

/// Absolute and in lower case.
pub(crate) fn normalize(name: &str) -> String {
    absolute(name).to_ascii_lowercase()
}

pub(crate) fn join(labels: &str, zone: &str) -> String {
    format!("{labels}.{}", zone.trim_start_matches('.'))
}

/// Why a name can't be sent, in BIND's words.
pub(crate) fn syntax_error(name: &str) -> Option<&'static str> {
    let name = name.strip_suffix('.').unwrap_or(name);
    if !name.is_empty() && name.split('.').any(str::is_empty) {
        Some("empty label")
    } else if name.split('.').any(|label| label.len() > 63) {
        Some("label too long")
    } else {
        (name.len() > 253).then_some("ran out of space")
    }
}

pub(crate) fn to_wire(name: &str) -> Name<'static> {
    Name::new_unchecked(name.trim_end_matches('.')).into_owned()
}

/// Whether a name is the zone or below it. Both must be normalized.
pub(crate) fn is_in_zone(name: &str, zone: &str) -> bool {
    zone == "."
        || name
            .strip_suffix(zone)
            .is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

/// The most specific zone that contains a normalized name.
pub(crate) fn closest_zone<'a>(name: &str, zones: &'a [String]) -> Option<&'a str> {
    zones
        .iter()
        .map(String::as_str)
        .filter(|zone| is_in_zone(name, zone))
        .max_by_key(|zone| zone.len())
}

pub(crate) fn is_reverse(name: &str) -> bool {
    name.ends_with(".in-addr.arpa.") || name.ends_with(".ip6.arpa.")
}

/// The name of an address's PTR record.
pub(crate) fn reverse(address: IpAddr) -> String {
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
pub(crate) fn from_reverse(name: &str) -> Option<IpAddr> {
    if let Some(octets) = name.strip_suffix(".in-addr.arpa.") {
        let reversed: Ipv4Addr = octets.parse().ok()?;
        return Some(Ipv4Addr::from(reversed.to_bits().swap_bytes()).into());
    }
    let digits: String = name.strip_suffix(".ip6.arpa.")?.rsplit('.').collect();
    let ip = Ipv6Addr::from(u128::from_str_radix(&digits, 16).ok()?).into();
    (reverse(ip) == name).then_some(ip)
}

/// The words after `keyword` on each such line of a `resolv.conf`.
pub(crate) fn resolver_lines<'a>(text: &'a str, keyword: &str) -> Vec<Vec<&'a str>> {
    let lines = text.lines().map(str::split_whitespace);
    lines
        .filter_map(|mut words| (words.next()? == keyword).then(|| words.collect()))
        .collect()
}

/// The name servers in a `resolv.conf`.
pub(crate) fn servers(text: &str) -> Vec<IpAddr> {
    let lines = resolver_lines(text, "nameserver");
    lines
        .iter()
        .filter_map(|words| words.first()?.parse().ok())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The examples of RFC 1035, section 3.5, and RFC 3596, section 2.5.
    #[test]
    fn addresses_and_reverse_names_convert_both_ways() {
        for (ip, name) in [
            ("10.2.0.52", "52.0.2.10.in-addr.arpa."),
            (
                "4321:0:1:2:3:4:567:89ab",
                "b.a.9.8.7.6.5.0.4.0.0.0.3.0.0.0.2.0.0.0.1.0.0.0.0.0.0.0.1.2.3.4.ip6.arpa.",
            ),
        ] {
            let ip = ip.parse().unwrap();
            assert_eq!(reverse(ip), name);
            assert_eq!(from_reverse(name), Some(ip));
        }
        for name in [
            "2.10.in-addr.arpa.",
            "256.0.2.10.in-addr.arpa.",
            "1.2.ip6.arpa.",
            "example.org.",
        ] {
            assert_eq!(from_reverse(name), None, "{name}");
        }
    }

    /// RFC 1035, section 2.3.4: 63 octets in a label, and 255 in a name on the wire.
    #[test]
    fn labels_and_names_have_length_limits() {
        for (name, expected) in [
            (".".to_owned(), None),
            ("a..b".to_owned(), Some("empty label")),
            (".a".to_owned(), Some("empty label")),
            ("a".repeat(63), None),
            ("a".repeat(64), Some("label too long")),
            ("a.".repeat(127), None),
            ("a.".repeat(126) + "aa", Some("ran out of space")),
        ] {
            assert_eq!(syntax_error(&name), expected, "{name}");
        }
    }

    #[test]
    fn the_longest_zone_wins_and_matches_whole_labels() {
        let zones = ["local.", "cluster.local.", "."].map(String::from);
        for (name, zone) in [
            ("web.cluster.local.", "cluster.local."),
            ("cluster.local.", "cluster.local."),
            ("mycluster.local.", "local."),
            ("example.org.", "."),
        ] {
            assert_eq!(closest_zone(name, &zones), Some(zone), "{name}");
        }
        assert_eq!(closest_zone("example.org.", &zones[..2]), None);
    }

    #[test]
    fn comments_and_invalid_servers_in_resolv_conf_are_skipped() {
        let text = "#nameserver 1.1.1.1\n; nameserver 2.2.2.2\nnameserver\t10.96.0.10 # DNS\nnameserver x\nnameserver ::1";
        let found: Vec<_> = servers(text).iter().map(IpAddr::to_string).collect();
        assert_eq!(found, ["10.96.0.10", "::1"]);
    }
}
