//! The kubelet's own certificates: TLS bootstrapping, rotation, and the serving certificate.
//! (`pkg/kubelet/certificate` and `cmd/kubelet/app/server.go`, 1.37.)

mod kubeconfig;
mod rotation;
mod serving;
mod store;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};
use std::time::Duration;

use component::Clock;
use kube_api::object;
use kube_client::Client;
use pki::certificate::Certificate;
use serde_json::Value;
use tokio::time::Instant;

use kubeconfig::Kubeconfig;
use rotation::{Purpose, Rotation};
pub(crate) use serving::ServingCertificate;
use store::Store;

/// How long a bootstrap without rotation waits for the API server.
const SERVER_WAIT: Duration = Duration::from_secs(60);

/// Where the kubelet's certificates are, and how it gets new ones.
#[derive(Debug, Clone)]
pub(crate) struct Settings {
    kubeconfig: PathBuf,
    bootstrap_kubeconfig: Option<PathBuf>,
    directory: PathBuf,
    rotates_client: bool,
    serving: serving::Source,
}

impl Settings {
    /// From the flags and the effective configuration.
    pub(crate) fn from_flags<'a>(flag: impl Fn(&str) -> Option<&'a str>, config: &Value) -> Self {
        let switch = |field| object::flag(config, field);
        let path = |field| object::text(config, field);
        let files = (path("tlsCertFile"), path("tlsPrivateKeyFile"));
        Self {
            kubeconfig: flag("kubeconfig").unwrap_or_default().into(),
            bootstrap_kubeconfig: flag("bootstrap-kubeconfig").map(PathBuf::from),
            directory: flag("cert-dir").unwrap_or("/var/lib/kubelet/pki").into(),
            rotates_client: switch("rotateCertificates"),
            serving: match files {
                _ if switch("serverTLSBootstrap") => serving::Source::Requested,
                ("", "") => serving::Source::SelfSigned,
                (cert, key) => serving::Source::Files(cert.into(), key.into()),
            },
        }
    }
}

/// The kubelet's client. With rotation, it is anonymous until a background task has a certificate,
/// so that static Pods can start the API server first.
///
/// # Errors
/// The real kubelet's message if neither kubeconfig can be used, or a refusal without `--kubeconfig`.
pub(crate) async fn connect(
    settings: &Settings,
    node: &str,
    clock: Clock,
) -> Result<Client, String> {
    if settings.kubeconfig.as_os_str().is_empty() {
        return Err(
            "no --kubeconfig was given, and kubedrill doesn't support standalone mode".into(),
        );
    }
    let bootstrap = match &settings.bootstrap_kubeconfig {
        Some(path) if !is_valid(&settings.kubeconfig, clock.now()) => Some(
            Kubeconfig::load(path)
                .map_err(|why| format!("unable to load bootstrap kubeconfig: {why}"))?,
        ),
        _ => None,
    };
    let store = Store::new(&settings.directory, "kubelet-client");
    let rotation = Rotation::new(Purpose::Client, node, store, clock);
    if settings.rotates_client {
        component::log::info_s(
            "server.go",
            "Client rotation is on, will bootstrap in background",
            &[],
        );
        return rotate_in_background(settings, bootstrap, rotation);
    }
    if let Some(bootstrap) = bootstrap {
        let (client, start) = (Client::new(bootstrap.config()?), Instant::now());
        while let Err(failure) = rotation.renew(&client, "node-csr-").await {
            if failure.has_response() || start.elapsed() > SERVER_WAIT {
                return Err(failure.to_string());
            }
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
        let own = bootstrap.with_certificate(Some(&rotation.store.current_path()));
        own.write(&settings.kubeconfig)?;
    }
    let config = Kubeconfig::load(&settings.kubeconfig).and_then(|own| own.config());
    config
        .map(Client::new)
        .map_err(|why| format!("invalid kubeconfig: {why}"))
}

fn rotate_in_background(
    settings: &Settings,
    bootstrap: Option<Kubeconfig>,
    rotation: Rotation,
) -> Result<Client, String> {
    let path = rotation.store.current_path();
    let (first, embedded) = if let Some(bootstrap) = bootstrap {
        let own = bootstrap.with_certificate(Some(&path));
        own.write(&settings.kubeconfig)?;
        (bootstrap, None)
    } else {
        let own = Kubeconfig::load(&settings.kubeconfig);
        let own = own.map_err(|why| format!("unable to load kubeconfig: {why}"))?;
        let pair = own.key_pair();
        (own, pair)
    };
    let failed = |why| format!("failed to initialize client certificate manager: {why}");
    rotation.load().map_err(failed)?;
    // `kubeadm init` embeds the first certificate, and waits for the link to appear.
    let embedded = embedded.filter(|_| rotation.current().is_none());
    if let Some(pair) = &embedded {
        rotation.adopt(pair).map_err(failed)?;
    }
    let requester = Client::new(first.config()?);
    let config = move |has_certificate: bool| {
        let path = has_certificate.then_some(path.as_path());
        first.with_certificate(path).config()
    };
    let client = Client::new(config(rotation.current().is_some())?);
    let own = client.clone();
    tokio::spawn(async move {
        let use_new = || match config(true).map(|config| config.dialer.tls) {
            Ok(tls) => {
                let message = "Certificate rotation detected, shutting down client connections to \
                    start using new credentials";
                component::log::info_s("transport.go", message, &[]);
                tls.into_iter().for_each(|tls| own.reconnect(tls));
            }
            Err(why) => unhandled(&why),
        };
        tokio::select! {
            () = rotation.run(embedded.is_some(), &own, &requester, &use_new) => {}
            () = rotation.hopeless() => std::process::exit(1),
        }
    });
    Ok(client)
}

/// Whether a kubeconfig has a certificate that hasn't expired. Logs why not, unless it is missing.
fn is_valid(path: &Path, now: i64) -> bool {
    let problem = || {
        let name = path.display();
        let own = Kubeconfig::load(path).map_err(|why| {
            format!("unable to read existing bootstrap client config from {name}: {why}")
        })?;
        let unusable = |what: &str, why: String| {
            format!(
                "unable to load TLS {what} from existing bootstrap client config read from \
                 {name}: {why}"
            )
        };
        own.config().map_err(|why| unusable("configuration", why))?;
        let pem = own.key_pair().map(|pair| pair.cert).unwrap_or_default();
        let chain = Certificate::parse_all(pem.as_bytes());
        let chain = chain.map_err(|why| unusable("certificates", why))?;
        match chain.iter().find(|one| now > one.valid.until) {
            Some(expired) => Err(format!(
                "part of the existing bootstrap client certificate in {name} is expired: {}",
                kube_api::time::rfc3339(expired.valid.until)
                    .replace('T', " ")
                    .replace('Z', " +0000 UTC")
            )),
            None => Ok(()),
        }
    };
    path.exists() && problem().inspect_err(|why| unhandled(why)).is_ok()
}

/// Logs like `utilruntime.HandleError`.
#[track_caller]
fn unhandled(why: &str) {
    let fields = [("err", why), ("logger", "UnhandledError")];
    component::log::error_s("bootstrap.go", "Unhandled Error", &fields);
}
