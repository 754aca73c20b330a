//! The web server that stands in for the internet. It serves the mirror's URLs and a lab's own over
//! HTTPS, with a certificate from a CA that only the lab's nodes trust.
#![forbid(unsafe_code)]

pub mod host;
mod real;
mod site;

use std::collections::BTreeMap;
use std::error::Error;
use std::os::fd::{AsFd as _, BorrowedFd};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use net::http::{Body, Handler, Incoming, Server};
use net::tls;
use pki::certificate::{CertificateError, Pair, Subject, Usage, Validity};
use rustls::server::{ClientHello, ResolvesServerCert};
use sandbox::Sites;
use serde::{Deserialize, Serialize};

const VALID_DAYS: i64 = 3650;

/// A lab's own files, by URL without the scheme.
pub type Files = BTreeMap<String, Vec<u8>>;

#[derive(Debug, Serialize, Deserialize)]
struct Settings {
    certificate: String,
    key: String,
    /// The CA's certificate and key. Labs that older builds saved lack them.
    ca: Option<(String, String)>,
    /// [`Files`] in base 64.
    files: BTreeMap<String, String>,
}

/// The sites of a new sandbox. `now` is in Unix seconds.
///
/// # Errors
/// A host can't be named in a certificate.
pub fn sites(files: &Files, now: i64) -> Result<Sites, CertificateError> {
    let mut hosts = mirror::hosts();
    hosts.insert(site::GITHUB_ASSETS);
    let own = files.keys().filter_map(|url| url.split('/').next());
    let own = own.filter(|host| !hosts.contains(host));
    let mut hosts: Vec<String> = own.chain(hosts.iter().copied()).map(Into::into).collect();
    hosts.dedup();
    let ca = Subject {
        name: "kubedrill lab CA".into(),
        ..Subject::default()
    };
    let ca = ca.issue(None, Validity::days_from(now, VALID_DAYS))?;
    let server = certify(hosts.clone(), &ca, now)?;
    let settings = Settings {
        certificate: server.cert,
        key: server.key,
        ca: Some((ca.cert.clone(), ca.key)),
        files: (files.iter())
            .map(|(url, bytes)| (url.clone(), go::base64::encode(bytes)))
            .collect(),
    };
    Ok(Sites {
        hosts,
        ca: ca.cert,
        settings: serde_json::json!(settings).to_string(),
    })
}

fn certify(hosts: Vec<String>, ca: &Pair, now: i64) -> Result<Pair, CertificateError> {
    let server = Subject {
        name: "kubedrill mirror".into(),
        hosts,
        usages: vec![Usage::ServerAuth],
        ..Subject::default()
    };
    server.issue(Some(ca), Validity::days_from(now, VALID_DAYS))
}

/// Real sites aren't known in advance, so each client gets a certificate for the one that it names.
impl ResolvesServerCert for Settings {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<tls::KeyPair> {
        let Some((name, (cert, key))) = hello.server_name().zip(self.ca.clone()) else {
            return tls::key_pair(self.certificate.as_bytes(), self.key.as_bytes()).ok();
        };
        // A client may have read its clock before it connected.
        let since = jiff::Timestamp::now().as_second() - 3600;
        let pair = certify(vec![name.into()], &Pair { cert, key }, since).ok()?;
        tls::key_pair(pair.cert.as_bytes(), pair.key.as_bytes()).ok()
    }
}

/// The program `mirror-server`, which the sandbox starts as [`Sites::settings`] describes.
///
/// # Errors
/// It was started in another way.
pub fn run(args: &[String]) -> Result<u8, String> {
    let [settings, shared] = args else {
        return Err("mirror-server is an internal command of kubedrill".into());
    };
    serve(settings.as_ref(), shared.as_ref()).map_err(|error| format!("mirror-server: {error}"))?;
    Ok(0)
}

fn serve(settings: &Path, shared: &Path) -> Result<(), Box<dyn Error>> {
    let mut settings: Settings = serde_json::from_slice(&fs::read(settings)?)?;
    let mut files = Files::new();
    for (url, text) in std::mem::take(&mut settings.files) {
        files.insert(url, go::base64::decode(text)?);
    }
    let files = Arc::new(files);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let _context = runtime.enter();
    let listen = |socket: BorrowedFd<'_>, tls: Option<tls::ServerConfig>| {
        let listener = tokio::net::TcpListener::from_std(socket.try_clone_to_owned()?.into())?;
        let (files, is_tls) = (Arc::clone(&files), tls.is_some());
        let shared = shared.to_owned();
        let handler: Handler = Arc::new(move |request| {
            Box::pin(respond(files.clone(), shared.clone(), request, is_tls))
        });
        io::Result::Ok(Server::default().listen(listener, tls, handler))
    };
    runtime.spawn(listen(io::stdout().as_fd(), None)?);
    let tls = tls::Policy::default().server(Arc::new(settings), tls::ClientAuth::None)?;
    runtime.block_on(listen(io::stdin().as_fd(), Some(tls))?);
    Ok(())
}

async fn respond(
    files: Arc<Files>,
    shared: PathBuf,
    request: http::Request<Incoming>,
    is_tls: bool,
) -> http::Response<Body> {
    let ((head, body), socket) = (request.into_parts(), shared.join(Sites::SOCKET));
    if !socket.exists() || site::is_ours(&files, &head, shared.join(Sites::PREFER_REAL).exists()) {
        return site::respond(&files, &head, is_tls).map(Body::from);
    }
    match real::respond(&socket, &head, body, is_tls).await {
        Ok((head, body)) => site::finish(head, body),
        Err(download::cache::Failure(status, reason)) => {
            let status = status.try_into().ok().filter(|_| status >= 400);
            let (head, body) =
                site::refusal(status.unwrap_or(http::StatusCode::BAD_GATEWAY), &reason);
            site::finish(head, body.into())
        }
    }
}
