//! Integration tests that span several crates: the program as people use it, compared with upstream's
//! programs, run in namespaces, interrupted and killed.

mod etcd;
mod kube;
mod lab;
mod network;
mod node;
mod support;
