//! Repeatable mutations of test input.

/// The largest 64-bit varint; its prefixes are also extreme fixed-width numbers.
const EXTREME: [u8; 10] = [255, 255, 255, 255, 255, 255, 255, 255, 255, 1];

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
