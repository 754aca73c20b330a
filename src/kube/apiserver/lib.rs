//! `kube-apiserver`. Like the real one, it is a gRPC client of etcd.

#![forbid(unsafe_code)]

mod app;
mod authn;
mod authz;
mod bootstrap;
mod cache;
mod encryption;
mod etcd;
mod fresh;
mod kinds;
mod protobuf;
mod request;
mod rest;
mod run;
mod server;
mod status;
mod token;
mod user;

pub use kinds::Kinds;
pub use run::{embedded, run_apiserver};
