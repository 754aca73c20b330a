//! The commands of Kubernetes' test image `agnhost` that the tasks on kubernetes.io use.

use std::sync::Arc;
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;

use crate::demos::{log, serve, text_response};
use crate::getopt::Options;
use crate::process::{self, Outcome, Signals, now, unsupported};
use crate::web::{Request, Response};

/// How long `liveness` is healthy.
const LIFETIME: Duration = Duration::from_secs(10);

pub(crate) fn run(args: &[String]) -> Outcome {
    let (command, args) = args
        .split_first()
        .ok_or("Usage: agnhost liveness|netexec|pause|serve-hostname")?;
    let options = |known| Options::parse("agnhost", known, args);
    match command.as_str() {
        "pause" => {
            let signals = Signals::block(&[]);
            println!("Paused");
            Ok(if signals.next() == Signal::SIGINT {
                1
            } else {
                2
            })
        }
        "liveness" => {
            options("")?;
            let started = Instant::now();
            let site = move |request: &Request| liveness(&request.path, started.elapsed());
            serve(":8080", Arc::new(site)).map(|_| 2)
        }
        "netexec" => {
            let port = options("http-port=")?.number("http-port", 8080_u16)?;
            log(&format!("Started HTTP server on port {port}"));
            serve(&format!(":{port}"), Arc::new(netexec)).map(|_| 2)
        }
        "serve-hostname" => {
            let port = options("http port=")?.number("port", 9376_u16)?;
            log(&format!("Serving on port {port}."));
            let site = |request: &Request| {
                log(&format!("HTTP request from {}", request.peer));
                text_response(200, process::hostname())
            };
            serve(&format!(":{port}"), Arc::new(site))
        }
        other => Err(unsupported("agnhost", &format!("the command {other}"))),
    }
}

fn liveness(path: &str, age: Duration) -> Response {
    match path {
        "/started" => text_response(200, go::duration(age)),
        "/healthz" if age > LIFETIME => text_response(500, format!("error: {}", age.as_secs_f64())),
        "/healthz" => text_response(200, "ok".into()),
        _ => text_response(404, "404 page not found\n".into()),
    }
}

fn netexec(request: &Request) -> Response {
    log(&format!("GET {}", request.path));
    let body = match request.path.as_str() {
        "/" => format!("NOW: {}", now("%F %T +0000 UTC")),
        "/clientip" => request.peer.to_string(),
        "/healthz" => String::new(),
        "/hostname" => process::hostname(),
        path => return text_response(501, unsupported("agnhost", path) + "\n"),
    };
    text_response(200, body)
}
