//! The routing table. Both APIs translate to it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::time::Duration;

use http::{HeaderName, HeaderValue, StatusCode};
use net::Dialer;
use net::http::Pool;
use net::tls::KeyPair;
use regex_lite::Regex;

/// ingress-nginx's `proxy-connect-timeout`.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// What to serve, by the port that this process listens on.
pub(crate) type Table = BTreeMap<u16, Port>;

/// The APIs differ in wildcards, in misdirected requests and in the headers that are added.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Api {
    Ingress,
    Gateway,
}

pub(crate) struct Port {
    pub api: Api,
    /// The Gateway's UID; empty for Ingresses.
    pub owner: String,
    /// The port that clients connect to.
    pub number: u16,
    pub is_tls: bool,
    pub hosts: Vec<Host>,
}

/// A virtual host. A request goes to the most specific one, and never falls back to another.
#[derive(Clone, Default)]
pub(crate) struct Host {
    /// May start with `*.`; empty matches all.
    pub name: String,
    /// The first one is the default.
    pub certificates: Vec<KeyPair>,
    /// The first match wins.
    pub routes: Vec<Route>,
}

#[derive(Clone)]
pub(crate) struct Route {
    /// May start with `*.`; empty matches all.
    pub hostname: String,
    pub path: Pattern,
    /// Empty matches all.
    pub method: String,
    pub headers: Vec<(String, Pattern)>,
    pub query: Vec<(String, Pattern)>,
    pub action: Arc<Action>,
}

impl Route {
    /// A route that looks only at the path.
    pub(crate) fn new(path: Pattern, action: Arc<Action>) -> Self {
        Self {
            hostname: String::new(),
            path,
            method: String::new(),
            headers: Vec::new(),
            query: Vec::new(),
            action,
        }
    }
}

#[derive(Clone)]
pub(crate) enum Pattern {
    Exact(String),
    /// Whole path segments, without a trailing slash.
    Segments(String),
    StartsWith(String),
    Regex(Regex),
}

impl Pattern {
    pub(crate) fn segments(prefix: &str) -> Self {
        Self::Segments(prefix.trim_end_matches('/').into())
    }

    pub(crate) fn matches(&self, text: &str) -> bool {
        match self {
            Self::Exact(value) => text == value,
            Self::Segments(prefix) => text
                .strip_prefix(prefix)
                .is_some_and(|rest| rest.is_empty() || rest.starts_with('/')),
            Self::StartsWith(prefix) => text.starts_with(prefix),
            Self::Regex(regex) => regex.is_match(text),
        }
    }
}

/// What to do with a request.
#[derive(Default)]
pub(crate) struct Action {
    pub filters: Vec<Filter>,
    /// Without any weight here, the response is a 500.
    pub backends: Vec<Backend>,
    /// The limit for the response's headers; `None` waits forever.
    pub timeout: Option<Duration>,
    /// Counts requests, to spread them over the backends.
    pub requests: AtomicU32,
}

pub(crate) enum Filter {
    RequestHeaders(Vec<HeaderEdit>),
    ResponseHeaders(Vec<HeaderEdit>),
    Rewrite(Option<HeaderValue>, PathEdit),
    Redirect(Redirect),
    /// Redirects plain HTTP to HTTPS.
    RequireTls,
}

pub(crate) enum HeaderEdit {
    Set(HeaderName, HeaderValue),
    Add(HeaderName, HeaderValue),
    Remove(HeaderName),
}

pub(crate) enum PathEdit {
    Keep,
    Replace(String),
    /// Replaces the matched [`Pattern::Segments`].
    ReplacePrefix(String),
    /// Replaces the whole path. `$1` to `$9` are the groups of the matched [`Pattern::Regex`].
    Template(String),
}

/// An empty scheme or hostname keeps that of the request.
pub(crate) struct Redirect {
    pub status: StatusCode,
    pub scheme: String,
    pub hostname: String,
    /// `None` is the default port of `scheme`, or else the listener's.
    pub port: Option<u16>,
    pub path: PathEdit,
}

#[derive(Default)]
pub(crate) struct Backend {
    /// For the access log.
    pub name: String,
    pub weight: u32,
    pub filters: Vec<Filter>,
    /// `None` for an invalid reference, which gives a 500. An empty list gives a 503.
    pub endpoints: Option<Vec<Endpoint>>,
    /// Counts requests, to spread them over the endpoints.
    pub requests: AtomicU32,
}

pub(crate) struct Endpoint {
    /// `host:port`.
    pub address: String,
    /// Connects on demand.
    pub pool: Pool,
}

impl Endpoint {
    pub(crate) fn new(address: String) -> Self {
        let mut dialer = Dialer::tcp(&address, None);
        dialer.timeout = CONNECT_TIMEOUT;
        Self {
            address,
            pool: Pool::new(dialer),
        }
    }
}

/// Whether a hostname pattern covers a name, or another pattern. A wildcard stands for exactly one
/// label in an Ingress, and for one or more in the Gateway API.
pub(crate) fn covers(api: Api, pattern: &str, name: &str) -> bool {
    match pattern.strip_prefix('*') {
        Some(suffix) => name
            .strip_suffix(suffix)
            .is_some_and(|rest| !rest.is_empty() && (api == Api::Gateway || !rest.contains('.'))),
        None => pattern.is_empty() || pattern == name,
    }
}

/// Orders hostname patterns; the most specific one is the greatest.
pub(crate) fn specificity(pattern: &str) -> (bool, usize) {
    (
        !pattern.is_empty() && !pattern.starts_with('*'),
        pattern.len(),
    )
}
