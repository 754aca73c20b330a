//! Dispatches gRPC calls to their handlers. tonic's generated servers would allocate two 8 KiB
//! buffers per call, and compile their framing again for each method.

use std::sync::OnceLock;

use axum_core::{body::Body, response::Response};
use bytes::Bytes;
use http::{HeaderValue, header};
use net::BoxFuture;
use tonic::{Request, Status, metadata::MetadataMap};

use super::counts::{Call, Series};
use super::framing::{Reply, Requests, ResponseBody, decode};
use super::{Context, watch};

type SingleRequest = fn(&Context, Request<()>, Bytes) -> Result<BoxFuture<'_, Reply>, Status>;

/// The function behind a method. It gets the call's metadata and its encoded requests.
#[derive(Clone, Copy)]
pub enum Handler {
    /// One request and one response.
    Unary(SingleRequest),
    /// One request and a stream of responses.
    Streaming(SingleRequest),
    /// A stream in each direction.
    Bidi(fn(&Context, &Request<()>, Requests) -> Reply),
}

/// A gRPC method, usually made by [`crate::unary!`] or [`crate::streaming!`].
pub struct Method {
    /// For example, `/etcdserverpb.KV/Range`.
    pub path: &'static str,
    handler: Handler,
    series: OnceLock<Box<Series>>,
}

impl Method {
    /// Creates a method whose metrics appear with its first call.
    pub const fn new(path: &'static str, handler: Handler) -> Self {
        Self {
            path,
            handler,
            series: OnceLock::new(),
        }
    }

    fn series(&self) -> &Series {
        self.series.get_or_init(|| {
            let (service, method) = split(self.path).unwrap_or_default();
            let kind = match self.handler {
                Handler::Unary(_) => "unary",
                Handler::Streaming(_) => "server_stream",
                Handler::Bidi(_) => "bidi_stream",
            };
            Box::new(Series::new(service, method, kind))
        })
    }
}

/// The tables of all methods that a member serves, in the order in which they are searched.
pub type Services = &'static [&'static [Method]];

#[doc(hidden)]
#[macro_export]
macro_rules! single_request {
    ($path:expr, $function:path, $kind:ident, $encode:ident) => {
        $crate::rpc::Method::new(
            $path,
            $crate::rpc::Handler::$kind(|context, request, message| {
                let message = $crate::rpc::decode(message)?;
                let call = $function(context, request.map(|()| message));
                Ok(Box::pin(async move {
                    $crate::rpc::Responses::$encode(call.await?.into_inner())
                }))
            }),
        )
    };
}

/// Makes a [`Method`] from its path and an
/// `async fn(&Context, Request<T>) -> Result<Response<U>, Status>`.
#[macro_export]
macro_rules! unary {
    ($path:expr, $function:path) => {
        $crate::single_request!($path, $function, Unary, from_message)
    };
}

/// Like [`crate::unary!`], for a function that responds with a stream.
#[macro_export]
macro_rules! streaming {
    ($path:expr, $function:path) => {
        $crate::single_request!($path, $function, Streaming, from_stream)
    };
}

/// The KV, Watch and Lease services. They are searched in order, so frequent methods come first.
#[rustfmt::skip]
pub static METHODS: [Method; 12] = [
    Method::new("/etcdserverpb.KV/Range", Handler::Unary(|context, request, message| {
        let message = decode(message)?;
        Ok(Box::pin(context.range_within_budget(request.map(|()| message))))
    })),
    streaming!("/etcdserverpb.KV/RangeStream", Context::range_stream),
    unary!("/etcdserverpb.KV/Put", Context::put),
    unary!("/etcdserverpb.KV/DeleteRange", Context::delete_range),
    unary!("/etcdserverpb.KV/Txn", Context::txn),
    unary!("/etcdserverpb.KV/Compact", Context::compact),
    Method::new("/etcdserverpb.Watch/Watch", Handler::Bidi(watch::open)),
    unary!("/etcdserverpb.Lease/LeaseGrant", Context::lease_grant),
    unary!("/etcdserverpb.Lease/LeaseRevoke", Context::lease_revoke),
    Method::new("/etcdserverpb.Lease/LeaseKeepAlive", Handler::Bidi(Context::lease_keep_alive)),
    unary!("/etcdserverpb.Lease/LeaseTimeToLive", Context::lease_time_to_live),
    unary!("/etcdserverpb.Lease/LeaseLeases", Context::lease_leases),
];

/// Splits a path into the service and the method.
fn split(path: &str) -> Option<(&str, &str)> {
    path.strip_prefix('/')?.rsplit_once('/')
}

fn methods(services: Services) -> impl Iterator<Item = &'static Method> {
    services.iter().copied().flatten()
}

fn unknown(services: Services, path: &str) -> Status {
    let exists =
        |service| methods(services).any(|method| split(method.path).unzip().0 == Some(service));
    Status::unimplemented(match split(path) {
        Some((service, method)) if exists(service) => {
            format!("unknown method {method} for service {service}")
        }
        Some((service, _)) => format!("unknown service {service}"),
        None => format!("malformed method name: {path:?}"),
    })
}

impl Context {
    /// Handles a gRPC call and records its metrics.
    pub async fn call(&self, request: http::Request<Body>) -> Response {
        let (head, body) = request.into_parts();
        let path = head.uri.path();
        let Some(method) = methods(self.services).find(|method| method.path == path) else {
            return unknown(self.services, path).into_http();
        };
        if let Some(name) = head.headers.get("grpc-encoding")
            && name != "identity"
            && !name.is_empty()
        {
            let text = format!("grpc: Decompressor is not installed for grpc-encoding {name:?}");
            return Status::unimplemented(text).into_http();
        }
        let mut call = Call::start(method.series());
        let mut requests = Requests::new(body, self.request_limit, call.series);
        let request =
            Request::from_parts(MetadataMap::from_headers(head.headers), head.extensions, ());
        let reply = match method.handler {
            Handler::Unary(handler) | Handler::Streaming(handler) => {
                async {
                    let responses = handler(self, request, requests.only().await?)?.await?;
                    self.backlog.admit(responses)
                }
                .await
            }
            Handler::Bidi(handler) => handler(self, &request, requests),
        };
        match reply {
            Ok(responses) => {
                let mut response = Response::new(Body::new(ResponseBody { responses, call }));
                let grpc = const { HeaderValue::from_static("application/grpc") };
                response.headers_mut().insert(header::CONTENT_TYPE, grpc);
                response
            }
            Err(status) => {
                call.end(status.code());
                status.into_http()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_paths_get_grpc_gos_errors() {
        for (path, message) in [
            (
                "/etcdserverpb.KV/Get",
                "unknown method Get for service etcdserverpb.KV",
            ),
            ("/etcdserverpb.K/Put", "unknown service etcdserverpb.K"),
            ("/x", "malformed method name: \"/x\""),
        ] {
            assert_eq!(
                unknown(super::super::CORE_SERVICES, path).message(),
                message
            );
        }
    }
}
