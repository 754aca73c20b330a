//! `kubectl port-forward`.
//!
//! Reference: `kubectl/pkg/cmd/portforward` of Kubernetes 1.37.

use super::{pods, remote};
use crate::command::{Action, Arguments, Command};
use crate::cx::Cx;
use crate::error::{Outcome, fail};
use crate::flags::{self, usage_error};
use go::pflag::{Flag, Kind};
use kube_api::object::{list, name, text};
use serde_json::Value;
use streaming::client::port_forward::{Forwarder, PROTOCOL};

#[rustfmt::skip]
pub(crate) static PORT_FORWARD: Command = Command {
    path: "port-forward",
    about: "Forward one or more local ports to a pod",
    usage: "TYPE/NAME [options] [LOCAL_PORT:]REMOTE_PORT [...[LOCAL_PORT_N:]REMOTE_PORT_N]",
    flags: &[&[
        flags::POD_RUNNING_TIMEOUT,
        Flag::new("address", Kind::List, "localhost", "Comma-separated IP addresses to listen on, or localhost."),
    ]],
    arguments: Arguments::Pod,
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

async fn run(cx: &Cx) -> Outcome {
    let Some((target, ports)) = cx
        .args()
        .split_first()
        .filter(|(_, ports)| !ports.is_empty())
    else {
        return usage_error(
            "port-forward",
            "TYPE/NAME and list of ports are required for port-forward",
        );
    };
    let pod = pods::for_argument(cx, target, false).await?.remove(0);
    let object = remote::fetch(cx, target).await?.object;
    let service = (object["kind"] == "Service").then_some(&object);
    let ports: Vec<String> = ports
        .iter()
        .map(|pair| resolve(pair, &pod, service))
        .collect::<Outcome<_>>()?;
    let phase = text(&pod, "status.phase");
    if phase != "Running" {
        return fail(format!(
            "unable to forward port because pod is not running. Current status={phase}"
        ));
    }
    let forwarder = Forwarder::new(&cx.flags.list("address"), &ports).or_else(fail)?;
    let link = remote::connect(cx, remote::target(&pod, "portforward"), PROTOCOL).await;
    forwarder
        .run(link.map_err(|error| error.context("error upgrading connection:"))?)
        .await
        .or_else(fail)
}

/// Turns `[LOCAL:]REMOTE` into `LOCAL:NUMBER`, where the number is a port of the Pod.
fn resolve(pair: &str, pod: &Value, service: Option<&Value>) -> Outcome<String> {
    let (local, remote) = pair.split_once(':').unwrap_or((pair, pair));
    if remote.is_empty() {
        return fail("remote port cannot be empty");
    }
    let container_ports = pods::containers(pod)
        .into_iter()
        .flat_map(|container| list(container, "ports"));
    let of_pod = Ports {
        kind: "Pod",
        owner: pod,
        key: "containerPort",
        all: container_ports.collect(),
    };
    let (port, target) = match service {
        None => of_pod.number(remote).map(|port| (port, port))?,
        Some(service) => {
            let ports = Ports {
                kind: "Service",
                owner: service,
                key: "port",
                all: list(service, "spec.ports").iter().collect(),
            };
            let port = ports.number(remote)?;
            let Some(entry) = ports.all.iter().find(|entry| entry["port"] == port) else {
                return fail(format!(
                    "Service {} does not have a service port {port}",
                    name(service)
                ));
            };
            match &entry["targetPort"] {
                _ if text(service, "spec.clusterIP") == "None" => (port, port),
                Value::String(name) => (port, of_pod.number(name)?),
                number => (port, number.as_i64().unwrap_or(port)),
            }
        }
    };
    Ok(if local == remote {
        format!("{port}:{target}")
    } else {
        format!("{local}:{target}")
    })
}

/// The ports that a Pod or a Service declares.
struct Ports<'a> {
    kind: &'a str,
    owner: &'a Value,
    /// The field that holds a port's number.
    key: &'a str,
    all: Vec<&'a Value>,
}

impl Ports<'_> {
    /// Resolves a name or a number, which must not be a UDP port.
    fn number(&self, port: &str) -> Outcome<i64> {
        let by_name =
            || self.all.iter().find(|entry| text(entry, "name") == port)?[self.key].as_i64();
        let Some(number) = port.parse().ok().or_else(by_name) else {
            return fail(format!(
                "{} '{}' does not have a named port '{port}'",
                self.kind,
                name(self.owner)
            ));
        };
        let has = |protocol: &str| {
            self.all
                .iter()
                .any(|entry| entry[self.key] == number && entry["protocol"] == protocol)
        };
        if has("UDP") && !has("TCP") {
            return fail(format!("UDP protocol is not supported for {port}"));
        }
        Ok(number)
    }
}
