//! Repeatable mutations of test input.

use std::{env, fs, panic};

/// The largest 64-bit varint; its prefixes are also extreme fixed-width numbers.
const EXTREME: [u8; 10] = [255, 255, 255, 255, 255, 255, 255, 255, 255, 1];

/// Runs a fuzz target on `tests/fuzz/corpus/NAME` and on mutations of it, whose number
/// `KUBEDRILL_FUZZ_RUNS` overrides. The target returns whether the input reached its last stage.
pub fn run(name: &str, target: fn(&[u8]) -> bool, default_runs: u64) {
    let files = fs::read_dir(crate::repository().join("tests/fuzz/corpus").join(name));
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

/// A copy of `input` with 1 to 32 changes that depend only on `seed`.
pub fn mutate(input: &[u8], mut seed: u64) -> Vec<u8> {
    // SplitMix64.
    let mut below = |limit: usize| {
        seed = seed.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (seed ^ seed >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ mixed >> 31) as usize % limit
    };
    let mut bytes = input.to_vec();
    for _ in 0..1 << below(6) {
        if bytes.is_empty() {
            break;
        }
        // Data files are mostly unused space, so aim next to a byte that isn't zero.
        let used = (0..32)
            .map(|_| below(bytes.len()))
            .find(|at| bytes[*at] != 0);
        let at = (used.unwrap_or(0) + below(8))
            .saturating_sub(4)
            .min(bytes.len() - 1);
        let length = (1 + below(10)).min(bytes.len() - at);
        let from = below(bytes.len() - length + 1);
        match below(32) {
            0 => bytes.truncate(at),
            1 => drop(bytes.drain(at..at + length)),
            2 => bytes = [&bytes[..at], &bytes[from..from + length], &bytes[at..]].concat(),
            3..7 => bytes.copy_within(from..from + length, at),
            7..10 => bytes[at..at + length].copy_from_slice(&EXTREME[..length]),
            10..18 => bytes[at] ^= 1 << below(8),
            18..25 => bytes[at] = below(8) as u8,
            _ => bytes[at] = below(256) as u8,
        }
    }
    bytes
}
