//! What probes and lifecycle hooks do to a container: run a command, connect, or wait.

use std::{
    sync::{Arc, LazyLock},
    time::Duration,
};

use cri::{method, v1};
use kube_api::object::{self, list, text};
use net::Dialer;
use net::http::{Body, Pool};
use net::tls::{self, Trust};
use serde_json::Value;
use tokio::time::timeout;

use crate::context::Context;

/// Probes don't verify certificates. They share this, so that handshakes can resume a session.
static PROBE_TLS: LazyLock<tls::ClientConfig> = LazyLock::new(|| tls::client(Trust::Any, None));

/// A running container.
#[derive(Clone)]
pub(crate) struct Target {
    pub context: Arc<Context>,
    pub pod: Arc<Value>,
    pub spec: Value,
    pub id: String,
    /// The Pod's address.
    pub address: String,
}

pub(crate) enum Failure {
    /// The container gave the wrong answer, or none.
    Failed(String),
    /// The action could not be tried. This doesn't count towards a probe's threshold.
    Errored(String),
}
use Failure::{Errored, Failed};

/// What becomes of the connection after an HTTP request.
pub(crate) enum Connection {
    /// It is closed, as the real kubelet always does.
    Close,
    /// It serves the next request too, as long as all of them succeed.
    KeepAlive(Option<Box<Pool>>),
}

/// How much of an answer the real kubelet reads.
const MAX_OUTPUT_BYTES: usize = 10 << 10;

impl Target {
    pub(crate) fn record(&self, kind: &str, reason: &str, message: &str) {
        self.context
            .recorder
            .record(&self.pod, text(&self.spec, "name"), kind, reason, message);
    }

    /// Runs a probe once.
    pub(crate) async fn probe(
        &self,
        probe: &Value,
        limit: Duration,
        connection: &mut Connection,
    ) -> Result<(), Failure> {
        if let Some(get) = probe.get("httpGet") {
            match self.http(get, "kube-probe", limit, connection).await? {
                200..=399 => Ok(()),
                code => Err(Failed(format!("HTTP probe failed with statuscode: {code}"))),
            }
        } else if let Some(tcp) = probe.get("tcpSocket") {
            let socket = self.socket(tcp)?;
            let dialed = timeout(limit, Dialer::tcp(&socket, None).dial()).await;
            let dialed = dialed.map_err(|_| Failed(format!("dial tcp {socket}: i/o timeout")))?;
            dialed.map(drop).map_err(|error| Failed(error.to_string()))
        } else if let Some(grpc) = probe.get("grpc") {
            grpc_health(&self.socket(grpc)?, text(grpc, "service"), limit)
                .await
                .map_err(Failed)
        } else {
            let env = list(&self.spec, "env")
                .iter()
                .map(|one| (text(one, "name").into(), text(one, "value").into()))
                .collect();
            let command = object::strings(probe, "exec.command")
                .map(|word| crate::spec::env::expand(word, &env));
            self.exec(command.collect(), limit).await
        }
    }

    /// Runs the hook in `lifecycle.FIELD`, if there is one, and reports a failure under `title`.
    pub(crate) async fn hook(&self, field: &str, title: &str) -> Result<(), String> {
        let Some(hook) = self.spec["lifecycle"].get(field) else {
            return Ok(());
        };
        let outcome = if let Some(seconds) = hook["sleep"]["seconds"].as_u64() {
            tokio::time::sleep(Duration::from_secs(seconds)).await;
            Ok(())
        } else if let Some(get) = hook.get("httpGet") {
            self.http(get, "kube-lifecycle", Duration::MAX, &mut Connection::Close)
                .await
                .map(drop)
        } else {
            let command = object::strings(hook, "exec.command").map(str::to_owned);
            self.exec(command.collect(), Duration::ZERO).await
        };
        outcome.map_err(|(Failed(error) | Errored(error))| {
            let (message, name) = (format!("{title} failed"), text(&self.spec, "name"));
            component::log::error_s(
                "handlers.go",
                &message,
                &[
                    ("err", &error),
                    ("pod", &object::key(&self.pod)),
                    ("containerName", name),
                ],
            );
            self.record("Warning", &format!("Failed{title}"), &message);
            format!(
                "Lifecycle hook for Container {name:?} in Pod {:?} failed - message: {error:?}",
                crate::state::full_name(&self.pod)
            )
        })
    }

    /// A `limit` of zero means none.
    async fn exec(&self, cmd: Vec<String>, limit: Duration) -> Result<(), Failure> {
        let request = v1::ExecSyncRequest {
            container_id: self.id.clone(),
            cmd,
            timeout: limit.as_secs() as i64,
        };
        match self.context.runtime.call(method::EXEC_SYNC, &request).await {
            Ok(done) if done.exit_code == 0 => Ok(()),
            Ok(done) => {
                let mut output = [done.stdout, done.stderr].concat();
                output.truncate(MAX_OUTPUT_BYTES);
                Err(Failed(String::from_utf8_lossy(&output).into_owned()))
            }
            Err(error) if error.code() == cri::Code::DeadlineExceeded => Err(Failed(format!(
                "command timed out: {:?} timed out after {}",
                request.cmd.join(" "),
                go::duration(limit)
            ))),
            Err(error) => Err(Errored(cri::describe(error))),
        }
    }

    /// An action's `host:port`. The port may be the name of one of the container's.
    fn socket(&self, action: &Value) -> Result<String, Failure> {
        let host = action["host"].as_str().unwrap_or(&self.address);
        let Some(name) = action["port"].as_str() else {
            return Ok(format!("{host}:{}", action["port"]));
        };
        let named = list(&self.spec, "ports")
            .iter()
            .find(|port| port["name"] == name);
        let port = named
            .and_then(|port| port["containerPort"].as_i64())
            .map_or_else(|| go::strconv::atoi(name), Ok);
        Ok(format!(
            "{host}:{}",
            port.map_err(|error| Errored(error.to_string()))?
        ))
    }

    /// Returns the status code.
    async fn http(
        &self,
        get: &Value,
        agent: &str,
        limit: Duration,
        connection: &mut Connection,
    ) -> Result<u16, Failure> {
        let (socket, path) = (self.socket(get)?, text(get, "path"));
        let scheme = get["scheme"].as_str().unwrap_or("http").to_lowercase();
        let url = format!(
            "{scheme}://{socket}/{}",
            path.strip_prefix('/').unwrap_or(path)
        );
        let failed = |error: &str| Failed(format!("Get \"{url}\": {error}"));
        let (mut request, own) = (http::Request::get(&url), list(get, "httpHeaders"));
        for header in own {
            request = request.header(text(header, "name"), text(header, "value"));
        }
        let agent = format!("{agent}/{}", component::version().release);
        let (persistence, kept) = match connection {
            Connection::Close => ("close", None),
            Connection::KeepAlive(kept) => ("keep-alive", kept.take()),
        };
        for (name, value) in [
            ("user-agent", agent.as_str()),
            ("accept", "*/*"),
            ("connection", persistence),
        ] {
            if !own
                .iter()
                .any(|header| text(header, "name").eq_ignore_ascii_case(name))
            {
                request = request.header(name, value);
            }
        }
        let request = request
            .body(Body::empty())
            .map_err(|error| failed(&error.to_string()))?;
        let pool = kept.unwrap_or_else(|| {
            let tls = (scheme == "https").then(|| PROBE_TLS.clone());
            Box::new(Pool::new(Dialer::tcp(&socket, tls)))
        });
        let answer = timeout(limit, pool.send(request)).await;
        match answer {
            Ok(Ok(response)) => {
                let status = response.status();
                if let Connection::KeepAlive(kept) = connection
                    && status.is_success()
                    && let body = net::http::read(response.into_body(), MAX_OUTPUT_BYTES)
                    && let Ok(Ok(_)) = timeout(limit, body).await
                {
                    *kept = Some(pool);
                }
                Ok(status.as_u16())
            }
            Ok(Err(error)) if error.cause == Some(net::Cause::NotTls) => {
                Err(failed("http: server gave HTTP response to HTTPS client"))
            }
            Ok(Err(error)) => Err(failed(&error.to_string())),
            Err(_) => Err(failed(
                "context deadline exceeded (Client.Timeout exceeded while awaiting headers)",
            )),
        }
    }
}

/// Calls `grpc.health.v1.Health/Check`.
async fn grpc_health(socket: &str, service: &str, limit: Duration) -> Result<(), String> {
    let client = cri::Client::with_dialer(Dialer::tcp(socket, None));
    // The request has one string field, like `Id`, and the response one enum field.
    let request = prost::Message::encode_to_vec(&v1::Id { id: service.into() });
    let call = async {
        client
            .open("/grpc.health.v1.Health/Check", &request)
            .await?
            .receive()
            .await
    };
    let within = go::duration(limit);
    let response = timeout(limit, call)
        .await
        .map_err(|_| format!("timeout: health rpc did not complete within {within}"))?;
    let response = response.map_err(|error| match error.code() {
        cri::Code::Unavailable => format!("timeout: failed to connect service {socket:?} within {within}: context deadline exceeded"),
        _ => format!("error: health rpc probe failed: {}", cri::describe(error)),
    })?;
    let status = match response[..] {
        [8, 1] => return Ok(()),
        [8, 2] => "NOT_SERVING",
        _ => "UNKNOWN",
    };
    Err(format!("service unhealthy (responded with {status:?})"))
}
