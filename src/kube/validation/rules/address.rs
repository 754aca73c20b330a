//! Validation of IP addresses and CIDR blocks. (`apimachinery/pkg/util/validation/ip.go`, 0.37.)

use core::net::{IpAddr, Ipv4Addr};

use ipnet::IpNet;

use super::field::Field;

/// Reads an address as Go's older parser does, which takes `010.0.0.1` for `10.0.0.1`.
pub(super) fn parse_sloppy(text: &str) -> Option<IpAddr> {
    text.parse().ok().or_else(|| {
        let parts: Vec<&str> = text.split('.').collect();
        let digits = |part: &&str| !part.is_empty() && part.bytes().all(|b| b.is_ascii_digit());
        let [a, b, c, d] = <[&str; 4]>::try_from(parts).ok()?;
        if ![a, b, c, d].iter().all(digits) {
            return None;
        }
        let byte = |part: &str| part.parse::<u8>().ok();
        Some(Ipv4Addr::new(byte(a)?, byte(b)?, byte(c)?, byte(d)?).into())
    })
}

fn is_ipv4_mapped(ip: IpAddr) -> bool {
    matches!(ip, IpAddr::V6(ip) if ip.to_ipv4_mapped().is_some())
}

/// The field must be an IP address. Returns it if it can be read at all.
pub(super) fn ip(field: &Field<'_>) -> Option<IpAddr> {
    let text = field.text();
    let Some(ip) = parse_sloppy(text) else {
        field.invalid("must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)");
        return None;
    };
    if text.parse::<IpAddr>().is_err() {
        field.invalid("must not have leading 0s");
    } else if is_ipv4_mapped(ip) {
        field.invalid("must not be an IPv4-mapped IPv6 address");
    }
    Some(ip)
}

/// Reads a CIDR block with a [`parse_sloppy`] address, and keeps its host bits.
fn sloppy_cidr(text: &str) -> Option<IpNet> {
    let (address, length) = text.split_once('/')?;
    let length = length.parse().ok().filter(|_| !length.starts_with('+'))?;
    IpNet::new(parse_sloppy(address)?, length).ok()
}

/// Whether `part` is a strict subset of `whole`.
pub(super) fn is_strict_subset(part: IpNet, whole: IpNet) -> bool {
    whole.contains(&part) && whole.prefix_len() < part.prefix_len()
}

/// Requires a CIDR block such as `10.0.0.0/24`. Existing values, listed in `known`, stay valid.
/// Returns the block if it can be parsed at all.
pub(super) fn cidr(field: &Field<'_>, known: &[&str]) -> Option<IpNet> {
    let text = field.text();
    let parsed = sloppy_cidr(text);
    if known.contains(&text) {
        return parsed;
    }
    let Some(block) = parsed else {
        field.invalid("must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)");
        return None;
    };
    let (address, length) = text.split_once('/').unwrap_or((text, ""));
    if address.parse::<IpAddr>().is_err() || (length.starts_with('0') && length != "0") {
        field.invalid("must not have leading 0s in IP or prefix length");
    } else if is_ipv4_mapped(block.addr()) {
        field.invalid("must not have an IPv4-mapped IPv6 address");
    } else if block != block.trunc() {
        field.invalid("must not have bits set beyond the prefix length");
    }
    Some(block)
}

/// An endpoint's address must be one that others can reach.
pub(super) fn require_reachable(field: &Field<'_>, ip: IpAddr) {
    let text = field.text();
    let (local, multicast) = match ip {
        IpAddr::V4(ip) => (ip.is_link_local(), ip.octets()[..3] == [224, 0, 0]),
        IpAddr::V6(ip) => (
            ip.is_unicast_link_local(),
            ip.segments()[0] & 0xff0f == 0xff02,
        ),
    };
    if ip.is_unspecified() {
        field.invalid(&format!("may not be unspecified ({text})"));
    }
    if ip.is_loopback() {
        field.invalid("may not be in the loopback range (127.0.0.0/8, ::1/128)");
    }
    if local {
        field.invalid("may not be in the link-local range (169.254.0.0/16, fe80::/10)");
    }
    if multicast {
        field.invalid("may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)");
    }
}

/// A list of several addresses must have exactly one of each family. `kind` is its type in
/// `internal.txt`.
pub(super) fn dual_stack(list: &Field<'_>, kind: &str, addresses: &[&str]) {
    if addresses.len() < 2 {
        return;
    }
    if let Some(index) = addresses.iter().position(|ip| parse_sloppy(ip).is_none()) {
        let bad = addresses[index];
        list.internal_error(&format!(
            "failed to check for dual stack with error:invalid IP[{index}]: {bad}"
        ));
    } else if matches!(addresses, [a, b] if a.contains(':') != b.contains(':')) {
        return;
    }
    list.invalid_typed(kind, "may specify no more than one IP for each IP family");
}

/// Warns about an address or CIDR block that isn't in its canonical form.
pub(super) fn warn_unless_canonical(field: &Field<'_>) {
    let text = field.text();
    let (address, length) = text.split_at(text.find('/').unwrap_or(text.len()));
    let Some(ip) = parse_sloppy(address).map(|ip| ip.to_canonical()) else {
        return;
    };
    let (proper, what) = (
        format!("{ip}{length}"),
        if length.is_empty() {
            "address"
        } else {
            "CIDR value"
        },
    );
    if proper != text && ip.is_ipv6() {
        field.warn(&format!(
            "IPv6 {what} {text:?} should be in RFC 5952 canonical format ({proper:?})"
        ));
    } else if proper != text {
        field.warn(&format!(
            "non-standard IP {what} {text:?} is invalid: use {proper:?}"
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::{is_strict_subset, sloppy_cidr};

    #[test]
    fn a_cidr_block_contains_its_strict_subsets() {
        let block = |text: &str| sloppy_cidr(text).expect(text);
        for (outer, inner, within) in [
            ("10.0.0.0/8", "10.1.0.0/16", true),
            ("10.0.0.0/8", "10.0.0.0/8", false),
            ("10.0.0.0/8", "11.0.0.0/16", false),
            ("0.0.0.0/0", "1.2.3.4/32", true),
            ("::/0", "10.0.0.0/8", false),
            ("2001:db8::/64", "2001:db8::1/128", true),
        ] {
            assert_eq!(
                is_strict_subset(block(inner), block(outer)),
                within,
                "{outer} {inner}"
            );
        }
        for bad in ["10.0.0.0", "10.0.0.0/33", "10.0.0.0/+8", "x/8", "::/129"] {
            assert_eq!(sloppy_cidr(bad), None, "{bad}");
        }
    }
}
