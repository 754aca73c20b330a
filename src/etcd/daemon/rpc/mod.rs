//! The gRPC services that administer a cluster, and the list of all services.

mod auth;
mod cluster;
mod health;
mod maintenance;

use etcd_legacy::concurrency::{election, lock};
use etcd_server::rpc::Services;

pub(crate) static SERVICES: Services = &[
    &etcd_server::rpc::METHODS,
    &cluster::METHODS,
    &maintenance::METHODS,
    &auth::METHODS,
    &lock::METHODS,
    &election::METHODS,
    &health::METHODS,
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_method_of_the_protocol_is_routed() {
        let protocol = concat!(
            include_str!("../../wire/proto/rpc.proto"),
            include_str!("../../wire/proto/lock.proto"),
            include_str!("../../wire/proto/election.proto"),
            include_str!("../../wire/proto/health.proto"),
        );
        let (mut package, mut service, mut paths) = ("", "", Vec::new());
        for line in protocol.lines() {
            match line.trim().split([' ', ';', '(']).collect::<Vec<_>>()[..] {
                ["package", name, ..] => package = name,
                ["service", name, ..] => service = name,
                ["rpc", name, ..] => paths.push(format!("/{package}.{service}/{name}")),
                _ => {}
            }
        }
        assert_eq!(
            paths,
            SERVICES
                .iter()
                .copied()
                .flatten()
                .map(|method| method.path)
                .collect::<Vec<_>>()
        );
    }
}
