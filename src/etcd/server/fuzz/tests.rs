//! Runs each target on its corpus and on mutations of it.

use testkit::fuzz::run;

#[test]
fn bolt() {
    run("bolt", super::bolt, 500);
}

#[test]
fn wal() {
    run("wal", super::wal, 200);
}

#[test]
fn peer() {
    run("peer", super::peer, 2000);
}

#[test]
fn raft() {
    run("raft", super::raft, 3000);
}
