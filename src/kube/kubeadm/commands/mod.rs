//! The commands, one module for each.

mod certs;
mod config;
mod init;
mod join;
mod kubeconfig;
mod reset;
mod token;
mod upgrade;

use go::pflag::{Flag, Kind};
use serde_json::json;

use crate::cli::{Command, Invocation, flags};
use crate::error::Result;
use crate::host;

const GLOBAL_FLAGS: [Flag; 2] = [
    flags::text(
        "rootfs",
        "A directory to use as the root of the file system",
    ),
    Flag::new(
        "v",
        Kind::Level,
        "",
        "From 1 on, show why a request is repeated",
    )
    .short('v'),
];

const OVERVIEW: &str = "\
Run 'kubeadm init' on the first control plane, and install a Pod network. Then run the
'kubeadm join' command that it has printed on each of the other machines.";

/// The command `kubeadm`.
pub(crate) fn root() -> Command {
    let output = flags::text("output", "The format: yaml, json or short").short('o');
    Command::new(
        "kubeadm",
        "kubeadm creates, extends and upgrades a Kubernetes cluster",
    )
    .details(OVERVIEW)
    .shows_help()
    .shared_flags(&GLOBAL_FLAGS)
    .children([
        certs::command(),
        Command::new(
            "completion SHELL",
            "Print the completion script for bash or zsh",
        )
        .max_args(usize::MAX)
        .run(completion),
        config::command(),
        init::command(),
        join::command(),
        kubeconfig::command(),
        reset::command(),
        token::command(),
        upgrade::command(),
        Command::new("version", "Print kubeadm's version")
            .flags(&[output])
            .run(version),
    ])
}

fn completion(invocation: &Invocation) -> Result {
    let shell = match &invocation.args[..] {
        [] => return Err("shell not specified".into()),
        [shell] => shell.as_str(),
        _ => return Err("too many arguments. expected only the shell type".into()),
    };
    let script = cobra::completion::script(shell, "kubeadm", true)
        .filter(|_| matches!(shell, "bash" | "zsh"));
    host::print(&script.ok_or_else(|| {
        format!("unsupported shell type {shell:?}, the supported shell types are [bash zsh]")
    })?);
    Ok(())
}

fn version(invocation: &Invocation) -> Result {
    let version = component::version();
    let info = version.info();
    match invocation.flags.text("output") {
        "" => say!("kubeadm version: &{}", info.go_syntax()),
        "short" => say!("{version}"),
        "json" => say!("{{\n  \"clientVersion\": {}\n}}", info.json("  ")),
        "yaml" => say!(
            "{}",
            go::yaml::to_string(&json!({ "clientVersion": info.to_value() }))
        ),
        other => return Err(format!("invalid output format: {other}")),
    }
    Ok(())
}

/// The phases of `--skip-phases`, or else those of the configuration.
fn skipped(given: &[String], configured: &[String]) -> Vec<String> {
    if given.is_empty() {
        configured.into()
    } else {
        given.into()
    }
}
