//! Pod networks, Services, DNS, Ingress and Gateway.

pub mod dns;
pub mod ingress_gateway;
pub mod iproute;
pub mod pods;
pub mod services;
