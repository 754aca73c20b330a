//! The `etcdserverpb.Lease` service.

use futures_util::stream;
use tonic::{Request, Response, Status};
use wire::etcdserverpb::{
    LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse,
    LeaseLeasesRequest, LeaseLeasesResponse, LeaseRevokeRequest, LeaseRevokeResponse,
    LeaseTimeToLiveRequest, LeaseTimeToLiveResponse,
};

use super::framing::{Chunk, Requests, Responses, decode};
use super::{Context, access::Access, caller, respond, status};
use crate::server::{Caller, EtcdError};

fn not_found(error: &EtcdError) -> bool {
    matches!(
        error,
        EtcdError::LeaseNotFound | EtcdError::State(mvcc::Error::LeaseNotFound)
    )
}

impl Context {
    /// Serves `Lease.LeaseGrant` with the request's credentials.
    pub async fn lease_grant(
        &self,
        request: Request<LeaseGrantRequest>,
    ) -> Result<Response<LeaseGrantResponse>, Status> {
        self.admit_unary(request.metadata(), false)?;
        self.require_since_3_6(&caller(&request), Access::User)
            .await?;
        respond(
            self.server
                .lease_grant(&caller(&request), request.into_inner())
                .await,
        )
    }

    pub(super) async fn lease_revoke(
        &self,
        request: Request<LeaseRevokeRequest>,
    ) -> Result<Response<LeaseRevokeResponse>, Status> {
        self.admit_unary(request.metadata(), false)?;
        self.require_since_3_6(&caller(&request), Access::User)
            .await?;
        respond(
            self.server
                .lease_revoke(&caller(&request), request.into_inner())
                .await,
        )
    }

    pub(super) fn lease_keep_alive(
        &self,
        request: &Request<()>,
        requests: Requests,
    ) -> Result<Responses, Status> {
        let needs_leader = self.admit_stream(request.metadata(), false)?;
        let state = Box::new((
            self.clone(),
            caller(request),
            requests,
            self.interrupted(needs_leader),
        ));
        let responses = stream::unfold(state, |mut state| async move {
            let (context, caller, requests, interrupted) = &mut *state;
            let response = tokio::select! {
                biased;
                error = interrupted => Err(error),
                response = context.renew_next(caller, requests) => response.transpose()?,
            };
            Some((response, state))
        });
        Ok(Responses::Many(Box::pin(responses)))
    }

    pub(super) async fn lease_time_to_live(
        &self,
        request: Request<LeaseTimeToLiveRequest>,
    ) -> Result<Response<LeaseTimeToLiveResponse>, Status> {
        self.admit_unary(request.metadata(), false)?;
        self.require_since_3_6(&caller(&request), Access::User)
            .await?;
        let caller = caller(&request);
        let request = request.into_inner();
        let id = request.id;
        match self.server.lease_time_to_live(&caller, request).await {
            Ok(response) => Ok(Response::new(response)),
            Err(error) if not_found(&error) => {
                let mut response = LeaseTimeToLiveResponse {
                    id,
                    ttl: -1,
                    ..Default::default()
                };
                self.server.fill(&mut response.header);
                Ok(Response::new(response))
            }
            Err(error) => Err(status(&error)),
        }
    }

    pub(super) async fn lease_leases(
        &self,
        request: Request<LeaseLeasesRequest>,
    ) -> Result<Response<LeaseLeasesResponse>, Status> {
        self.admit_unary(request.metadata(), false)?;
        self.require_since_3_6(&caller(&request), Access::AllLeases)
            .await?;
        let mut response = self.server.lease_leases();
        self.server.fill(&mut response.header);
        Ok(Response::new(response))
    }

    async fn renew_next(
        &self,
        caller: &Caller,
        requests: &mut Requests,
    ) -> Result<Option<Chunk>, Status> {
        let Some(message) = requests.next().await? else {
            return Ok(None);
        };
        let request: LeaseKeepAliveRequest = decode(message)?;
        self.require_since_3_6(caller, Access::Lease(request.id))
            .await?;
        // The header is made first: a client must not see a revision at which
        // the lease may already have been gone.
        let mut answer = LeaseKeepAliveResponse {
            id: request.id,
            ..Default::default()
        };
        self.server.fill(&mut answer.header);
        answer.ttl = match self.server.lease_keep_alive(request.id).await {
            Ok(ttl) => ttl,
            Err(error) if not_found(&error) => 0,
            Err(error) => return Err(status(&error)),
        };
        Chunk::encode(&answer).map(Some)
    }
}
