//! Passes a query through the plugins of its zone.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use net::BoxFuture;
use simple_dns::{CLASS, RCODE};

use crate::message::{MAX_BYTES, Message};
use crate::name;

/// How many aliases in a row are followed.
const MAX_DEPTH: u8 = 10;

#[derive(Clone)]
pub(crate) struct Request {
    pub query: Message,
    pub client: SocketAddr,
    pub is_tcp: bool,
    /// How many aliases led to this request; 0 if a client sent it.
    pub depth: u8,
}

impl Request {
    /// The question's name, normalized.
    pub(crate) fn name(&self) -> String {
        self.query.name.to_ascii_lowercase()
    }

    pub(crate) fn protocol(&self) -> &'static str {
        if self.is_tcp { "tcp" } else { "udp" }
    }

    /// The largest response that the client accepts.
    pub(crate) fn limit_bytes(&self) -> usize {
        match &self.query.edns {
            _ if self.is_tcp => MAX_BYTES,
            Some(edns) => edns.udp_packet_size.max(512).into(),
            None => 512,
        }
    }

    /// The same request for an alias's target; `None` if there have been too many aliases.
    pub(crate) fn for_alias(&self, target: &str) -> Option<Self> {
        let mut request = self.clone();
        request.query.name = name::absolute(target);
        request.depth += 1;
        (self.depth <= MAX_DEPTH).then_some(request)
    }
}

/// A query that no plugin has a response for.
pub(crate) struct Failure {
    pub rcode: RCODE,
    /// What the plugin `errors` logs.
    pub error: Option<String>,
}

impl From<RCODE> for Failure {
    fn from(rcode: RCODE) -> Self {
        Self { rcode, error: None }
    }
}

impl From<String> for Failure {
    fn from(error: String) -> Self {
        Self {
            rcode: RCODE::ServerFailure,
            error: Some(error),
        }
    }
}

pub(crate) type Pending<'a> = BoxFuture<'a, Result<Message, Failure>>;

pub(crate) trait Plugin: Send + Sync {
    fn serve<'a>(&'a self, request: &'a Request, next: Next<'a>) -> Pending<'a>;
}

/// A plugin with its name.
pub(crate) type NamedPlugin = (&'static str, Arc<dyn Plugin>);

/// The plugins after the current one.
#[derive(Clone, Copy)]
pub(crate) struct Next<'a> {
    pub server: &'a Server,
    pub zone: &'a str,
    current: &'static str,
    rest: &'a [NamedPlugin],
}

impl<'a> Next<'a> {
    pub(crate) fn serve(self, request: &'a Request) -> Pending<'a> {
        match self.rest {
            [(current, plugin), rest @ ..] => plugin.serve(
                request,
                Next {
                    current,
                    rest,
                    ..self
                },
            ),
            [] => Box::pin(async move {
                Err(format!("plugin/{}: no next plugin found", self.current).into())
            }),
        }
    }
}

/// The zones at one address.
pub(crate) struct Server {
    /// `IP:PORT`, or `:PORT` for all addresses.
    pub address: String,
    pub zones: BTreeMap<String, Vec<NamedPlugin>>,
}

impl Server {
    pub(crate) async fn answer(&self, request: &Request) -> Message {
        let name = request.name();
        let zones = self
            .zones
            .iter()
            .filter(|(zone, _)| name::is_in_zone(&name, zone));
        let outcome = match zones.max_by_key(|(zone, _)| zone.len()) {
            Some((zone, rest)) if !rest.is_empty() && request.query.class == CLASS::IN.into() => {
                Next {
                    server: self,
                    zone,
                    current: "",
                    rest,
                }
                .serve(request)
                .await
            }
            _ => Err(RCODE::Refused.into()),
        };
        let mut reply = outcome.unwrap_or_else(|failure| request.query.reply(failure.rcode));
        if let Some(edns) = &request.query.edns {
            reply
                .edns
                .get_or_insert_with(|| edns.clone())
                .udp_packet_size = edns.udp_packet_size;
        }
        reply
    }
}
