//! The second tier: tests that boot nodes, or crash and upgrade etcd. Run them by topic, as in
//! `cargo test --release --test system network::`. `.ci/topics` says when the gate runs each.

mod etcd;
mod kube;
mod lab;
mod network;
mod node;
// Public, so that what only the other tier uses doesn't count as dead code.
#[expect(missing_docs, reason = "no other crate can use a test's modules")]
#[path = "../support/mod.rs"]
pub mod support;
