//! The first tier of integration tests: the recorded tables that need no node, and a few journeys
//! through the program. Everybody waits for these, so slow tests belong in `tests/system`.

mod etcd;
mod kube;
mod lab;
// Public, so that what only the other tier uses doesn't count as dead code.
#[expect(missing_docs, reason = "no other crate can use a test's modules")]
#[path = "../support/mod.rs"]
pub mod support;
