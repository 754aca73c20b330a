//! The Container Runtime Interface, v1: messages, methods, their gRPC framing, and a client.
//!
//! tonic's generated servers and clients would compile its codec once for each method. Here, only
//! encoding and decoding are generic.

#![forbid(unsafe_code)]

mod grpc;
pub mod method;

/// The messages, generated from `cri.proto`.
pub mod v1 {
    include!(concat!(env!("OUT_DIR"), "/runtime.v1.rs"));
}

pub use grpc::{Client, Messages, decode, respond};
pub use tonic::{Code, Status};

/// The outcome of a call.
pub type Result<T, E = Status> = std::result::Result<T, E>;
