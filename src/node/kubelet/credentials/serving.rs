//! The certificate of the kubelet's server.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use component::Clock;
use kube_client::Client;
use net::tls::{self, KeyPair};
use parking_lot::Mutex;
use pki::certificate::{Subject, Usage, Validity};

use super::Settings;
use super::rotation::{Purpose, Rotation};
use super::store::{Store, write_file};

/// Where the certificate comes from.
#[derive(Debug, Clone)]
pub(crate) enum Source {
    /// `kubelet.crt`, which is created if it is missing.
    SelfSigned,
    /// `tlsCertFile` and `tlsPrivateKeyFile`.
    Files(PathBuf, PathBuf),
    /// `serverTLSBootstrap`: the cluster signs it, once somebody has approved the request.
    Requested,
}

/// The files with the certificate and its key, and their last usable contents.
pub(crate) struct ServingCertificate {
    cert: PathBuf,
    key: PathBuf,
    last: Mutex<Option<KeyPair>>,
}

impl ServingCertificate {
    /// Reads the certificate, creates it, or starts requesting it.
    ///
    /// # Errors
    /// The real kubelet's message for files that can't be used.
    pub(crate) fn start(
        settings: &Settings,
        node: &str,
        address: Ipv4Addr,
        client: &Client,
        clock: Clock,
    ) -> Result<Self, String> {
        let directory = &settings.directory;
        let (cert, key) = match &settings.serving {
            Source::Files(cert, key) => (cert.clone(), key.clone()),
            Source::SelfSigned => {
                let (cert, key) = (directory.join("kubelet.crt"), directory.join("kubelet.key"));
                ensure_self_signed(&cert, &key, node, clock.now())
                    .map_err(|why| format!("failed to construct kubelet dependencies: {why}"))?;
                (cert, key)
            }
            Source::Requested => {
                let store = Store::new(directory, "kubelet-server");
                let (path, client) = (store.current_path(), client.clone());
                let rotation = Rotation::new(Purpose::Serving(address), node, store, clock);
                rotation
                    .load()
                    .map_err(|why| unusable("certificate manager", &why))?;
                tokio::spawn(async move { rotation.run(false, &client, &client, &|| {}).await });
                (path.clone(), path)
            }
        };
        let last = match tls::load_key_pair(&cert, &key) {
            Err(why) if !matches!(settings.serving, Source::Requested) => {
                return Err(unusable("file based certificate manager", &why));
            }
            loaded => Mutex::new(loaded.ok()),
        };
        Ok(Self { cert, key, last })
    }

    /// The certificate for a new connection; `None` until one has been issued.
    pub(crate) fn current(&self) -> Option<KeyPair> {
        let mut last = self.last.lock();
        *last = tls::load_key_pair(&self.cert, &self.key)
            .ok()
            .or(last.take());
        last.clone()
    }
}

fn unusable(what: &str, why: &str) -> String {
    format!("failed to run Kubelet: failed to create kubelet: failed to initialize {what}: {why}")
}

/// Creates a certificate unless both files exist. Its CA is used only this once.
pub(super) fn ensure_self_signed(
    cert: &Path,
    key: &Path,
    node: &str,
    now: i64,
) -> Result<(), String> {
    if cert.exists() != key.exists() {
        let missing = if cert.exists() { key } else { cert }.display();
        return Err(format!(
            "error reading {missing}, certificate and key must be supplied as a pair"
        ));
    }
    if cert.exists() {
        return Ok(());
    }
    let failed = |error| format!("unable to generate self signed cert: {error}");
    let from = now - 3600;
    let valid = Validity {
        from,
        until: from + 365 * 86_400,
    };
    let authority = Subject {
        name: format!("{node}-ca@{now}"),
        ..Subject::default()
    };
    let authority = authority.issue(None, valid).map_err(failed)?;
    let server = Subject {
        name: format!("{node}@{now}"),
        groups: Vec::new(),
        hosts: vec![node.into()],
        usages: vec![Usage::ServerAuth],
    };
    let server = server.issue(Some(&authority), valid).map_err(failed)?;
    write_file(cert, &(server.cert + &authority.cert), 0o644)?;
    write_file(key, &server.key, 0o600)
}
