//! The host's clock, random numbers and name.

use std::time::{SystemTime, UNIX_EPOCH};

use kube_api::version::{NODE_FILE, VARIABLE, Version};

/// Seconds since the Unix epoch.
pub fn now() -> i64 {
    now_micro() / 1_000_000
}

/// Microseconds since the Unix epoch.
pub fn now_micro() -> i64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |d| i64::try_from(d.as_micros()).unwrap_or(i64::MAX))
}

/// Random bytes from the system.
pub fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    // The system's generator does not fail once it has been seeded.
    let _ = getrandom::fill(&mut bytes);
    bytes
}

/// Up to 32 random characters of the alphabet that generated names use.
pub fn random_suffix(length: usize) -> String {
    const ALPHABET: &[u8] = b"bcdfghjklmnpqrstvwxz2456789";
    let pick = |byte: u8| char::from(ALPHABET[usize::from(byte) % ALPHABET.len()]);
    random::<32>().into_iter().take(length).map(pick).collect()
}

/// A random UUID (version 4).
pub fn uuid() -> String {
    let mut b: [u8; 16] = random();
    b[6] = b[6] & 0x0f | 0x40;
    b[8] = b[8] & 0x3f | 0x80;
    let hex = format!("{:032x}", u128::from_be_bytes(b));
    format!(
        "{}-{}-{}-{}-{}",
        &hex[..8],
        &hex[8..12],
        &hex[12..16],
        &hex[16..20],
        &hex[20..]
    )
}

/// The name of this machine; empty if it cannot be read.
pub fn hostname() -> String {
    std::fs::read_to_string("/proc/sys/kernel/hostname")
        .map(|name| name.trim().to_owned())
        .unwrap_or_default()
}

/// The Kubernetes version of this process: that of its container's image, or else of its node.
/// Outside a lab, it is the default version.
pub fn version() -> Version {
    static VERSION: std::sync::OnceLock<Version> = std::sync::OnceLock::new();
    *VERSION.get_or_init(|| {
        let tag = std::env::var(VARIABLE).or_else(|_| std::fs::read_to_string(NODE_FILE));
        Version::from_tag(tag.unwrap_or_default().trim()).unwrap_or_default()
    })
}
