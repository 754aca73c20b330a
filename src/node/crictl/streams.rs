//! `exec`, `attach` and `port-forward`.

use std::io::{self, IsTerminal as _};

use cri::{method, v1};
use streaming::client::{self, DetachKeys, command, port_forward};

use crate::containers;
use crate::context::Cx;
use crate::output::{self, Context as _, Error, Result, print};

/// With any of these, `exec` takes no container ID.
const FILTERS: [&str; 7] = ["image", "label", "last", "latest", "name", "pod", "state"];

pub(crate) fn exec(cx: &Cx) -> Result {
    let by_filter = FILTERS.iter().any(|flag| cx.args.has(flag));
    let (ids, command) = match &cx.args.rest[..] {
        command @ [_, ..] if by_filter => (containers::select_ids(cx, true)?, command),
        [id, command @ ..] if !command.is_empty() => (vec![id.clone()], command),
        _ => return Err(Error::Help),
    };
    if ids.is_empty() {
        output::log("error", "No containers found per filter flags");
        return Err(Error::Help);
    }
    output::for_each(&ids, &|id| {
        if by_filter && !cx.args.has("quiet") {
            print(&format!("{id}:\n"))?;
        }
        let context = format!("execing command in container {id}");
        if cx.args.has("sync") {
            return exec_sync(cx, id, command).context(&format!("{context} synchronously"));
        }
        let (stdin, tty) = (cx.args.has("interactive"), cx.args.has("tty"));
        let request = v1::ExecRequest {
            container_id: id.into(),
            cmd: command.to_vec(),
            tty,
            stdin,
            stdout: true,
            stderr: !tty,
        };
        cx.call(method::EXEC, &request)
            .and_then(|url| stream(cx, &url, stdin, tty))
            .context(&context)
    })
}

fn exec_sync(cx: &Cx, id: &str, command: &[String]) -> Result {
    let request = v1::ExecSyncRequest {
        container_id: id.into(),
        cmd: command.to_vec(),
        timeout: cx.args.count("timeout").unwrap_or(0),
    };
    let response = cx.call(method::EXEC_SYNC, &request)?;
    if response.exit_code != 0 {
        let stderr = String::from_utf8_lossy(&response.stderr);
        return Err(format!(
            "command '{}' exited with {}: {stderr}",
            command.join(" "),
            response.exit_code
        )
        .into());
    }
    output::write(
        &mut io::stdout(),
        &[&response.stdout[..], b"\n", &response.stderr, b"\n"].concat(),
    )
}

pub(crate) fn attach(cx: &Cx) -> Result {
    let (stdin, tty) = (cx.args.has("stdin"), cx.args.has("tty"));
    let request = v1::AttachRequest {
        container_id: cx.args.id()?.clone(),
        tty,
        stdin,
        stdout: true,
        stderr: !tty,
    };
    cx.call(method::ATTACH, &request)
        .and_then(|url| stream(cx, &url, stdin, tty))
        .context("attaching running container failed")
}

fn connect(cx: &Cx, url: &v1::Url, protocol: &str) -> Result<streaming::Link> {
    Ok(cx.executor.block_on(client::connect(&url.url, protocol))?)
}

fn stream(cx: &Cx, url: &v1::Url, stdin: bool, tty: bool) -> Result {
    let mut session = command::Session::from_stdio(stdin, tty);
    if tty {
        if !stdin {
            return Err("tty=true must be specified with interactive=true".into());
        }
        if !io::stdin().is_terminal() {
            return Err("input is not a terminal".into());
        }
        session.detach_keys = Some(DetachKeys::parse(DetachKeys::DEFAULT)?);
    }
    let link = connect(cx, url, command::PROTOCOL)?;
    Ok(cx
        .executor
        .block_on(session.run(link))
        .map_err(|error| error.to_string())?)
}

pub(crate) fn port_forward(cx: &Cx) -> Result {
    let (id, ports) = cx
        .args
        .rest
        .split_first()
        .filter(|(_, ports)| !ports.is_empty())
        .ok_or(Error::Help)?;
    let forward = |url| {
        let forwarder = port_forward::Forwarder::new(&["localhost"], ports)?;
        Ok(cx
            .executor
            .block_on(forwarder.run(connect(cx, &url, port_forward::PROTOCOL)?))?)
    };
    let request = v1::PortForwardRequest {
        pod_sandbox_id: id.clone(),
        port: Vec::new(),
    };
    cx.call(method::PORT_FORWARD, &request)
        .and_then(forward)
        .context("port forward")
}
