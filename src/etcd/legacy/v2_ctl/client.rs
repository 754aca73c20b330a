//! The v2 client, which tries its endpoints in turn (`client/v2/client.go`,
//! `ctlv2/command/util.go`).

use std::{
    fmt,
    future::Future,
    hash::{BuildHasher as _, Hasher as _, RandomState},
    time::Duration,
};

use base64::Engine as _;
use etcd_ctl::client;
use etcd_ctl::tell;
use serde::Deserialize;
use tokio::runtime::Runtime;

use super::{
    Context, ExitError, code,
    http::{HttpResponse, Request, Transport},
    password,
};
use go::quote;
use go::url::Url;

const DEFAULT_ENDPOINTS: &str = "http://127.0.0.1:2379,http://127.0.0.1:4001";
/// `defaultDialTimeout`.
const DIAL_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum number of redirects.
const REDIRECTS: usize = 10;

/// Why a request failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Failure {
    /// A v2 API error.
    Keys {
        code: i64,
        message: String,
        cause: String,
        index: u64,
    },
    /// All endpoints failed. Holds each one's error.
    Cluster(Vec<Failure>),
    /// No connection.
    Connection(String),
    /// The command timed out.
    Deadline,
    /// No member has published client URLs.
    NoEndpoints,
    /// A response without a body.
    EmptyBody,
    /// Anything else.
    Other(String),
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Keys {
                code,
                message,
                cause,
                index,
            } => write!(f, "{code}: {message} ({cause}) [{index}]"),
            Self::Cluster(all) => {
                f.write_str("client: etcd cluster is unavailable or misconfigured")?;
                all.iter()
                    .enumerate()
                    .try_for_each(|(nth, one)| writeln!(f, "; error #{nth}: {one}"))
            }
            Self::Connection(text) | Self::Other(text) => f.write_str(text),
            Self::Deadline => f.write_str("context deadline exceeded"),
            Self::NoEndpoints => f.write_str("client: no endpoints available"),
            Self::EmptyBody => f.write_str("client: response body is empty"),
        }
    }
}

/// Each endpoint's failure on a line.
pub(crate) fn detail(all: &[Failure]) -> String {
    all.iter()
        .enumerate()
        .map(|(nth, one)| format!("error #{nth}: {one}\n"))
        .collect()
}

impl Failure {
    /// A response that is not the API's JSON.
    pub(crate) fn invalid_json() -> Self {
        Self::Other(
            "client: response is invalid json. The endpoint is probably not valid etcd cluster endpoint"
                .to_owned(),
        )
    }

    fn is_connection(&self) -> bool {
        match self {
            Self::Cluster(all) => all.iter().all(Self::is_connection),
            Self::Connection(_) | Self::Deadline => true,
            _ => false,
        }
    }
}

/// A member as `/v2/members` shows it.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Member {
    pub id: String,
    pub name: String,
    #[serde(rename = "peerURLs")]
    pub peer_urls: Vec<String>,
    #[serde(rename = "clientURLs")]
    pub client_urls: Vec<String>,
}

/// A blocking client.
pub(crate) struct Client {
    runtime: Runtime,
    transport: Transport,
    endpoints: Vec<Url>,
    /// The endpoint that answered last.
    pinned: usize,
    /// The timeout for the whole command.
    total: Option<Duration>,
    debug: bool,
}

impl Client {
    /// Creates a client from the flags, and syncs its endpoints from the cluster unless `--no-sync`
    /// is given (`mustNewClient`).
    pub(crate) fn new(context: &Context) -> Result<Self, ExitError> {
        let mut client = Self::build(context)?;
        let debug = client.debug;
        if !context.global_is_set("no-sync") {
            if debug {
                tell!(
                    "start to sync cluster using endpoints({})",
                    client.shown(",")
                );
            }
            match client.sync() {
                Err(Failure::NoEndpoints) => {
                    tell!("etcd cluster has no published client endpoints.");
                    tell!(
                        "Try '--no-sync' if you want to access non-published client endpoints({}).",
                        client.shown(",")
                    );
                    return Err(ExitError::error(code::SERVER_ERROR, &Failure::NoEndpoints));
                }
                Err(failure) if failure.is_connection() => {
                    return Err(ExitError::error(code::BAD_CONNECTION, &failure));
                }
                // The command's own request will report the error.
                Err(_) | Ok(()) => {}
            }
            if debug {
                tell!("got endpoints({}) after sync", client.shown(","));
            }
        }
        if debug {
            tell!("Cluster-Endpoints: {}", client.shown(", "));
        }
        Ok(client)
    }

    /// Creates a client without syncing its endpoints (`mustNewClientNoSync`).
    pub(crate) fn without_sync(context: &Context) -> Result<Self, ExitError> {
        let client = Self::build(context)?;
        if client.debug {
            tell!("Cluster-Endpoints: {}", client.shown(", "));
        }
        Ok(client)
    }

    /// Prints the endpoints once more if `--debug` is given, as some commands do.
    pub(crate) fn print_endpoints(&self) {
        if self.debug {
            tell!("Cluster-Endpoints: {}", self.shown(", "));
        }
    }

    fn build(context: &Context) -> Result<Self, ExitError> {
        let fail = |text: String| ExitError::line(code::ERROR, text);
        let endpoints = endpoints(context).map_err(fail)?;
        let file = |flag: &str, variable: &str| context.global_or(flag, variable);
        let tls = client::tls_from_files(
            &file("cert-file", "ETCDCTL_CERT_FILE"),
            &file("key-file", "ETCDCTL_KEY_FILE"),
            &file("ca-file", "ETCDCTL_CA_FILE"),
        )
        .map_err(|exit| fail(exit.message.unwrap_or_default()))?;
        let total = context.global_duration("total-timeout");
        let transport = Transport {
            tls,
            dial_timeout: total.map_or(DIAL_TIMEOUT, |total| total.min(DIAL_TIMEOUT)),
            header_timeout: context.global_duration("timeout"),
            authorization: authorization(context)?,
            server_name: Discovery::from_context(context).server_name(),
        };
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .map_err(|error| fail(format!("cannot start the async runtime: {error}")))?;
        Ok(Self {
            runtime,
            transport,
            endpoints: shuffled(endpoints),
            pinned: 0,
            total,
            debug: context.global_is_set("debug"),
        })
    }

    fn shown(&self, between: &str) -> String {
        let shown: Vec<String> = self.endpoints.iter().map(ToString::to_string).collect();
        shown.join(between)
    }

    /// What a request needs, with the command's limit.
    fn parts(&mut self) -> (&Runtime, Exchange<'_>, Option<Duration>) {
        let exchange = Exchange {
            transport: &self.transport,
            endpoints: &mut self.endpoints,
            pinned: &mut self.pinned,
            debug: self.debug,
        };
        (&self.runtime, exchange, self.total)
    }

    fn sync(&mut self) -> Result<(), Failure> {
        let (runtime, mut exchange, total) = self.parts();
        runtime.block_on(within(total, exchange.sync()))
    }

    /// Sends a request with the command's timeout. With `once` there is no failover, since the
    /// first endpoint may have executed it.
    pub(crate) fn ask(&mut self, request: &Request, once: bool) -> Result<HttpResponse, Failure> {
        let (runtime, mut exchange, total) = self.parts();
        runtime.block_on(within(total, exchange.ask(request, once)))
    }

    /// Sends a request without an overall timeout.
    pub(crate) fn request_forever(&mut self, request: &Request) -> Result<HttpResponse, Failure> {
        let (runtime, mut exchange, _) = self.parts();
        runtime.block_on(exchange.ask(request, false))
    }

    /// A request to a URL that is none of the endpoints'; only the path is added.
    pub(crate) fn get(&mut self, url: &str) -> Result<HttpResponse, Failure> {
        let parsed = Url::parse(url).map_err(Failure::Other)?;
        let request = Request {
            method: "GET",
            waits: true,
            ..Request::default()
        };
        let transport = Transport {
            authorization: None,
            ..self.transport.clone()
        };
        self.runtime.block_on(transport.ask(&parsed, &request))
    }

    /// Lists the members, with the command's timeout if `limited`.
    pub(crate) fn members(&mut self, limited: bool) -> Result<Vec<Member>, Failure> {
        let request = members_request();
        let answer = match limited {
            true => self.ask(&request, false)?,
            false => self.request_forever(&request)?,
        };
        read_members(&answer)
    }
}

/// Applies a timeout. Zero expires immediately, as in Go.
async fn within<T>(
    total: Option<Duration>,
    work: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    match total {
        None => Err(Failure::Deadline),
        Some(total) => tokio::time::timeout(total, work)
            .await
            .unwrap_or(Err(Failure::Deadline)),
    }
}

fn members_request() -> Request {
    Request {
        method: "GET",
        path: "/v2/members".to_owned(),
        ..Request::default()
    }
}

fn read_members(answer: &HttpResponse) -> Result<Vec<Member>, Failure> {
    #[derive(Deserialize)]
    struct List {
        #[serde(default)]
        members: Option<Vec<Member>>,
    }
    assert_status(answer, &[200])?;
    let list: List = super::go_json::read(&answer.body)?;
    Ok(list.members.unwrap_or_default())
}

/// `assertStatusCode`.
pub(crate) fn assert_status(answer: &HttpResponse, wanted: &[u16]) -> Result<(), Failure> {
    match wanted.contains(&answer.status) {
        true => Ok(()),
        false => Err(Failure::Other(format!(
            "unexpected status code {}",
            answer.status
        ))),
    }
}

/// Requests of one command.
struct Exchange<'a> {
    transport: &'a Transport,
    endpoints: &'a mut Vec<Url>,
    pinned: &'a mut usize,
    debug: bool,
}

impl Exchange<'_> {
    /// Replaces the endpoints with the members' client URLs.
    async fn sync(&mut self) -> Result<(), Failure> {
        let members = read_members(&self.ask(&members_request(), false).await?)?;
        let urls: Vec<String> = members
            .into_iter()
            .flat_map(|member| member.client_urls)
            .collect();
        if urls.is_empty() {
            return Err(Failure::NoEndpoints);
        }
        let parsed: Vec<Url> = urls
            .iter()
            .map(|url| Url::parse(url))
            .collect::<Result<_, _>>()
            .map_err(Failure::Other)?;
        let sorted = |urls: &[Url]| {
            let mut urls: Vec<String> = urls.iter().map(ToString::to_string).collect();
            urls.sort();
            urls
        };
        if sorted(self.endpoints) != sorted(&parsed) {
            *self.endpoints = shuffled(parsed);
            *self.pinned = 0;
        }
        Ok(())
    }

    async fn ask(&mut self, request: &Request, once: bool) -> Result<HttpResponse, Failure> {
        let count = self.endpoints.len();
        let mut failures = Vec::new();
        for nth in 0..count {
            let at = (*self.pinned + nth) % count;
            let endpoint = self.endpoints[at].clone();
            let asked = self.follow(&endpoint, request).await;
            let failure = match asked {
                Err(failure) => failure,
                Ok(answer) if answer.status / 100 == 5 => Failure::Other(match answer.status {
                    500 | 503 => format!("client: etcd member {endpoint} has no leader"),
                    status => format!(
                        "client: etcd member {endpoint} returns server error [{}]",
                        http::StatusCode::from_u16(status)
                            .ok()
                            .and_then(|status| status.canonical_reason())
                            .unwrap_or_default()
                    ),
                }),
                Ok(answer) => {
                    *self.pinned = at;
                    return Ok(answer);
                }
            };
            failures.push(failure);
            if once {
                *self.pinned = (at + 1) % count;
                // For a server error, report the first failure.
                return Err(failures.swap_remove(0));
            }
        }
        match failures.is_empty() {
            true => Err(Failure::NoEndpoints),
            false => Err(Failure::Cluster(failures)),
        }
    }

    /// Sends a request to one endpoint, following redirects.
    async fn follow(&self, endpoint: &Url, request: &Request) -> Result<HttpResponse, Failure> {
        let path = canonical_path(&format!("{}{}", endpoint.path, request.path));
        let mut url = endpoint.with(&path, &request.query);
        for _ in 0..=REDIRECTS {
            self.show(&url, request);
            let answer = self.transport.ask(&url, request).await?;
            if answer.status / 100 != 3 {
                return Ok(answer);
            }
            if answer.location.is_empty() {
                return Err(Failure::Other("location header not set".to_owned()));
            }
            url = Url::parse(&answer.location).map_err(|_| {
                Failure::Other(format!(
                    "location header not valid URL: {}",
                    answer.location
                ))
            })?;
        }
        Err(Failure::Other("client: too many redirects".to_owned()))
    }

    /// The request as a command line, if `--debug` is given.
    fn show(&self, url: &Url, request: &Request) {
        if !self.debug {
            return;
        }
        let body = request
            .body
            .as_ref()
            .map(|body| format!(" -d {}", quote(body.as_bytes())));
        tell!(
            "cURL Command: curl -X {} {url}{}",
            request.method,
            body.unwrap_or_default()
        );
    }
}

/// The SRV discovery domain, and whether non-TLS endpoints are accepted.
struct Discovery {
    domain: String,
    insecure: bool,
}

impl Discovery {
    fn from_context(context: &Context) -> Self {
        let variable = std::env::var("ETCDCTL_INSECURE_DISCOVERY").unwrap_or_default();
        Self {
            domain: context.global_or("discovery-srv", "ETCDCTL_DISCOVERY_SRV"),
            insecure: context.global_is_set("insecure-discovery") || !variable.is_empty(),
        }
    }

    fn endpoints(&self) -> Result<Vec<String>, String> {
        // API 2 has a variable for the service's name, and no flag.
        let suffix = std::env::var("ETCDCTL_DISCOVERY_SRV_NAME").unwrap_or_default();
        client::find_endpoints(&self.domain, &suffix, self.insecure)
            .map_err(|exit| exit.message.unwrap_or_default())
    }

    /// The server name to verify, since the DNS records themselves aren't trusted.
    fn server_name(self) -> Option<String> {
        Some(self.domain).filter(|domain| !self.insecure && !domain.is_empty())
    }
}

/// The endpoints from DNS, the flags, the environment or the defaults, in that order.
fn endpoints(context: &Context) -> Result<Vec<Url>, String> {
    let found = Discovery::from_context(context).endpoints()?;
    if !found.is_empty() {
        return found.iter().map(|url| Url::parse(url)).collect();
    }
    let named = [
        ("endpoints", "ETCDCTL_ENDPOINTS"),
        ("endpoint", "ETCDCTL_ENDPOINT"),
        ("peers", "ETCDCTL_PEERS"),
    ]
    .iter()
    .map(|(flag, variable)| context.global_or(flag, variable))
    .find(|text| !text.is_empty());
    let named = named.unwrap_or_else(|| DEFAULT_ENDPOINTS.to_owned());
    named
        .split(',')
        .map(|endpoint| {
            let mut url = Url::parse(endpoint)?;
            if url.scheme.is_empty() {
                "http".clone_into(&mut url.scheme);
            }
            // Formatting and reparsing turns a bare name into a host.
            Url::parse(&url.to_string())
        })
        .collect()
}

fn authorization(context: &Context) -> Result<Option<String>, ExitError> {
    let user = context.global_or("username", "ETCDCTL_USERNAME");
    if user.is_empty() {
        return Ok(None);
    }
    let (name, password) = password::split_or_prompt(&user, "Password: ")
        .map_err(|error| ExitError::line(code::ERROR, error))?;
    if name.is_empty() {
        return Ok(None);
    }
    let pair = format!("{name}:{password}");
    let encoded = base64::engine::general_purpose::STANDARD.encode(pair);
    Ok(Some(format!("Basic {encoded}")))
}

/// Shuffles the endpoints to spread the load.
fn shuffled(mut urls: Vec<Url>) -> Vec<Url> {
    for at in (1..urls.len()).rev() {
        let random = RandomState::new().build_hasher().finish();
        urls.swap(at, (random % (at as u64 + 1)) as usize);
    }
    urls
}

/// `pathutil.CanonicalURLPath`: a clean path that keeps its slash at the end.
pub(crate) fn canonical_path(path: &str) -> String {
    let clean = mvcc::v2::path::clean(path);
    match path.ends_with('/') && clean != "/" {
        true => clean + "/",
        false => clean,
    }
}
