//! etcd's minor releases, and which of them this process follows.
//!
//! `etcd`, `etcdctl` and `etcdutl` follow [`VARIABLE`], else the release that a lab installed on
//! the node ([`NODE_FILE`]), else 3.5.
#![forbid(unsafe_code)]

use std::sync::OnceLock;

/// The environment variable that selects the minor release. Empty means unset.
pub const VARIABLE: &str = "KUBEDRILL_ETCD_VERSION";

/// The file that names the minor release of a node's preinstalled programs.
pub const NODE_FILE: &str = "/var/lib/kubedrill/etcd-version";

/// A minor release of etcd.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Minor {
    /// etcd 3.5.
    #[default]
    V3_5,
    /// etcd 3.6.
    V3_6,
    /// etcd 3.7.
    V3_7,
}

static CURRENT: OnceLock<Minor> = OnceLock::new();

impl Minor {
    /// Splits a row of a text table into whether this release has it, and its text. A prefix such
    /// as `[56] ` restricts the row to 3.5 and 3.6; all releases have a row without one.
    pub fn split_row(self, row: &str) -> (bool, &str) {
        match row.strip_prefix('[').and_then(|rest| rest.split_once("] ")) {
            Some((minors, text)) => (minors.contains(&self.numbers().1.to_string()), text),
            None => (true, row),
        }
    }

    /// All minor releases, oldest first.
    pub const ALL: [Self; 3] = [Self::V3_5, Self::V3_6, Self::V3_7];

    /// The release whose behaviour is reproduced, such as `3.5.16`.
    pub const fn version(self) -> &'static str {
        match self {
            Self::V3_5 => "3.5.16",
            Self::V3_6 => "3.6.17",
            Self::V3_7 => "3.7.4",
        }
    }

    /// The major and minor version, such as `3.5`.
    pub fn name(self) -> &'static str {
        self.version().rsplit_once('.').unwrap_or_default().0
    }

    /// The major and minor version as numbers.
    pub fn numbers(self) -> (u64, u64) {
        major_minor(self.version()).unwrap_or_default()
    }

    /// The minor release of a version or tag: `3.7`, `v3.7.4` or `3.7.0-0`. `None` if it is unknown.
    pub fn from_version(version: &str) -> Option<Self> {
        let numbers = major_minor(version.strip_prefix('v').unwrap_or(version))?;
        Self::ALL
            .into_iter()
            .find(|minor| minor.numbers() == numbers)
    }

    /// The minor release that a lab installed on this node; 3.5 anywhere else.
    pub fn installed() -> Self {
        let text = std::fs::read_to_string(NODE_FILE).unwrap_or_default();
        Self::from_version(text.trim()).unwrap_or_default()
    }

    /// The minor release of this process; 3.5 until [`select`] is called.
    pub fn current() -> Self {
        CURRENT.get().copied().unwrap_or_default()
    }
}

/// Decides the minor release of this process. A program calls it first thing.
///
/// # Errors
/// [`VARIABLE`] names no known minor release.
pub fn select() -> Result<(), String> {
    let minor = match std::env::var_os(VARIABLE).filter(|value| !value.is_empty()) {
        None => Minor::installed(),
        Some(value) => value
            .to_str()
            .and_then(Minor::from_version)
            .ok_or_else(|| {
                let known = Minor::ALL.map(Minor::name).join(", ");
                format!("{VARIABLE} is {value:?}; expected one of {known}")
            })?,
    };
    CURRENT.get_or_init(|| minor);
    Ok(())
}

/// Whether this process follows 3.6 or later.
pub fn since_3_6() -> bool {
    Minor::current() >= Minor::V3_6
}

/// Whether this process follows 3.7 or later.
pub fn since_3_7() -> bool {
    Minor::current() >= Minor::V3_7
}

/// The version that this process reports, such as `3.5.16`.
pub fn version() -> &'static str {
    Minor::current().version()
}

/// The first two numbers of a version; `None` if it doesn't start with two.
pub fn major_minor(version: &str) -> Option<(u64, u64)> {
    let mut parts = version.split('.');
    Some((parts.next()?.parse().ok()?, parts.next()?.parse().ok()?))
}
