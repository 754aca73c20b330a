//! Unary and streaming calls, with the retry policy of `client/v3/retry_interceptor.go`.

use std::pin::Pin;
use std::time::Duration;

use bytes::Bytes;
use http::uri::PathAndQuery;
use tokio::time::Instant;
use tokio_stream::{Stream, StreamExt as _};
use tonic::client::Grpc;
use tonic::codec::Streaming;
use tonic::metadata::AsciiMetadataValue;
use tonic::{Code, Request};

use super::balancer::Balancer;
use super::error::{Reason, RpcError};
use super::login;
use super::raw::{BytesCodec, Messages, decode};
use crate::log::{Field, Json, Level};

/// Maximum number of attempts for a retryable call.
const MAX_ATTEMPTS: u32 = 100;

/// Pause between rounds over a quorum of the endpoints.
const BACKOFF: Duration = Duration::from_millis(25);

/// Which failures are retried.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retry {
    /// For reads: any `Unavailable` error.
    Repeatable,
    /// For writes: only if the request definitely never reached a server.
    Once,
}

/// Options for a call.
#[derive(Debug, Clone)]
pub struct CallOptions {
    /// See [`Retry`].
    pub retry: Retry,
    /// When to give up; `None` waits forever.
    pub deadline: Option<Instant>,
    /// Logger of warnings about failed attempts.
    pub logger: &'static str,
    /// How warnings name the client.
    pub target: String,
    /// How many endpoints the client has.
    pub endpoints: usize,
}

/// Makes a unary call.
pub async fn unary<Q, R>(
    balancer: &Balancer,
    path: &'static str,
    request: Q,
    options: &CallOptions,
) -> Result<R, RpcError>
where
    Q: prost::Message,
    R: prost::Message + Default,
{
    let request = Bytes::from(request.encode_to_vec());
    let answer = unary_bytes(balancer, path, request, options).await?;
    decode(answer).map_err(|status| RpcError::from_status(&status))
}

async fn unary_bytes(
    balancer: &Balancer,
    path: &'static str,
    request: Bytes,
    options: &CallOptions,
) -> Result<Bytes, RpcError> {
    let quorum = options.endpoints as u32 / 2 + 1;
    let mut attempt = 0;
    loop {
        let error = match once(balancer, path, request.clone(), options.deadline).await {
            Ok(answer) => return Ok(answer),
            Err(error) => error,
        };
        let mut fields = vec![Field::text("target", &options.target)];
        if etcd_version::since_3_6() {
            fields.extend([
                Field::text("peer", &balancer.peer()),
                Field::text("method", path),
            ]);
        }
        fields.extend([
            Field::number("attempt", attempt),
            Field::text("error", &error.wrapped()),
        ]);
        Json::new(options.logger).write(
            Level::Warn,
            "v3/retry_interceptor.go:63",
            "retrying of unary invoker failed",
            &fields,
        );
        attempt += 1;
        if attempt >= MAX_ATTEMPTS {
            return Err(error);
        }
        if !error.is_context() && login::should_retry_login(&error, balancer.login()) {
            if let Err(error) = login::log_in_again(balancer, options).await {
                Json::new(options.logger).write(
                    Level::Warn,
                    "v3/retry_interceptor.go:79",
                    "retrying of unary invoker failed to fetch new auth token",
                    &[
                        Field::text("target", &options.target),
                        Field::text("error", &error.to_string()),
                    ],
                );
                return Err(error);
            }
        } else if !may_retry(&error, options) {
            return Err(error);
        }
        if attempt % quorum == 0 {
            pause(options.deadline).await?;
        }
    }
}

fn may_retry(error: &RpcError, options: &CallOptions) -> bool {
    if error.is_context() {
        return !error.expired && options.deadline.is_none_or(|d| Instant::now() < d);
    }
    let learner = error.reason() == Some(Reason::NotForLearner) && options.endpoints > 1;
    learner || (options.retry == Retry::Repeatable && error.code == Code::Unavailable)
}

async fn pause(deadline: Option<Instant>) -> Result<(), RpcError> {
    let wake = Instant::now() + BACKOFF;
    match deadline {
        Some(deadline) if deadline < wake => {
            tokio::time::sleep_until(deadline).await;
            Err(RpcError::deadline("context deadline exceeded"))
        }
        _ => {
            tokio::time::sleep_until(wake).await;
            Ok(())
        }
    }
}

async fn once(
    balancer: &Balancer,
    path: &'static str,
    request: Bytes,
    deadline: Option<Instant>,
) -> Result<Bytes, RpcError> {
    let mut client = ready(balancer, deadline).await?;
    check_size("trying to send", &request, balancer.max_request_bytes)?;
    let mut request = Request::new(request);
    add_metadata(&mut request, balancer);
    if let Some(deadline) = deadline {
        request.set_timeout(deadline.saturating_duration_since(Instant::now()));
    }
    let call = client.unary(request, PathAndQuery::from_static(path), BytesCodec);
    let answer = within(deadline, call).await?;
    let answer = answer
        .map(tonic::Response::into_inner)
        .map_err(|status| expire(RpcError::from_status(&status), deadline))?;
    check_size("grpc: received", &answer, balancer.max_response_bytes)?;
    Ok(answer)
}

fn check_size(action: &str, message: &[u8], max_bytes: usize) -> Result<(), RpcError> {
    let length = message.len();
    if length <= max_bytes {
        return Ok(());
    }
    Err(RpcError {
        code: Code::ResourceExhausted,
        message: format!("{action} message larger than max ({length} vs. {max_bytes})"),
        expired: false,
    })
}

/// Makes a server-streaming call. The outer error means that the request couldn't be sent. The
/// inner one is the server's rejection, which clientv3 only sees on the first read.
pub async fn server_stream<Q, R>(
    balancer: &Balancer,
    path: &'static str,
    request: Q,
    options: &CallOptions,
) -> Result<Result<Messages<R>, RpcError>, RpcError>
where
    Q: prost::Message,
    R: prost::Message + Default,
{
    let request = Bytes::from(request.encode_to_vec());
    let stream = server_stream_of_bytes(balancer, path, request, options).await?;
    Ok(stream.map(Messages::new))
}

async fn server_stream_of_bytes(
    balancer: &Balancer,
    path: &'static str,
    request: Bytes,
    options: &CallOptions,
) -> Result<Result<Streaming<Bytes>, RpcError>, RpcError> {
    let deadline = options.deadline;
    log_in_for_stream(balancer, options).await?;
    let mut client = ready(balancer, deadline).await?;
    let mut request = Request::new(request);
    add_metadata(&mut request, balancer);
    let call = client.server_streaming(request, PathAndQuery::from_static(path), BytesCodec);
    let answer = within(deadline, call).await?;
    Ok(answer
        .map(tonic::Response::into_inner)
        .map_err(|status| expire(RpcError::from_status(&status), deadline)))
}

/// Gets a fresh token before each stream, because a stream can't be retried if its token is stale.
async fn log_in_for_stream(balancer: &Balancer, options: &CallOptions) -> Result<(), RpcError> {
    let result = login::log_in(balancer, options).await;
    if let Err(error) = &result {
        Json::new(options.logger).write(
            Level::Error,
            "v3/retry_interceptor.go:112",
            "clientv3/retry_interceptor: getToken failed",
            &[Field::text("error", &error.to_string())],
        );
    }
    result
}

/// Opens a bidirectional stream. With `need_leader` the server ends it when the cluster has no
/// leader.
pub async fn both_streams<Q, R>(
    balancer: &Balancer,
    path: &'static str,
    requests: impl Stream<Item = Q> + Send + 'static,
    need_leader: bool,
    options: &CallOptions,
) -> Result<Messages<R>, RpcError>
where
    Q: prost::Message,
    R: prost::Message + Default,
{
    let requests = requests.map(|request| Bytes::from(request.encode_to_vec()));
    let stream = both_streams_of_bytes(balancer, path, Box::pin(requests), need_leader, options);
    Ok(Messages::new(stream.await?))
}

async fn both_streams_of_bytes(
    balancer: &Balancer,
    path: &'static str,
    requests: Pin<Box<dyn Stream<Item = Bytes> + Send>>,
    need_leader: bool,
    options: &CallOptions,
) -> Result<Streaming<Bytes>, RpcError> {
    log_in_for_stream(balancer, options).await?;
    let mut client = ready(balancer, None).await?;
    let mut request = Request::new(requests);
    add_metadata(&mut request, balancer);
    if need_leader {
        request
            .metadata_mut()
            .insert("hasleader", AsciiMetadataValue::from_static("true"));
    }
    let call = client.streaming(request, PathAndQuery::from_static(path), BytesCodec);
    call.await
        .map(tonic::Response::into_inner)
        .map_err(|status| RpcError::from_status(&status))
}

/// The next message of a stream; `None` at its end.
pub async fn next<R: prost::Message + Default>(
    stream: &mut Messages<R>,
    deadline: Option<Instant>,
) -> Result<Option<R>, RpcError> {
    within(deadline, stream.message())
        .await?
        .map_err(|status| expire(RpcError::from_status(&status), deadline))
}

async fn ready(
    balancer: &Balancer,
    deadline: Option<Instant>,
) -> Result<Grpc<net::http::Connection>, RpcError> {
    loop {
        let connection = balancer.pick(deadline).await?;
        let mut client = Grpc::new(connection).max_decoding_message_size(usize::MAX);
        // A connection that has closed meanwhile won't be picked again.
        if client.ready().await.is_ok() {
            return Ok(client);
        }
    }
}

async fn within<T>(
    deadline: Option<Instant>,
    call: impl Future<Output = T>,
) -> Result<T, RpcError> {
    match deadline {
        None => Ok(call.await),
        Some(deadline) => tokio::time::timeout_at(deadline, call)
            .await
            .map_err(|_| RpcError::deadline("context deadline exceeded")),
    }
}

/// Distinguishes our own deadline, even if the server noticed it first, from a server-side
/// cancellation.
fn expire(mut error: RpcError, deadline: Option<Instant>) -> RpcError {
    if error.code == Code::DeadlineExceeded && deadline.is_some() && !error.is_etcd() {
        error.expired = true;
    }
    error
}

fn add_metadata<T>(request: &mut Request<T>, balancer: &Balancer) {
    if let Some(login) = balancer.login() {
        login.authorize(request);
    }
    request.metadata_mut().insert(
        "client-api-version",
        AsciiMetadataValue::from_static(etcd_version::Minor::current().name()),
    );
}
