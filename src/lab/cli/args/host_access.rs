//! The arguments of `kubeconfig`, `forward` and `cp`.

use std::num::NonZeroU16;

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub(crate) enum HostAccess {
    /// Print a kubeconfig for reaching a running lab from this machine
    Kubeconfig {
        /// The lab; optional if only one is running
        lab: Option<String>,
        /// Forward this port of 127.0.0.1 to the API server [default: a free one]
        #[arg(long)]
        port: Option<u16>,
    },
    /// Forward a port of 127.0.0.1 to a node, until you press Ctrl-C
    #[command(allow_missing_positional = true)]
    Forward {
        /// The lab; optional if only one is running
        lab: Option<String>,
        /// A node's name or a load balancer's address, and a TCP port
        #[arg(value_name = "NODE:PORT", value_parser = parse_target)]
        target: (String, NonZeroU16),
        /// Listen on this port; 0 for any [default: the node's port if that is free]
        #[arg(long)]
        port: Option<u16>,
    },
    /// Copy a file or a directory to or from a node of a running lab
    Cp {
        /// A path on this machine, or NODE:PATH
        source: String,
        /// The same, on the other side; a directory receives the source under its own name
        destination: String,
        /// The lab; optional if only one is running
        #[arg(long)]
        lab: Option<String>,
    },
}

fn parse_target(text: &str) -> Result<(String, NonZeroU16), String> {
    let target = text.split_once(':').filter(|(node, _)| !node.is_empty());
    let (node, port) = target.ok_or("expected NODE:PORT, such as controlplane:30080")?;
    let port = port
        .parse()
        .map_err(|_| "a port is a number from 1 to 65535")?;
    Ok((node.to_owned(), port))
}
