//! Default values for `#[serde(default = "…")]`.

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
