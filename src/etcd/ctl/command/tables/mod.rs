//! The commands and flags of both programs.

mod ctl;
mod minors;
mod users;
mod utl;

use std::sync::LazyLock;

use etcd_version::Minor;

use crate::flags::{Flag, Kind, Program};

/// `etcdctl` of the selected minor release.
pub static ETCDCTL: LazyLock<Program> =
    LazyLock::new(|| minors::for_minor(ctl::ETCDCTL, Minor::current()));

/// `etcdutl` of the selected minor release.
pub static ETCDUTL: LazyLock<Program> =
    LazyLock::new(|| minors::for_minor(utl::ETCDUTL, Minor::current()));

/// `--write-out`, which both programs have.
const WRITE_OUT: Flag = Flag::new(
    "write-out",
    Kind::Text,
    "simple",
    "output format: fields, json, protobuf, simple or table",
)
.short('w');

/// The flags of `snapshot restore` that both programs have; the two differ in whether `--data-dir`
/// is required and in the default of `--initial-memory-map-size`.
macro_rules! restore_flags {
    ($data_dir:expr, $memory_map:literal) => {
        &[
            $data_dir,
            Flag::new("wal-dir", Kind::Text, "", "WAL directory to create (default: inside --data-dir)"),
            Flag::new("initial-cluster", Kind::Text, "default=http://localhost:2380", "all members of the new cluster as NAME=PEER-URL, comma-separated"),
            Flag::new("initial-cluster-token", Kind::Text, "etcd-cluster", "token that distinguishes the new cluster from others"),
            Flag::new("initial-advertise-peer-urls", Kind::Text, "http://localhost:2380", "peer URLs of this member"),
            Flag::new("name", Kind::Text, "default", "name of this member"),
            Flag::new("skip-hash-check", Kind::Bool, "false", "skip the integrity check (required for a file copied from a data directory)"),
            Flag::new("bump-revision", Kind::Uint, "0", "increase the latest revision by this amount"),
            Flag::new("mark-compacted", Kind::Bool, "false", "mark the latest revision as compacted (must be used together with --bump-revision)"),
            Flag::new("initial-memory-map-size", Kind::Uint, $memory_map, "accepted for compatibility; the file isn't mapped into memory"),
        ]
    };
}
use restore_flags;

/// `completion`, with a command for each shell.
macro_rules! completion {
    ($program:literal) => {
        Command {
            children: &[
                completion!(shell $program, "bash"),
                completion!(shell $program, "fish"),
                completion!(shell $program, "powershell"),
                completion!(shell $program, "zsh"),
            ],
            long: concat!("Prints a tab completion script for ", $program, ". See each subcommand's help for how to install it."),
            ..Command::new("completion", "completion", "Generates shell completion scripts")
        }
    };
    (shell $program:literal, $shell:literal) => {
        Command {
            run: Some(crate::command::completion::run),
            flags: &[Flag::new("no-descriptions", Kind::Bool, "false", "omit descriptions from completions")],
            long: crate::command::completion::about($shell),
            // Upstream sets this only for bash.
            no_flags_in_usage: matches!($shell.as_bytes(), b"bash"),
            ..Command::new($shell, $shell, concat!("Prints the script for ", $shell))
        }
    };
}
use completion;
