//! The `verifier` probe.

use lab_format::defaults;
use sandbox::Exec;
use schemars::JsonSchema;
use serde::Deserialize;

use super::command::CommandProbe;
use crate::{
    probe::{Probe, ProbeContext, Result},
    shell::quote,
};

/// How much longer the grader waits than the node, which stops the script itself.
const GRACE_SECONDS: u32 = 10;

/// Runs a script file inside the node as root, with the node's programs, files and kubeconfig, and
/// passes if it exits with 0. This is for scripts from other platforms: learners can read the script
/// while it runs and forge its result, so prefer any other probe. A failure shows the last line that
/// it printed.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct VerifierProbe {
    /// A bash script, relative to the lab's directory. Neither its path nor its text is a template.
    verifier: String,
    /// The time limit. After that the script is killed and the check fails.
    #[serde(default = "defaults::number::<120>")]
    #[schemars(range(min = 1, max = 600))]
    seconds: u32,
    /// The script's text, which the format fills in.
    #[serde(default)]
    #[schemars(skip)]
    contents: String,
}

impl Probe for VerifierProbe {
    const KEY: &str = lab_format::VERIFIER;

    fn default_name(&self) -> String {
        format!("{} succeeds", self.verifier)
    }

    fn command(&self) -> Option<(Exec, u32)> {
        let (contents, runner) = (quote(&self.contents), quote(include_str!("verifier.sh")));
        let seconds = self.seconds;
        let script = format!("printf %s {contents} | on_node bash -c {runner} bash {seconds}");
        Some((Exec::bash(&script), seconds + GRACE_SECONDS))
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        CommandProbe::succeeds().check(context).await
    }
}
