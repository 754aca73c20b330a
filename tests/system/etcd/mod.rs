//! etcd's crashes, upgrades, mixed clusters and proxies.

mod corruption;
mod crash;
mod discovery;
mod migration;
mod mixed_cluster;
mod proxy;
mod versions;
