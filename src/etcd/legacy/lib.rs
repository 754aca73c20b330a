//! The parts of etcd that neither Kubernetes nor any lab uses.
//!
//! This crate is frozen: it is kept for compatibility with upstream, and gets only bug fixes.

#![forbid(unsafe_code)]

pub mod concurrency;
pub mod ctl;
pub mod discovery;
pub mod pprof;
pub mod proxy;
pub mod v2_ctl;
pub mod v2_http;
