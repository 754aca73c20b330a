//! X.509 for a cluster: reads and signs certificate requests, and reissues certificates.
#![forbid(unsafe_code)]

pub mod certificate;
pub mod signing;
