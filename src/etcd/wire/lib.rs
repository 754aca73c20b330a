//! Protobuf types for etcd's APIs and on-disk records, generated at build time from our own
//! definitions in `proto/`.
//!
//! Field numbers and names follow etcd 3.5.16 (`api/`, `raft/raftpb`, `server/wal/walpb`,
//! `server/lease/leasepb`). Fields that Go's generated code always writes are proto2 `required`
//! fields here, so that the encodings match. Every `bytes` field is [`bytes::Bytes`], so that a
//! decoded message shares its buffer.
//!
//! Apart from the constructors in [`request`], this crate holds only types.

#![forbid(unsafe_code)]
// Generated code is not ours to lint.
#![allow(clippy::all, rust_2018_idioms)]

pub mod request;

pub mod mvccpb {
    tonic::include_proto!("mvccpb");
}
pub mod authpb {
    tonic::include_proto!("authpb");
}
pub mod etcdserverpb {
    tonic::include_proto!("etcdserverpb");
}
pub mod v3lockpb {
    tonic::include_proto!("v3lockpb");
}
pub mod v3electionpb {
    tonic::include_proto!("v3electionpb");
}
pub mod healthpb {
    tonic::include_proto!("grpc.health.v1");
}
pub mod membershippb {
    tonic::include_proto!("membershippb");
}
pub mod raftpb {
    tonic::include_proto!("raftpb");
}
pub mod walpb {
    tonic::include_proto!("walpb");
}
pub mod snappb {
    tonic::include_proto!("snappb");
}
pub mod leasepb {
    tonic::include_proto!("leasepb");
}
