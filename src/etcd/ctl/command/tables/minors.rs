//! What the later minor releases change in the commands and flags of 3.5.

use etcd_version::Minor;

use super::ctl::{CONSISTENCY, switch, text};
use crate::command as run;
use crate::flags::{Command, Flag, HelpStyle, Kind, Program};

/// A change to one command.
enum Change {
    /// Adds a subcommand.
    Add(&'static Command),
    /// Removes the subcommands and flags with these names.
    Remove(&'static [&'static str]),
    /// Adds flags.
    Flags(&'static [Flag]),
    /// Adds flags that subcommands inherit.
    Global(&'static [Flag]),
}
use Change::{Add, Flags, Global, Remove};

const fn number(name: &'static str, help: &'static str) -> Flag {
    Flag::new(name, Kind::Int, "0", help)
}

const V3_6: &[(&str, Change)] = &[
    ("etcdctl", Remove(&["completion"])),
    ("etcdctl", Add(&COMPLETION)),
    ("etcdctl", Add(&DOWNGRADE)),
    (
        "etcdctl",
        Global(&[
            number(
                "max-request-bytes",
                "largest request to send (0 means 2 MiB)",
            ),
            number("max-recv-bytes", "largest response to accept (0 means any)"),
        ]),
    ),
    ("etcdctl defrag", Remove(&["data-dir"])),
    (
        "etcdctl get",
        Flags(&[
            number("min-create-rev", "omit keys created before this revision"),
            number("max-create-rev", "omit keys created after this revision"),
            number("min-mod-rev", "omit keys last changed before this revision"),
            number("max-mod-rev", "omit keys last changed after this revision"),
        ]),
    ),
    (
        "etcdctl make-mirror",
        Flags(&[
            number("rev", "only mirror the changes from this revision on"),
            Flag::new(
                "max-txn-ops",
                Kind::Uint,
                "128",
                "most changes to write in one transaction",
            ),
        ]),
    ),
    ("etcdctl member list", Flags(&[CONSISTENCY])),
    ("etcdctl snapshot", Remove(&["restore", "status"])),
    ("etcdutl", Remove(&["backup", "completion"])),
    ("etcdutl", Add(&COMPLETION)),
    ("etcdutl snapshot", Remove(&["save"])),
    // It is no longer required.
    ("etcdutl snapshot restore", Remove(&["data-dir"])),
    (
        "etcdutl snapshot restore",
        Flags(&[text("data-dir", "data directory to create")]),
    ),
];

const V3_7: &[(&str, Change)] = &[
    (
        "etcdctl",
        Add(&Command {
            run: Some(run::options),
            ..Command::new(
                "options",
                "options",
                "Lists the flags that all commands take",
            )
        }),
    ),
    (
        "etcdctl",
        Global(&[text(
            "auth-jwt-token",
            "authenticate with this token instead of --user",
        )]),
    ),
    (
        "etcdctl get",
        Flags(&[switch("stream", "receive the range in chunks")]),
    ),
    (
        "etcdutl",
        Global(&[Flag::new(
            "timeout",
            Kind::Duration,
            "10s",
            "how long to wait for the database's lock (0 means forever)",
        )]),
    ),
];

const COMPLETION: Command = Command {
    run: Some(run::completion::run),
    one_argument: Some(&["bash", "zsh", "fish", "powershell"]),
    no_flags_in_usage: true,
    long: run::completion::about("bash"),
    ..Command::new(
        "completion",
        "completion [bash|zsh|fish|powershell]",
        "Prints a shell completion script",
    )
};

const DOWNGRADE: Command = Command {
    children: &[
        Command {
            run: Some(run::downgrade::cancel),
            ..Command::new("cancel", "cancel", "Abandons the downgrade in progress")
        },
        Command {
            run: Some(run::downgrade::enable),
            ..Command::new(
                "enable",
                "enable <TARGET_VERSION>",
                "Prepares the cluster for members of the previous minor version",
            )
        },
        Command {
            run: Some(run::downgrade::validate),
            ..Command::new(
                "validate",
                "validate <TARGET_VERSION>",
                "Checks whether a downgrade could start",
            )
        },
    ],
    ..Command::new(
        "downgrade",
        "downgrade <TARGET_VERSION>",
        "Manages downgrades",
    )
};

/// The headings under which etcdctl 3.7 lists its commands.
const GROUPS: &[(&str, &str)] = &[
    (
        "Key-value commands",
        "compaction del get lease put txn watch",
    ),
    (
        "Cluster maintenance commands",
        "alarm defrag downgrade endpoint member move-leader snapshot",
    ),
    ("Concurrency commands", "elect lock"),
    ("Authentication commands", "auth role user"),
    (
        "Utility commands",
        "check completion help make-mirror options version",
    ),
];

/// A program of 3.5 as it is in `minor`. The changed tables live until the process ends.
pub fn for_minor(mut program: Program, minor: Minor) -> Program {
    for (since, changes) in [(Minor::V3_6, V3_6), (Minor::V3_7, V3_7)] {
        for (path, change) in changes.iter().filter(|_| minor >= since) {
            program.root = changed(program.root, path, change);
        }
    }
    if minor >= Minor::V3_7 && program.style == HelpStyle::Etcdctl {
        program.style = HelpStyle::Grouped(GROUPS);
    }
    program
}

fn changed(mut command: Command, path: &str, change: &Change) -> Command {
    let (name, below) = path.split_once(' ').unwrap_or((path, ""));
    if name != command.name {
        return command;
    }
    let (mut children, mut flags) = (command.children.to_vec(), command.flags.to_vec());
    match *change {
        _ if !below.is_empty() => {
            for child in &mut children {
                *child = changed(*child, below, change);
            }
        }
        Add(child) => children.push(*child),
        Remove(names) => {
            children.retain(|child| !names.contains(&child.name));
            flags.retain(|flag| !names.contains(&flag.name));
        }
        Flags(more) => flags.extend(more),
        Global(more) => command.persistent = [command.persistent, more].concat().leak(),
    }
    command.children = children.leak();
    command.flags = flags.leak();
    command
}
