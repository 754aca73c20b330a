//! `kube-apiserver`. Like the real one, it is a gRPC client of etcd.

#![forbid(unsafe_code)]

mod admission;
mod aggregator;
mod api_services;
mod app;
mod audit;
mod authn;
mod authz;
mod bootstrap;
mod cache;
mod cached;
mod caches;
mod config_file;
mod conversion;
mod definitions;
mod encryption;
mod etcd;
mod filters;
mod kinds;
mod limits;
mod notes;
mod protobuf;
mod references;
mod reloading;
mod request;
mod rest;
mod rules;
mod run;
mod server;
mod status;
mod user;
mod webhook;

pub use run::run_apiserver;
