//! A client for etcd's v3 API that behaves like `clientv3`: the same failover, retries, timeouts
//! and error messages.

mod balancer;
mod call;
mod discovery;
mod endpoint;
mod error;
pub mod keep_alive;
pub mod login;
pub mod metrics;
mod raw;
mod tls;
mod watch;

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::exit::{Exit, Outcome, code};
use crate::flags::Invocation;

pub use balancer::Balancer;
pub use call::{CallOptions, Retry, both_streams, next, server_stream, unary};
pub use discovery::{client_records, find_endpoints};
pub use error::{Reason, RpcError};
use login::Login;
use tls::Credentials;
pub use tls::{TlsFlags, from_files as tls_from_files};
pub use watch::{WatchEvent, Watcher};

/// Name of the logger of most commands.
pub const LOGGER: &str = "etcd-client";

/// `defaultMaxCallSendMsgSize` of clientv3.
const MAX_REQUEST_BYTES: usize = 2 * 1024 * 1024;

/// How to reach a cluster.
#[derive(Clone)]
pub struct Config {
    /// Endpoints as typed, with or without scheme.
    pub endpoints: Vec<String>,
    /// Interval of HTTP/2 pings while a call is open.
    pub keepalive_time: Duration,
    /// How long a ping may stay unanswered.
    pub keepalive_timeout: Duration,
    /// Certificates; `None` when no flag asked for TLS. An endpoint with
    /// `https://` uses TLS even so.
    pub credentials: Option<Credentials>,
    /// The user to authenticate as; `None` for anonymous.
    pub login: Option<Arc<Login>>,
    /// How long logging in may take; zero for no limit.
    pub dial_timeout: Duration,
    /// The largest request to send.
    pub max_request_bytes: usize,
    /// The largest response to accept.
    pub max_response_bytes: usize,
    /// Name of the logger of warnings.
    pub logger: &'static str,
}

/// A client. Connections are made when the first call needs one.
pub struct Client {
    config: Config,
    balancer: Balancer,
}

impl Client {
    /// Creates a client and authenticates if a user is configured. Uses a temporary runtime, so it
    /// can be called from synchronous code.
    pub fn open(config: Config) -> Result<Self, Exit> {
        if config.login.is_some() {
            // Only the token outlives the temporary runtime.
            block_on(Self::logged_in(config.clone()))?;
        }
        Self::new(config)
    }

    /// The async version of [`Client::open`].
    pub async fn logged_in(config: Config) -> Result<Self, Exit> {
        let client = Self::new(config)?;
        login::log_in(client.any(), &client.login_options())
            .await
            .map_err(|error| Exit::new(code::BAD_CONNECTION, error.to_string()))?;
        Ok(client)
    }

    /// Creates a client without authenticating.
    pub fn new(config: Config) -> Result<Self, Exit> {
        if config.endpoints.is_empty() {
            return Err(Exit::new(
                code::BAD_CONNECTION,
                "etcdclient: no available endpoints",
            ));
        }
        let balancer = Balancer::new(&config, &config.endpoints)?;
        Ok(Self { config, balancer })
    }

    /// The endpoints as typed.
    pub fn endpoints(&self) -> &[String] {
        &self.config.endpoints
    }

    /// The client's configuration.
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// The balancer over all endpoints.
    pub fn any(&self) -> &Balancer {
        &self.balancer
    }

    /// Sends a request to one specific endpoint.
    pub async fn call_endpoint<Q, R>(
        &self,
        endpoint: &str,
        path: &'static str,
        request: Q,
        options: &CallOptions,
    ) -> Result<R, CallError>
    where
        Q: prost::Message + Clone + 'static,
        R: prost::Message + Default + 'static,
    {
        if !etcd_version::since_3_6() {
            login::log_in(&self.balancer, &self.login_options())
                .await
                .map_err(|source| CallError::LogIn {
                    endpoint: endpoint.to_owned(),
                    source,
                })?;
        }
        let only = Balancer::new(&self.config, std::slice::from_ref(&endpoint.to_owned()))?;
        Ok(call::unary(&only, path, request, options).await?)
    }

    fn login_options(&self) -> CallOptions {
        let limit = self.config.dial_timeout;
        let deadline = (!limit.is_zero()).then(|| Instant::now() + limit);
        self.options(Retry::Once, deadline)
    }

    /// The client's target as shown in logs. clientv3 includes a Go pointer, for which we use an
    /// arbitrary number.
    pub fn target(&self) -> String {
        let authority = endpoint::authority(&self.config.endpoints[0]);
        format!(
            "etcd-endpoints://0xc{:09x}/{authority}",
            (std::process::id() as usize) << 5
        )
    }

    /// The options of an ordinary call with a deadline.
    pub fn options(&self, retry: Retry, deadline: Option<Instant>) -> CallOptions {
        CallOptions {
            retry,
            deadline,
            logger: self.config.logger,
            target: self.target(),
            endpoints: self.config.endpoints.len(),
        }
    }
}

/// Why a request to a specific endpoint failed.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    /// Authentication failed.
    #[error("failed to getToken from endpoint {endpoint} with maintenance client: {source}")]
    LogIn {
        /// The endpoint as given.
        endpoint: String,
        /// The cause.
        source: RpcError,
    },
    /// The connection settings are invalid.
    #[error(transparent)]
    Config(#[from] Exit),
    /// The call failed or timed out.
    #[error(transparent)]
    Call(#[from] RpcError),
}

/// Rejects invalid global flags.
pub fn check_flags(invocation: &Invocation) -> Outcome {
    let parsed = &invocation.parsed;
    for name in ["cert", "key", "cacert"] {
        if parsed.text(name).is_empty() && parsed.changed(name) {
            return Err(Exit::bad_args(format!(
                "empty string is passed to --{name} option"
            )));
        }
    }
    Ok(())
}

/// Builds the configuration from a command's flags and environment, and the results of
/// [`endpoints`] and [`login::from_flags`].
pub fn config(
    invocation: &Invocation,
    endpoints: Vec<String>,
    login: Option<Arc<Login>>,
) -> Result<Config, Exit> {
    let tls = TlsFlags::from_flags(&invocation.parsed);
    config_with(invocation, endpoints, login, tls)
}

/// Like [`config`], with explicit TLS settings.
pub fn config_with(
    invocation: &Invocation,
    endpoints: Vec<String>,
    login: Option<Arc<Login>>,
    tls: TlsFlags,
) -> Result<Config, Exit> {
    let parsed = &invocation.parsed;
    let limit = |flag, default| match parsed.int(flag) {
        ..=0 => default,
        bytes => bytes as usize,
    };
    Ok(Config {
        endpoints,
        keepalive_time: nanos(parsed.duration("keepalive-time")),
        keepalive_timeout: nanos(parsed.duration("keepalive-timeout")),
        dial_timeout: nanos(parsed.duration("dial-timeout")),
        credentials: tls.read()?,
        max_request_bytes: limit("max-request-bytes", MAX_REQUEST_BYTES),
        max_response_bytes: limit("max-recv-bytes", usize::MAX),
        login,
        logger: LOGGER,
    })
}

/// The endpoints that `--discovery-srv` finds, else those of the command line or the
/// environment, without spaces around them.
pub fn endpoints(invocation: &Invocation) -> Result<Vec<String>, Exit> {
    let found = discovery::endpoints(&invocation.parsed)?;
    if !found.is_empty() {
        return Ok(found);
    }
    let typed = invocation.parsed.list("endpoints");
    Ok(typed.iter().map(|e| e.trim().to_owned()).collect())
}

/// Runs a future on a single-threaded runtime.
pub fn block_on<T>(future: impl Future<Output = Result<T, Exit>>) -> Result<T, Exit> {
    run_on(tokio::runtime::Builder::new_current_thread(), future)
}

/// Runs a future on a multi-threaded runtime.
pub fn block_on_all_cores<T>(future: impl Future<Output = Result<T, Exit>>) -> Result<T, Exit> {
    run_on(tokio::runtime::Builder::new_multi_thread(), future)
}

fn run_on<T>(
    builder: tokio::runtime::Builder,
    future: impl Future<Output = Result<T, Exit>>,
) -> Result<T, Exit> {
    run_pinned(builder, std::pin::pin!(future))
}

/// Type-erased, so that a runtime is compiled once and not for each command.
fn run_pinned<T>(
    mut builder: tokio::runtime::Builder,
    future: Pin<&mut dyn Future<Output = Result<T, Exit>>>,
) -> Result<T, Exit> {
    let runtime = builder
        .enable_all()
        .build()
        .map_err(|error| Exit::error(format!("cannot start the client: {error}")))?;
    let outcome = runtime.block_on(future);
    // A hanging DNS lookup must not delay exit.
    runtime.shutdown_background();
    outcome
}

/// The deadline for a short-running command.
pub fn deadline(invocation: &Invocation) -> Instant {
    Instant::now() + nanos(invocation.parsed.duration("command-timeout"))
}

fn nanos(nanos: i64) -> Duration {
    Duration::from_nanos(nanos.max(0) as u64)
}
