//! etcd, etcdctl and etcdutl, compared with upstream's.

mod auth;
mod conformance;
mod data_dir;
mod etcdctl;
mod features;
mod flags;
mod health;
mod hostile;
mod http2;
mod log;
mod metrics;
mod startup;
