//! `grpc.health.v1.Health`, for probes that speak gRPC (`api/v3rpc/health.go` of 3.5.16,
//! and the health server of gRPC for Go 1.59 that it registers).
//!
//! The only known service is the empty name, which means the whole server. Neither losing the
//! leader nor an alarm affects its status.

use etcd_server::{
    rpc::{Context, Method},
    streaming, unary,
};
use tokio::sync::{mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};
use wire::healthpb::{
    HealthCheckRequest, HealthCheckResponse, health_check_response::ServingStatus,
};

fn answer(status: ServingStatus) -> HealthCheckResponse {
    HealthCheckResponse {
        status: status.into(),
    }
}

type Watcher = mpsc::Sender<Result<HealthCheckResponse, Status>>;

/// Sends the current status and every change until the client disconnects.
async fn follow(mut statuses: watch::Receiver<ServingStatus>, to: &Watcher) {
    loop {
        let status = *statuses.borrow_and_update();
        if to.send(Ok(answer(status))).await.is_err() {
            return;
        }
        if statuses.wait_for(|next| *next != status).await.is_err() {
            return;
        }
    }
}

/// Reports an unknown service and keeps the stream open.
async fn watch_unknown_service(to: &Watcher) {
    let unknown = Ok(answer(ServingStatus::ServiceUnknown));
    if to.send(unknown).await.is_ok() {
        std::future::pending().await
    }
}

pub(super) static METHODS: [Method; 2] = [
    unary!("/grpc.health.v1.Health/Check", check),
    streaming!("/grpc.health.v1.Health/Watch", watch),
];

async fn check(
    context: &Context,
    request: Request<HealthCheckRequest>,
) -> Result<Response<HealthCheckResponse>, Status> {
    context.admit_unary(request.metadata(), false)?;
    if !request.get_ref().service.is_empty() {
        return Err(Status::not_found("unknown service"));
    }
    let status = *context.serving.subscribe().borrow();
    Ok(Response::new(answer(status)))
}

async fn watch(
    context: &Context,
    request: Request<HealthCheckRequest>,
) -> Result<Response<ReceiverStream<Result<HealthCheckResponse, Status>>>, Status> {
    let needs_leader = context.admit_stream(request.metadata(), false)?;
    let known = request.get_ref().service.is_empty();
    let (sender, receiver) = mpsc::channel(1);
    let context = context.clone();
    tokio::spawn(async move {
        let stopping = context.server.stopping();
        tokio::select! {
            () = sender.closed() => return,
            () = follow(context.serving.subscribe(), &sender), if known => return,
            () = watch_unknown_service(&sender), if !known => return,
            () = stopping.cancelled() => {}
            () = context.leader_lost(needs_leader) => {}
        }
        // The watcher may have gone.
        let _ = sender
            .send(Err(Status::cancelled("Stream has ended.")))
            .await;
    });
    Ok(Response::new(ReceiverStream::new(receiver)))
}
