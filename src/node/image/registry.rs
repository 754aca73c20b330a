//! The pull side of the OCI distribution protocol, with basic and token authentication.

use std::cell::RefCell;
use std::io::Read;

use download::registry::{ACCEPT, parameter, token, unexpected};
use download::{Client, Response, is_loopback, parse_url};
use http::Method;

use crate::error::{DENIED, Error, Result};
use crate::import::Blobs;
use crate::oci::{self, Descriptor, Digest};
use crate::reference::Reference;

/// A client for one image.
pub(crate) struct Registry<'a> {
    reference: &'a Reference,
    /// The scheme and host.
    base: String,
    pub client: Client,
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
            client: Client::for_url(&base)?,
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
                .client
                .send(&Method::HEAD, &format!("{}/v2/", self.base), &[], &[])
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
    fn request(&self, method: &Method, url: &str, what: &str) -> Result<Response> {
        let send = || {
            let authorization = self.authorization.borrow().clone().unwrap_or_default();
            let headers = [("accept", ACCEPT), ("authorization", &authorization)];
            let sent = self.client.send(method, url, &headers, &[]);
            sent.map_err(|error| Error::other(format!("failed to do request: {error}")))
        };
        let mut response = send()?;
        if response.head.status == 401 && !response.is_foreign {
            self.authorization
                .replace(self.authorize(response.header("www-authenticate"))?);
            response = send()?;
        }
        let note = response.header("kubedrill-note");
        match (
            response.head.status.as_u16(),
            parameter(response.header("www-authenticate"), "error"),
        ) {
            (200, _) => Ok(response),
            // The lab's mirror says why.
            (502, _) if !note.is_empty() => Err(Error::other(note)),
            (404, _) => Err(Error::not_found(what)),
            (401, Some(reason)) => Err(Error::denied(&format!("server message: {reason}"))),
            _ => Err(Error::other(unexpected(method, url, &response))),
        }
    }

    fn authorize(&self, challenge: &str) -> Result<Option<String>> {
        let scheme = challenge.split(' ').next().unwrap_or_default();
        match (scheme.to_lowercase().as_str(), &self.basic) {
            ("basic", None) => {
                Err(Error::other("authorization failed: no basic auth credentials").context(DENIED))
            }
            ("basic", basic) => Ok(basic.clone()),
            ("bearer", basic) => {
                let (kind, basic) = basic
                    .as_deref()
                    .map_or(("anonymous", ""), |it| ("oauth", it));
                let token = token(&self.client, challenge, &self.reference.path, basic);
                let context = format!("failed to authorize: failed to fetch {kind} token");
                token
                    .map(Some)
                    .map_err(|error| Error::other(format!("{context}: {error}")))
            }
            _ => Ok(None),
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
