//! The `mutual_tls` probe.

use std::{collections::BTreeSet, time::Instant};

use kube_client::Config;
use lab_format::{Cluster, Table};
use net::Dialer;
use rustls_pki_types::{CertificateDer, pem::PemObject};
use sandbox::Exec;
use schemars::JsonSchema;
use serde::Deserialize;

use super::{command, process};
use crate::{
    live::{TIMEOUT, tls},
    probe::{Probe, ProbeContext, Result},
    probes::local,
    verdict::Outcome,
};

/// Checks that the node's etcd serves only those who have a certificate from its CA, and that it
/// answers on no address or port without TLS.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct MutualTlsProbe {
    /// The ports on the node's address that must ask for a certificate, such as `[2379, 2380]`.
    #[serde(rename = "mutual_tls")]
    #[schemars(length(min = 1), inner(range(min = 1, max = 65535)))]
    ports: Vec<u16>,
    /// Certificates on the node that must be rejected too, each as `NAME.crt` next to its `NAME.key`.
    #[serde(default)]
    rejects: Vec<String>,
}

impl Probe for MutualTlsProbe {
    const KEY: &str = "mutual_tls";

    fn default_name(&self) -> String {
        "etcd requires TLS and a certificate from its CA".into()
    }

    fn validate(&self, table: &Table<'_>, _: Cluster) {
        for path in &self.rejects {
            table.require_absolute("rejects", path);
        }
    }

    fn command(&self) -> Option<(Exec, u32)> {
        Some((Exec::new(["ss", "-Hltn"]), 10))
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let location = format!("etcd on {}", context.node.name);
        let broken = |reason| Outcome::grader_error(&location, reason);
        let failed = |found| Outcome::failed(&location, found, "TLS with client certificates");
        // Both ports tell the version to anyone whom they accept, even on a learner.
        let ask = |dialer| {
            local::request(
                &context.node,
                Config::new(dialer, "kubedrill"),
                "/version",
                None,
            )
        };
        let own = tls::config(context.certificates, "etcd").map_err(broken)?;
        let mut strangers = vec![("connections without a certificate", None)];
        for path in &self.rejects {
            let read = |path| {
                context
                    .node
                    .required_text(path, "a certificate and its key")
            };
            let key = format!("{}.key", path.trim_end_matches(".crt"));
            let pair = net::tls::key_pair(read(path)?.as_bytes(), read(&key)?.as_bytes());
            let pair = pair.map_err(|error| context.node.cannot_check(path, error.to_string()))?;
            strangers.push((path, Some(pair)));
        }
        for &port in &self.ports {
            ask(tls::dialer(&own, context.address, port))?.map_err(|why| {
                failed(format!("port {port} doesn't serve a valid client: {why}"))
            })?;
            for (who, pair) in &strangers {
                let config = net::tls::client(net::tls::Trust::Any, pair.clone());
                let dialer = tls::dialer(&config, context.address, port);
                let Err(why) = ask(dialer.clone())? else {
                    return Err(failed(format!("port {port} accepts {who}")));
                };
                if !tls::is_rejected(&dialer).await {
                    let reason = format!("port {port} neither served nor refused {who}: {why}");
                    return Err(Outcome::error(&location, reason));
                }
            }
        }
        if trusts_several_authorities(context, &location)? {
            return Err(failed("it also trusts another CA".into()));
        }
        let listeners =
            Vec::from_iter(command::output(context).await?.lines().filter_map(listener));
        if listeners.len() > MAX_LISTENERS {
            return Err(Outcome::error(
                &location,
                "the node has too many open ports to try",
            ));
        }
        for address in listeners {
            let asked = Instant::now();
            if ask(Dialer::tcp(&address, None))?.is_ok() {
                return Err(failed(format!("anyone can connect at http://{address}")));
            }
            if asked.elapsed() >= TIMEOUT {
                let reason = format!("{address} neither served nor refused a request without TLS");
                return Err(Outcome::error(&location, reason));
            }
        }
        Ok(Outcome::passed(""))
    }
}

fn trusts_several_authorities(context: &ProbeContext<'_>, location: &str) -> Result<bool> {
    for etcd in process::all(context, location)?
        .iter()
        .filter(|one| one.name() == "etcd")
    {
        for (name, path) in process::settings(&context.node, etcd)? {
            if name.ends_with("trusted-ca-file") && !path.is_empty() {
                let pem = process::read(&context.node, etcd, &path)?;
                let authorities = CertificateDer::pem_slice_iter(pem.as_bytes()).flatten();
                if BTreeSet::from_iter(authorities.map(|der| der.to_vec())).len() > 1 {
                    return Ok(true);
                }
            }
        }
    }
    Ok(false)
}

/// Each can take a whole timeout.
const MAX_LISTENERS: usize = 32;

/// The address at which the socket in a line of `ss` can be reached, unless it is ssh's.
fn listener(line: &str) -> Option<String> {
    match line.split_whitespace().nth(3)?.rsplit_once(':')? {
        (_, "22") => None,
        ("*" | "0.0.0.0" | "[::]", port) => Some(format!("127.0.0.1:{port}")),
        (host, port) => Some(format!("{host}:{port}")),
    }
}
