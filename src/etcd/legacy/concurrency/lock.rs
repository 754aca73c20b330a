//! `v3lockpb.Lock` (`server/etcdserver/api/v3lock`).

use etcd_server::{rpc::Method, unary};
use tonic::{Request, Response, Status};
use wire::{
    etcdserverpb::{DeleteRangeRequest, TxnRequest},
    request::{created_at, delete_op, first_kv, get, oldest, put_op, range_op},
    v3lockpb::{LockRequest, LockResponse, UnlockRequest, UnlockResponse},
};

use super::{Caller, Context, answer, own_key, prefix, revision};

/// The methods of the service.
pub static METHODS: [Method; 2] = [
    unary!("/v3lockpb.Lock/Lock", lock),
    unary!("/v3lockpb.Lock/Unlock", unlock),
];

async fn lock(
    context: &Context,
    request: Request<LockRequest>,
) -> Result<Response<LockResponse>, Status> {
    context.admit_unary(request.metadata(), false)?;
    let (caller, request) = Caller::new(context, request);
    let lease = caller.lease(request.lease).await?;
    let prefix = prefix(&request.name);
    let key = own_key(&prefix, lease);
    let acquire = TxnRequest {
        compare: vec![created_at(&key, 0)],
        success: vec![put_op(&key, b"", lease), range_op(oldest(&prefix))],
        failure: vec![range_op(get(&key)), range_op(oldest(&prefix))],
    };
    let tried = caller.txn(acquire).await?;
    let own = if tried.succeeded {
        revision(tried.header.as_ref())
    } else {
        first_kv(&tried.responses, 0).map_or(0, |kv| kv.create_revision)
    };
    let owner = first_kv(&tried.responses, 1);
    if owner.is_none_or(|owner| owner.create_revision == own) {
        let header = tried.header;
        return Ok(Response::new(LockResponse { header, key }));
    }
    let waiting = caller.cleanup(TxnRequest {
        success: vec![delete_op(&key)],
        ..TxnRequest::default()
    });
    let waited = async {
        caller.wait_deletes(&prefix, own - 1).await?;
        caller.range(get(&key)).await
    };
    match waited.await {
        Ok(found) => {
            waiting.forget();
            if found.kvs.is_empty() {
                return Err(Status::unknown("mutex: session is expired"));
            }
            let header = found.header;
            Ok(Response::new(LockResponse { header, key }))
        }
        Err(error) => {
            waiting.now().await;
            Err(error)
        }
    }
}

async fn unlock(
    context: &Context,
    request: Request<UnlockRequest>,
) -> Result<Response<UnlockResponse>, Status> {
    context.admit_unary(request.metadata(), false)?;
    let (caller, request) = Caller::new(context, request);
    let delete = DeleteRangeRequest {
        key: request.key,
        ..DeleteRangeRequest::default()
    };
    let deleted = answer(context.delete_range(caller.request(delete)).await)?;
    let header = deleted.header;
    Ok(Response::new(UnlockResponse { header }))
}
