//! URLs in etcd's flags (`client/pkg/types/urls.go`): a scheme and `host:port`, or a socket path,
//! and nothing else.

use std::net::IpAddr;

pub(crate) use etcd_server::server::parse_cluster;
use go::url::{Url, parse_member_url, split_host_port};

/// Parses a comma-separated list, deduplicated and sorted as in etcd.
///
/// # Errors
/// As [`parse_member_url`].
pub(crate) fn parse_list(text: &str) -> Result<Vec<Url>, String> {
    let mut urls = text
        .split(',')
        .map(parse_member_url)
        .collect::<Result<Vec<_>, _>>()?;
    urls.sort_by_key(ToString::to_string);
    urls.dedup();
    Ok(urls)
}

/// The texts of a list of URLs.
#[must_use]
pub(crate) fn strings(urls: &[Url]) -> Vec<String> {
    urls.iter().map(ToString::to_string).collect()
}

/// Rejects a listen URL whose host isn't an IP address (`embed.checkBindURLs`).
///
/// # Errors
/// The reference's text, which names the URL.
pub(crate) fn check_bind(urls: &[Url]) -> Result<(), String> {
    for url in urls.iter().filter(|url| !url.is_unix()) {
        let host = url.hostname();
        if host != "localhost" && host.parse::<IpAddr>().is_err() {
            return Err(format!("expected IP in URL for binding ({url})"));
        }
    }
    Ok(())
}

/// Rejects an advertise URL that has no host (`embed.checkHostURLs`).
///
/// # Errors
/// The reference's text, which names the URL.
pub(crate) fn check_host(urls: &[Url]) -> Result<(), String> {
    for url in urls {
        match split_host_port(&url.host) {
            None => return Err(format!("address {}: missing port in address", url.host)),
            Some(("", _)) => return Err(format!("unexpected empty host ({url})")),
            Some(_) => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_match_upstream() {
        for (text, error) in [
            (
                "127.0.0.1:2379",
                "parse \"127.0.0.1:2379\": first path segment in URL cannot contain colon",
            ),
            (
                "localhost:2379",
                "URL scheme must be http, https, unix, or unixs: localhost:2379",
            ),
            (
                "http://a",
                "URL address does not have the form \"host:port\": http://a",
            ),
            ("http://a:1/", "URL must not contain a path: http://a:1/"),
            (
                "http://a:x",
                "parse \"http://a:x\": invalid port \":x\" after host",
            ),
        ] {
            assert_eq!(parse_member_url(text), Err(error.to_owned()));
        }
        assert_eq!(
            parse_member_url(" https://[::1]:2379 ").map(|url| url.to_string()),
            Ok("https://[::1]:2379".into())
        );
        assert_eq!(
            parse_member_url("unix:///run/e.sock").map(|url| url.path),
            Ok("/run/e.sock".into())
        );
    }

    #[test]
    fn lists_are_sorted_and_unique() {
        let urls = parse_list("http://b:1,http://a:1,http://b:1").expect("three good URLs");
        assert_eq!(strings(&urls), ["http://a:1", "http://b:1"]);
        assert_eq!(
            parse_cluster("b=http://x:2,,a=http://x:1"),
            Ok(vec![
                ("a".into(), "http://x:1".into()),
                ("b".into(), "http://x:2".into())
            ])
        );
    }

    #[test]
    fn binding_needs_an_address() {
        let urls = |text| parse_list(text).expect("a good URL");
        assert_eq!(
            check_bind(&urls("http://etcd:1")),
            Err("expected IP in URL for binding (http://etcd:1)".into())
        );
        assert_eq!(check_bind(&urls("http://localhost:1")), Ok(()));
        assert_eq!(
            check_host(&urls("http://:1")),
            Err("unexpected empty host (http://:1)".into())
        );
    }
}
