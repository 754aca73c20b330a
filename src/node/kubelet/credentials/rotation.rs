//! Requests a certificate from the cluster, and the next one before it expires.
//! (client-go's `util/certificate`, 1.37.)

use std::fmt;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use component::Clock;
use kube_api::object::{self, text};
use kube_api::resources::CERTIFICATE_SIGNING_REQUESTS as REQUESTS;
use kube_client::{Client, Informer};
use parking_lot::Mutex;
use pki::certificate::{Certificate, Pair, Subject};
use pki::{key::Algorithm, signing};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::store::Store;

/// How long a request may stay pending before another is made.
const SIGNING_TIMEOUT: Duration = Duration::from_secs(15 * 60);
/// The longest pause between attempts, and the shortest between repetitions of an error.
const MAX_PAUSE: Duration = Duration::from_secs(32);
/// How long the kubelet runs without a client certificate.
const EXIT_AFTER_S: i64 = 5 * 60;

/// What a certificate is for.
#[derive(Clone, Copy)]
pub(crate) enum Purpose {
    Client,
    /// The server at this address.
    Serving(Ipv4Addr),
}

/// Why an attempt brought no certificate.
pub(crate) enum Failure {
    Create(kube_client::Error),
    Sign(String),
    Store(String),
}

impl Failure {
    /// Whether the API server could be reached.
    pub(crate) fn has_response(&self) -> bool {
        !matches!(self, Self::Create(error) if error.is_temporary())
    }

    fn message(&self) -> &'static str {
        match self {
            Self::Create(_) => {
                "Failed while requesting a signed certificate from the control plane"
            }
            Self::Sign(_) => "Certificate request was not signed",
            Self::Store(_) => "Unable to store the new cert/key pair",
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Create(why) => write!(f, "cannot create certificate signing request: {why}"),
            Self::Sign(why) | Self::Store(why) => f.write_str(why),
        }
    }
}

/// Keeps one certificate valid.
pub(crate) struct Rotation {
    pub store: Store,
    purpose: Purpose,
    subject: Subject,
    clock: Clock,
    certificate: Mutex<Option<Certificate>>,
    is_server_responsive: AtomicBool,
}

impl Rotation {
    pub(crate) fn new(purpose: Purpose, node: &str, store: Store, clock: Clock) -> Self {
        let subject = Subject {
            name: format!("system:node:{node}"),
            groups: vec!["system:nodes".into()],
            hosts: match purpose {
                Purpose::Client => Vec::new(),
                Purpose::Serving(address) => vec![node.into(), address.to_string()],
            },
            usages: Vec::new(),
        };
        Self {
            store,
            purpose,
            subject,
            clock,
            certificate: Mutex::default(),
            is_server_responsive: AtomicBool::default(),
        }
    }

    /// Starts with the certificate on disk, if there is one.
    pub(crate) fn load(&self) -> Result<(), String> {
        *self.certificate.lock() = self.store.current()?;
        Ok(())
    }

    /// Saves a certificate, and continues with it.
    pub(crate) fn adopt(&self, pair: &Pair) -> Result<(), String> {
        *self.certificate.lock() = Some(self.store.update(pair, self.clock.now())?);
        Ok(())
    }

    /// The certificate, unless it has expired.
    pub(crate) fn current(&self) -> Option<Certificate> {
        let held = self.certificate.lock().clone();
        held.filter(|certificate| self.clock.now() <= certificate.valid.until)
    }

    /// The time until the certificate has passed 70 to 90 percent of its life. None is left if it
    /// is for another name.
    fn time_left(&self) -> Duration {
        let wanted = &self.subject;
        let fitting = self.current().filter(|Certificate { subject, .. }| {
            subject.name == wanted.name
                && wanted
                    .groups
                    .iter()
                    .all(|group| subject.groups.contains(group))
                && wanted.hosts.iter().all(|host| subject.hosts.contains(host))
        });
        let left_s = fitting.map_or(0, |Certificate { valid, .. }| {
            let thousandths = 700 + i64::from(component::random::<1>()[0]) * 200 / 256;
            valid.from + (valid.until - valid.from) * thousandths / 1000 - self.clock.now()
        });
        Duration::from_secs(left_s.try_into().unwrap_or(0))
    }

    /// Renews the certificate whenever that is due, forever, and calls `renewed` each time. It asks
    /// with `own`, or with `bootstrap` while there is no valid certificate.
    pub(crate) async fn run(
        &self,
        is_due: bool,
        own: &Client,
        bootstrap: &Client,
        renewed: &(dyn Fn() + Sync),
    ) {
        if !is_due {
            sleep(self.time_left()).await;
        }
        loop {
            let (start, mut logged) = (Instant::now(), None::<Instant>);
            let client = || {
                if self.current().is_some() {
                    own
                } else {
                    bootstrap
                }
            };
            while let Err(failure) = self.renew(client(), "csr-").await {
                self.is_server_responsive
                    .store(failure.has_response(), Ordering::Relaxed);
                if failure.has_response() || logged.is_none_or(|time| time.elapsed() >= MAX_PAUSE) {
                    self.log(&failure);
                    logged = Some(Instant::now());
                }
                // An API server that is starting is asked often, so that a node joins quickly.
                let pause = match failure.has_response() {
                    true => start.elapsed() + Duration::from_secs(2),
                    false => start.elapsed() / 20 + Duration::from_millis(100),
                };
                sleep(pause.min(MAX_PAUSE)).await;
            }
            self.is_server_responsive.store(true, Ordering::Relaxed);
            renewed();
            sleep(self.time_left().max(Duration::from_secs(1))).await;
        }
    }

    fn log(&self, failure: &Failure) {
        let logger = format!("{}.UnhandledError", self.signer());
        let fields = [("err", &*failure.to_string()), ("logger", &logger)];
        component::log::error_s("certificate_manager.go", failure.message(), &fields);
    }

    /// Returns once there has been no certificate for five minutes although the API server answers.
    /// A restart then reads the kubeconfigs again.
    pub(crate) async fn hopeless(&self) {
        let mut available = self.clock.now();
        loop {
            sleep(Duration::from_secs(10)).await;
            if self.current().is_some() {
                available = self.clock.now();
            } else if self.clock.now() > available + EXIT_AFTER_S {
                let is_responsive = self.is_server_responsive.load(Ordering::Relaxed);
                let rest = match is_responsive {
                    true => "and the server is responsive, exiting.",
                    false => {
                        "but the server is not responsive. A restart may be necessary to retrieve \
                         new initial credentials."
                    }
                };
                let message = format!("No valid client certificate is found {rest}");
                component::log::error_s("transport.go", &message, &[("shutdownThreshold", "5m0s")]);
                if is_responsive {
                    return;
                }
            }
        }
    }

    fn signer(&self) -> &'static str {
        match self.purpose {
            Purpose::Client => signing::KUBELET_CLIENT,
            Purpose::Serving(_) => signing::KUBELET_SERVING,
        }
    }

    /// One attempt: requests a certificate for a new key, waits for it and saves it. The request's
    /// name starts with `prefix`.
    pub(crate) async fn renew(&self, client: &Client, prefix: &str) -> Result<(), Failure> {
        let key = Algorithm::EcdsaP256.generate().map_err(Failure::Store)?;
        let pem = self.subject.request(&key).map_err(Failure::Store)?;
        let usage = match self.purpose {
            Purpose::Client => "client auth",
            Purpose::Serving(_) => "server auth",
        };
        let request = json!({"metadata": {"generateName": prefix}, "spec": {
            "request": BASE64_STANDARD.encode(pem),
            "signerName": self.signer(),
            "usages": ["digital signature", usage],
        }});
        let created = client.create(&REQUESTS, "", request).await;
        let created = created.map_err(Failure::Create)?;
        let cert = wait_for_certificate(client, object::name(&created)).await;
        let (cert, key) = (cert.map_err(Failure::Sign)?, pki::key::pem(&key));
        self.adopt(&Pair { cert, key }).map_err(Failure::Store)
    }
}

async fn wait_for_certificate(client: &Client, name: &str) -> Result<String, String> {
    let requests = Informer::new(&REQUESTS, &format!("fieldSelector=metadata.name%3D{name}"));
    let (sender, mut outcomes) = tokio::sync::mpsc::unbounded_channel();
    let name = name.to_owned();
    requests.on_change(move |old, new| {
        let deleted = || Some(Err(format!("csr {name:?} was deleted")));
        if new.or(old).is_some_and(|one| object::name(one) == name)
            && let Some(outcome) = new.map_or_else(deleted, outcome)
        {
            // Nobody listens after the first.
            let _ = sender.send(outcome);
        }
    });
    tokio::select! {
        Some(outcome) = outcomes.recv() => outcome,
        _ = tokio::time::timeout(SIGNING_TIMEOUT, requests.clone().run(client.clone())) => {
            Err("timed out waiting for the condition".into())
        }
    }
}

/// A request's certificate, or why there will be none; `None` while it is open.
fn outcome(request: &Value) -> Option<Result<String, String>> {
    for (kind, what) in [("Denied", "is denied"), ("Failed", "failed")] {
        if let Some(condition) = object::condition(request, kind) {
            let (reason, message) = (text(condition, "reason"), text(condition, "message"));
            return Some(Err(format!(
                "certificate signing request {what}, reason: {reason}, message: {message}"
            )));
        }
    }
    let pem = BASE64_STANDARD
        .decode(text(request, "status.certificate"))
        .ok()?;
    (!pem.is_empty()).then(|| Ok(String::from_utf8_lossy(&pem).into_owned()))
}
