//! Parses endpoints such as `10.0.0.1:2379` and `https://etcd:2379`.

use go::url::split_scheme;
use net::Address;

/// Whether an endpoint wants TLS.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scheme {
    /// `https://`: always.
    Tls,
    /// `http://`: never, certificates are ignored.
    Plain,
    /// No scheme: when certificates were given.
    Either,
}

/// The part after the scheme, as shown in logs.
pub(crate) fn authority(endpoint: &str) -> &str {
    if let (Some(_), rest) = split_scheme(endpoint) {
        return rest;
    }
    let unix = ["unix:", "unixs:"];
    unix.iter()
        .find_map(|scheme| endpoint.strip_prefix(scheme))
        .unwrap_or(endpoint)
}

/// Splits an endpoint into its scheme and the address to dial, as
/// `client/v3/internal/endpoint` does.
pub(crate) fn interpret(endpoint: &str) -> (Scheme, Address) {
    for (prefix, scheme) in [("unix:", Scheme::Either), ("unixs:", Scheme::Tls)] {
        if endpoint.starts_with(prefix) {
            return (scheme, Address::Unix(authority(endpoint).to_owned()));
        }
    }
    let scheme = match split_scheme(endpoint).0 {
        Some("https") => Scheme::Tls,
        Some("http") => Scheme::Plain,
        // An unknown scheme is dialed as typed, which fails with a suitable error.
        _ => return (Scheme::Either, Address::Tcp(endpoint.to_owned())),
    };
    let host = authority(endpoint);
    let host = host.split(['/', '?', '#']).next().unwrap_or(host);
    let host = host.rsplit_once('@').map_or(host, |(_, host)| host);
    (scheme, Address::Tcp(host.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::{Address, Scheme, authority, interpret};

    #[test]
    fn unix_sockets() {
        let unix = |path: &str| Address::Unix(path.into());
        assert_eq!(interpret("unix:///run/e"), (Scheme::Either, unix("/run/e")));
        assert_eq!(interpret("unix://e"), (Scheme::Either, unix("e")));
        assert_eq!(interpret("unix:e"), (Scheme::Either, unix("e")));
        assert_eq!(interpret("unixs:///e"), (Scheme::Tls, unix("/e")));
        assert_eq!(authority("unix:e"), "e");
    }

    #[test]
    fn hosts() {
        let tcp = |host: &str| Address::Tcp(host.into());
        assert_eq!(interpret("a:1"), (Scheme::Either, tcp("a:1")));
        assert_eq!(interpret("https://a:1/x"), (Scheme::Tls, tcp("a:1")));
        assert_eq!(interpret("htp://a:1"), (Scheme::Either, tcp("htp://a:1")));
    }
}
