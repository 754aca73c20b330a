//! The `etcdserverpb.KV` service.

use tonic::{Request, Response, Status};
use wire::etcdserverpb::{
    CompactionRequest, CompactionResponse, DeleteRangeRequest, DeleteRangeResponse, PutRequest,
    PutResponse, RangeRequest, RangeResponse, TxnRequest, TxnResponse,
};

use super::framing::{Chunk, Reply, Responses};
use super::{Context, access::Access, caller, respond};

impl Context {
    pub(super) async fn range_stream(
        &self,
        request: Request<RangeRequest>,
    ) -> Result<Response<super::range_stream::Chunks>, Status> {
        super::range_stream::open(self, request).map(Response::new)
    }

    /// Serves `KV.Range` with the request's credentials.
    pub async fn range(
        &self,
        request: &Request<RangeRequest>,
    ) -> Result<Response<RangeResponse>, Status> {
        self.admit_unary(request.metadata(), request.get_ref().serializable)?;
        respond(
            self.server
                .range(&caller(request), request.get_ref().clone())
                .await,
        )
    }

    /// If the connection has no room for the response, drops it, waits and reads again.
    pub(super) async fn range_within_budget(&self, request: Request<RangeRequest>) -> Reply {
        let mut reservation = None;
        loop {
            let mut chunk = Chunk::encode(self.range(&request).await?.get_ref())?;
            chunk.reservation = reservation;
            match self.backlog.ranges.charge(chunk) {
                Ok(chunk) => return Ok(Responses::One(Some(chunk))),
                Err(cost) => reservation = self.backlog.ranges.wait(cost).await,
            }
        }
    }

    pub(super) async fn put(
        &self,
        request: Request<PutRequest>,
    ) -> Result<Response<PutResponse>, Status> {
        self.admit_unary(request.metadata(), false)?;
        respond(
            self.server
                .put(&caller(&request), request.into_inner())
                .await,
        )
    }

    /// Serves `KV.DeleteRange` with the request's credentials.
    pub async fn delete_range(
        &self,
        request: Request<DeleteRangeRequest>,
    ) -> Result<Response<DeleteRangeResponse>, Status> {
        self.admit_unary(request.metadata(), false)?;
        respond(
            self.server
                .delete_range(&caller(&request), request.into_inner())
                .await,
        )
    }

    /// Serves `KV.Txn` with the request's credentials.
    pub async fn txn(&self, request: Request<TxnRequest>) -> Result<Response<TxnResponse>, Status> {
        self.admit_unary(request.metadata(), false)?;
        respond(
            self.server
                .txn(&caller(&request), request.into_inner())
                .await,
        )
    }

    pub(super) async fn compact(
        &self,
        request: Request<CompactionRequest>,
    ) -> Result<Response<CompactionResponse>, Status> {
        self.admit_unary(request.metadata(), false)?;
        self.require_since_3_6(&caller(&request), Access::Admin)
            .await?;
        respond(
            self.server
                .compact(&caller(&request), request.into_inner())
                .await,
        )
    }
}
