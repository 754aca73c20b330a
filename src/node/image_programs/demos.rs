//! The small web servers of Kubernetes tutorials: http-echo, hello-app, echoserver and hpa-example.

use std::{env, sync::Arc, time::Duration};

use go::pflag::Kind;
use nix::time::ClockId;

use crate::process::{self, Outcome, Signals, now};
use crate::web::{Request, Response, Server, Site};

/// About what the PHP loop in the real hpa-example takes.
const CPU_PER_REQUEST: Duration = Duration::from_millis(100);

/// Serves until SIGTERM or SIGINT.
pub(crate) fn serve(listen: &str, site: Arc<dyn Site>) -> Outcome {
    let (signals, mut server) = (Signals::block(&[]), Server::default());
    if !listen.contains(':') {
        return Err(format!(
            "listen tcp: address {listen}: missing port in address"
        ));
    }
    let address = process::resolve(listen, 0)
        .ok_or(format!("listen tcp: address {listen}: invalid address"))?;
    server
        .serve(&[address], site)
        .map_err(|(_, error)| format!("listen tcp {listen}: bind: {}", go::errno(&error)))?;
    signals.next();
    Ok(0)
}

/// Logs like Go's package `log`.
pub(crate) fn log(message: &str) {
    eprintln!("{} {message}", now("%Y/%m/%d %T"));
}

pub(crate) fn text_response(status: u16, body: String) -> Response {
    Response::text(status, "text/plain; charset=utf-8", body).dated()
}

pub(crate) fn hello_app(_: &[String]) -> Outcome {
    let port = env::var("PORT").unwrap_or("8080".into());
    log(&format!("Server listening on port {port}"));
    let site = |request: &Request| {
        log(&format!("Serving request: {}", request.path));
        let version = env::var("HELLO_APP_VERSION").unwrap_or_default();
        let host = process::hostname();
        text_response(
            200,
            format!("Hello, world!\nVersion: {version}\nHostname: {host}\n"),
        )
    };
    // Go's status for a signal that a process 1 doesn't handle.
    serve(&format!(":{port}"), Arc::new(site)).map(|_| 2)
}

pub(crate) fn http_echo(mut args: &[String]) -> Outcome {
    let exit = |status, message: &str| {
        eprintln!("{message}");
        Ok(status)
    };
    let (mut listen, mut text, mut status) =
        (":5678", env::var("ECHO_TEXT").unwrap_or_default(), 200);
    let find =
        |name: &str| matches!(name, "listen" | "text" | "status-code").then_some(((), Kind::Text));
    while let Some(flag) = go::flag::next(&mut args, find).transpose() {
        match flag {
            Ok(((), flag)) => match (flag.name, flag.text.parse()) {
                ("listen", _) => listen = flag.text,
                ("text", _) => text = flag.text.into(),
                (_, Ok(code)) => status = code,
                _ => return exit(2, &flag.invalid("parse error")),
            },
            Err(error) => return exit(2, &error.to_string()),
        }
    }
    if text.is_empty() {
        return exit(127, "Missing -text option or ECHO_TEXT env var!");
    } else if !args.is_empty() {
        return exit(127, "Too many arguments!");
    }
    let time = || now("%Y/%m/%d %T");
    eprintln!("{} [INFO] server is listening on {listen}", time());
    let site = move |request: &Request| {
        let Request {
            peer,
            method,
            path,
            version,
            headers,
            ..
        } = request;
        let (status, body) = if path == "/health" {
            (200, r#"{"status":"ok"}"#)
        } else {
            (status, &*text)
        };
        if path != "/health" {
            let (host, agent, took) = (
                headers.get("Host"),
                headers.get("User-Agent"),
                go::duration(request.started.elapsed()),
            );
            println!(
                "{} {host} {peer} \"{method} {path} {version}\" {status} {} \"{agent}\" {took}",
                time(),
                body.len() + 1
            );
        }
        Response::text(status, "text/plain; charset=utf-8", format!("{body}\n"))
            .with("X-App-Name", "http-echo")
            .dated()
    };
    serve(listen, Arc::new(site))
        .map_err(|why| format!("{} [ERR] server exited with: {why}", time()))?;
    exit(
        2,
        &format!("{} [INFO] received interrupt, shutting down...", time()),
    )
}

fn logged_response(request: &Request, content_type: &str, body: String) -> Response {
    let (ip, time, agent) = (
        request.peer.ip(),
        now("%d/%b/%Y:%T +0000"),
        request.headers.get("User-Agent"),
    );
    println!(
        "{ip} - - [{time}] \"{}\" 200 {} \"-\" \"{agent}\"",
        request.line,
        body.len()
    );
    Response::text(200, content_type, body).dated()
}

pub(crate) fn echoserver(_: &[String]) -> Outcome {
    serve(
        ":8080",
        Arc::new(|request: &Request| {
            logged_response(request, "text/plain", describe(request)).with("Server", "echoserver")
        }),
    )
}

fn describe(request: &Request) -> String {
    let pod = match ["NODE_NAME", "POD_NAME", "POD_NAMESPACE", "POD_IP"]
        .map(|name| env::var(name).unwrap_or_default())
    {
        [_, name, ..] if name.is_empty() => "-no pod information available-".into(),
        [node, name, namespace, ip] => format!(
            "node name:\t{node}\n\tpod name:\t{name}\n\tpod namespace:\t{namespace}\n\tpod IP:\t{ip}"
        ),
    };
    let mut headers: Vec<_> = request
        .headers
        .0
        .iter()
        .map(|(name, value)| format!("\t{}={value}\n", name.to_lowercase()))
        .collect();
    headers.sort();
    let Request {
        method,
        target,
        body,
        ..
    } = request;
    format!(
        "\n\nHostname: {}\n\nPod Information:\n\t{pod}\n\nServer values:\n\tserver_version=kubedrill\n\n\
         Request Information:\n\tclient_address={}\n\tmethod={method}\n\treal path={target}\n\tquery={}\n\
         \trequest_version={}\n\trequest_scheme=http\n\trequest_uri=http://{}:8080{target}\n\n\
         Request Headers:\n{}\nRequest Body:\n{}\n\n",
        process::hostname(),
        request.peer.ip(),
        request.query(),
        request.version.trim_start_matches("HTTP/"),
        request.host(),
        headers.concat(),
        if body.is_empty() {
            "\t-no body in request-".into()
        } else {
            String::from_utf8_lossy(body)
        },
    )
}

pub(crate) fn hpa_example(_: &[String]) -> Outcome {
    let site = |request: &Request| {
        let used = || {
            ClockId::CLOCK_THREAD_CPUTIME_ID
                .now()
                .map_or(Duration::MAX, Duration::from)
        };
        let until = used().saturating_add(CPU_PER_REQUEST);
        while used() < until {}
        logged_response(request, "text/html; charset=UTF-8", "OK!".into())
    };
    serve(":80", Arc::new(site))
}
