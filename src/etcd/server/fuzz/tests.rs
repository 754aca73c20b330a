//! Runs each target on its corpus and on mutations of it. `KUBEDRILL_FUZZ_RUNS` sets their number.

use std::{env, fs, panic, path::Path};

use testkit::fuzz::mutate;

fn run(name: &str, target: fn(&[u8]) -> bool, default_runs: u64) {
    let package = env::var("CARGO_MANIFEST_DIR").unwrap_or(env!("CARGO_MANIFEST_DIR").into());
    let files = fs::read_dir(
        Path::new(&package)
            .join("../../../tests/fuzz/corpus")
            .join(name),
    );
    let mut corpus = Vec::from_iter(
        files
            .unwrap()
            .map(|file| fs::read(file.unwrap().path()).unwrap()),
    );
    corpus.sort();
    assert!(corpus.iter().filter(|input| target(input)).count() > 0);
    let runs = env::var("KUBEDRILL_FUZZ_RUNS").map_or(default_runs, |runs| runs.parse().unwrap());
    let mut accepted = 0;
    for (seed, original) in (0..runs).zip(corpus.iter().cycle()) {
        let input = mutate(original, seed);
        let Ok(is_accepted) = panic::catch_unwind(|| target(&input)) else {
            let path = env::temp_dir().join(format!("fuzz-{name}-{seed}"));
            fs::write(&path, input).unwrap();
            panic!("add {} to tests/fuzz/corpus/{name}", path.display());
        };
        accepted += u64::from(is_accepted);
    }
    println!("{name}: {accepted} of {runs} mutations reached the last stage");
    assert!(accepted >= runs / 100, "the mutations test too little");
}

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

#[test]
fn gateway() {
    run("gateway", super::gateway, 2000);
}
