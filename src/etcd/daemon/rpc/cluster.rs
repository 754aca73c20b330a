//! The `etcdserverpb.Cluster` service.

use etcd_server::{
    rpc::{Access, Context, Method, caller, respond},
    unary,
};
use tonic::{Request, Response, Status};
use wire::etcdserverpb::{
    MemberAddRequest, MemberAddResponse, MemberListRequest, MemberListResponse,
    MemberPromoteRequest, MemberPromoteResponse, MemberRemoveRequest, MemberRemoveResponse,
    MemberUpdateRequest, MemberUpdateResponse,
};

pub(super) static METHODS: [Method; 5] = [
    unary!("/etcdserverpb.Cluster/MemberAdd", member_add),
    unary!("/etcdserverpb.Cluster/MemberRemove", member_remove),
    unary!("/etcdserverpb.Cluster/MemberUpdate", member_update),
    unary!("/etcdserverpb.Cluster/MemberList", member_list),
    unary!("/etcdserverpb.Cluster/MemberPromote", member_promote),
];

async fn member_add(
    context: &Context,
    request: Request<MemberAddRequest>,
) -> Result<Response<MemberAddResponse>, Status> {
    context.admit_unary(request.metadata(), false)?;
    respond(
        context
            .server
            .member_add(&caller(&request), request.into_inner())
            .await,
    )
}

async fn member_remove(
    context: &Context,
    request: Request<MemberRemoveRequest>,
) -> Result<Response<MemberRemoveResponse>, Status> {
    context.admit_unary(request.metadata(), false)?;
    respond(
        context
            .server
            .member_remove(&caller(&request), request.into_inner())
            .await,
    )
}

async fn member_update(
    context: &Context,
    request: Request<MemberUpdateRequest>,
) -> Result<Response<MemberUpdateResponse>, Status> {
    context.admit_unary(request.metadata(), false)?;
    respond(
        context
            .server
            .member_update(&caller(&request), request.into_inner())
            .await,
    )
}

async fn member_list(
    context: &Context,
    request: Request<MemberListRequest>,
) -> Result<Response<MemberListResponse>, Status> {
    context.admit_unary(request.metadata(), false)?;
    context
        .require_since_3_6(&caller(&request), Access::User)
        .await?;
    respond(context.server.member_list(request.into_inner()).await)
}

async fn member_promote(
    context: &Context,
    request: Request<MemberPromoteRequest>,
) -> Result<Response<MemberPromoteResponse>, Status> {
    context.admit_unary(request.metadata(), false)?;
    respond(
        context
            .server
            .member_promote(&caller(&request), request.into_inner())
            .await,
    )
}
