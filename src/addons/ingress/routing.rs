//! Decides what happens to a request, without IO.

use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use http::request::Parts;
use http::uri::Authority;
use http::{HeaderMap, HeaderValue, StatusCode, Version, header};
use kube_api::request::unescape;
use net::tls::{KeyPair, Names};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};

use crate::table::{
    Action, Api, Backend, Filter, HeaderEdit, Host, PathEdit, Pattern, Port, Redirect, Route,
    covers, specificity,
};

#[rustfmt::skip]
const ESCAPED_IN_PATHS: &AsciiSet =
    &CONTROLS.add(b' ').add(b'"').add(b'#').add(b'%').add(b'<').add(b'>').add(b'?').add(b'`');

pub(crate) enum Target<'a> {
    /// With the location.
    Redirect(StatusCode, HeaderValue),
    /// With the timeout.
    Backend(&'a Backend, Option<Duration>),
}

pub(crate) struct Decision<'a> {
    pub target: Target<'a>,
    pub response_edits: Vec<&'a HeaderEdit>,
}

/// What a request asks for, before any rewrite.
struct Url {
    /// In lower case, without the port.
    host: String,
    /// Normalised.
    path: String,
    raw_path: String,
    query: Option<String>,
}

impl Port {
    pub(crate) fn scheme(&self) -> &'static str {
        if self.is_tls { "https" } else { "http" }
    }

    fn host(&self, name: &str) -> Option<&Host> {
        let matching = self
            .hosts
            .iter()
            .filter(|host| covers(self.api, &host.name, name));
        matching.max_by_key(|host| specificity(&host.name))
    }

    /// The certificate for a TLS server name, which is empty if the client sent none. `None` fails
    /// the handshake.
    pub(crate) fn certificate(&self, server_name: &str) -> Option<&KeyPair> {
        let all = &self.host(server_name)?.certificates;
        all.iter()
            .find(|pair| Names::from_der(&pair.cert[0]).covers(server_name))
            .or(all.first())
    }

    /// Finds the request's route and applies its filters to the request.
    ///
    /// # Errors
    /// The status of the error page to send.
    pub(crate) fn route(
        &self,
        server_name: &str,
        request: &mut Parts,
    ) -> Result<Decision<'_>, StatusCode> {
        let url = Url::from_request(request).ok_or(StatusCode::BAD_REQUEST)?;
        let host = self.host(&url.host).ok_or(StatusCode::NOT_FOUND)?;
        if self.api == Api::Gateway
            && self.is_tls
            && self
                .host(server_name)
                .is_none_or(|dialled| dialled.name != host.name)
        {
            return Err(StatusCode::MISDIRECTED_REQUEST);
        }
        let route = host
            .routes
            .iter()
            .find(|route| route.matches(&url, request));
        let route = route.ok_or(StatusCode::NOT_FOUND)?;
        let backend = route.action.pick_backend();
        let mut target = backend
            .filter(|backend| backend.endpoints.is_some())
            .map(|backend| Target::Backend(backend, route.action.timeout));
        let mut response_edits = Vec::new();
        let backend_filters = backend.iter().flat_map(|backend| &backend.filters);
        for filter in route.action.filters.iter().chain(backend_filters) {
            match filter {
                Filter::RequestHeaders(edits) => edits
                    .iter()
                    .for_each(|edit| edit.apply(&mut request.headers)),
                Filter::ResponseHeaders(edits) => response_edits.extend(edits),
                Filter::Rewrite(host, path) => {
                    if let Some(host) = host {
                        request.headers.insert(header::HOST, host.clone());
                    }
                    let uri = url.edited_path(path, &route.path).parse();
                    request.uri = uri.map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)?;
                }
                Filter::Redirect(to) => {
                    target = redirect(to.status, &self.location(to, &url, route))
                }
                Filter::RequireTls if self.is_tls => {}
                Filter::RequireTls => {
                    let path = url.edited_path(&PathEdit::Keep, &route.path);
                    // ingress-nginx drops a trailing slash.
                    let path = path.strip_suffix('/').unwrap_or(&path);
                    target = redirect(
                        StatusCode::PERMANENT_REDIRECT,
                        &format!("https://{}{path}", url.host),
                    );
                }
            }
        }
        let target = target.ok_or(StatusCode::INTERNAL_SERVER_ERROR)?;
        Ok(Decision {
            target,
            response_edits,
        })
    }

    fn location(&self, to: &Redirect, url: &Url, route: &Route) -> String {
        let (scheme, port) = match to.scheme.as_str() {
            "" => (self.scheme(), to.port.or(Some(self.number))),
            scheme => (scheme, to.port),
        };
        let port = match (scheme, port) {
            (_, None) | ("http", Some(80)) | ("https", Some(443)) => String::new(),
            (_, Some(port)) => format!(":{port}"),
        };
        let host = if to.hostname.is_empty() {
            &url.host
        } else {
            &to.hostname
        };
        format!(
            "{scheme}://{host}{port}{}",
            url.edited_path(&to.path, &route.path)
        )
    }
}

fn redirect(status: StatusCode, location: &str) -> Option<Target<'static>> {
    Some(Target::Redirect(status, location.parse().ok()?))
}

impl Route {
    fn matches(&self, url: &Url, request: &Parts) -> bool {
        let has_header = |(name, pattern): &(String, Pattern)| {
            let mut values = request.headers.get_all(name).iter();
            values.any(|value| pattern.matches(&String::from_utf8_lossy(value.as_bytes())))
        };
        let has_parameter = |(name, pattern): &(String, Pattern)| {
            url.parameter(name)
                .is_some_and(|value| pattern.matches(&value))
        };
        covers(Api::Gateway, &self.hostname, &url.host)
            && self.path.matches(&url.path)
            && (self.method.is_empty() || self.method == request.method.as_str())
            && self.headers.iter().all(has_header)
            && self.query.iter().all(has_parameter)
    }
}

impl Action {
    /// Picks a backend by weight. Multiples of the golden ratio spread evenly, so a few requests
    /// are enough to show the split.
    fn pick_backend(&self) -> Option<&Backend> {
        let fraction = self
            .requests
            .fetch_add(1, Relaxed)
            .wrapping_mul(0x9e37_79b9);
        let total: u128 = self
            .backends
            .iter()
            .map(|backend| u128::from(backend.weight))
            .sum();
        let (point, mut end) = ((u128::from(fraction) * total) >> 32, 0);
        self.backends.iter().find(|backend| {
            end += u128::from(backend.weight);
            point < end
        })
    }
}

impl HeaderEdit {
    pub(crate) fn apply(&self, headers: &mut HeaderMap) {
        match self {
            Self::Set(name, value) => _ = headers.insert(name, value.clone()),
            Self::Add(name, value) => _ = headers.append(name, value.clone()),
            Self::Remove(name) => _ = headers.remove(name),
        }
    }
}

impl Url {
    fn from_request(request: &Parts) -> Option<Self> {
        let host = match Vec::from_iter(request.headers.get_all(header::HOST))[..] {
            [host] => Authority::try_from(host.as_bytes())
                .ok()?
                .host()
                .trim_end_matches('.')
                .to_ascii_lowercase(),
            [] if request.version == Version::HTTP_10 => String::new(),
            _ => return None,
        };
        Some(Self {
            host,
            path: normalize(request.uri.path())?,
            raw_path: request.uri.path().into(),
            query: request.uri.query().map(String::from),
        })
    }

    /// The first value of a query parameter.
    fn parameter(&self, wanted: &str) -> Option<String> {
        self.query
            .as_ref()?
            .replace('+', " ")
            .split('&')
            .find_map(|pair| {
                let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
                (unescape(name) == wanted).then(|| unescape(value))
            })
    }

    /// The path and query after an edit.
    fn edited_path(&self, edit: &PathEdit, matched: &Pattern) -> String {
        let encode = |text| utf8_percent_encode(text, ESCAPED_IN_PATHS).to_string();
        let mut target = match (edit, matched) {
            (PathEdit::Replace(path), _) => path.clone(),
            (PathEdit::ReplacePrefix(new), Pattern::Segments(old)) => {
                new.trim_end_matches('/').to_owned() + &encode(&self.path[old.len()..])
            }
            (PathEdit::Template(template), Pattern::Regex(regex)) => {
                let groups = regex.captures(&self.path);
                let group = |number: u32| groups.as_ref()?.get(number as usize);
                let mut pieces = template.split('$');
                let mut path = pieces.next().unwrap_or_default().to_owned();
                for piece in pieces {
                    path += &match piece.chars().next().and_then(|c| c.to_digit(10)) {
                        Some(number) => {
                            encode(group(number).map_or("", |found| found.as_str())) + &piece[1..]
                        }
                        None => format!("${piece}"),
                    };
                }
                path
            }
            _ => self.raw_path.clone(),
        };
        if !target.starts_with('/') {
            target.insert(0, '/');
        }
        if let Some(query) = &self.query {
            target.push(if target.contains('?') { '&' } else { '?' });
            target += query;
        }
        target
    }
}

/// Decodes a path and resolves `.`, `..` and repeated slashes, as nginx does before matching.
/// `None` if it is relative or leaves the root.
pub(crate) fn normalize(path: &str) -> Option<String> {
    let decoded = unescape(path.strip_prefix('/')?);
    let mut segments = Vec::new();
    for segment in decoded.split('/') {
        match segment {
            "" | "." => {}
            ".." => _ = segments.pop()?,
            _ => segments.push(segment),
        }
    }
    if matches!(decoded.rsplit('/').next(), Some("" | "." | "..")) {
        segments.push("");
    }
    Some(format!("/{}", segments.join("/")))
}
