//! The `connect` probe. The client is the grader's own code on a thread in the source's network
//! namespace, so a learner can't replace it.

mod client;
mod endpoints;
mod guest;
mod keys;
mod mentioned;
pub(crate) mod resolve;
mod services;

use std::net::SocketAddr;

use lab_format::{Cluster, Table};
use net::tls::{Certificate, Names};
use rustls_pki_types::pem::PemObject as _;

use crate::{
    probe::{Probe, ProbeContext, Result, SETTLE_TIMEOUT},
    verdict::Outcome,
};
use client::{Observation, Reply};
use endpoints::{Source, Target};
pub(crate) use keys::ConnectProbe;
use keys::{Expect, Scheme, Url};

/// How much of a response is quoted.
const MAX_QUOTED_CHARS: usize = 120;

/// How often each node tries a silent target. A Service may pick a Pod on another node.
const CONTROL_ATTEMPTS: u32 = 8;

/// Whether the check connects through the lab's network.
pub fn sends_traffic(check: &lab_format::model::Check) -> bool {
    check.probe.get(ConnectProbe::KEY).is_some()
}

impl Probe for ConnectProbe {
    const KEY: &str = "connect";

    fn default_name(&self) -> String {
        let result = match self.expect {
            Expect::Answers => "answers",
            Expect::Refused => "refuses connections",
            Expect::Dropped => "is blocked",
            Expect::TlsRejected => "rejects the TLS handshake",
            Expect::UnknownName => "does not resolve",
        };
        format!("{} {result}", self.connect)
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        keys::validate(self, table, cluster);
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let url = Url::parse(&self.connect).ok_or_else(|| self.cannot_check("invalid URL"))?;
        guest::await_policies(context)?;
        let synced = services::await_rules(context).await;
        let others = mentioned::urls(context, self, &url).await?;
        let try_all = async || {
            let sources = match self.from_labels.as_str() {
                "" => endpoints::sources(context, self).await?,
                _ => vec![guest::create(context, self).await?],
            };
            let targets = endpoints::targets(context, self, url.port).await?;
            let mut found = String::new();
            for source in &sources {
                for target in &targets {
                    for _ in 0..self.repeat {
                        found = self.try_once(context, &url, source, target)?;
                    }
                    for other in &others {
                        self.try_once(context, other, source, target)?;
                    }
                }
            }
            Ok(Outcome::passed(found))
        };
        let passed = context.retry_budget.retry(SETTLE_TIMEOUT, try_all).await?;
        // Only now, so that stopping kube-proxy doesn't hide a failure.
        synced.map(|()| passed)
    }
}

impl ConnectProbe {
    fn cannot_check(&self, reason: &str) -> Outcome {
        Outcome::error(&self.connect, reason)
    }

    /// What a client at `source` sees. Without an `address`, it resolves the URL's host.
    fn observe(
        &self,
        url: &Url,
        source: &Source,
        address: Option<SocketAddr>,
    ) -> Result<Observation> {
        let network = &source.network;
        match network.run(&|| client::observe(self, url, network, address)) {
            Ok(seen) => seen.map_err(|error| self.cannot_check(&error.to_string())),
            Err(error) => Err(self.cannot_check(&error.to_string())),
        }
    }

    /// Returns what was found if it is what the check expects.
    fn try_once(
        &self,
        context: &ProbeContext<'_>,
        url: &Url,
        source: &Source,
        target: &Target,
    ) -> Result<String> {
        let location = format!("{}{} from {}", url.text, target.label, source.label);
        let mut seen = self.observe(url, source, target.address)?;
        if let (Expect::Dropped, &Observation::Silence(address)) = (self.expect, &seen) {
            if !self.is_alive(context, url, address)? {
                let found = format!("{address} doesn't answer any node either");
                return Err(Outcome::failed(
                    location,
                    found,
                    "a working server that is blocked for this client",
                ));
            }
            // Silence before and after an answer to the node is neither load nor a dead target.
            seen = self.observe(url, source, Some(address))?;
        }
        let expected = match (self.expect, &seen) {
            (Expect::Answers, Observation::Answer(reply)) => {
                self.check_certificate(context, &location, reply)?;
                self.check_reply(&location, reply)?;
                return Ok(seen.to_string());
            }
            (Expect::Refused, Observation::Refused)
            | (Expect::Dropped, Observation::Silence(_))
            | (Expect::TlsRejected, Observation::TlsRejected(_))
            | (Expect::UnknownName, Observation::UnknownName(_)) => return Ok(seen.to_string()),
            (Expect::Answers, _) if url.scheme == Scheme::Dns => "an address",
            (Expect::Answers, _) => "an answer",
            (Expect::Refused, _) => "the connection to be refused",
            (Expect::Dropped, _) => "the packets to be dropped",
            (Expect::TlsRejected, _) => "the server to reject the handshake",
            (Expect::UnknownName, _) => "no such name",
        };
        Err(Outcome::failed(location, seen.to_string(), expected))
    }

    /// Whether any node gets an answer. No NetworkPolicy isolates a Pod from its own node.
    fn is_alive(&self, context: &ProbeContext<'_>, url: &Url, address: SocketAddr) -> Result<bool> {
        let nodes = context.addresses.keys();
        let nodes: Vec<_> = nodes
            .filter_map(|name| Source::node(context, name).ok())
            .collect();
        if nodes.is_empty() {
            return Err(self.cannot_check("no node could be entered"));
        }
        // Workers come last by name, and run most Pods.
        let attempts = if self.to_pods.is_empty() {
            CONTROL_ATTEMPTS
        } else {
            1
        };
        for node in (0..attempts).flat_map(|_| nodes.iter().rev()) {
            if let Observation::Answer(_) = self.observe(url, node, Some(address))? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn check_reply(&self, location: &str, reply: &Reply) -> Result<()> {
        let is_in_body = |text: &&String| match reply.addresses.is_empty() {
            true => reply.body.contains(text.as_str()),
            false => reply.addresses.contains(text),
        };
        let (found, expected) = if reply.status != 0 && u32::from(reply.status) != self.status {
            (reply.to_string(), format!("status {}", self.status))
        } else if !self.location.is_empty() && reply.location != self.location {
            (
                reply.to_string(),
                format!("a redirect to {}", self.location),
            )
        } else {
            match self.contains.iter().find(|text| !is_in_body(text)) {
                None => return Ok(()),
                Some(address) if !reply.addresses.is_empty() => {
                    (reply.to_string(), address.clone())
                }
                Some(text) => {
                    let body = reply.body.split_whitespace().collect::<Vec<_>>().join(" ");
                    (
                        format!("the response `{body:.MAX_QUOTED_CHARS$}`"),
                        format!("a response with `{text}`"),
                    )
                }
            }
        };
        Err(Outcome::failed(location, found, expected))
    }

    fn check_certificate(
        &self,
        context: &ProbeContext<'_>,
        location: &str,
        reply: &Reply,
    ) -> Result<()> {
        let path = &self.server_certificate;
        if path.is_empty() {
            return Ok(());
        }
        let unusable = |found| Outcome::failed(context.node.location(path), found, "a certificate");
        let pem = context
            .node
            .text(path)
            .map_err(|found| found.map_or_else(|cannot_check| cannot_check, unusable))?;
        let wanted = Certificate::from_pem_slice(pem.as_bytes())
            .map_err(|_| unusable("no certificate".into()))?;
        let found = match &reply.certificate {
            Some(served) if *served == wanted => return Ok(()),
            Some(served) => format!(
                "another certificate (CN={})",
                Names::from_der(served).common
            ),
            None => "no certificate".into(),
        };
        Err(Outcome::failed(
            location,
            found,
            format!("the certificate in {path}"),
        ))
    }
}
