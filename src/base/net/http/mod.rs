//! HTTP clients and servers. Clients talk to one server, and use only the path and query of a
//! request's URI.

mod http1;
mod http2;
mod inline;
mod preface;
mod server;

use bytes::Bytes;
use http_body_util::BodyExt as _;
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;

use crate::{BoxFuture, Error, ErrorKind, Result, Stream};

/// An outgoing body. It is axum's, so that a router's responses are not boxed twice.
pub use axum_core::body::Body;
pub use http1::Pool;
pub use http2::{Channel, Connection, Keepalive};
pub use hyper::body::Incoming;
pub use server::{Handler, Server, ServerOptions};

/// The next piece of a body; `None` at its end. Cancel-safe.
pub async fn chunk(body: &mut Incoming) -> Result<Option<Bytes>> {
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|error| match Error::from(error) {
            error if error.cause == Some(crate::Cause::Eof) => {
                Error::new(error.kind, "unexpected EOF")
            }
            error => error,
        })?;
        if let Ok(data) = frame.into_data() {
            return Ok(Some(data));
        }
    }
    Ok(None)
}

/// Reads a whole body. Stops with [`ErrorKind::TooLarge`] as soon as it exceeds the limit.
pub fn read(mut body: Incoming, limit_bytes: usize) -> BoxFuture<'static, Result<Bytes>> {
    Box::pin(async move {
        let mut all = Vec::new();
        while let Some(data) = chunk(&mut body).await? {
            if data.len() > limit_bytes - all.len() {
                return Err(Error::new(ErrorKind::TooLarge, "http: body too large"));
            }
            all.extend_from_slice(&data);
        }
        Ok(all.into())
    })
}

/// The raw connection after `101 Switching Protocols`. A server passes the extensions of the
/// request, a client those of the response.
pub fn upgrade(extensions: &mut http::Extensions) -> BoxFuture<'static, Result<Stream>> {
    let pending = extensions.remove::<OnUpgrade>();
    Box::pin(async move {
        let missing = || Error::new(ErrorKind::Transfer, "unable to upgrade connection");
        let upgraded = pending.ok_or_else(missing)?.await?;
        Ok(Box::new(TokioIo::new(upgraded)) as Stream)
    })
}

#[cfg(test)]
mod tests;
