//! The `etcdserverpb.Maintenance` service.

use std::{sync::Arc, time::Instant};

use bytes::Bytes;
use etcd_server::{
    info,
    member_metrics::member_metrics,
    rpc::{Access, Context, Method, caller, respond, status},
    server::EtcdError,
    streaming, unary, warn,
};
use sha2::{Digest, Sha256};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};
use wire::etcdserverpb::{
    AlarmRequest, AlarmResponse, DefragmentRequest, DefragmentResponse, DowngradeRequest,
    DowngradeResponse, HashKvRequest, HashKvResponse, HashRequest, HashResponse, MoveLeaderRequest,
    MoveLeaderResponse, SnapshotRequest, SnapshotResponse, StatusRequest, StatusResponse,
    alarm_request::AlarmAction,
};

/// Snapshot chunk size in bytes, as in etcd.
const SNAPSHOT_PIECE: usize = 32 * 1024;
/// Number of chunks buffered for a slow client.
const BUFFER: usize = 8;

type SnapshotChunks = mpsc::Sender<Result<SnapshotResponse, Status>>;

pub(super) static METHODS: [Method; 8] = [
    unary!("/etcdserverpb.Maintenance/Alarm", alarm),
    unary!("/etcdserverpb.Maintenance/Status", member_status),
    unary!("/etcdserverpb.Maintenance/Defragment", defragment),
    unary!("/etcdserverpb.Maintenance/Hash", hash),
    unary!("/etcdserverpb.Maintenance/HashKV", hash_kv),
    streaming!("/etcdserverpb.Maintenance/Snapshot", snapshot),
    unary!("/etcdserverpb.Maintenance/MoveLeader", move_leader),
    unary!("/etcdserverpb.Maintenance/Downgrade", downgrade),
];

async fn alarm(
    context: &Context,
    request: Request<AlarmRequest>,
) -> Result<Response<AlarmResponse>, Status> {
    context.admit_unary(request.metadata(), false)?;
    let access = match request.get_ref().action() {
        AlarmAction::Get => Access::User,
        _ => Access::Admin,
    };
    context.require_since_3_6(&caller(&request), access).await?;
    respond(
        context
            .server
            .alarm(&caller(&request), request.into_inner())
            .await,
    )
}

async fn member_status(
    context: &Context,
    request: Request<StatusRequest>,
) -> Result<Response<StatusResponse>, Status> {
    context.admit_unary(request.metadata(), true)?;
    context
        .require_since_3_6(&caller(&request), Access::User)
        .await?;
    Ok(Response::new(context.server.status()))
}

async fn defragment(
    context: &Context,
    request: Request<DefragmentRequest>,
) -> Result<Response<DefragmentResponse>, Status> {
    context.admit_unary(request.metadata(), false)?;
    admit_admin(context, &request).await?;
    info!("v3rpc/maintenance.go:92", "starting defragment");
    let stop = context.server.config().stop_grpc_service_on_defrag;
    let _defragmenting = context.serving.defragmenting(stop);
    if let Err(error) = context.server.defragment().await {
        warn!("v3rpc/maintenance.go:95", "failed to defragment", "error" => error.to_string());
        return Err(status(&error));
    }
    info!("v3rpc/maintenance.go:100", "finished defragment");
    Ok(Response::new(DefragmentResponse::default()))
}

async fn hash(
    context: &Context,
    request: Request<HashRequest>,
) -> Result<Response<HashResponse>, Status> {
    context.admit_unary(request.metadata(), false)?;
    admit_admin(context, &request).await?;
    respond(context.server.hash().await)
}

async fn hash_kv(
    context: &Context,
    request: Request<HashKvRequest>,
) -> Result<Response<HashKvResponse>, Status> {
    context.admit_unary(request.metadata(), false)?;
    admit_admin(context, &request).await?;
    respond(context.server.hash_kv(request.into_inner().revision).await)
}

async fn snapshot(
    context: &Context,
    request: Request<SnapshotRequest>,
) -> Result<Response<ReceiverStream<Result<SnapshotResponse, Status>>>, Status> {
    // A learner has a whole database too.
    context.admit_stream(request.metadata(), true)?;
    admit_admin(context, &request).await?;
    let permit = context.backlog.reserve_snapshot()?;
    let snapshot = context
        .server
        .snapshot()
        .await
        .map_err(|error| status(&error))?;
    let (pieces, stream) = mpsc::channel(BUFFER);
    tokio::spawn(async move {
        if let Err(error) = send_snapshot(Arc::new(snapshot), &pieces).await {
            warn!("v3rpc/maintenance.go:150", "failed to send database snapshot to client", "error" => error);
            // Send the error, or the client would take the partial snapshot as complete.
            let _ = pieces.send(Err(Status::unknown(error))).await;
        }
        drop(permit);
    });
    Ok(Response::new(ReceiverStream::new(stream)))
}

async fn move_leader(
    context: &Context,
    request: Request<MoveLeaderRequest>,
) -> Result<Response<MoveLeaderResponse>, Status> {
    context.admit_unary(request.metadata(), false)?;
    context
        .require_since_3_6(&caller(&request), Access::Admin)
        .await?;
    context
        .server
        .move_leader(request.into_inner().target_id)
        .await
        .map_err(|error| status(&error))?;
    Ok(Response::new(MoveLeaderResponse::default()))
}

async fn downgrade(
    context: &Context,
    request: Request<DowngradeRequest>,
) -> Result<Response<DowngradeResponse>, Status> {
    context.admit_unary(request.metadata(), false)?;
    context
        .require_since_3_6(&caller(&request), Access::Admin)
        .await?;
    respond(context.server.downgrade(request.get_ref()).await)
}

/// Requires the root role. etcd 3.5.16 returns its internal error text here, so we do too.
async fn admit_admin<T>(context: &Context, request: &Request<T>) -> Result<(), Status> {
    use mvcc::Error as State;
    let refused = match context.server.permit_admin(&caller(request)).await {
        Ok(()) => return Ok(()),
        Err(refused) => refused,
    };
    Err(match refused {
        _ if etcd_version::since_3_6() => status(&refused),
        EtcdError::State(State::UserEmpty) => Status::unknown("auth: user name is empty"),
        EtcdError::State(State::UserNotFound) => Status::unknown("auth: user not found"),
        EtcdError::State(State::PermissionDenied) => Status::unknown("auth: permission denied"),
        EtcdError::State(State::InvalidAuthToken) => Status::unknown("auth: invalid auth token"),
        other => status(&other),
    })
}

/// Streams the database and its SHA-256 in bounded memory. A slow client holds no thread.
async fn send_snapshot(snapshot: Arc<bolt::ReadTx>, pieces: &SnapshotChunks) -> Result<(), String> {
    let (total, started) = (snapshot.size_bytes(), Instant::now());
    info!(
        "v3rpc/maintenance.go:130", "sending database snapshot to client",
        "total-bytes" => total, "size" => go::humanize::bytes(total),
    );
    let version = mvcc::storage_version(&snapshot)
        .unwrap_or_default()
        .filter(|_| etcd_version::since_3_6())
        .unwrap_or_default();
    let send = |blob, remaining_bytes| {
        pieces.send(Ok(SnapshotResponse {
            blob,
            remaining_bytes,
            version: version.clone(),
            ..SnapshotResponse::default()
        }))
    };
    let disconnected = |_| "the client disconnected";
    let (mut hash, mut sent) = (Sha256::new(), 0);
    while sent < total {
        let snapshot = snapshot.clone();
        let reading = tokio::task::spawn_blocking(move || {
            let part = snapshot
                .copy_part(sent)
                .map_err(|error| error.to_string())?;
            Ok::<_, String>((hash.chain_update(&part), Bytes::from(part)))
        });
        let part;
        (hash, part) = reading.await.map_err(|error| error.to_string())??;
        for piece in part.chunks(SNAPSHOT_PIECE) {
            sent += piece.len() as u64;
            send(part.slice_ref(piece), total - sent)
                .await
                .map_err(disconnected)?;
        }
    }
    let sum = Bytes::copy_from_slice(&hash.finalize());
    info!(
        "v3rpc/maintenance.go:170", "sending database sha256 checksum to client",
        "total-bytes" => total, "checksum-size" => sum.len(),
    );
    send(sum, 0).await.map_err(disconnected)?;
    member_metrics().backend_snapshot.observe(started.elapsed());
    info!(
        "v3rpc/maintenance.go:179", "successfully sent database snapshot to client",
        "total-bytes" => total, "size" => go::humanize::bytes(total),
        "took" => go::duration(started.elapsed()),
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn chunks_are_full_count_down_and_end_with_the_checksum() {
        let dir = tempfile::tempdir().unwrap();
        let db = bolt::Db::open(&dir.path().join("db"), bolt::Options::default()).unwrap();
        let mut tx = db.begin_write().unwrap();
        tx.create_bucket_if_missing(b"b").unwrap();
        tx.put(b"b", b"k", &vec![1; 600_000]).unwrap();
        tx.commit().unwrap();
        let (snapshot, mut copy) = (Arc::new(db.begin_read().unwrap()), Vec::new());
        let mut left = snapshot.write_to(&mut copy).unwrap();
        let (pieces, mut queue) = mpsc::channel(64);
        send_snapshot(snapshot, &pieces).await.unwrap();
        let sum = Sha256::digest(&copy);
        for expected in copy.chunks(SNAPSHOT_PIECE).chain([&sum[..]]) {
            let piece = queue.try_recv().unwrap().unwrap();
            left = left.saturating_sub(expected.len() as u64);
            assert!(piece.blob == expected && piece.remaining_bytes == left);
        }
        assert!(queue.is_empty());
    }
}
