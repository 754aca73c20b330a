//! `etcdctl`'s commands and flags.

use super::{WRITE_OUT, completion, restore_flags, users};
use crate::command as run;
use crate::flags::{Command, Flag, HelpStyle, Kind, Program};

/// The program in 3.5.
pub const ETCDCTL: Program = Program {
    style: HelpStyle::Etcdctl,
    root: Command {
        persistent: GLOBAL,
        children: COMMANDS,
        ..Command::new(
            "etcdctl",
            "etcdctl",
            "command-line client for etcd (API v3)",
        )
    },
};

pub(super) const fn switch(name: &'static str, help: &'static str) -> Flag {
    Flag::new(name, Kind::Bool, "false", help)
}

pub(super) const fn text(name: &'static str, help: &'static str) -> Flag {
    Flag::new(name, Kind::Text, "", help)
}

const GLOBAL: &[Flag] = &[
    Flag::new(
        "endpoints",
        Kind::List,
        "127.0.0.1:2379",
        "comma-separated endpoints to connect to",
    ),
    switch("debug", "print the effective flags"),
    WRITE_OUT,
    switch("hex", "print keys, values and IDs in hexadecimal"),
    Flag::new(
        "dial-timeout",
        Kind::Duration,
        "2s",
        "timeout for connecting and authenticating",
    ),
    Flag::new(
        "command-timeout",
        Kind::Duration,
        "5s",
        "timeout for short-running commands",
    ),
    Flag::new(
        "keepalive-time",
        Kind::Duration,
        "2s",
        "interval between keepalive probes",
    ),
    Flag::new(
        "keepalive-timeout",
        Kind::Duration,
        "6s",
        "timeout for a keepalive probe",
    ),
    Flag::new(
        "insecure-transport",
        Kind::Bool,
        "true",
        "connect without TLS unless a certificate or an https:// endpoint is given",
    ),
    Flag::new(
        "insecure-discovery",
        Kind::Bool,
        "true",
        "accept non-TLS endpoints from DNS discovery",
    ),
    switch(
        "insecure-skip-tls-verify",
        "skip verification of the server certificate (for testing only)",
    ),
    text("cert", "client certificate file"),
    text("key", "private key file for the client certificate"),
    text("cacert", "CA file for verifying server certificates"),
    text("user", "user name, or name:password"),
    text("password", "password for --user"),
    text(
        "discovery-srv",
        "domain whose SRV records list the endpoints",
    )
    .short('d'),
    text("discovery-srv-name", "service name for SRV discovery"),
];

/// In the order of "did you mean" suggestions.
const COMMANDS: &[Command] = &[
    Command {
        run: Some(run::get::run),
        flags: GET,
        ..Command::new(
            "get",
            "get [options] <key> [range_end]",
            "Reads a key or a range of keys",
        )
    },
    Command {
        run: Some(run::put::run),
        flags: &[
            Flag::new(
                "lease",
                Kind::Text,
                "0",
                "hexadecimal ID of the lease to attach the key to",
            ),
            switch("prev-kv", "print the previous key-value pair"),
            switch("ignore-value", "keep the key's current value"),
            switch("ignore-lease", "keep the key's current lease"),
        ],
        long: "A value that begins with '-' needs '--' before it:\n\n$ put <key> -- <value>\n$ put -- <key> <value>\n\nWithout a value on the command line (and without --ignore-value) the value is read from standard input:\n\n$ cat file | put <key>",
        ..Command::new(
            "put",
            "put [options] <key> <value> (<value> can also be given from stdin)",
            "Writes a key",
        )
    },
    Command {
        run: Some(run::del::run),
        flags: DEL,
        ..Command::new(
            "del",
            "del [options] <key> [range_end]",
            "Deletes a key or a range of keys [key, range_end)",
        )
    },
    Command {
        run: Some(run::txn::run),
        flags: &[switch("interactive", "prompt for each part of the transaction").short('i')],
        ..Command::new(
            "txn",
            "txn [options]",
            "Runs several requests in one transaction",
        )
    },
    Command {
        run: Some(run::compaction::run),
        flags: &[switch(
            "physical",
            "wait until the old revisions are removed from the database",
        )],
        ..Command::new(
            "compaction",
            "compaction [options] <revision>",
            "Discards the history before a revision",
        )
    },
    Command {
        children: &[
            Command {
                run: Some(run::alarm::disarm),
                ..Command::new("disarm", "disarm", "Clears all alarms")
            },
            Command {
                run: Some(run::alarm::list),
                ..Command::new("list", "list", "Lists the active alarms")
            },
        ],
        ..Command::new("alarm", "alarm <subcommand>", "Manages alarms")
    },
    Command {
        run: Some(run::defrag::run),
        persistent: &[switch(
            "cluster",
            "use the endpoints of all cluster members",
        )],
        flags: &[text(
            "data-dir",
            "defragment this data directory offline (etcd must be stopped)",
        )],
        ..Command::new("defrag", "defrag", "Reclaims a member's unused disk space")
    },
    Command {
        persistent: &[switch(
            "cluster",
            "use the endpoints of all cluster members",
        )],
        children: &[
            Command {
                run: Some(run::endpoint::hashkv),
                persistent: &[Flag::new(
                    "rev",
                    Kind::Int,
                    "0",
                    "hash up to this revision (default: all)",
                )],
                ..Command::new(
                    "hashkv",
                    "hashkv",
                    "Shows the hash of each endpoint's history",
                )
            },
            Command {
                run: Some(run::endpoint::health),
                ..Command::new("health", "health", "Checks the health of each endpoint")
            },
            Command {
                run: Some(run::endpoint::status),
                long: "The simple format prints the columns of the table format, separated by commas.",
                ..Command::new("status", "status", "Shows the status of each endpoint")
            },
        ],
        ..Command::new(
            "endpoint",
            "endpoint <subcommand>",
            "Inspects individual endpoints",
        )
    },
    Command {
        run: Some(run::move_leader::run),
        ..Command::new(
            "move-leader",
            "move-leader <transferee-member-id>",
            "Transfers leadership to another member",
        )
    },
    Command {
        run: Some(run::watch::run),
        flags: &[
            switch("interactive", "read watch commands from standard input").short('i'),
            switch("prefix", "match all keys with the given prefix"),
            Flag::new("rev", Kind::Int, "0", "start at this revision"),
            switch("prev-kv", "also print the previous key-value pairs"),
            switch("progress-notify", "request periodic progress notifications"),
        ],
        ..Command::new(
            "watch",
            "watch [options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...]",
            "Watches keys for changes",
        )
    },
    Command {
        run: Some(run::version::run),
        ..Command::new("version", "version", "Shows the version of etcdctl")
    },
    Command {
        children: &[
            Command {
                run: Some(run::lease::grant),
                ..Command::new(
                    "grant",
                    "grant <ttl>",
                    "Creates a lease with a TTL in seconds",
                )
            },
            Command {
                run: Some(run::lease::keep_alive),
                flags: &[switch("once", "renew once and exit")],
                ..Command::new(
                    "keep-alive",
                    "keep-alive [options] <leaseID>",
                    "Keeps renewing a lease",
                )
            },
            Command {
                run: Some(run::lease::list),
                ..Command::new("list", "list", "Lists the active leases")
            },
            Command {
                run: Some(run::lease::revoke),
                ..Command::new(
                    "revoke",
                    "revoke <leaseID>",
                    "Revokes a lease and deletes its keys",
                )
            },
            Command {
                run: Some(run::lease::time_to_live),
                flags: &[switch("keys", "also list the attached keys")],
                ..Command::new(
                    "timetolive",
                    "timetolive <leaseID> [options]",
                    "Shows a lease's remaining TTL",
                )
            },
        ],
        ..Command::new("lease", "lease <subcommand>", "Manages leases")
    },
    MEMBER,
    SNAPSHOT,
    MAKE_MIRROR,
    Command {
        run: Some(run::lock::run),
        flags: &[Flag::new(
            "ttl",
            Kind::Int,
            "10",
            "seconds until the lock expires if this process dies",
        )],
        ..Command::new(
            "lock",
            "lock <lockname> [exec-command arg1 arg2 ...]",
            "Waits for a lock and holds it",
        )
    },
    Command {
        run: Some(run::elect::run),
        flags: &[switch("listen", "only observe the election").short('l')],
        ..Command::new(
            "elect",
            "elect <election-name> [proposal]",
            "Campaigns in an election, or observes it",
        )
    },
    users::AUTH,
    users::USER,
    users::ROLE,
    CHECK,
    Command {
        run: Some(run::help),
        ..Command::new("help", "help [command]", "Shows help for a command")
    },
    completion!("etcdctl"),
];

pub(super) const CONSISTENCY: Flag = Flag::new(
    "consistency",
    Kind::Text,
    "l",
    "l for linearizable, s for serializable (may be stale)",
);

/// Flags of `get`.
pub const GET: &[Flag] = &[
    CONSISTENCY,
    text("order", "sort order: ASCEND (default) or DESCEND"),
    text(
        "sort-by",
        "field to sort by: CREATE, KEY, MODIFY, VALUE or VERSION",
    ),
    Flag::new("limit", Kind::Int, "0", "maximum number of results"),
    switch("prefix", "match all keys with the given prefix"),
    switch(
        "from-key",
        "match all keys from the given key onwards, in byte order",
    ),
    Flag::new("rev", Kind::Int, "0", "read at this revision"),
    switch("keys-only", "print only the keys"),
    switch("count-only", "print only the number of keys"),
    switch(
        "print-value-only",
        "print only the values (\"simple\" format)",
    ),
];

/// Flags of `del`.
pub const DEL: &[Flag] = &[
    switch("prefix", "match all keys with the given prefix"),
    switch("prev-kv", "print the deleted key-value pairs"),
    switch(
        "from-key",
        "match all keys from the given key onwards, in byte order",
    ),
    switch("range", "delete a range without a warning"),
];

const MEMBER: Command = Command {
    children: &[
        Command {
            run: Some(run::member::add),
            flags: &[
                text("peer-urls", "peer URLs of the new member, comma-separated"),
                switch("learner", "add the member as a non-voting learner"),
            ],
            ..Command::new(
                "add",
                "add <memberName> [options]",
                "Adds a member to the cluster",
            )
        },
        Command {
            run: Some(run::member::list),
            long: "The simple format prints these comma-separated fields for each member:\nID, status, name, peer addresses, client addresses, is learner.",
            ..Command::new("list", "list", "Lists the cluster's members")
        },
        Command {
            run: Some(run::member::promote),
            ..Command::new(
                "promote",
                "promote <memberID>",
                "Promotes a learner to a voting member",
            )
        },
        Command {
            run: Some(run::member::remove),
            ..Command::new(
                "remove",
                "remove <memberID>",
                "Removes a member from the cluster",
            )
        },
        Command {
            run: Some(run::member::update),
            flags: &[text(
                "peer-urls",
                "the member's new peer URLs, comma-separated",
            )],
            ..Command::new(
                "update",
                "update <memberID> [options]",
                "Changes a member's peer URLs",
            )
        },
    ],
    ..Command::new(
        "member",
        "member <subcommand>",
        "Manages cluster membership",
    )
};

const CHECK: Command = Command {
    children: &[
        Command {
            run: Some(run::check::datascale::run),
            flags: &[
                LOAD,
                Flag::new(
                    "prefix",
                    Kind::Text,
                    "/etcdctl-check-datascale/",
                    "prefix for the test keys",
                ),
                AUTO_COMPACT,
                AUTO_DEFRAG,
            ],
            long: "Compares the first endpoint's memory usage before and after writing test keys.",
            ..Command::new(
                "datascale",
                "datascale [options]",
                "Measures a member's memory usage for a given amount of data",
            )
        },
        Command {
            run: Some(run::check::perf),
            flags: &[
                LOAD,
                Flag::new(
                    "prefix",
                    Kind::Text,
                    "/etcdctl-check-perf/",
                    "prefix for the test keys",
                ),
                AUTO_COMPACT,
                AUTO_DEFRAG,
            ],
            ..Command::new(
                "perf",
                "perf [options]",
                "Measures write performance for one minute",
            )
        },
    ],
    ..Command::new(
        "check",
        "check <subcommand>",
        "Runs load tests against a cluster",
    )
};

const LOAD: Flag = Flag::new(
    "load",
    Kind::Text,
    "s",
    "workload size: s(small), m(medium), l(large) or xl(xLarge)",
);

const AUTO_COMPACT: Flag = switch("auto-compact", "compact afterwards");

const AUTO_DEFRAG: Flag = switch("auto-defrag", "defragment afterwards");

const MAKE_MIRROR: Command = Command {
    run: Some(run::make_mirror::run),
    flags: &[
        text("prefix", "only mirror keys with this prefix"),
        text(
            "dest-prefix",
            "replace the prefix with this one in the destination",
        ),
        switch("no-dest-prefix", "strip the prefix in the destination"),
        text("dest-cert", "client certificate file for the destination"),
        text("dest-key", "private key file for --dest-cert"),
        text(
            "dest-cacert",
            "CA file for verifying the destination's servers",
        ),
        Flag::new(
            "dest-insecure-transport",
            Kind::Bool,
            "true",
            "connect to the destination without TLS unless a certificate or https:// is given",
        ),
        text(
            "dest-user",
            "user name for the destination, or name:password",
        ),
        text("dest-password", "password for --dest-user"),
    ],
    ..Command::new(
        "make-mirror",
        "make-mirror [options] <destination>",
        "Continuously mirrors keys to another cluster",
    )
};

const SNAPSHOT: Command = Command {
    children: &[
        Command {
            run: Some(run::snapshot::restore_deprecated),
            flags: restore_flags!(text("data-dir", "data directory to create"), "0"),
            long: "Moved to `etcdutl snapshot restore`.",
            ..Command::new(
                "restore",
                "restore <filename> [options]",
                "Restores a snapshot into a new data directory",
            )
        },
        Command {
            run: Some(run::snapshot::save),
            ..Command::new(
                "save",
                "save <filename>",
                "Saves a snapshot of a member to a file",
            )
        },
        Command {
            run: Some(run::snapshot::status_deprecated),
            long: "The simple format prints these comma-separated fields: hash, revision, total keys, total size.\n\nMoved to `etcdutl snapshot status`.",
            ..Command::new(
                "status",
                "status <filename>",
                "[deprecated] Shows the status of a snapshot file",
            )
        },
    ],
    ..Command::new("snapshot", "snapshot <subcommand>", "Manages snapshots")
};
