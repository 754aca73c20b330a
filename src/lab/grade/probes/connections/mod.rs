//! The `connections` probe. It evaluates the NetworkPolicies instead of sending packets, so that it
//! can cover every port, and Pods and namespaces that don't exist yet.

mod endpoints;
mod matrix;
mod party;
mod policy;
#[cfg(test)]
mod tests;

use kube_api::resources::{NAMESPACES, NETWORK_POLICIES, NODES, PODS};
use lab_format::{Cluster, Table};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};
use endpoints::Objects;
use matrix::{Cells, Matrix};
use party::{Party, PortRange};

const LOCATION: &str = "the NetworkPolicies";

/// Checks that the NetworkPolicies allow exactly these connections to or from some Pods, and no
/// others. It sends no packets, so add a `connect` check to see that they are enforced.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct ConnectionsProbe {
    /// Which connections are checked.
    #[serde(rename = "connections")]
    direction: Direction,
    /// The Pods: `shop` for all in a namespace, or `shop/app=db,tier=back` for those with these
    /// labels. `*` stands for any namespace.
    #[schemars(length(min = 1))]
    of: Vec<String>,
    /// The connections that must be allowed; `[]` for none.
    exactly: Vec<Connections>,
    /// The connections that may be allowed or blocked.
    #[serde(default)]
    may: Vec<Connections>,
}

/// A direction, as in `policyTypes`.
#[derive(Debug, Clone, Copy, PartialEq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Direction {
    /// Those that end at the Pods.
    Ingress,
    /// Those that start at the Pods.
    Egress,
}

/// The connections from each of these clients to each of these servers, on each of these ports.
#[derive(Debug, Deserialize, JsonSchema)]
struct Connections {
    /// Pods as in `of`, or IPv4 addresses and CIDRs outside the Pod network. If empty, anyone.
    #[serde(default)]
    from: Vec<String>,
    /// Like `from`.
    #[serde(default)]
    to: Vec<String>,
    /// The server's own ports, not a Service's: `"80"` for TCP, `"53/udp"`, `"8000-8100/sctp"`. If
    /// empty, all ports of all protocols.
    #[serde(default)]
    ports: Vec<String>,
}

impl Connections {
    fn validate(&self, table: &Table<'_>) {
        for (key, parties) in [("from", &self.from), ("to", &self.to)] {
            for text in parties.iter().filter(|text| Party::parse(text).is_none()) {
                let message = format!("`{text}` names neither Pods nor addresses");
                let label = "expected shop, shop/app=web or 192.168.10.0/24";
                table.error(key, "lab::connections", &message, label);
            }
        }
        for text in &self.ports {
            if PortRange::parse(text).is_none() {
                let message = format!("`{text}` is not a port");
                let label = "expected \"80\", \"53/udp\" or \"8000-8100\"";
                table.error("ports", "lab::connections", &message, label);
            }
        }
    }

    fn parse(&self) -> Option<Cells> {
        let ports = self.ports.iter().map(|text| PortRange::parse(text));
        Some(Cells {
            from: parse_parties(&self.from)?,
            to: parse_parties(&self.to)?,
            ports: ports.collect::<Option<_>>()?,
        })
    }
}

fn parse_parties(texts: &[String]) -> Option<Vec<Party>> {
    texts.iter().map(|text| Party::parse(text)).collect()
}

impl ConnectionsProbe {
    /// `None` if `validate` reports a malformed value.
    fn matrix(&self) -> Option<Matrix> {
        let cells = |all: &[Connections]| all.iter().map(Connections::parse).collect::<Option<_>>();
        Some(Matrix {
            direction: self.direction,
            of: parse_parties(&self.of)?,
            required: cells(&self.exactly)?,
            optional: cells(&self.may)?,
        })
    }
}

impl Probe for ConnectionsProbe {
    const KEY: &str = "connections";

    fn default_name(&self) -> String {
        let side = match self.direction {
            Direction::Ingress => "to",
            Direction::Egress => "from",
        };
        let pods = self.of.join(" and ");
        format!("only the required connections {side} {pods} are allowed")
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        cluster.require_kubernetes(table, Self::KEY);
        let mut of = Vec::new();
        for text in &self.of {
            match Party::parse(text) {
                Some(party @ Party::Pods { .. }) => of.push(party),
                _ => {
                    let message = format!("`{text}` names no Pods");
                    let label = "expected a namespace, with optional labels: shop/app=db";
                    table.error("of", "lab::connections", &message, label);
                }
            }
        }
        for (key, all) in [("exactly", &self.exactly), ("may", &self.may)] {
            for (connections, table) in all.iter().zip(table.children(key)) {
                connections.validate(&table);
                let (key, own) = match self.direction {
                    Direction::Ingress => ("to", &connections.to),
                    Direction::Egress => ("from", &connections.from),
                };
                // Such an entry would never be looked at.
                let is_outside = |party: Party| !of.iter().any(|one| one.overlaps(&party));
                for text in own {
                    if Party::parse(text).is_some_and(is_outside) {
                        let message = format!("`{text}` is not among the Pods of `of`");
                        let label = "expected some of those, or a check of its own";
                        table.error(key, "lab::connections", &message, label);
                    }
                }
            }
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let malformed = || Outcome::grader_error(Self::KEY, "the check is malformed");
        let matrix = self.matrix().ok_or_else(malformed)?;
        let list = async |path: String| {
            let items = context.api.list(&path).await;
            items.map_err(|reason| Outcome::error(LOCATION, reason))
        };
        let objects = Objects {
            policies: list(NETWORK_POLICIES.path("", "")).await?,
            namespaces: list(NAMESPACES.path("", "")).await?,
            pods: list(PODS.path("", "")).await?,
            nodes: list(NODES.path("", "")).await?,
            machines: context.addresses.clone(),
        };
        match matrix.violation(&objects) {
            Some((found, expected)) => Err(Outcome::failed(LOCATION, found, expected)),
            None => Ok(Outcome::passed("the policies allow these and no others")),
        }
    }
}
