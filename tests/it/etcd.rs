//! etcd, etcdctl and etcdutl, compared with upstream's.

pub mod auth;
pub mod conformance;
pub mod corruption;
pub mod crash;
pub mod data_dir;
pub mod discovery;
pub mod etcdctl;
pub mod features;
pub mod flags;
pub mod health;
pub mod hostile;
pub mod http2;
pub mod log;
pub mod metrics;
pub mod migration;
pub mod mixed_cluster;
pub mod proxy;
pub mod startup;
pub mod versions;
