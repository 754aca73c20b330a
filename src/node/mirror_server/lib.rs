//! The web server that stands in for the internet. It serves the mirror's URLs and a lab's own over
//! HTTPS, with a certificate from a CA that only the lab's nodes trust.
#![forbid(unsafe_code)]

mod site;

use std::collections::BTreeMap;
use std::error::Error;
use std::os::fd::{AsFd as _, BorrowedFd};
use std::path::Path;
use std::sync::Arc;
use std::{fs, io};

use net::http::{Body, Handler, Server};
use net::tls;
use pki::certificate::{CertificateError, Subject, Usage, Validity};
use sandbox::Sites;
use serde::{Deserialize, Serialize};

const VALID_DAYS: i64 = 3650;

/// A lab's own files, by URL without the scheme.
pub type Files = BTreeMap<String, Vec<u8>>;

#[derive(Serialize, Deserialize)]
struct Settings {
    certificate: String,
    key: String,
    /// [`Files`] in base 64.
    files: BTreeMap<String, String>,
}

/// The sites of a new sandbox. The key of their CA is not kept. `now` is in Unix seconds.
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
    let valid = Validity::days_from(now, VALID_DAYS);
    let named = |name: &str| Subject {
        name: name.into(),
        ..Subject::default()
    };
    let ca = named("kubedrill lab CA").issue(None, valid)?;
    let server = Subject {
        hosts: hosts.clone(),
        usages: vec![Usage::ServerAuth],
        ..named("kubedrill mirror")
    };
    let server = server.issue(Some(&ca), valid)?;
    let settings = Settings {
        certificate: server.cert,
        key: server.key,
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

/// The program `mirror-server`, which the sandbox starts as [`Sites::settings`] describes.
///
/// # Errors
/// It was started in another way.
pub fn run(args: &[String]) -> Result<u8, String> {
    let [settings] = args else {
        return Err("mirror-server is an internal command of kubedrill".into());
    };
    serve(settings.as_ref()).map_err(|error| format!("mirror-server: {error}"))?;
    Ok(0)
}

fn serve(settings: &Path) -> Result<(), Box<dyn Error>> {
    let settings: Settings = serde_json::from_slice(&fs::read(settings)?)?;
    let identity = tls::key_pair(settings.certificate.as_bytes(), settings.key.as_bytes())?;
    let mut files = Files::new();
    for (url, text) in settings.files {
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
        let handler: Handler = Arc::new(move |request| {
            let response = site::respond(&files, &request.into_parts().0, is_tls);
            Box::pin(std::future::ready(response.map(Body::from)))
        });
        io::Result::Ok(Server::default().listen(listener, tls, handler))
    };
    runtime.spawn(listen(io::stdout().as_fd(), None)?);
    let tls = tls::server(identity, tls::ClientAuth::None);
    runtime.block_on(listen(io::stdin().as_fd(), Some(tls))?);
    Ok(())
}
