//! Who may use the desk. It is a shell, so: only who has the token, and only from its own page.

use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    str::FromStr,
};

use engine::Error;
use http::{
    HeaderMap, Uri,
    header::{HOST, ORIGIN},
    uri::Authority,
};

/// The headers of every response. xterm.js needs inline styles.
pub(crate) const HEADERS: [(&str, &str); 6] = [
    (
        "content-security-policy",
        "default-src 'self'; style-src 'self' 'unsafe-inline'; base-uri 'none'; \
         form-action 'none'; frame-ancestors 'none'",
    ),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("referrer-policy", "no-referrer"),
    ("x-content-type-options", "nosniff"),
    ("cache-control", "no-store"),
];

/// The address of a proxy in front of the desk, as a browser writes it in `Origin`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublicUrl(String);

impl FromStr for PublicUrl {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const EXPECTED: &str = "expected http://HOST[:PORT] or https://HOST[:PORT], without a path";
        let uri: Uri = text.parse().map_err(|_| EXPECTED)?;
        let (scheme, default_port) = match uri.scheme_str() {
            Some("http") => ("http", ":80"),
            Some("https") => ("https", ":443"),
            _ => return Err(EXPECTED),
        };
        let host = uri.authority().ok_or(EXPECTED)?.as_str().to_lowercase();
        if uri.path() != "/" || text.contains(['?', '#', '@', '"', '\'', '&']) {
            return Err(EXPECTED);
        }
        let host = host.strip_suffix(default_port).unwrap_or(&host);
        Ok(Self(format!("{scheme}://{host}")))
    }
}

/// The rules of one desk.
pub(crate) struct Access {
    token: String,
    address: SocketAddr,
    public_url: Option<PublicUrl>,
}

impl Access {
    /// Draws a token for a desk that listens on `address`.
    pub(crate) fn new(address: SocketAddr, public_url: Option<PublicUrl>) -> Result<Self, Error> {
        let mut bytes = [0; 16];
        getrandom::fill(&mut bytes)
            .map_err(|error| Error::Failed(format!("could not draw a token: {error}")))?;
        Ok(Self {
            token: format!("{:032x}", u128::from_be_bytes(bytes)),
            address,
            public_url,
        })
    }

    /// The page's URL. The token is in its fragment, which a browser never sends.
    pub(crate) fn url(&self) -> String {
        let mut address = self.address;
        if address.ip().is_unspecified() {
            address.set_ip(Ipv4Addr::LOCALHOST.into());
        }
        let public = self.public_url.clone();
        let origin = public.map_or_else(|| format!("http://{address}"), |url| url.0);
        format!("{origin}/#token={}", self.token)
    }

    /// Whether `token` is the right one. The time this takes doesn't tell how much of it is.
    pub(crate) fn accepts(&self, token: &str) -> bool {
        let pairs = token.bytes().zip(self.token.bytes());
        let difference = pairs.fold(0, |all, (one, other)| {
            std::hint::black_box(all | (one ^ other))
        });
        token.len() == self.token.len() && difference == 0
    }

    /// Checks `Host` and `Origin`, and says what is wrong. A browser sends no `Origin` for the page
    /// itself, but always for a WebSocket.
    pub(crate) fn check(
        &self,
        headers: &HeaderMap,
        needs_origin: bool,
    ) -> Result<(), &'static str> {
        let header = |name| Some(headers.get(name)?.to_str().unwrap_or("").to_lowercase());
        let Some(host) = header(HOST).filter(|host| self.is_own_host(host)) else {
            return Err(
                "This desk doesn't answer to that host name. Behind a proxy, start it with \
                        --public-url.\n",
            );
        };
        let is_own = |origin: String| {
            let is_direct = self.is_direct(&host) && origin == format!("http://{host}");
            is_direct || self.is_proxied(&origin)
        };
        match header(ORIGIN).map_or(!needs_origin, is_own) {
            true => Ok(()),
            false => Err("Only the desk's own page may use it.\n"),
        }
    }

    /// Some proxies, such as that of Codespaces, replace their own origin with the desk's.
    fn is_proxied(&self, origin: &str) -> bool {
        let is_replaced =
            |scheme| origin == format!("{scheme}://localhost:{}", self.address.port());
        (self.public_url.as_ref())
            .is_some_and(|url| url.0 == origin || is_replaced("http") || is_replaced("https"))
    }

    fn is_own_host(&self, host: &str) -> bool {
        let public = self.public_url.as_ref();
        let public = public.and_then(|url| url.0.split_once("://"));
        self.is_direct(host) || public.is_some_and(|(_, own)| own == host)
    }

    /// Any port will do, because it may be forwarded. Other names could be an attacker's, whose DNS
    /// server leads here; an address can't.
    fn is_direct(&self, host: &str) -> bool {
        let Some(authority) = host
            .parse::<Authority>()
            .ok()
            .filter(|_| !host.contains('@'))
        else {
            return false;
        };
        match authority.host().trim_matches(['[', ']']).parse::<IpAddr>() {
            Ok(address) => address.is_loopback() || !self.address.ip().is_loopback(),
            Err(_) => authority.host() == "localhost",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listening_wider_and_a_public_url_admit_no_more_than_they_name() {
        let (any, local) = ("0.0.0.0:7680", "127.0.0.1:7680");
        let proxy = Some("https://Desk.example:443/");
        for (listen, public_url, host, origin, is_admitted) in [
            (local, None, "[::1]:9000", "http://[::1]:9000", true),
            (
                local,
                None,
                "192.0.2.1:7680",
                "http://192.0.2.1:7680",
                false,
            ),
            (local, None, "a@localhost", "http://a@localhost", false),
            (any, None, "192.0.2.1:7680", "http://192.0.2.1:7680", true),
            (any, None, "192.0.2.1:7680", "http://192.0.2.2:7680", false),
            (any, None, "evil.example", "http://evil.example", false),
            (local, proxy, "desk.example", "https://desk.example", true),
            (local, proxy, "localhost:7680", "https://desk.example", true),
            (local, proxy, "desk.example", "http://localhost:7680", true),
            (local, proxy, "localhost", "https://localhost:7680", true),
            (local, None, "localhost", "https://localhost:7680", false),
            (local, proxy, "desk.example", "http://localhost:9", false),
            (local, proxy, "desk.example", "http://desk.example", false),
            (local, proxy, "desk.example", "https://evil.example", false),
            (local, proxy, "evil.example", "https://desk.example", false),
        ] {
            let public_url = public_url.map(|url| url.parse().unwrap());
            let access = Access::new(listen.parse().unwrap(), public_url).unwrap();
            let headers = [(HOST, host), (ORIGIN, origin)];
            let headers = headers.map(|(name, value)| (name, value.parse().unwrap()));
            let checked = access.check(&HeaderMap::from_iter(headers), true);
            assert_eq!(checked.is_ok(), is_admitted, "{listen} {host} {origin}");
        }
        for url in ["desk.example", "ftp://a", "https://a/b", "https://a/#b"] {
            assert!(url.parse::<PublicUrl>().is_err(), "{url}");
        }
    }
}
