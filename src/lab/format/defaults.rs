//! Default values for `#[serde(default = "…")]`.

/// How long a lab should take.
pub const LAB_MINUTES: u32 = 15;
/// The time limit of an exam.
pub const EXAM_MINUTES: u32 = 120;
/// The longest title or heading.
pub const MAX_TITLE_CHARS: usize = 200;

/// For options that are on unless the author turns them off.
pub fn yes() -> bool {
    true
}

/// Used as `default = "defaults::number::<15>"`.
pub fn number<const N: u32>() -> u32 {
    N
}

/// The Kubernetes namespace `default`.
pub fn namespace() -> String {
    "default".into()
}
