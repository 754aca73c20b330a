//! The pull side of the OCI distribution protocol, with basic and token authentication.

mod transport;

use std::cell::RefCell;
use std::io::Read;

use http::Method;
use kube_api::request::escape;

use self::transport::{Response, Transport, is_loopback, parse_url};
use crate::error::{DENIED, Error, Result};
use crate::import::Blobs;
use crate::oci::{self, Descriptor, Digest};
use crate::reference::Reference;

/// Downloads any file, following redirects. Only `http` URLs and this machine are exempt from TLS.
pub fn download(url: &str, max_bytes: u64) -> Result<Vec<u8>> {
    let transport = Transport::new(&parse_url(url)?)?;
    let response = transport.send(&Method::GET, url, None)?;
    let status = response.inner.status();
    if !status.is_success() {
        return Err(Error::other(format!("{url}: {status}")));
    }
    let mut bytes = Vec::new();
    (response.take(max_bytes.saturating_add(1))).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > max_bytes {
        return Err(Error::other(format!("{url}: more than {max_bytes} bytes")));
    }
    Ok(bytes)
}

/// A client for one image.
pub(crate) struct Registry<'a> {
    reference: &'a Reference,
    /// The scheme and host.
    base: String,
    transport: Transport,
    /// The user's credentials, as a header value.
    basic: Option<String>,
    /// The answer to the last challenge.
    authorization: RefCell<Option<String>>,
}

impl<'a> Registry<'a> {
    pub(crate) fn new(
        reference: &'a Reference,
        mirror: Option<&str>,
        credentials: Option<&(String, String)>,
    ) -> Result<Self> {
        let base: String = match (mirror, reference.registry.as_str()) {
            (Some(mirror), _) => mirror.trim_end_matches('/').into(),
            (None, "docker.io") => format!("https://registry-1.{}", reference.registry),
            (None, host) => format!("https://{host}"),
        };
        let basic = credentials.map(|(user, password)| {
            format!("Basic {}", go::base64::encode(format!("{user}:{password}")))
        });
        Ok(Self {
            reference,
            transport: Transport::new(&parse_url(&base)?)?,
            base,
            basic,
            authorization: RefCell::default(),
        })
    }

    /// The index or manifest that the reference points to. The caller verifies its digest.
    pub(crate) fn resolve(&mut self) -> Result<(Descriptor, Vec<u8>)> {
        // Only a registry on this machine may do without TLS.
        if is_loopback(&parse_url(&self.base)?)
            && self
                .transport
                .send(&Method::HEAD, &format!("{}/v2/", self.base), None)
                .is_err()
        {
            self.base = self.base.replace("https://", "http://");
        }
        let pinned = self.reference.digest.clone();
        let object = pinned
            .as_ref()
            .map_or(self.reference.tag.clone(), Digest::to_string);
        let (url, name) = (self.url("manifests", &object), self.reference.to_string());
        // containerd starts with HEAD, and its errors say so.
        self.request(&Method::HEAD, &url, &name)?;
        let mut response = self.request(&Method::GET, &url, &name)?;
        let bytes = oci::read_document(&mut response)?;
        let media_type = response.header("content-type").split(';').next();
        let media_type = media_type.filter(|text| text.len() <= oci::MAX_MEDIA_TYPE_BYTES);
        let mut top = Descriptor::for_blob(media_type.unwrap_or_default(), &bytes);
        top.digest = pinned.unwrap_or(top.digest);
        Ok((top, bytes))
    }

    fn url(&self, kind: &str, object: &str) -> String {
        format!("{}/v2/{}/{kind}/{object}", self.base, self.reference.path)
    }

    /// Answers one challenge per request, since a token can expire during a pull.
    fn request(&self, method: &Method, url: &str, what: &str) -> Result<Response<'_>> {
        let send = || {
            let sent = self
                .transport
                .send(method, url, self.authorization.borrow().as_deref());
            sent.map_err(|error| error.context("failed to do request"))
        };
        let mut response = send()?;
        if response.inner.status() == 401 && !response.is_foreign {
            self.authorization
                .replace(self.authorize(response.header("www-authenticate"))?);
            response = send()?;
        }
        match (
            response.inner.status().as_u16(),
            parameter(response.header("www-authenticate"), "error"),
        ) {
            (200, _) => Ok(response),
            (404, _) => Err(Error::not_found(what)),
            (401, Some(reason)) => Err(Error::denied(&format!("server message: {reason}"))),
            _ => Err(unexpected(method, url, &response)),
        }
    }

    fn authorize(&self, challenge: &str) -> Result<Option<String>> {
        let scheme = challenge.split(' ').next().unwrap_or_default();
        match (scheme.to_lowercase().as_str(), &self.basic) {
            ("basic", None) => {
                Err(Error::other("authorization failed: no basic auth credentials").context(DENIED))
            }
            ("basic", basic) => Ok(basic.clone()),
            ("bearer", basic) => self.token(challenge).map(Some).map_err(|error| {
                let kind = if basic.is_some() {
                    "oauth"
                } else {
                    "anonymous"
                };
                error.context(&format!(
                    "failed to authorize: failed to fetch {kind} token"
                ))
            }),
            _ => Ok(None),
        }
    }

    fn token(&self, challenge: &str) -> Result<String> {
        let realm = parameter(challenge, "realm");
        let realm =
            realm.ok_or_else(|| Error::other("no realm specified for token auth challenge"))?;
        if self.basic.is_some()
            && !realm.starts_with("https://")
            && !is_loopback(&parse_url(realm)?)
        {
            return Err(Error::other(format!(
                "refusing to send a password to {realm} without TLS"
            )));
        }
        let scope = escape(&format!("repository:{}:pull", self.reference.path));
        let mut url = format!(
            "{realm}{}scope={scope}",
            if realm.contains('?') { '&' } else { '?' }
        );
        if let Some(service) = parameter(challenge, "service") {
            url += &format!("&service={}", escape(service));
        }
        let mut response = self
            .transport
            .send(&Method::GET, &url, self.basic.as_deref())?;
        if response.inner.status() != 200 {
            return Err(unexpected(&Method::GET, &url, &response));
        }
        let answer = oci::read_json(&mut response)?;
        let tokens = ["access_token", "token"].map(|key| oci::text(&answer[key]));
        match tokens.iter().find(|token| !token.is_empty()) {
            Some(token) => Ok(format!("Bearer {token}")),
            None => Err(Error::other(
                "authorization server did not include a token in the response",
            )),
        }
    }
}

impl Blobs for Registry<'_> {
    fn open(&self, blob: &Descriptor) -> Result<Box<dyn Read + '_>> {
        let Descriptor {
            media_type, digest, ..
        } = blob;
        let is_manifest = media_type.contains(".manifest.") || media_type == oci::INDEX;
        let url = self.url(
            if is_manifest { "manifests" } else { "blobs" },
            &digest.to_string(),
        );
        match self.request(&Method::GET, &url, &format!("content at {url} not found")) {
            Ok(response) => Ok(Box::new(response)),
            Err(error) => Err(error.context("failed to copy: httpReadSeeker: failed open")),
        }
    }
}

fn unexpected(method: &Method, url: &str, response: &Response<'_>) -> Error {
    let status = response.inner.status();
    Error::other(format!(
        "unexpected status from {method} request to {url}: {status}"
    ))
}

/// A parameter of a challenge such as `Bearer realm="…",scope="a:b:pull,push"`.
fn parameter<'a>(challenge: &'a str, name: &str) -> Option<&'a str> {
    let mut is_quoted = false;
    let parameters = challenge.split_once(' ')?.1.split(|c| {
        is_quoted ^= c == '"';
        c == ',' && !is_quoted
    });
    parameters
        .filter_map(|parameter| parameter.trim().split_once('='))
        .find_map(|(key, value)| {
            key.eq_ignore_ascii_case(name)
                .then(|| value.trim_matches('"'))
        })
}
