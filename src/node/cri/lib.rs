//! The Container Runtime Interface, v1: messages, methods, their gRPC framing, and a client.
//!
//! tonic's generated servers and clients would compile its codec once for each method. Here, only
//! encoding and decoding are generic.

#![forbid(unsafe_code)]

mod grpc;
pub mod log;
pub mod method;

/// The messages, which `.ci/protobuf` generates from `cri.proto`.
#[allow(missing_docs)]
pub mod v1 {
    include!("generated/runtime.v1.rs");
}

pub use grpc::{Client, Messages, decode, respond};
pub use tonic::{Code, Status};

/// `cri.proto` as an encoded `FileDescriptorSet`.
pub const DESCRIPTORS: &[u8] = include_bytes!("generated/descriptors.bin");

/// An error as grpc-go prints it.
pub fn describe(status: Status) -> String {
    format!(
        "rpc error: code = {:?} desc = {}",
        status.code(),
        status.message()
    )
}

/// The outcome of a call.
pub type Result<T, E = Status> = std::result::Result<T, E>;
