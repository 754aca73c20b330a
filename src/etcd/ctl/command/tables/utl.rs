//! `etcdutl`'s commands and flags.

use super::{WRITE_OUT, completion, restore_flags};
use crate::command as run;
use crate::flags::{Command, Flag, HelpStyle, Kind, Program};

/// The program in 3.5.
pub const ETCDUTL: Program = Program {
    style: HelpStyle::Cobra,
    root: Command {
        persistent: &[WRITE_OUT],
        children: COMMANDS,
        ..Command::new("etcdutl", "etcdutl", "offline tool for etcd's data files")
    },
};

const fn path(name: &'static str, help: &'static str) -> Flag {
    Flag::new(name, Kind::Text, "", help)
}

const COMMANDS: &[Command] = &[
    Command {
        run: Some(run::utl::backup::run),
        flags: &[
            path("data-dir", "data directory to back up").required(),
            path(
                "wal-dir",
                "WAL directory to back up (default: inside --data-dir)",
            ),
            path("backup-dir", "backup directory to create").required(),
            path(
                "backup-wal-dir",
                "WAL directory of the backup (default: inside --backup-dir)",
            ),
            Flag::new("with-v3", Kind::Bool, "true", "include the v3 data"),
        ],
        ..Command::new(
            "backup",
            "backup",
            "[legacy] Copies a data directory for --force-new-cluster",
        )
    },
    Command {
        run: Some(run::utl::check::run),
        flags: &[path(
            "wal-dir",
            "WAL directory (default: inside the data directory)",
        )],
        ..Command::new(
            "check",
            "check <data directory, database file or snapshot>",
            "Checks data files for corruption",
        )
    },
    Command {
        run: Some(run::utl::hashkv::run),
        one_argument: Some(&[]),
        flags: &[Flag::new(
            "rev",
            Kind::Int,
            "0",
            "hash up to this revision (default: all)",
        )],
        ..Command::new(
            "hashkv",
            "hashkv <filename>",
            "Shows the hash of a database file's history",
        )
    },
    Command {
        run: Some(run::utl::migrate::run),
        flags: &[
            path("data-dir", "data directory (etcd must be stopped)").required(),
            path(
                "target-version",
                "storage version to migrate to, such as 3.5",
            )
            .required(),
            Flag::new(
                "force",
                Kind::Bool,
                "false",
                "set the version even if the migration fails",
            ),
        ],
        ..Command::new(
            "migrate",
            "migrate",
            "Changes the storage version of a data directory",
        )
    },
    completion!("etcdutl"),
    Command {
        run: Some(run::defrag::offline),
        flags: &[Flag::new(
            "data-dir",
            Kind::Text,
            "",
            "data directory (etcd must be stopped)",
        )
        .required()],
        ..Command::new(
            "defrag",
            "defrag",
            "Reclaims unused disk space in a data directory",
        )
    },
    Command {
        run: Some(run::help_utl),
        ..Command::new("help", "help [command]", "Shows help for a command")
    },
    Command {
        children: &[
            Command {
                run: Some(run::snapshot::restore),
                flags: restore_flags!(
                    Flag::new("data-dir", Kind::Text, "", "data directory to create").required(),
                    "10737418240"
                ),
                ..Command::new(
                    "restore",
                    "restore <filename> --data-dir {output dir} [options]",
                    "Restores a snapshot into a new data directory",
                )
            },
            Command {
                run: Some(run::snapshot::save_refused),
                hidden: true,
                no_flags_in_usage: true,
                deprecated: "Use `etcdctl snapshot save` to download snapshot",
                ..Command::new("save", "save <filename>", "")
            },
            Command {
                run: Some(run::snapshot::status),
                long: "The simple format prints these comma-separated fields: hash, revision, total keys, total size.",
                ..Command::new(
                    "status",
                    "status <filename>",
                    "Shows the status of a snapshot file",
                )
            },
        ],
        ..Command::new("snapshot", "snapshot <subcommand>", "Manages snapshots")
    },
    Command {
        run: Some(run::version::run),
        ..Command::new("version", "version", "Shows the version of etcdutl")
    },
];
