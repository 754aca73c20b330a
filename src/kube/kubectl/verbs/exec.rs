//! `kubectl exec`, over WebSocket as kubectl 1.37 does it.
//!
//! Reference: `kubectl/pkg/cmd/exec/exec.go`,
//! `client-go/tools/remotecommand` (protocol `v5.channel.k8s.io`) of Kubernetes
//! 1.37.

use super::{pods, remote};
use crate::command::{Action, Arguments, Command};
use crate::cx::Cx;
use crate::error::{Outcome, fail};
use crate::flags::{self, usage_error};
use go::pflag::{Flag, Kind};
use kube_api::object::text;
use serde_json::Value;
use streaming::client::command::Session;

#[rustfmt::skip]
pub(crate) static EXEC: Command = Command {
    path: "exec",
    about: "Execute a command in a container",
    usage: "(POD | TYPE/NAME) [-c CONTAINER] [flags] -- COMMAND [args...]",
    flags: &[&[
        flags::CONTAINER, flags::FILENAME, flags::POD_RUNNING_TIMEOUT, flags::QUIET, flags::TTY,
        Flag::new("stdin", Kind::Bool, "false", "Pass standard input to the command.").short('i'),
    ]],
    arguments: Arguments::Pod,
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// Runs `kubectl exec`.
///
/// # Errors
/// The arguments are invalid, a request fails, or the command exits non-zero.
async fn run(cx: &Cx) -> Outcome {
    let from_file = cx.flags.has_files();
    let (target, command) = match (cx.flags.dash, cx.args()) {
        (Some(0), command) => (None, command),
        (Some(1), [target, command @ ..]) => (Some(target), command),
        (None | Some(2..), [_, _, ..]) => {
            return usage_error(
                "exec",
                "exec [POD] [COMMAND] is not supported anymore. Use exec [POD] -- [COMMAND] instead",
            );
        }
        (_, [target]) => (Some(target), &[][..]),
        (_, []) => (None, &[][..]),
    };
    if target.is_none() && !from_file {
        return fail("pod, type/name or --filename must be specified");
    }
    if command.is_empty() {
        return fail("you must specify at least one command for the container");
    }
    let pod = match target {
        Some(target) => pods::for_argument(cx, target, false).await?.remove(0),
        None => pod_of_file(cx).await?,
    };
    let container = container(cx, &pod, cx.bool("quiet"))?;
    let command: Vec<&str> = command.iter().map(String::as_str).collect();
    execute(
        cx,
        &pod,
        container,
        &command,
        remote::session(cx, cx.bool("tty")),
    )
    .await
}

async fn pod_of_file(cx: &Cx) -> Outcome<Value> {
    let items = crate::source::from_files(cx).await?;
    let [item] = &items[..] else {
        return fail("cannot exec into multiple objects at a time");
    };
    let word = format!("{}/{}", item.res.plural, item.name);
    Ok(pods::for_argument(cx, &word, false).await?.remove(0))
}

/// The container that `--container` selects. Fails if the Pod has completed.
pub(crate) fn container<'a>(cx: &Cx, pod: &'a Value, quiet: bool) -> Outcome<&'a Value> {
    if remote::is_completed(pod) {
        return fail(format!(
            "cannot exec into a container in a completed pod; current phase is {}",
            text(pod, "status.phase")
        ));
    }
    remote::container(pod, cx.text("container"), quiet)
}

/// Runs a command, and closes the session's streams.
pub(crate) async fn execute(
    cx: &Cx,
    pod: &Value,
    container: &Value,
    command: &[&str],
    mut session: Session,
) -> Outcome {
    let target = command
        .iter()
        .fold(remote::target(pod, "exec"), |target, word| {
            target.with("command", word)
        });
    remote::stream(cx, target, container, &mut session).await
}
