//! etcd, etcdctl and etcdutl, compared with upstream's.

mod auth;
mod conformance;
mod corruption;
mod crash;
mod data_dir;
mod discovery;
mod etcdctl;
mod features;
mod flags;
mod health;
mod hostile;
mod http2;
mod log;
mod metrics;
mod migration;
mod mixed_cluster;
mod proxy;
mod startup;
mod versions;
