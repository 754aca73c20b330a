//! Dispatches gRPC calls to their handlers. tonic's generated servers would allocate two 8 KiB
//! buffers per call, and compile their framing again for each method.

use std::sync::OnceLock;

use axum::{body::Body, response::Response};
use bytes::Bytes;
use futures_util::StreamExt as _;
use http::{HeaderValue, header};
use net::BoxFuture;
use tonic::{Request, Status, metadata::MetadataMap};
use wire::{
    etcdserverpb::{auth_server::Auth, cluster_server::Cluster, maintenance_server::Maintenance},
    healthpb::health_server::Health,
    v3electionpb::election_server::Election,
    v3lockpb::lock_server::Lock,
};

use super::counts::{Call, Series};
use super::framing::{Chunk, Reply, Requests, ResponseBody, Responses, decode};
use super::{Context, watch};

type SingleRequest = fn(&Context, Request<()>, Bytes) -> Result<BoxFuture<'_, Reply>, Status>;

#[derive(Clone, Copy)]
enum Handler {
    Unary(SingleRequest),
    Streaming(SingleRequest),
    Bidi(fn(&Context, &Request<()>, Requests) -> Reply),
}

macro_rules! single_request {
    ($method:path, $response:ident => $responses:expr) => {
        |context, request, message| {
            let message = decode(message)?;
            let call = $method(context, request.map(|()| message));
            Ok(Box::pin(async move {
                let $response = call.await?.into_inner();
                Ok($responses)
            }))
        }
    };
}

macro_rules! unary {
    ($method:path) => {
        Handler::Unary(single_request!($method, response => {
            Responses::One(Some(Chunk::encode(&response)?))
        }))
    };
}

macro_rules! streaming {
    ($method:path) => {
        Handler::Streaming(single_request!($method, stream => {
            Responses::Many(Box::pin(stream.map(|response| Chunk::encode(&response?))))
        }))
    };
}

/// Searched in order, so the frequent methods come first.
#[rustfmt::skip]
const METHODS: &[(&str, Handler)] = &[
    ("/etcdserverpb.KV/Range", Handler::Unary(|context, request, message| {
        let message = decode(message)?;
        Ok(Box::pin(context.range_within_budget(request.map(|()| message))))
    })),
    ("/etcdserverpb.KV/RangeStream", streaming!(Context::range_stream)),
    ("/etcdserverpb.KV/Put", unary!(Context::put)),
    ("/etcdserverpb.KV/DeleteRange", unary!(Context::delete_range)),
    ("/etcdserverpb.KV/Txn", unary!(Context::txn)),
    ("/etcdserverpb.KV/Compact", unary!(Context::compact)),
    ("/etcdserverpb.Watch/Watch", Handler::Bidi(watch::open)),
    ("/etcdserverpb.Lease/LeaseGrant", unary!(Context::lease_grant)),
    ("/etcdserverpb.Lease/LeaseRevoke", unary!(Context::lease_revoke)),
    ("/etcdserverpb.Lease/LeaseKeepAlive", Handler::Bidi(Context::lease_keep_alive)),
    ("/etcdserverpb.Lease/LeaseTimeToLive", unary!(Context::lease_time_to_live)),
    ("/etcdserverpb.Lease/LeaseLeases", unary!(Context::lease_leases)),
    ("/etcdserverpb.Cluster/MemberAdd", unary!(Cluster::member_add)),
    ("/etcdserverpb.Cluster/MemberRemove", unary!(Cluster::member_remove)),
    ("/etcdserverpb.Cluster/MemberUpdate", unary!(Cluster::member_update)),
    ("/etcdserverpb.Cluster/MemberList", unary!(Cluster::member_list)),
    ("/etcdserverpb.Cluster/MemberPromote", unary!(Cluster::member_promote)),
    ("/etcdserverpb.Maintenance/Alarm", unary!(Maintenance::alarm)),
    ("/etcdserverpb.Maintenance/Status", unary!(Maintenance::status)),
    ("/etcdserverpb.Maintenance/Defragment", unary!(Maintenance::defragment)),
    ("/etcdserverpb.Maintenance/Hash", unary!(Maintenance::hash)),
    ("/etcdserverpb.Maintenance/HashKV", unary!(Maintenance::hash_kv)),
    ("/etcdserverpb.Maintenance/Snapshot", streaming!(Maintenance::snapshot)),
    ("/etcdserverpb.Maintenance/MoveLeader", unary!(Maintenance::move_leader)),
    ("/etcdserverpb.Maintenance/Downgrade", unary!(Maintenance::downgrade)),
    ("/etcdserverpb.Auth/AuthEnable", unary!(Auth::auth_enable)),
    ("/etcdserverpb.Auth/AuthDisable", unary!(Auth::auth_disable)),
    ("/etcdserverpb.Auth/AuthStatus", unary!(Auth::auth_status)),
    ("/etcdserverpb.Auth/Authenticate", unary!(Auth::authenticate)),
    ("/etcdserverpb.Auth/UserAdd", unary!(Auth::user_add)),
    ("/etcdserverpb.Auth/UserGet", unary!(Auth::user_get)),
    ("/etcdserverpb.Auth/UserList", unary!(Auth::user_list)),
    ("/etcdserverpb.Auth/UserDelete", unary!(Auth::user_delete)),
    ("/etcdserverpb.Auth/UserChangePassword", unary!(Auth::user_change_password)),
    ("/etcdserverpb.Auth/UserGrantRole", unary!(Auth::user_grant_role)),
    ("/etcdserverpb.Auth/UserRevokeRole", unary!(Auth::user_revoke_role)),
    ("/etcdserverpb.Auth/RoleAdd", unary!(Auth::role_add)),
    ("/etcdserverpb.Auth/RoleGet", unary!(Auth::role_get)),
    ("/etcdserverpb.Auth/RoleList", unary!(Auth::role_list)),
    ("/etcdserverpb.Auth/RoleDelete", unary!(Auth::role_delete)),
    ("/etcdserverpb.Auth/RoleGrantPermission", unary!(Auth::role_grant_permission)),
    ("/etcdserverpb.Auth/RoleRevokePermission", unary!(Auth::role_revoke_permission)),
    ("/v3lockpb.Lock/Lock", unary!(Lock::lock)),
    ("/v3lockpb.Lock/Unlock", unary!(Lock::unlock)),
    ("/v3electionpb.Election/Campaign", unary!(Election::campaign)),
    ("/v3electionpb.Election/Proclaim", unary!(Election::proclaim)),
    ("/v3electionpb.Election/Leader", unary!(Election::leader)),
    ("/v3electionpb.Election/Observe", streaming!(Election::observe)),
    ("/v3electionpb.Election/Resign", unary!(Election::resign)),
    ("/grpc.health.v1.Health/Check", unary!(Health::check)),
    ("/grpc.health.v1.Health/Watch", streaming!(Health::watch)),
];

/// Splits a path into the service and the method.
fn split(path: &str) -> Option<(&str, &str)> {
    path.strip_prefix('/')?.rsplit_once('/')
}

fn series(index: usize) -> &'static Series {
    static SERIES: [OnceLock<Box<Series>>; METHODS.len()] = [const { OnceLock::new() }; _];
    SERIES[index].get_or_init(|| {
        let (path, handler) = METHODS[index];
        let (service, method) = split(path).unwrap_or_default();
        let kind = match handler {
            Handler::Unary(_) => "unary",
            Handler::Streaming(_) => "server_stream",
            Handler::Bidi(_) => "bidi_stream",
        };
        Box::new(Series::new(service, method, kind))
    })
}

fn unknown(path: &str) -> Status {
    let exists = |service| {
        METHODS
            .iter()
            .any(|(path, _)| split(path).unzip().0 == Some(service))
    };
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
        let Some(index) = METHODS.iter().position(|(known, _)| *known == path) else {
            return unknown(path).into_http();
        };
        if let Some(name) = head.headers.get("grpc-encoding")
            && name != "identity"
            && !name.is_empty()
        {
            let text = format!("grpc: Decompressor is not installed for grpc-encoding {name:?}");
            return Status::unimplemented(text).into_http();
        }
        let mut call = Call::start(series(index));
        let mut requests = Requests::new(body, self.request_limit, call.series);
        let request =
            Request::from_parts(MetadataMap::from_headers(head.headers), head.extensions, ());
        let reply = match METHODS[index].1 {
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
    fn every_method_of_the_protocol_is_routed() {
        let protocol = concat!(
            include_str!("../../wire/proto/rpc.proto"),
            include_str!("../../wire/proto/lock.proto"),
            include_str!("../../wire/proto/election.proto"),
            include_str!("../../wire/proto/health.proto"),
        );
        let (mut package, mut service, mut paths) = ("", "", Vec::new());
        for line in protocol.lines() {
            match line.trim().split([' ', ';', '(']).collect::<Vec<_>>()[..] {
                ["package", name, ..] => package = name,
                ["service", name, ..] => service = name,
                ["rpc", name, ..] => paths.push(format!("/{package}.{service}/{name}")),
                _ => {}
            }
        }
        assert_eq!(
            paths,
            METHODS.iter().map(|(path, _)| *path).collect::<Vec<_>>()
        );
    }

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
            assert_eq!(unknown(path).message(), message);
        }
    }
}
