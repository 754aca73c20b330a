//! `containerd`: a node's container runtime, which serves CRI v1.
//! See `book/src/architecture.md`.
//!
//! Names and error messages follow containerd 2.2. Handlers are blocking functions on tokio's
//! blocking pool; only exec, streams and waiting for exits are asynchronous.

#![forbid(unsafe_code)]

mod cni;
mod config;
mod containers;
mod daemon;
mod exec;
mod images;
mod info;
mod log;
mod pods;
mod records;
mod rpc;
mod spec;
mod state;
mod stats;
mod streams;

use go::pflag::Kind;

use config::Config;

const USAGE: &str = include_str!("help.txt");

/// The `containerd` program.
pub fn run(words: &[String]) -> posix::Outcome {
    run_command(words).map_err(|error| format!("containerd: {error}"))?;
    Ok(0)
}

fn run_command(mut words: &[String]) -> Result<(), String> {
    let find = |name: &str| match name {
        "config" | "c" | "address" | "a" | "root" | "state" => Some(((), Kind::Text)),
        "version" | "v" | "help" | "h" => Some(((), Kind::Bool)),
        _ => None,
    };
    let mut flags = Vec::new();
    while let Some(((), flag)) =
        go::flag::next(&mut words, find).map_err(|error| error.to_string())?
    {
        flags.push(flag);
    }
    let flag = |names: &[&str]| {
        flags
            .iter()
            .rfind(|flag| names.contains(&flag.name))
            .map(|flag| flag.text)
    };
    match words.join(" ").as_str() {
        _ if flag(&["help", "h"]).is_some() => print!("{USAGE}"),
        _ if flag(&["version", "v"]).is_some() => println!(
            "containerd github.com/containerd/containerd/v2 {}",
            info::VERSION
        ),
        "config default" => print!("{}", config::DEFAULT),
        "" => {
            // On the host, these paths may belong to a real containerd.
            sandbox::container::node_program().ok_or("this runtime works only on a lab's node")?;
            let mut config = Config::load(flag(&["config", "c"]))?;
            config.address = flag(&["address", "a"]).map_or(config.address, Into::into);
            config.root = flag(&["root"]).map_or(config.root, Into::into);
            config.state = flag(&["state"]).map_or(config.state, Into::into);
            daemon::run(config)?;
        }
        command => return Err(format!("kubedrill doesn't support the command {command:?}")),
    }
    Ok(())
}
