//! Pod networks, Services, DNS, Ingress and Gateway.

mod dns;
mod ingress_gateway;
mod iproute;
mod pods;
mod services;
