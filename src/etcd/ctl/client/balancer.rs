//! Round-robin load balancing. Connections to all endpoints are kept open; calls rotate over the
//! ready ones, and wait if there are none.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use net::Dialer;
use net::http::{Connection, Keepalive};
use tokio::sync::Notify;
use tokio::time::Instant;

use super::endpoint::{self, Scheme};
use super::error::RpcError;
use super::login::Login;
use super::{Config, tls};
use crate::exit::Exit;

/// grpc-go's limit for one connection attempt (`minConnectTimeout`).
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);

/// grpc-go's minimum ping interval.
const MIN_PING_INTERVAL: Duration = Duration::from_secs(10);

/// Pause after the first failed attempt; grows to [`MAX_PAUSE`].
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(120);

#[derive(Default)]
struct State {
    ready: Vec<(usize, Connection)>,
    last_error: Option<String>,
    turn: usize,
    started: bool,
}

struct Shared {
    state: Mutex<State>,
    changed: Notify,
}

impl Shared {
    fn lock(&self) -> std::sync::MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A set of connections, one per endpoint.
pub struct Balancer {
    keepalive: Keepalive,
    dialers: Vec<Dialer>,
    shared: Arc<Shared>,
    login: Option<Arc<Login>>,
    pub(super) max_request_bytes: usize,
    pub(super) max_response_bytes: usize,
    endpoints: Vec<String>,
}

impl Balancer {
    /// Creates a balancer. As in clientv3, the first endpoint's scheme decides whether all use TLS.
    pub fn new(config: &Config, endpoints: &[String]) -> Result<Self, Exit> {
        let first = Self::dialer(config, &endpoints[0])?;
        let dialers = endpoints
            .iter()
            .map(|endpoint| Dialer {
                address: endpoint::interpret(endpoint).1,
                ..first.clone()
            })
            .collect();
        let shared = Arc::new(Shared {
            state: Mutex::default(),
            changed: Notify::new(),
        });
        Ok(Self {
            dialers,
            shared,
            keepalive: Keepalive {
                interval: config.keepalive_time.max(MIN_PING_INTERVAL),
                timeout: config.keepalive_timeout,
            },
            login: config.login.clone(),
            max_request_bytes: config.max_request_bytes,
            max_response_bytes: config.max_response_bytes,
            endpoints: endpoints.to_vec(),
        })
    }

    /// Builds the dialer for one endpoint.
    pub fn dialer(config: &Config, endpoint: &str) -> Result<Dialer, Exit> {
        let (scheme, address) = endpoint::interpret(endpoint);
        let credentials = config.credentials.as_ref();
        let tls = match (scheme, credentials) {
            (Scheme::Plain, _) | (Scheme::Either, None) => None,
            (_, Some(credentials)) => Some(credentials.config.clone()),
            (Scheme::Tls, None) => Some(tls::from_files("", "", "")?),
        };
        Ok(Dialer {
            address,
            tls,
            server_name: credentials.and_then(|credentials| credentials.server_name.clone()),
            timeout: CONNECT_TIMEOUT,
            handshake_timeout: CONNECT_TIMEOUT,
            connect: None,
        })
    }

    /// The user whose token calls carry.
    pub fn login(&self) -> Option<&Login> {
        self.login.as_deref()
    }

    /// Returns a ready connection, waiting until `deadline` (`None` waits indefinitely). The first
    /// call starts connecting.
    pub async fn pick(&self, deadline: Option<Instant>) -> Result<Connection, RpcError> {
        self.start();
        loop {
            let changed = self.shared.changed.notified();
            if let Some(connection) = self.next_ready() {
                return Ok(connection);
            }
            let Some(deadline) = deadline else {
                changed.await;
                continue;
            };
            if tokio::time::timeout_at(deadline, changed).await.is_err() {
                return Err(RpcError::deadline(match &self.shared.lock().last_error {
                    Some(error) if etcd_version::since_3_6() => {
                        format!("latest balancer error: {error}")
                    }
                    Some(error) => format!("latest balancer error: last connection error: {error}"),
                    None => "context deadline exceeded".to_owned(),
                }));
            }
        }
    }

    /// The server that was picked last, as grpc-go describes it. The local address isn't known.
    pub fn peer(&self) -> String {
        let state = self.shared.lock();
        let Some(at) = state.turn.checked_rem(state.ready.len()) else {
            return "Peer{Addr: <nil>, LocalAddr: <nil>, AuthInfo: <nil>}".into();
        };
        let address = endpoint::authority(&self.endpoints[state.ready[at].0]);
        let security = if self.dialers[0].tls.is_some() {
            "tls"
        } else {
            "insecure"
        };
        format!("Peer{{Addr: '{address}', LocalAddr: <nil>, AuthInfo: '{security}'}}")
    }

    fn next_ready(&self) -> Option<Connection> {
        let mut state = self.shared.lock();
        state
            .ready
            .retain(|(_, connection)| !connection.is_closed());
        if state.ready.is_empty() {
            return None;
        }
        state.turn = state.turn.wrapping_add(1);
        let index = state.turn % state.ready.len();
        Some(state.ready[index].1.clone())
    }

    fn start(&self) {
        if std::mem::replace(&mut self.shared.lock().started, true) {
            return;
        }
        for (index, dialer) in self.dialers.iter().enumerate() {
            tokio::spawn(keep_connected(
                index,
                dialer.clone(),
                self.keepalive,
                self.shared.clone(),
            ));
        }
    }
}

/// Reconnects whenever the connection closes.
async fn keep_connected(index: usize, dialer: Dialer, keepalive: Keepalive, shared: Arc<Shared>) {
    let mut pause = FIRST_PAUSE;
    loop {
        match Connection::open(&dialer, keepalive).await {
            Ok(connection) => {
                pause = FIRST_PAUSE;
                shared.lock().ready.push((index, connection.clone()));
                shared.changed.notify_waiters();
                connection.closed().await;
                shared.lock().ready.retain(|(other, _)| *other != index);
            }
            Err(error) => {
                shared.lock().last_error = Some(error.grpc());
                tokio::time::sleep(pause).await;
                pause = pause.mul_f64(1.6).min(MAX_PAUSE);
            }
        }
    }
}
