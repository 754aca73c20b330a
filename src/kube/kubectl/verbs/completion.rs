//! `kubectl completion`: the scripts of `cobra::completion`.
//!
//! Reference: `kubectl/pkg/cmd/completion/completion.go` of Kubernetes 1.37.

use crate::command::{Action, Arguments, Command};
use crate::cx::{Cx, write_out};
use crate::error::Outcome;
use crate::flags::usage_error;

#[rustfmt::skip]
pub(crate) static COMPLETION: Command = Command {
    path: "completion",
    about: "Output shell completion code for the specified shell (bash, zsh, fish, or powershell)",
    usage: "SHELL",
    arguments: Arguments::OneOf(&["powershell", "bash", "zsh", "fish"]),
    action: Action::Local(run),
    ..Command::EMPTY
};

/// Runs `kubectl completion SHELL`.
///
/// # Errors
/// No shell, more than one, or one that has no script.
fn run(cx: &Cx) -> Outcome {
    match cx.args() {
        [] => usage_error("completion", "Shell not specified."),
        [shell] => match cobra::completion::script(shell, "kubectl", true) {
            Some(script) => write_out(&script),
            None => {
                let shell = go::quote(shell);
                usage_error("completion", format!("Unsupported shell type {shell}."))
            }
        },
        _ => usage_error(
            "completion",
            "Too many arguments. Expected only the shell type.",
        ),
    }
}
