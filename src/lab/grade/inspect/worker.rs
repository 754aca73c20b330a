//! The process in the lab's network that answers an inspector's queries.

use std::{
    io::{self, Write as _},
    net::Ipv4Addr,
    path::PathBuf,
    process::ExitCode,
};

use sandbox::Sandbox;
use serde::{Deserialize, Serialize};

use super::{
    cluster, history, keys,
    members::{Lab, within},
    programs::Programs,
    types::{HistoryQuery, KeysQuery},
};
use crate::{
    live::{Api, Etcd},
    node::Node,
    request::Certificates,
    topology::{Topology, adopt_authorities},
};

/// The first line of the input.
#[derive(Serialize, Deserialize)]
pub(crate) struct Setup {
    pub sandbox_dir: PathBuf,
    pub certificates: Certificates,
    pub topology: Topology,
}

/// Any further line. Its answer is a `Result` with a message as the error.
#[derive(Serialize, Deserialize)]
pub(crate) enum Query {
    Cluster,
    Keys(KeysQuery),
    History(HistoryQuery),
}

/// Answers the queries on standard input until it ends.
pub(crate) fn run() -> ExitCode {
    serve().map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

fn serve() -> io::Result<()> {
    let mut lines = io::stdin().lines();
    let mut setup: Setup = serde_json::from_str(&lines.next().transpose()?.unwrap_or_default())?;
    let sandbox = Sandbox::attach(&setup.sandbox_dir).map_err(io::Error::other)?;
    let sandbox = sandbox.ok_or(io::ErrorKind::NotFound)?;
    let mut programs = Programs::default();
    for line in lines {
        let query = serde_json::from_str(&line?)?;
        if setup.topology.accepts_new_ca {
            follow_new_authorities(&mut setup, &sandbox);
        }
        // Dropping the runtime closes all connections, so none is open between two queries.
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        let answer = runtime.block_on(answer(query, &setup, &sandbox, &mut programs));
        writeln!(io::stdout(), "{}", serde_json::to_string(&answer)?)?;
    }
    Ok(())
}

/// Uses the CAs of the first control plane that has any.
fn follow_new_authorities(setup: &mut Setup, sandbox: &Sandbox) {
    let names = setup.topology.control_planes.iter();
    let mut nodes = names.map(|name| Node { sandbox, name });
    if let Some(node) = nodes.find(|node| node.text("/etc/kubernetes/pki/ca.key").is_ok()) {
        adopt_authorities(&mut setup.certificates, &node);
    }
}

async fn answer(
    query: Query,
    setup: &Setup,
    sandbox: &Sandbox,
    programs: &mut Programs,
) -> Result<serde_json::Value, String> {
    let lab = Lab {
        sandbox,
        topology: &setup.topology,
        etcd: Etcd::new(&setup.certificates)?,
    };
    let answer = match query {
        Query::Cluster => {
            let api = Api::new(&setup.certificates, Ipv4Addr::LOCALHOST)?;
            serde_json::to_value(cluster::read(&lab, &api, programs.read(sandbox)).await)
        }
        Query::Keys(query) => {
            let member = lab.member(query.node.as_deref()).await?;
            serde_json::to_value(within(keys::read(&member, &query)).await?)
        }
        Query::History(query) => {
            let member = lab.member(query.node.as_deref()).await?;
            serde_json::to_value(within(history::read(&member, &query)).await?)
        }
    };
    answer.map_err(|error| error.to_string())
}
