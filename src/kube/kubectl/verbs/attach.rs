//! `kubectl attach`, and attaching to the containers that `run` and `debug` create.
//!
//! Reference: `kubectl/pkg/cmd/attach` and `kubectl/pkg/cmd/run` of Kubernetes 1.37.

use super::until::{self, Verdict};
use super::{pods, remote};
use crate::command::{Action, Arguments, Command};
use crate::cx::{Cx, write_line, write_out_bytes};
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::source::{self, Item};
use bytes::Bytes;
use go::pflag::{Flag, Kind};
use kube_api::object::{flag, int, is_condition_true, list, name, namespace, text};
use kube_api::resources;
use serde_json::{Value, json};
use std::time::Duration;
use streaming::client::DetachKeys;

pub(crate) const DETACH_KEYS: Flag = Flag::new(
    "detach-keys",
    Kind::Text,
    DetachKeys::DEFAULT,
    "The keys that end a terminal session and leave the container running.",
);

#[rustfmt::skip]
pub(crate) static ATTACH: Command = Command {
    path: "attach",
    about: "Attach to a running container",
    usage: "(POD | TYPE/NAME) -c CONTAINER",
    flags: &[&[
        flags::CONTAINER, DETACH_KEYS, flags::POD_RUNNING_TIMEOUT, flags::QUIET, flags::TTY,
        Flag::new("stdin", Kind::Bool, "false", "Pass standard input to the container's main process.").short('i'),
    ]],
    arguments: Arguments::Pod,
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// The exit status of a program that SIGINT has ended.
const INTERRUPTED: u8 = 130;

async fn run(cx: &Cx) -> Outcome {
    let pod = match cx.args() {
        [] => return fail("at least 1 argument is required for attach"),
        args @ ([_] | [_, _]) => pods::for_argument(cx, &args.join("/"), false)
            .await?
            .remove(0),
        args => {
            return fail(format!(
                "expected POD, TYPE/NAME, or TYPE NAME, (at most 2 arguments) saw {}: [{}]",
                args.len(),
                args.join(" ")
            ));
        }
    };
    if remote::is_completed(&pod) {
        return fail(format!(
            "cannot attach a container in a completed pod; current phase is {}",
            text(&pod, "status.phase")
        ));
    }
    let container = remote::container(&pod, cx.text("container"), cx.bool("quiet"))
        .map_err(|error| error.context("cannot attach to the container:"))?;
    attach(cx, &pod, container).await.map(drop)
}

/// Returns whether there was any output.
async fn attach(cx: &Cx, pod: &Value, container: &Value) -> Outcome<bool> {
    let (verbose, container_name) = (!cx.bool("quiet"), text(container, "name"));
    if verbose && cx.bool("tty") && !flag(container, "tty") {
        eprintln!("error: Unable to use a TTY - container {container_name} did not allocate one");
    }
    let mut session = remote::session(cx, flag(container, "tty"));
    if verbose {
        eprintln!(
            "All commands and output from this session will be recorded in container logs, \
             including credentials and sensitive information passed through the command prompt.\n\
             If you don't see a command prompt, try pressing enter."
        );
    }
    if session.tty {
        let keys = if cx.flags.has("detach-keys") {
            cx.text("detach-keys")
        } else {
            ""
        };
        session.detach_keys = Some(DetachKeys::parse(keys).or_else(fail)?);
    }
    remote::stream(cx, remote::target(pod, "attach"), container, &mut session).await?;
    if verbose && session.tty {
        let command = format!(
            "'kubectl attach {} -c {container_name} -n {} -i -t'",
            name(pod),
            namespace(pod)
        );
        write_line(
            match list(pod, "spec.ephemeralContainers").contains(container) {
                true => format!(
                    "Session ended, the ephemeral container will not be restarted but may be \
                 reattached using {command} if it is still running"
                ),
                false => format!("Session ended, resume using {command} command"),
            },
        )?;
    }
    Ok(session.has_output)
}

async fn log(cx: &Cx, pod: &Value, container: &Value) -> Outcome<Bytes> {
    let path = remote::target(pod, "log")
        .with("container", text(container, "name"))
        .finish();
    cx.client()?
        .bytes(http::Method::GET, &path, &[], Bytes::new())
        .await
}

/// Prints what a new container has logged so far, and attaches unless it has exited.
pub(crate) async fn attach_to_new(
    cx: &Cx,
    pod: &Value,
    container: &str,
    has_exited: bool,
) -> Outcome {
    let container = remote::container(pod, container, cx.bool("quiet"))?;
    let earlier = log(cx, pod, container).await;
    if has_exited {
        return write_out_bytes(&earlier?);
    }
    let earlier = earlier
        .inspect_err(|error| eprintln!("warning: couldn't fetch pre-attach logs: {error}"))
        .unwrap_or_default();
    write_out_bytes(&earlier)?;
    let all = match attach(cx, pod, container).await {
        Ok(true) => return Ok(()),
        // A short command may have printed everything between the two requests.
        Ok(false) => log(cx, pod, container).await.unwrap_or_default(),
        Err(error @ (Error::Exit(_) | Error::Io(_))) => return Err(error),
        Err(error) => {
            eprintln!(
                "warning: couldn't attach to pod/{}, falling back to streaming logs: {error}",
                name(pod)
            );
            log(cx, pod, container).await?
        }
    };
    write_out_bytes(all.strip_prefix(&earlier[..]).unwrap_or_default())
}

/// Watches a Pod until it meets a condition, and returns it. Fails if it is deleted.
pub(crate) async fn wait(
    cx: &Cx,
    pod: &Value,
    timeout: Duration,
    condition: &dyn Fn(&Value) -> bool,
) -> Outcome<Value> {
    let (item, mut latest) = (
        source::from_list_entry(&resources::PODS, pod.clone()),
        Value::Null,
    );
    until::object(cx, &item, timeout, |state| match state {
        Some(pod) if condition(pod) => {
            latest = pod.clone();
            Ok(Verdict::Done)
        }
        Some(_) => Ok(Verdict::NotYet),
        None => fail(format!("pods {:?} not found", item.name)),
    })
    .await?;
    Ok(latest)
}

/// For `kubectl run`: attaches to the first object, a Pod, and fails with its exit code. With
/// `--rm`, deletes all objects afterwards, even after an interrupt.
pub(crate) async fn follow(cx: &Cx, created: &[Item]) -> Outcome {
    let outcome = tokio::select! {
        outcome = run_to_completion(cx, &created[0].object) => outcome,
        _ = tokio::signal::ctrl_c() => Err(Error::Exit(INTERRUPTED)),
    };
    for item in created.iter().filter(|_| cx.bool("rm")) {
        let options =
            json!({"kind": "DeleteOptions", "apiVersion": "v1", "propagationPolicy": "Background"});
        match cx.client()?.delete(&item.path(), &options).await {
            Err(error) if !error.is_not_found() => return Err(error),
            Ok(_) if !cx.bool("quiet") => write_line(format!(
                "{} {:?} deleted from {} namespace",
                item.res.kind.to_lowercase(),
                item.name,
                item.namespace
            ))?,
            _ => {}
        }
    }
    let Some(pod) = outcome? else { return Ok(()) };
    let (key, exit) = (
        kube_api::object::key(&pod),
        &pod["status"]["containerStatuses"][0]["state"]["terminated"],
    );
    let Some(code) = int(exit, "exitCode").filter(|code| *code != 0) else {
        return fail(format!("pod {key} failed with unknown exit code"));
    };
    let report = format!(
        "pod {key} terminated ({})\n{}",
        text(exit, "reason"),
        text(exit, "message")
    );
    eprintln!("{}", report.trim_end());
    Err(Error::Exit(code as u8))
}

/// Returns the Pod if it has failed.
async fn run_to_completion(cx: &Cx, pod: &Value) -> Outcome<Option<Value>> {
    let timeout = cx.flags.duration("pod-running-timeout").unwrap_or_default();
    let pod = wait(cx, pod, timeout, &|pod| {
        remote::is_completed(pod) || is_condition_true(pod, "Ready")
    })
    .await?;
    attach_to_new(cx, &pod, "", remote::is_completed(&pod)).await?;
    if cx.text("restart") == "Always" || cx.bool("leave-stdin-open") {
        return Ok(None);
    }
    let pod = wait(cx, &pod, timeout, &remote::is_completed).await?;
    Ok((text(&pod, "status.phase") == "Failed").then_some(pod))
}
