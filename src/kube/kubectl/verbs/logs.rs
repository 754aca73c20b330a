//! `kubectl logs`.
//!
//! Reference: `kubectl/pkg/cmd/logs/logs.go`,
//! `polymorphichelpers/logsforobject.go` of Kubernetes 1.37.

use super::{pods, remote};
use crate::command::{Action, Arguments, Command};
use crate::cx::{Cx, write_out_bytes};
use crate::error::{Error, Outcome, fail};
use crate::flags::{self, usage_error};
use go::pflag::{Flag, Kind};
use kube_api::object::{name, text};
use kube_api::request::Target;
use kube_api::resources;
use serde_json::Value;

#[rustfmt::skip]
pub(crate) static LOGS: Command = Command {
    path: "logs",
    
    about: "Print the logs for a container in a pod",
    usage: "[-f] [-p] (POD | TYPE/NAME) [-c CONTAINER]",
    flags: &[&[
        flags::CONTAINER, flags::POD_RUNNING_TIMEOUT.default("20s"), flags::SELECTOR,
        Flag::new("all-containers", Kind::Bool, "false", "Print the logs of every container in the Pod."),
        Flag::new("all-pods", Kind::Bool, "false", "Print the logs of all the object's Pods, prefixing each line with its Pod."),
        Flag::new("follow", Kind::Bool, "false", "Keep printing new log lines.").short('f'),
        Flag::new("ignore-errors", Kind::Bool, "false", "With --follow, continue with the other containers if one fails."),
        Flag::new("insecure-skip-tls-verify-backend", Kind::Bool, "false", "Don't verify the certificate of the kubelet that serves the logs."),
        Flag::new("limit-bytes", Kind::Int, "0", "Print at most this many bytes. 0 means no limit."),
        Flag::new("max-log-requests", Kind::Int, "5", "With --follow and a selector, the maximum number of containers to follow."),
        Flag::new("prefix", Kind::Bool, "false", "Prefix each line with the Pod and container name."),
        Flag::new("previous", Kind::Bool, "false", "Print the logs of the container's previous run.").short('p'),
        Flag::new("since", Kind::Duration, "0s", "Only print lines newer than this, e.g. 5s, 2m or 3h. 0s prints all lines."),
        Flag::new("since-time", Kind::Text, "", "Only print lines written after this time, e.g. 2025-01-31T12:00:00Z."),
        Flag::new("tail", Kind::Int, "-1", "The number of recent lines to print. -1 prints all lines, or 10 with a selector."),
        Flag::new("timestamps", Kind::Bool, "false", "Prefix each line with a timestamp."),
    ]],
    arguments: Arguments::PodAndContainer,
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

const USAGE: &str = "expected 'logs [-f] [-p] (POD | TYPE/NAME) [-c CONTAINER]'.\nPOD or TYPE/NAME is a required argument for the logs command";

/// One stream of one container.
struct Source {
    path: String,
    prefix: String,
}

/// Runs `kubectl logs`.
///
/// # Errors
/// The arguments are invalid or a request fails.
async fn run(cx: &Cx) -> Outcome {
    let by_selector = !cx.text("selector").is_empty();
    let (mut container, target) = (cx.text("container").to_owned(), cx.args().first());
    match (cx.args().len(), by_selector) {
        (0, true) | (1, false) => {}
        (0, false) => return usage_error("logs", USAGE),
        (1, true) => return usage_error("logs", "only a selector (-l) or a POD name is allowed"),
        (2, _) => {
            if !container.is_empty() {
                return fail("only one of -c or an inline [CONTAINER] arg is allowed");
            }
            container.clone_from(&cx.args()[1]);
        }
        _ => return usage_error("logs", USAGE),
    }
    check(cx, &container)?;
    let everything = cx.bool("all-pods");
    let (found, prefix) = match target {
        Some(target) => (
            pods::for_argument(cx, target, everything)
                .await
                .map_err(|e| not_found(cx, e))?,
            cx.bool("prefix") || everything,
        ),
        None => (
            pods::by_selector(cx, cx.text("selector"), &cx.namespace()?).await?,
            cx.bool("prefix"),
        ),
    };
    if found.is_empty() {
        eprintln!("No resources found in {} namespace.", cx.namespace()?);
        return Ok(());
    }
    let mut sources = Vec::new();
    for pod in &found {
        let containers = if cx.bool("all-containers") {
            pods::containers(pod)
                .into_iter()
                .map(|c| name_of(c).to_owned())
                .collect()
        } else {
            vec![name_of(remote::container(pod, &container, false)?).to_owned()]
        };
        for container in containers {
            let prefix = if prefix {
                format!("[pod/{}/{container}] ", name(pod))
            } else {
                String::new()
            };
            sources.push(Source {
                path: path(cx, pod, &container, by_selector),
                prefix,
            });
        }
    }
    print(cx, sources).await
}

/// `logs` has its own wording for NotFound.
fn not_found(cx: &Cx, e: Error) -> Error {
    if !e.is_not_found() {
        return e;
    }
    let namespace = cx.namespace().unwrap_or_default();
    Error::Message(format!(
        "error from server (NotFound): {e} in namespace {}",
        go::quote(&namespace)
    ))
}

fn name_of(container: &Value) -> &str {
    text(container, "name")
}

fn check(cx: &Cx, container: &str) -> Outcome {
    if cx.bool("all-containers") && !container.is_empty() {
        return fail(format!(
            "--all-containers=true should not be specified with container name {container}"
        ));
    }
    let time = cx.text("since-time");
    if !time.is_empty() && kube_api::time::parse(time).is_none() {
        return fail(format!(
            "parsing time {time:?} as \"2006-01-02T15:04:05Z07:00\": cannot parse {time:?} as \"2006\""
        ));
    }
    let since = cx.flags.duration("since");
    if since.is_none() {
        return fail("--since must be greater than 0");
    }
    if since.is_some_and(|s| !s.is_zero()) && !cx.text("since-time").is_empty() {
        return fail("at most one of `sinceTime` or `sinceSeconds` may be specified");
    }
    if cx.flags.int("limit-bytes") < 0 {
        return fail("--limit-bytes must be greater than 0");
    }
    if cx.flags.int("tail") < -1 {
        return fail("--tail must be greater than or equal to -1");
    }
    Ok(())
}

fn path(cx: &Cx, pod: &Value, container: &str, by_selector: bool) -> String {
    let flag = |name: &str| if cx.bool(name) { "true" } else { "" };
    let since = cx
        .flags
        .duration("since")
        .map_or(0, |d| d.as_secs_f64().ceil() as u64);
    // Of several Pods, only the last lines are shown unless told otherwise.
    let tail = match cx.flags.int("tail") {
        -1 if by_selector && !cx.flags.is_given("tail") => "10".to_owned(),
        -1 => String::new(),
        n => n.to_string(),
    };
    Target::new(resources::PODS.path(kube_api::object::namespace(pod), name(pod)) + "/log")
        .with_non_empty("container", container)
        .with_non_empty("follow", flag("follow"))
        .with_non_empty(
            "insecureSkipTLSVerifyBackend",
            flag("insecure-skip-tls-verify-backend"),
        )
        .with_non_empty(
            "limitBytes",
            if cx.flags.int("limit-bytes") > 0 {
                cx.text("limit-bytes")
            } else {
                ""
            },
        )
        .with_non_empty("previous", flag("previous"))
        .with_non_empty(
            "sinceSeconds",
            &if since > 0 {
                since.to_string()
            } else {
                String::new()
            },
        )
        .with_non_empty("sinceTime", cx.text("since-time"))
        .with_non_empty("tailLines", &tail)
        .with_non_empty("timestamps", flag("timestamps"))
        .finish()
}

async fn print(cx: &Cx, sources: Vec<Source>) -> Outcome {
    let follow = cx.bool("follow");
    let most = usize::try_from(cx.flags.int("max-log-requests")).unwrap_or(0);
    if follow && sources.len() > 1 {
        if sources.len() > most {
            return fail(format!(
                "you are attempting to follow {} log streams, but maximum allowed concurrency is {most}, use --max-log-requests to increase the limit",
                sources.len()
            ));
        }
        let streams = sources.iter().map(|source| copy(cx, source));
        let outcomes = futures_util::future::join_all(streams).await;
        return Error::collect(outcomes.into_iter().filter_map(Result::err).collect());
    }
    for source in &sources {
        match copy(cx, source).await {
            Err(e) if cx.bool("ignore-errors") => crate::cx::write_line(format!("error: {e}"))?,
            done => done?,
        }
    }
    Ok(())
}

async fn copy(cx: &Cx, source: &Source) -> Outcome {
    let mut lines = cx
        .client()?
        .stream(&source.path, "application/json, */*")
        .await?;
    if source.prefix.is_empty() {
        while let Some(chunk) = lines.chunk().await? {
            write_out_bytes(&chunk)?;
        }
        return Ok(());
    }
    while let Some(line) = lines.line().await? {
        let mut whole = source.prefix.clone().into_bytes();
        whole.extend_from_slice(&line);
        whole.push(b'\n');
        write_out_bytes(&whole)?;
    }
    Ok(())
}
