//! Startup, liveness and readiness probes for real containers.

use std::time::Duration;

use kube_api::object;
use net::Dialer;
use net::http::{Body, Pool};
use net::tls::{self, Trust};
use sandbox::{Exec, container::Container};
use serde_json::Value;
use tokio::{sync::mpsc, time::Instant};

/// A new container is probed every `EAGER_PERIOD` for at least this long, or until it passes.
const EAGER: Duration = Duration::from_secs(10);
const EAGER_PERIOD: Duration = Duration::from_millis(25);

/// Which of a container's probes it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Startup,
    Liveness,
    Readiness,
}

impl Kind {
    pub fn field(self) -> &'static str {
        match self {
            Self::Startup => "startupProbe",
            Self::Liveness => "livenessProbe",
            Self::Readiness => "readinessProbe",
        }
    }

    pub fn word(self) -> &'static str {
        match self {
            Self::Startup => "Startup",
            Self::Liveness => "Liveness",
            Self::Readiness => "Readiness",
        }
    }
}

/// The result of one probe.
#[derive(Debug, Clone)]
pub struct Verdict {
    pub kind: Kind,
    pub ok: bool,
    /// Whether the success or failure threshold has been reached.
    pub decided: bool,
    /// The failure message; empty on success.
    pub message: String,
}

/// Resolves a probe's named port to a number.
pub fn with_port(probe: &Value, container: &Value) -> Value {
    let mut probe = probe.clone();
    for action in ["httpGet", "tcpSocket"] {
        let Some(name) = probe[action]["port"].as_str().map(str::to_owned) else {
            continue;
        };
        let named = object::list(container, "ports")
            .iter()
            .find(|port| object::text(port, "name") == name)
            .and_then(|port| object::int(port, "containerPort"));
        if let Some(number) = named.or_else(|| name.parse().ok()) {
            probe[action]["port"] = number.into();
        }
    }
    probe
}

/// Probes until the receiver is dropped. Reports every failure, and reaching the success threshold.
/// A startup probe stops once it has succeeded.
pub async fn run(
    kind: Kind,
    spec: Value,
    address: String,
    container_id: String,
    verdicts: mpsc::Sender<Verdict>,
) {
    let number = |key: &str, default: u64| {
        object::int(&spec, key)
            .and_then(|n| u64::try_from(n).ok())
            .filter(|n| *n > 0)
            .unwrap_or(default)
    };
    let period = Duration::from_secs(number("periodSeconds", 10));
    let timeout = Duration::from_secs(number("timeoutSeconds", 1));
    let failures_allowed = number("failureThreshold", 3);
    let successes_needed = number("successThreshold", 1);
    let delay = Duration::from_secs(number("initialDelaySeconds", 0));
    // Our containers start in a fraction of a second. So startup and readiness probes poll quickly
    // during the initial delay instead of waiting it out, and ignore failures meanwhile.
    let eager_until = Instant::now() + delay.max(EAGER);
    if kind == Kind::Liveness {
        tokio::time::sleep(delay).await;
    }
    let (mut failures, mut successes, mut told) = (0, 0, None);
    loop {
        let looking = tokio::time::timeout(timeout, once(&spec, &address, &container_id));
        let outcome = looking
            .await
            .unwrap_or_else(|_| Err(too_slow(&spec, &address, timeout)));
        let eager = kind != Kind::Liveness && told.is_none() && Instant::now() < eager_until;
        let verdict = match outcome {
            Ok(()) => {
                (successes, failures) = (successes + 1, 0);
                (successes >= successes_needed && told != Some(true)).then(|| (true, String::new()))
            }
            Err(_) if eager => {
                (successes, failures) = (0, 0);
                None
            }
            Err(message) => {
                (successes, failures) = (0, failures + 1);
                Some((failures >= failures_allowed, message))
            }
        };
        if let Some((decided, message)) = verdict {
            let ok = failures == 0;
            if decided {
                failures = 0;
                told = Some(ok);
            }
            let verdict = Verdict {
                kind,
                ok,
                decided,
                message,
            };
            if verdicts.send(verdict).await.is_err() {
                return;
            }
            if ok && kind == Kind::Startup {
                return;
            }
        }
        let eager = eager && told.is_none();
        tokio::time::sleep(if eager { EAGER_PERIOD } else { period }).await;
    }
}

/// The real kubelet's message for a probe that timed out.
fn too_slow(spec: &Value, address: &str, limit: Duration) -> String {
    if let Some(get) = spec.get("httpGet") {
        let url = url(get, address);
        return format!(
            "Get \"{url}\": context deadline exceeded (Client.Timeout exceeded while awaiting headers)"
        );
    }
    if let Some(tcp) = spec.get("tcpSocket") {
        return format!("dial tcp {}: i/o timeout", socket(tcp, address));
    }
    let command: Vec<&str> = object::list(spec, "exec.command")
        .iter()
        .filter_map(Value::as_str)
        .collect();
    let command = command.join(" ");
    format!(
        "command timed out: {command:?} timed out after {}s",
        limit.as_secs()
    )
}

/// The `host:port` of a probe action. The host defaults to `address`.
fn socket(action: &Value, address: &str) -> String {
    let host = match object::text(action, "host") {
        "" => address,
        host => host,
    };
    let port = object::int(action, "port").unwrap_or(80);
    format!("{host}:{port}")
}

fn url(get: &Value, address: &str) -> String {
    let https = object::text(get, "scheme").eq_ignore_ascii_case("https");
    let scheme = if https { "https" } else { "http" };
    let (socket, path) = (socket(get, address), object::text(get, "path"));
    let path = path.strip_prefix('/').unwrap_or(path);
    format!("{scheme}://{socket}/{path}")
}

async fn once(spec: &Value, address: &str, container_id: &str) -> Result<(), String> {
    if spec.get("httpGet").is_some() {
        http(object::at(spec, "httpGet"), address).await
    } else if spec.get("tcpSocket").is_some() {
        let socket = socket(object::at(spec, "tcpSocket"), address);
        Dialer::tcp(&socket, None)
            .dial()
            .await
            .map(drop)
            .map_err(|error| error.to_string())
    } else if spec.get("exec").is_some() {
        let argv = object::list(spec, "exec.command")
            .iter()
            .filter_map(Value::as_str);
        let container = Container::open(container_id).map_err(|error| error.to_string())?;
        let command = container
            .exec(&Exec::new(argv))
            .map_err(|error| error.to_string())?;
        let output = tokio::process::Command::from(command)
            .kill_on_drop(true)
            .output()
            .await
            .map_err(|error| error.to_string())?;
        match output.status.success() {
            true => Ok(()),
            false => {
                Err(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
            }
        }
    } else {
        Err("unsupported probe: this kubelet supports httpGet, tcpSocket and exec".into())
    }
}

async fn http(get: &Value, address: &str) -> Result<(), String> {
    let url = url(get, address);
    let failed = |error: String| format!("Get \"{url}\": {error}");
    // Kubernetes documents that probes do not verify certificates.
    let tls = url
        .starts_with("https:")
        .then(|| tls::client(Trust::Any, None));
    let request = http::Request::get(&url)
        .header(
            "user-agent",
            format!("kube-probe/{}", component::version().release),
        )
        .header("accept", "*/*")
        .header("connection", "close")
        .body(Body::empty())
        .map_err(|error| failed(error.to_string()))?;
    let pool = Pool::new(Dialer::tcp(&socket(get, address), tls));
    let response = pool
        .send(request)
        .await
        .map_err(|error| failed(error.to_string()))?;
    match response.status().as_u16() {
        200..=399 => Ok(()),
        code => Err(format!("HTTP probe failed with statuscode: {code}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn ports_are_found_by_name() {
        let container = json!({"ports": [{"name": "probe-port", "containerPort": 2381}]});
        let probe = with_port(&json!({"httpGet": {"port": "probe-port"}}), &container);
        assert_eq!(probe["httpGet"]["port"], 2381);
        let probe = with_port(&json!({"tcpSocket": {"port": 80}}), &container);
        assert_eq!(probe["tcpSocket"]["port"], 80);
    }

    #[test]
    fn what_took_too_long_is_told_as_the_kubelet_tells_it() {
        for (spec, words) in [
            (
                json!({"exec": {"command": ["sleep", "10"]}}),
                "command timed out: \"sleep 10\" timed out after 2s",
            ),
            (
                json!({"tcpSocket": {"port": 80}}),
                "dial tcp 10.0.0.1:80: i/o timeout",
            ),
            (
                json!({"httpGet": {"port": 81, "path": "/x", "host": "h", "scheme": "HTTPS"}}),
                "Get \"https://h:81/x\": context deadline exceeded (Client.Timeout exceeded \
                 while awaiting headers)",
            ),
        ] {
            assert_eq!(too_slow(&spec, "10.0.0.1", Duration::from_secs(2)), words);
        }
    }
}
