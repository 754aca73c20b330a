//! Whether tests run the reference programs, and where those and their recordings are.

use std::{
    env,
    ffi::OsString,
    path::{Path, PathBuf},
};

/// The value of `KUBEDRILL_REFERENCE`.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Mode {
    /// Unset or empty: use the recordings and run no reference program.
    Recorded,
    /// Run the reference programs, and check the recordings against them.
    Live,
    /// Like `Live`, including the references of [`crate::built`].
    Built,
    /// Run the reference programs, and write the recordings.
    Record,
}

fn var(name: &str) -> Option<OsString> {
    env::var_os(name).filter(|value| !value.is_empty())
}

pub(crate) fn mode() -> Mode {
    match var("KUBEDRILL_REFERENCE") {
        None => Mode::Recorded,
        Some(value) if value == "live" => Mode::Live,
        Some(value) if value == "built" => Mode::Built,
        Some(value) if value == "record" => Mode::Record,
        Some(value) => panic!("KUBEDRILL_REFERENCE is {value:?}; expected live, built or record"),
    }
}

/// Whether the reference programs take part in this test run.
pub fn is_live() -> bool {
    mode() != Mode::Recorded
}

/// The path of a file in `fixtures/`.
pub(crate) fn fixture(file: &str) -> PathBuf {
    crate::repository().join("fixtures").join(file)
}

/// The command that records the fixtures of the calling test. The test harness names each
/// test's thread after the test.
pub(crate) fn record_command() -> String {
    let thread = std::thread::current();
    let test = thread.name().expect("a call from the test's own thread");
    format!(".ci/record {test}")
}

/// The path of a reference program, such as `3.5/etcd`, `3.4/etcdctl` or `k1.37/kubectl`.
///
/// # Panics
/// If the program is missing. Also outside live mode, so that an everyday test can't come
/// to depend on a program that its author happens to have.
#[track_caller]
pub fn reference(program: &str) -> PathBuf {
    assert!(
        is_live(),
        "this test needs upstream's {program}: run .ci/reference-binaries once, then set \
         KUBEDRILL_REFERENCE=live"
    );
    reference_for_benchmark(program)
}

/// Like [`reference()`], in any mode. The programs are in `$KUBEDRILL_REFERENCE_BINARIES`, or
/// else in `kubedrill/reference-binaries` in the user's cache.
///
/// # Panics
/// If the program is missing.
#[track_caller]
pub fn reference_for_benchmark(program: &str) -> PathBuf {
    find(program, ".ci/reference-binaries")
}

#[track_caller]
pub(crate) fn find(program: &str, script: &str) -> PathBuf {
    crate::reset_signals_for_children();
    let in_cache = || {
        let home = || Path::new(&var("HOME").unwrap_or_default()).join(".cache");
        let cache = var("XDG_CACHE_HOME").map_or_else(home, PathBuf::from);
        cache.join("kubedrill/reference-binaries")
    };
    let dir = var("KUBEDRILL_REFERENCE_BINARIES").map_or_else(in_cache, PathBuf::from);
    let path = dir.join(program);
    assert!(path.exists(), "{} is missing: run {script}", path.display());
    path
}
