//! The `etcdserverpb.Auth` service (`v3rpc/auth.go`). Requests are proposed unchanged, except that
//! passwords are hashed first.

use etcd_server::{
    rpc::{Context, Method, caller, respond, status},
    server::EtcdError,
    unary,
};
use mvcc::Response as Applied;
use tonic::{Request, Response, Status};
use wire::etcdserverpb::*;

/// A method that proposes its request as `$field` of a raft entry, after `$prepare` has changed it.
macro_rules! proposed {
    ($name:ident, $request:ty, $field:ident $(, $prepare:ident)?) => {{
        async fn propose(
            context: &Context,
            request: Request<$request>,
        ) -> Result<Response<impl prost::Message>, Status> {
            context.admit_unary(request.metadata(), false)?;
            let (caller, message) = (caller(&request), request.into_inner());
            $(let message = $prepare(context, message).await.map_err(|error| status(&error))?;)?
            let entry = InternalRaftRequest {
                $field: Some(message),
                ..Default::default()
            };
            respond(match context.server.propose(&caller, entry).await {
                Ok(Applied::$name(mut response)) => {
                    context.server.fill(&mut response.header);
                    Ok(response)
                }
                Ok(_) => Err(EtcdError::Stopped),
                Err(error) => Err(error),
            })
        }
        unary!(concat!("/etcdserverpb.Auth/", stringify!($name)), propose)
    }};
}

pub(super) static METHODS: [Method; 17] = [
    proposed!(AuthEnable, AuthEnableRequest, auth_enable),
    proposed!(AuthDisable, AuthDisableRequest, auth_disable),
    proposed!(AuthStatus, AuthStatusRequest, auth_status),
    unary!("/etcdserverpb.Auth/Authenticate", authenticate),
    proposed!(
        UserAdd,
        AuthUserAddRequest,
        auth_user_add,
        hash_first_password
    ),
    proposed!(UserGet, AuthUserGetRequest, auth_user_get),
    proposed!(UserList, AuthUserListRequest, auth_user_list),
    proposed!(UserDelete, AuthUserDeleteRequest, auth_user_delete),
    proposed!(
        UserChangePassword,
        AuthUserChangePasswordRequest,
        auth_user_change_password,
        hash_new_password
    ),
    proposed!(
        UserGrantRole,
        AuthUserGrantRoleRequest,
        auth_user_grant_role
    ),
    proposed!(
        UserRevokeRole,
        AuthUserRevokeRoleRequest,
        auth_user_revoke_role
    ),
    proposed!(RoleAdd, AuthRoleAddRequest, auth_role_add),
    proposed!(RoleGet, AuthRoleGetRequest, auth_role_get),
    proposed!(RoleList, AuthRoleListRequest, auth_role_list),
    proposed!(RoleDelete, AuthRoleDeleteRequest, auth_role_delete),
    proposed!(
        RoleGrantPermission,
        AuthRoleGrantPermissionRequest,
        auth_role_grant_permission
    ),
    proposed!(
        RoleRevokePermission,
        AuthRoleRevokePermissionRequest,
        auth_role_revoke_permission
    ),
];

async fn authenticate(
    context: &Context,
    request: Request<AuthenticateRequest>,
) -> Result<Response<AuthenticateResponse>, Status> {
    context.admit_unary(request.metadata(), false)?;
    respond(context.server.authenticate(request.into_inner()).await)
}

async fn hash_first_password(
    context: &Context,
    mut add: AuthUserAddRequest,
) -> Result<AuthUserAddRequest, EtcdError> {
    if !add.options.is_some_and(|options| options.no_password) {
        let password = std::mem::take(&mut add.password);
        add.hashed_password = context.server.hash_password(password).await?;
    }
    Ok(add)
}

async fn hash_new_password(
    context: &Context,
    mut change: AuthUserChangePasswordRequest,
) -> Result<AuthUserChangePasswordRequest, EtcdError> {
    if !change.password.is_empty() {
        let password = std::mem::take(&mut change.password);
        change.hashed_password = context.server.hash_password(password).await?;
    }
    Ok(change)
}
