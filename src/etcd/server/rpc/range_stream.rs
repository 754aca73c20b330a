//! `KV.RangeStream` of etcd 3.7: a range in chunks, all read at one revision.

use prost::Message as _;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Status};
use wire::etcdserverpb::{
    RangeRequest, RangeResponse, RangeStreamResponse,
    range_request::{SortOrder, SortTarget},
};

use super::{Context, caller, status};
use crate::server::{Caller, EtcdError, Server};

/// The number of keys in the first chunk. Later ones grow towards `--max-request-bytes`.
const FIRST_CHUNK_KEYS: i64 = 10;

pub(super) type Chunks = ReceiverStream<Result<RangeStreamResponse, Status>>;

pub(super) fn open(context: &Context, request: Request<RangeRequest>) -> Result<Chunks, Status> {
    if !etcd_version::since_3_7() {
        return Err(Status::unimplemented(
            "unknown method RangeStream for service etcdserverpb.KV",
        ));
    }
    context.admit_stream(request.metadata(), false)?;
    let (server, caller) = (context.server.clone(), caller(&request));
    let request = request.into_inner();
    check(&request)?;
    let (chunks, stream) = mpsc::channel(1);
    crate::rt::spawn(async move {
        if let Err(error) = send(&server, &caller, request, &chunks).await {
            // The client may be gone.
            let _ = chunks.send(Err(status(&error))).await;
        }
    });
    Ok(ReceiverStream::new(stream))
}

fn check(request: &RangeRequest) -> Result<(), Status> {
    let filters = [
        request.min_mod_revision,
        request.max_mod_revision,
        request.min_create_revision,
        request.max_create_revision,
    ];
    let unsupported = match (request.sort_order(), request.sort_target()) {
        (SortOrder::None | SortOrder::Ascend, SortTarget::Key) if filters == [0; 4] => {
            return Ok(());
        }
        (SortOrder::None | SortOrder::Ascend, SortTarget::Key) => "revision filters",
        _ => "custom sort orders",
    };
    Err(Status::unimplemented(format!(
        "RangeStream does not support {unsupported}"
    )))
}

/// Only the last chunk has the header, the count and `more`.
async fn send(
    server: &Server,
    caller: &Caller,
    mut request: RangeRequest,
    chunks: &mpsc::Sender<Result<RangeStreamResponse, Status>>,
) -> Result<(), EtcdError> {
    let target_bytes = server.config().max_request_bytes;
    let mut remaining = match request.limit {
        ..=0 => i64::MAX,
        limit => limit,
    };
    request.limit = FIRST_CHUNK_KEYS;
    request.sort_order = SortOrder::None.into();
    let mut first = None;
    loop {
        request.limit = request.limit.clamp(1, remaining);
        let page = server.range(caller, request.clone()).await?;
        let (header, count) = *first.get_or_insert((page.header, page.count));
        if request.revision <= 0 {
            request.revision = header.map_or(0, |header| header.revision);
        }
        // The first read has established the revision.
        request.serializable = true;
        match page.encoded_len() {
            size if size < target_bytes / 2 => request.limit *= 2,
            size if size / 2 > target_bytes => request.limit /= 2,
            _ => {}
        }
        if let Some(last) = page.kvs.last() {
            request.key = [&last.key[..], &[0]].concat().into();
        }
        remaining -= page.kvs.len() as i64;
        let done = !page.more || remaining == 0;
        let range_response = Some(RangeResponse {
            header: header.filter(|_| done),
            more: done && page.more,
            count: if done { count } else { 0 },
            kvs: page.kvs,
        });
        let sent = chunks.send(Ok(RangeStreamResponse { range_response }));
        if sent.await.is_err() || done {
            return Ok(());
        }
    }
}
