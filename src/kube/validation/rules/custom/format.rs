//! The `format` and `pattern` keywords of strings.

use core::net::{Ipv4Addr, Ipv6Addr};

use kube_api::names::{dns_label, dns_subdomain};
use kube_api::pattern::compile;
use kube_api::time;

/// Whether `text` has a format; `None` if the format is unknown.
pub(super) fn conforms(format: &str, text: &str) -> Option<bool> {
    let like = |pattern: &str| matches(&format!("(?i)^(?:{pattern})$"), text);
    let uuid = |version| {
        like(&format!("H{{8}}-?H{{4}}-?{version}H{{3}}-?H{{4}}-?H{{12}}").replace('H', "[0-9a-f]"))
    };
    Some(match format.replace('-', "").as_str() {
        "bsonobjectid" => like("[0-9a-f]{24}"),
        "byte" => go::base64::decode(text).is_ok(),
        "cidr" => text.parse::<ipnet::IpNet>().is_ok(),
        "date" => text.len() == 10 && time::parse(&format!("{text}T00:00:00Z")).is_some(),
        "datetime" => {
            like(r".{10}T\d\d:\d\d:\d\d(\.\d+)?(Z|.\d\d:\d\d)") && time::parse(text).is_some()
        }
        "duration" => {
            go::parse_duration(text).is_ok()
                || like(
                    r".*\d\s*(([nuµm]?s|m|hr?|d|wk?)\b|nano|micro|milli|sec|min|hour|day|week).*",
                )
        }
        "email" => like(r"[^@\s]+@[^@\s]+|.*<[^@\s]+@[^@\s]+>"),
        "hexcolor" => like("#?([0-9a-f]{3}){1,2}"),
        "hostname" => dns_subdomain(&text.to_lowercase()).is_empty(),
        "ipv4" => text.parse::<Ipv4Addr>().is_ok(),
        "ipv6" => text.parse::<Ipv6Addr>().is_ok(),
        "k8slongname" => dns_subdomain(text).is_empty(),
        "k8sshortname" => dns_label(text).is_empty(),
        "mac" => like(r"([0-9a-f]{2}[:-]){5}[0-9a-f]{2}|([0-9a-f]{4}\.){2}[0-9a-f]{4}"),
        "password" => true,
        "uri" => like("(/|[a-z][a-z0-9+.-]*:).*"),
        "uuid" => uuid('H'),
        "uuid3" => uuid('3'),
        "uuid4" => uuid('4'),
        "uuid5" => uuid('5'),
        _ => return None,
    })
}

/// Whether `text` contains a match. An invalid pattern matches nothing.
pub(super) fn matches(pattern: &str, text: &str) -> bool {
    compile(pattern).is_ok_and(|pattern| pattern.is_match(text))
}

/// Why a pattern can't be used, if it can't.
pub(super) fn pattern_error(pattern: &str) -> Option<String> {
    let error = compile(pattern).err()?;
    // The errors of `regex_lite` have only a text. This one is translated into Go's.
    let why = if error.contains("open group") {
        "missing closing )"
    } else {
        &error
    };
    Some(format!("error parsing regexp: {why}: `{pattern}`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_with_thousands_of_groups_is_refused_and_never_run() {
        let pattern = "(a?)".repeat(20_000);
        assert!(pattern_error(&pattern).unwrap().contains("size limit"));
        assert!(!matches(&pattern, "a"));
    }
}
