//! The two sides of a comparison.

use std::process::Command;

use etcd_version::Minor;

/// Which implementation runs: upstream's or ours.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Theirs,
    Ours,
    /// Upstream's etcd 3.4.
    Old,
    /// Upstream's program of 3.6 or 3.7.
    TheirsAt(Minor),
    OursAt(Minor),
}

/// The sides of a comparison, in the order that [`testkit::compare`] takes them.
pub const SIDES: [Side; 2] = [Side::Theirs, Side::Ours];

impl Side {
    /// For a program that is not under test: upstream's in live mode, ours otherwise.
    pub fn peer() -> Self {
        if testkit::is_live() {
            Self::Theirs
        } else {
            Self::Ours
        }
    }

    /// Both sides in live mode, only ours otherwise.
    pub fn available() -> impl Iterator<Item = Self> {
        SIDES
            .into_iter()
            .filter(|side| *side == Self::Ours || testkit::is_live())
    }

    /// The etcd minor release; 3.5 stands for 3.4 too.
    pub fn minor(self) -> Minor {
        match self {
            Self::TheirsAt(minor) | Self::OursAt(minor) => minor,
            _ => Minor::V3_5,
        }
    }

    pub fn etcd(self) -> Command {
        self.program("etcd")
    }

    /// One of etcd's programs, without the settings in the caller's environment.
    pub fn program(self, name: &str) -> Command {
        let mut command = match self {
            Side::Theirs => Command::new(testkit::reference(&format!("3.5/{name}"))),
            Side::Old => Command::new(testkit::reference(&format!("3.4/{name}"))),
            Side::TheirsAt(minor) => Command::new(testkit::built::reference(&format!(
                "{}/{name}",
                minor.name()
            ))),
            Side::OursAt(minor) => {
                let mut command = Side::Ours.program(name);
                command.env(etcd_version::VARIABLE, minor.name());
                command
            }
            Side::Ours => {
                let mut command = Command::new(super::program());
                command.arg(name);
                command
            }
        };
        for (variable, _) in std::env::vars_os() {
            let name = variable.to_string_lossy();
            if name.starts_with("ETCD_") || name.starts_with("ETCDCTL_") {
                command.env_remove(variable);
            }
        }
        command
    }
}
