//! The behaviour of Go's standard library, and of the Go libraries that etcd and Kubernetes use,
//! wherever it shows in a program's input, output or error messages.
//!
//! Each module is the only implementation of its subject in kubedrill. Network and TLS errors
//! are in the crate `net`.

#![forbid(unsafe_code)]

pub mod base64;
mod duration;
pub mod flag;
mod flag_syntax;
pub mod fmt;
pub mod humanize;
pub mod json;
pub mod klog;
pub mod os;
pub mod pflag;
pub mod sort;
pub mod strconv;
pub mod tabwriter;
pub mod template;
pub mod url;
pub mod yaml;
mod zone;

pub use duration::{duration, parse_duration, signed_duration};
pub use os::{ARCH, directory_mode, errno};
pub use strconv::quote;
pub use zone::local_zone;
