//! Routes gRPC calls to their handlers.

use std::sync::Arc;

use cri::method::*;
use cri::v1::Empty;
use cri::{Code, Result, Status};
use futures_util::stream::{self, BoxStream};
use http::{Request, Response};
use net::http::{Body, Incoming};
use prost::Message;

use crate::state::{Runtime, blocking};
use crate::{containers, exec, images, info, log, pods, stats, streams};

pub(crate) async fn handle_request(
    runtime: Arc<Runtime>,
    streams: Arc<streams::Server>,
    request: Request<Incoming>,
) -> Response<Body> {
    let path = request.uri().path().to_owned();
    let outcome = call(runtime, streams, path.clone(), request.into_body()).await;
    if let Err(error) = &outcome
        && error.code() != Code::Unimplemented
    {
        log::error(&format!("{} failed: {}", split(&path).1, error.message()));
    }
    cri::respond(outcome)
}

/// The service and the method.
fn split(path: &str) -> (&str, &str) {
    path.trim_start_matches('/')
        .split_once('/')
        .unwrap_or_default()
}

async fn call(
    runtime: Arc<Runtime>,
    streams: Arc<streams::Server>,
    path: String,
    body: Incoming,
) -> Result<BoxStream<'static, Vec<u8>>> {
    let request = cri::Messages::new(body).receive().await?;
    let service = split(&path).0;
    if runtime.config.cri_disabled || !service.starts_with("runtime.v1.") {
        return Err(Status::unimplemented(format!("unknown service {service}")));
    }
    if path == GET_CONTAINER_EVENTS.path {
        let mut events = runtime.subscribe();
        return Ok(Box::pin(stream::poll_fn(move |context| {
            events.poll_recv(context)
        })));
    }
    let response = if path == EXEC_SYNC.path {
        exec::sync(&runtime, cri::decode(&request)?)
            .await?
            .encode_to_vec()
    } else {
        blocking(Box::new(move || route(&runtime, &streams, &path, &request))).await?
    };
    Ok(Box::pin(stream::iter([response])))
}

fn route(
    runtime: &Arc<Runtime>,
    streams: &streams::Server,
    path: &str,
    bytes: &[u8],
) -> Result<Vec<u8>> {
    macro_rules! routes {
        ($request:ident; $($method:ident => $handler:expr,)*) => {
            $(if path == $method.path {
                return handle($method, bytes, &|$request| $handler);
            })*
        };
    }
    routes! {
        request;
        VERSION => info::version(runtime, request),
        STATUS => info::status(runtime, request),
        RUNTIME_CONFIG => info::config(runtime, request),
        // containerd uses the Pod CIDR only for a CNI template, which we don't have.
        UPDATE_RUNTIME_CONFIG => Ok(request),
        RUN_POD_SANDBOX => pods::run(runtime, request),
        STOP_POD_SANDBOX => idempotent(pods::stop(runtime, request)),
        REMOVE_POD_SANDBOX => idempotent(pods::remove(runtime, request)),
        POD_SANDBOX_STATUS => pods::status(runtime, request),
        LIST_POD_SANDBOX => pods::list(runtime, request),
        CREATE_CONTAINER => containers::create(runtime, request),
        START_CONTAINER => containers::start(runtime, request),
        STOP_CONTAINER => idempotent(containers::stop(runtime, request)),
        REMOVE_CONTAINER => idempotent(containers::remove(runtime, request)),
        CONTAINER_STATUS => containers::status(runtime, request),
        LIST_CONTAINERS => containers::list(runtime, request),
        UPDATE_CONTAINER_RESOURCES => containers::update_resources(runtime, request),
        REOPEN_CONTAINER_LOG => containers::reopen_log(runtime, request),
        EXEC => streams.exec(request),
        ATTACH => streams.attach(request),
        PORT_FORWARD => streams.port_forward(request),
        CONTAINER_STATS => stats::container(runtime, request),
        LIST_CONTAINER_STATS => stats::list_containers(runtime, request),
        POD_SANDBOX_STATS => stats::pod(runtime, request),
        LIST_POD_SANDBOX_STATS => stats::list_pods(runtime, request),
        LIST_IMAGES => images::list(runtime, request),
        IMAGE_STATUS => images::status(runtime, request),
        PULL_IMAGE => images::pull(runtime, request),
        REMOVE_IMAGE => idempotent(images::remove(runtime, request)),
        IMAGE_FS_INFO => images::fs_info(runtime, request),
    }
    let (service, method) = split(path);
    Err(Status::unimplemented(format!(
        "unknown method {method} for service {service}"
    )))
}

fn handle<Q: Message + Default, R: Message>(
    _: Method<Q, R>,
    request: &[u8],
    handler: &dyn Fn(Q) -> Result<R>,
) -> Result<Vec<u8>> {
    Ok(handler(cri::decode(request)?)?.encode_to_vec())
}

/// Stopping or removing something that doesn't exist succeeds.
fn idempotent(outcome: Result<()>) -> Result<Empty> {
    match outcome {
        Err(error) if error.code() != Code::NotFound => Err(error),
        _ => Ok(Empty {}),
    }
}
