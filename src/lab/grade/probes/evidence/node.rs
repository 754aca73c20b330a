//! Compares the status of a Node with the processes on its machine.

use std::fs;

use kube_api::object::{is_condition_true, name, text};
use kube_api::version::VARIABLE;
use sandbox::NodeProcess;
use serde_json::Value;

use crate::{
    probe::{ProbeContext, Result},
    probes::process::newest,
    verdict::Outcome,
};

/// Fails if the machine contradicts what `node` says about being Ready or about its version.
pub(crate) fn corroborate(context: &ProbeContext<'_>, node: &Value, paths: &[&str]) -> Result<()> {
    let location = format!("node/{}", name(node));
    let processes = match context.node.sandbox.node_processes(name(node)) {
        Err(sandbox::Error::NodeDown(_) | sandbox::Error::NoSuchNode { .. }) => Vec::new(),
        other => other.map_err(|error| Outcome::sandbox_error(&location, &error))?,
    };
    let mentions = |word| paths.iter().any(|path| path.contains(word));
    let failed = |found: String| {
        let expected = "a status that the node's processes bear out";
        Err(Outcome::failed(&location, found, expected))
    };
    if mentions("Ready") && is_condition_true(node, "Ready") {
        for program in ["kubelet", "containerd"] {
            if newest(&processes, program).is_none() {
                return failed(format!("its status says Ready, but {program} doesn't run"));
            }
        }
    }
    if mentions("kubeletVersion") {
        let claimed = text(node, "status.nodeInfo.kubeletVersion");
        let real = match newest(&processes, "kubelet").map(version) {
            None => "doesn't run".to_owned(),
            Some(None) => "has no version".to_owned(),
            Some(Some(real)) if real != claimed => format!("is {real}"),
            Some(_) => return Ok(()),
        };
        return failed(format!("its status says {claimed}, but the kubelet {real}"));
    }
    Ok(())
}

/// The version of the file that a process was started from; `None` for others' programs.
fn version(process: &NodeProcess) -> Option<String> {
    let environment = fs::read(format!("/proc/{}/environ", process.pid)).ok()?;
    let environment = String::from_utf8_lossy(&environment);
    let mut variables = environment.split('\0');
    let found = variables.find_map(|one| one.strip_prefix(VARIABLE)?.strip_prefix('='));
    found.map(String::from)
}
