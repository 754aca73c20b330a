//! Go's `net/url`. The crate `url` follows the WHATWG standard, which normalises and rejects other
//! things than Go does.

mod member;

use std::fmt;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode, percent_encode};

use crate::quote;

pub use member::{check_member_urls, parse_member_url};

const QUERY: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'~');
const PATH: &AsciiSet = &QUERY
    .remove(b'$')
    .remove(b'&')
    .remove(b'+')
    .remove(b',')
    .remove(b'/')
    .remove(b':')
    .remove(b';')
    .remove(b'=')
    .remove(b'@');

/// A parsed URL, without its fragment.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Url {
    /// Lower case; empty if none was given.
    pub scheme: String,
    /// `host:port`; empty if none was given.
    pub host: String,
    /// Decoded.
    pub path: String,
    /// What follows the scheme when no slash does: `localhost:2379` is a URL of the
    /// scheme `localhost`.
    pub opaque: String,
    /// Not decoded, and without the question mark.
    pub query: Option<String>,
}

impl Url {
    /// Reads a URL; the error is Go's.
    pub fn parse(text: &str) -> Result<Self, String> {
        let fail = |why: &str| format!("parse {}: {why}", quote(text.as_bytes()));
        if text.bytes().any(|byte| byte < b' ' || byte == 0x7f) {
            return Err(fail("net/url: invalid control character in URL"));
        }
        let bare = text.split_once('#').map_or(text, |(bare, _)| bare);
        let (scheme, rest) = parse_scheme(bare).map_err(fail)?;
        let (rest, query) = match rest.split_once('?') {
            Some((rest, query)) => (rest, Some(query.to_owned())),
            None => (rest, None),
        };
        let mut url = Self {
            scheme: scheme.to_ascii_lowercase(),
            query,
            ..Self::default()
        };
        let path = if let Some(after) = rest.strip_prefix("//") {
            let (host, path) = after.split_at(after.find('/').unwrap_or(after.len()));
            let port = host.rsplit_once(']').map_or(host, |(_, port)| port);
            if let Some((_, port)) = port.rsplit_once(':')
                && !port.bytes().all(|byte| byte.is_ascii_digit())
            {
                let port = quote(format!(":{port}").as_bytes());
                return Err(fail(&format!("invalid port {port} after host")));
            }
            host.clone_into(&mut url.host);
            path
        } else if !rest.starts_with('/') && !scheme.is_empty() {
            rest.clone_into(&mut url.opaque);
            return Ok(url);
        } else {
            let first = rest.split('/').next().unwrap_or_default();
            if first.contains(':') {
                return Err(fail("first path segment in URL cannot contain colon"));
            }
            rest
        };
        let path = path_unescape(path.as_bytes()).map_err(|why| fail(&why))?;
        url.path = String::from_utf8_lossy(&path).into_owned();
        Ok(url)
    }

    /// The host without its port and brackets.
    pub fn hostname(&self) -> &str {
        split_host_port(&self.host).map_or(self.host.as_str(), |(host, _)| host)
    }

    /// Whether the scheme is `https`, or etcd's `unixs`.
    pub fn is_secure(&self) -> bool {
        matches!(self.scheme.as_str(), "https" | "unixs")
    }

    /// Whether the scheme is `unix` or `unixs`.
    pub fn is_unix(&self) -> bool {
        matches!(self.scheme.as_str(), "unix" | "unixs")
    }

    /// With another path and query.
    pub fn with(&self, path: &str, query: &str) -> Self {
        Self {
            path: path.to_owned(),
            query: (!query.is_empty()).then(|| query.to_owned()),
            ..self.clone()
        }
    }

    /// Path and query as a request carries them.
    pub fn target(&self) -> String {
        let path = match escape_path(&self.path) {
            path if path.is_empty() => "/".to_owned(),
            path => path,
        };
        match &self.query {
            Some(query) => format!("{path}?{query}"),
            None => path,
        }
    }

    /// `host:port`, with the scheme's port if none was given.
    pub fn address(&self) -> String {
        let has_port = self
            .host
            .rsplit_once(']')
            .map_or(self.host.as_str(), |(_, rest)| rest)
            .contains(':');
        match (has_port, self.scheme.as_str()) {
            (true, _) => self.host.clone(),
            (false, "https") => format!("{}:443", self.host),
            (false, _) => format!("{}:80", self.host),
        }
    }
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.scheme.is_empty() {
            write!(f, "{}:", self.scheme)?;
        }
        if !self.opaque.is_empty() {
            return f.write_str(&self.opaque);
        }
        if !self.host.is_empty() || (!self.scheme.is_empty() && !self.path.is_empty()) {
            write!(f, "//{}", self.host)?;
        }
        if !self.path.is_empty() && !self.path.starts_with('/') && !self.host.is_empty() {
            f.write_str("/")?;
        }
        f.write_str(&escape_path(&self.path))?;
        match &self.query {
            Some(query) => write!(f, "?{query}"),
            None => Ok(()),
        }
    }
}

/// Letters, digits and `+-.` up to the first colon are the scheme.
fn parse_scheme(text: &str) -> Result<(&str, &str), &'static str> {
    for (at, c) in text.char_indices() {
        match c {
            'a'..='z' | 'A'..='Z' => {}
            '0'..='9' | '+' | '-' | '.' if at > 0 => {}
            ':' if at == 0 => return Err("missing protocol scheme"),
            ':' => return Ok((&text[..at], &text[at + 1..])),
            _ => break,
        }
    }
    Ok(("", text))
}

/// Splits `scheme://rest` without validating either part. Other text has no scheme.
pub fn split_scheme(text: &str) -> (Option<&str>, &str) {
    text.split_once("://")
        .map_or((None, text), |(scheme, rest)| (Some(scheme), rest))
}

/// The text after `scheme://`, or all of it.
pub fn strip_scheme(text: &str) -> &str {
    split_scheme(text).1
}

/// Splits `host:port` or `[v6]:port`; `None` where Go's `net.SplitHostPort` fails.
#[must_use]
pub fn split_host_port(text: &str) -> Option<(&str, &str)> {
    let (host, port) = text.rsplit_once(':')?;
    if let Some(inner) = host.strip_prefix('[') {
        return inner.strip_suffix(']').map(|host| (host, port));
    }
    (!host.contains([':', '[', ']'])).then_some((host, port))
}

/// `url.PathUnescape`. Fails with Go's message unless two hexadecimal digits follow each `%`.
pub fn path_unescape(text: &[u8]) -> Result<Vec<u8>, String> {
    for at in (0..text.len()).filter(|at| text[*at] == b'%') {
        let escape = &text[at..text.len().min(at + 3)];
        if escape.len() < 3 || !escape[1..].iter().all(u8::is_ascii_hexdigit) {
            return Err(format!("invalid URL escape {}", quote(escape)));
        }
    }
    Ok(percent_decode(text).collect())
}

/// `url.QueryUnescape`: like [`path_unescape`], and `+` is a space.
pub fn query_unescape(text: &[u8]) -> Result<Vec<u8>, String> {
    let parts = text.split(|byte| *byte == b'+').map(path_unescape);
    match parts.collect::<Result<Vec<_>, _>>() {
        Ok(parts) => Ok(parts.join(&b' ')),
        // The message may include a plus sign.
        Err(_) => path_unescape(text),
    }
}

/// `url.URL.EscapedPath`.
pub fn escape_path(path: impl AsRef<[u8]>) -> String {
    percent_encode(path.as_ref(), PATH).to_string()
}

/// `url.QueryEscape`.
pub fn query_escape(text: &str) -> String {
    percent_encode(text.as_bytes(), QUERY)
        .to_string()
        .replace("%20", "+")
}

/// `url.Values.Encode`: in the order of the names.
pub fn encode_form(fields: &[(&str, String)]) -> String {
    let mut fields: Vec<_> = fields.iter().collect();
    fields.sort_by_key(|(name, _)| *name);
    let pairs: Vec<String> = fields
        .iter()
        .map(|(name, value)| format!("{name}={}", query_escape(value)))
        .collect();
    pairs.join("&")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_are_split_and_formatted_like_go() {
        let url = Url::parse("HTTPS://[::1]/a%20b?c=%20#d").unwrap();
        assert_eq!((url.scheme.as_str(), url.path.as_str()), ("https", "/a b"));
        assert_eq!(url.address(), "[::1]:443");
        assert_eq!(url.to_string(), "https://[::1]/a%20b?c=%20");
        assert_eq!(Url::parse("localhost:2379").unwrap().opaque, "2379");
        assert_eq!(split_scheme("localhost:2379"), (None, "localhost:2379"));
        assert_eq!(split_scheme("unix:///a://b"), (Some("unix"), "/a://b"));
    }

    #[test]
    fn escapes_match_go() {
        assert_eq!(query_escape("a b+/~%20é"), "a+b%2B%2F~%2520%C3%A9");
        assert_eq!(escape_path("/a b+:?"), "/a%20b+:%3F");
        assert_eq!(path_unescape(b"a+%2b%FF").unwrap(), b"a++\xff");
        assert_eq!(query_unescape(b"a+%2b").unwrap(), b"a +");
        for (text, escape) in [("a%", "%"), ("%4", "%4"), ("%zzz", "%zz"), ("%+1", "%+1")] {
            let expected = Err(format!("invalid URL escape \"{escape}\""));
            assert_eq!(query_unescape(text.as_bytes()), expected);
        }
    }
}
