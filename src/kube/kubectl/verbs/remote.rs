//! Streaming connections to a Pod, for `exec`, `attach`, `cp` and `port-forward`.

use super::pods;
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use kube_api::object::{annotation, list, name, namespace, text};
use kube_api::request::Target;
use kube_api::resources;
use serde_json::Value;
use std::io::IsTerminal as _;
use streaming::client::command::{self, Session};
use streaming::{Link, Role};

/// The path of a Pod's subresource.
pub(crate) fn target(pod: &Value, subresource: &str) -> Target {
    Target::new(format!(
        "{}/{subresource}",
        resources::PODS.path(namespace(pod), name(pod))
    ))
}

/// Whether all of the Pod's containers have exited for good.
pub(crate) fn is_completed(pod: &Value) -> bool {
    matches!(text(pod, "status.phase"), "Succeeded" | "Failed")
}

/// The container called `wanted`. If that is empty, the annotated default or else the first.
pub(crate) fn container<'a>(pod: &'a Value, wanted: &str, quiet: bool) -> Outcome<&'a Value> {
    let (all, names) = (pods::containers(pod), pods::container_names(pod));
    let wanted = match wanted {
        "" => annotation(pod, "kubectl.kubernetes.io/default-container"),
        wanted => wanted,
    };
    if let ("", [first, ..]) = (wanted, list(pod, "spec.containers")) {
        if all.len() > 1 && !quiet {
            eprintln!("Defaulted container {} out of: {names}", first["name"]);
        }
        return Ok(first);
    }
    match all
        .into_iter()
        .find(|container| container["name"] == wanted)
    {
        Some(container) => Ok(container),
        None => fail(format!(
            "container {wanted} is not valid for pod {} out of: {names}",
            name(pod)
        )),
    }
}

/// A session on the standard streams, with a terminal if one is wanted and available.
pub(crate) fn session(cx: &Cx, wants_tty: bool) -> Session {
    let (stdin, is_terminal) = (cx.bool("stdin"), std::io::stdin().is_terminal());
    if stdin && wants_tty && !is_terminal && !cx.bool("quiet") {
        eprintln!("Unable to use a TTY - input is not a terminal or the right kind of file");
    }
    Session::from_stdio(stdin, stdin && wants_tty && is_terminal)
}

/// Opens a WebSocket with a subprotocol.
pub(crate) async fn connect(cx: &Cx, target: Target, protocol: &str) -> Outcome<Link> {
    let headers = streaming::client::handshake(protocol);
    let headers = headers
        .each_ref()
        .map(|(name, value)| (*name, value.as_str()));
    match cx.client()?.upgrade(&target.finish(), &headers).await {
        Ok((_, stream)) => Ok(Link::websocket(stream, Role::Client).await),
        Err(error @ Error::Status(_)) => Err(error.context("unable to upgrade connection:")),
        Err(error) => Err(error),
    }
}

/// Runs a session on `exec` or `attach`. A non-zero exit code is an [`Error::Command`].
pub(crate) async fn stream(
    cx: &Cx,
    mut target: Target,
    container: &Value,
    session: &mut Session,
) -> Outcome {
    target = target.with("container", text(container, "name"));
    for (name, wanted) in [
        ("stderr", !session.tty),
        ("stdin", session.stdin.is_some()),
        ("stdout", true),
        ("tty", session.tty),
    ] {
        if wanted {
            target = target.with(name, "true");
        }
    }
    let link = connect(cx, target, command::PROTOCOL).await?;
    session.run(link).await.map_err(|error| match error {
        command::Error::Exit(code) => Error::Command(code),
        command::Error::Remote(message) => Error::Message(message),
        command::Error::Local(error) => Error::Io(error),
        command::Error::Terminated => Error::Exit(1),
    })
}

/// Fetches `TYPE/NAME`, or the Pod `NAME`.
pub(crate) async fn fetch(cx: &Cx, arg: &str) -> Outcome<crate::source::Item> {
    crate::source::fetch(cx, &resources::PODS, arg).await
}
