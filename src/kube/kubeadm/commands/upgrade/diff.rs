//! `kubeadm upgrade diff`.

use go::pflag::{Flag, Kind};
use validation::unified_diff;

use super::version::Semantic;
use super::{chosen_version, connect, load_options};
use crate::cli::flags::{CONFIG, KUBECONFIG};
use crate::cli::{Command, Invocation};
use crate::error::{Context as _, Result};
use crate::node::Node;
use crate::patches::Patches;
use crate::phases::manifests::Component;
use crate::{cluster, host, paths};

const CONTEXT_LINES: Flag = Flag::new(
    "context-lines",
    Kind::Int,
    "3",
    "How many unchanged lines to show around each change",
)
.short('c');

pub(crate) fn command() -> Command {
    Command::new(
        "diff [version]",
        "Show how an upgrade would change the control plane's manifests",
    )
    .max_args(usize::MAX)
    .flags(&[CONFIG, CONTEXT_LINES, KUBECONFIG])
    .run(run)
}

fn run(invocation: &Invocation) -> Result {
    let mut manifests = Vec::new();
    for component in Component::ALL {
        let path = format!("{}/{}.yaml", paths::MANIFESTS, component.name());
        if !host::exists(&path) {
            return Err(format!(
                "the manifest file {path:?} does not exist: stat {path}: no such file or directory"
            ));
        }
        manifests.push((component, host::read(&path)?, path));
    }
    invocation.check_mixed_arguments()?;
    let options = load_options(invocation)?;
    let api = connect(invocation, paths::ADMIN_CONF, &options, false)?;
    cluster::announce_fetch("upgrade/diff");
    let mut config = cluster::fetch_for_this_node(&api, api.timeout)?;
    let version = chosen_version(invocation, &options.diff.kubernetes_version)?;
    if !version.is_empty() {
        config.cluster.kubernetes_version = Semantic::parse(version)?.to_string();
    }
    let context_lines = match options.diff.context_lines {
        0 => invocation.flags.int(CONTEXT_LINES.name),
        configured => configured,
    };
    let context_lines = usize::try_from(context_lines).unwrap_or(3);
    let node = Node::new(config, Patches::new(None, None), None);
    for (component, old, path) in manifests {
        let new = go::yaml::to_string(&node.pod(component).context(&path)?);
        let changes = unified_diff::with_context(&old, &new, context_lines);
        if !changes.is_empty() {
            host::print(&format!("--- {path}\n+++ new manifest\n{changes}"));
        }
    }
    Ok(())
}
