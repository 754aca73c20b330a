//! Dialling, TLS and HTTP connections for all programs, with Go's error messages.
//!
//! hyper, h2 and tokio-rustls are generic over streams, bodies and services, and each
//! instantiation costs many seconds of build time. They are instantiated here only, with
//! [`Stream`] and [`http::Body`]. For the same reason, public functions return a [`BoxFuture`]:
//! the body of an `async fn` is compiled again in every crate that awaits it.

#![forbid(unsafe_code)]

mod dial;
pub mod dns;
mod error;
pub mod http;
pub mod tls;
mod tls_error;

use std::pin::Pin;

use tokio::io::{AsyncRead, AsyncWrite};

pub use dial::{Address, Dialer};
pub use error::{Cause, Error, ErrorKind, Result};

/// What a [`Stream`] can do.
pub trait Io: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Io for T {}

/// A byte stream: TCP or a Unix socket, with or without TLS.
pub type Stream = Box<dyn Io>;

/// A type-erased future.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;
