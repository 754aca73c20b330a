//! The commands and their flags (`ctlv2/ctl.go`, `ctlv2/command`).

use super::{
    app::Command,
    command::{
        auth, backup, cluster_health, exec_watch, get, ls, member, mk, mkdir, rm, rmdir, role, set,
        update, user, watch,
    },
    flags::{Flag, Kind},
};

const fn flag(names: &'static str, kind: Kind, default: &'static str, help: &'static str) -> Flag {
    Flag {
        names,
        kind,
        default,
        value: "",
        help,
    }
}

const fn switch(names: &'static str, help: &'static str) -> Flag {
    flag(names, Kind::Bool, "", help)
}

const fn text(names: &'static str, help: &'static str) -> Flag {
    flag(names, Kind::Text, "", help)
}

const fn int(names: &'static str, help: &'static str) -> Flag {
    flag(names, Kind::Int, "0", help)
}

/// Flags before the command.
pub(crate) const GLOBAL: &[Flag] = &[
    switch("debug", "show each request as a cURL command"),
    switch(
        "no-sync",
        "use the given endpoints instead of syncing them from the cluster",
    ),
    Flag {
        value: "simple",
        ..flag(
            "output, o",
            Kind::Text,
            "\"simple\"",
            "output format (simple, `extended` or `json`)",
        )
    },
    text(
        "discovery-srv, D",
        "domain whose SRV records list the endpoints",
    ),
    switch(
        "insecure-discovery",
        "also accept SRV records for plain HTTP",
    ),
    text("peers, C", "deprecated alias for --endpoints"),
    text("endpoint", "deprecated alias for --endpoints"),
    text(
        "endpoints",
        "comma-separated URLs of members (default: \"http://127.0.0.1:2379,http://127.0.0.1:4001\")",
    ),
    text("cert-file", "client certificate file"),
    text("key-file", "client key file"),
    text("ca-file", "CA file for verifying server certificates"),
    text(
        "username, u",
        "name[:password]; prompts for the password if omitted",
    ),
    flag(
        "timeout",
        Kind::Duration,
        "2000000000",
        "timeout for each request",
    ),
    flag(
        "total-timeout",
        Kind::Duration,
        "5000000000",
        "timeout for the whole command, except watches",
    ),
    switch("version, v", "print the version"),
];

const TTL: Flag = int("ttl", "TTL in seconds; 0 never expires");
const SORT: Flag = switch("sort", "sort by name");
const QUORUM: Flag = switch("quorum, q", "perform a quorum read");
const AFTER: Flag = int("after-index", "start after this index");
const ROLES: Flag = flag("roles", Kind::Array, "", "role name; can be repeated");

const PERMISSIONS: &[Flag] = &[
    text("path", "a path, or a prefix followed by *"),
    switch("read", "read access only"),
    switch("write", "write access only"),
    switch("readwrite, rw", "both"),
];

/// All commands.
pub(crate) const COMMANDS: &[Command] = &[
    Command {
        usage: "[deprecated] back up the data directory of a stopped member.",
        description: "Copies the data directory of a stopped member.\n\nSame as `etcdutl backup`. To back up a running member, use\n`etcdctl snapshot save`.\n\n",
        flags: &[
            text("data-dir", "data directory to back up"),
            text("wal-dir", "WAL directory to back up, if separate"),
            text("backup-dir", "backup directory to create"),
            text("backup-wal-dir", "WAL directory of the backup, if separate"),
            switch("with-v3", "include the v3 data"),
        ],
        action: Some(backup::run),
        ..Command::new("backup", "", "--data-dir=... --backup-dir={output}")
    },
    Command {
        flags: &[switch("forever, f", "repeat the check every 10 seconds")],
        action: Some(cluster_health::run),
        ..Command::new("cluster-health", " ", "check the health of every member")
    },
    Command {
        flags: &[
            switch(
                "in-order",
                "create a sequentially named key in the directory <key>",
            ),
            TTL,
        ],
        action: Some(mk::run),
        ..Command::new("mk", "<key> <value>", "create a new key")
    },
    Command {
        flags: &[TTL],
        action: Some(mkdir::make),
        ..Command::new("mkdir", "<key>", "create a new directory")
    },
    Command {
        flags: &[
            switch("dir", "remove it if it is a key or an empty directory"),
            switch("recursive, r", "remove a directory and its contents"),
            text("with-value", "require this current value"),
            int("with-index", "require this current index"),
        ],
        action: Some(rm::run),
        ..Command::new("rm", "<key>", "remove a key or a directory")
    },
    Command {
        action: Some(rmdir::run),
        ..Command::new("rmdir", "<key>", "remove an empty directory or a key")
    },
    Command {
        flags: &[SORT, QUORUM],
        action: Some(get::run),
        ..Command::new("get", "<key>", "show the value of a key")
    },
    Command {
        flags: &[
            SORT,
            switch("recursive, r", "list subdirectories recursively"),
            switch("p", "append a slash to directory names"),
            QUORUM,
        ],
        action: Some(ls::run),
        ..Command::new("ls", "[key]", "list a directory")
    },
    Command {
        description: "Sets the value of a key, creating the key if necessary.\n\n   A value that begins with '-' looks like a flag; put '--' before the key:\n\n   $ set -- <key> <value>",
        flags: &[
            TTL,
            text("swap-with-value", "require this current value"),
            int("swap-with-index", "require this current index"),
        ],
        action: Some(set::run),
        ..Command::new("set", "<key> <value>", "set the value of a key")
    },
    Command {
        flags: &[TTL],
        action: Some(mkdir::set),
        ..Command::new("setdir", "<key>", "create a directory, or update its TTL")
    },
    Command {
        flags: &[TTL],
        action: Some(update::run),
        ..Command::new("update", "<key> <value>", "update an existing key")
    },
    Command {
        flags: &[TTL],
        action: Some(mkdir::update),
        ..Command::new("updatedir", "<key> <value>", "update a directory's TTL")
    },
    Command {
        flags: &[
            switch("forever, f", "keep watching until CTRL+C"),
            AFTER,
            switch("recursive, r", "also watch all child keys"),
        ],
        action: Some(watch::run),
        ..Command::new("watch", "<key>", "watch a key for changes")
    },
    Command {
        flags: &[AFTER, switch("recursive, r", "also watch all child keys")],
        action: Some(exec_watch::run),
        ..Command::new(
            "exec-watch",
            "<key> <command> [args...]",
            "run a command whenever a key changes",
        )
    },
    Command {
        children: &[
            Command {
                action: Some(member::list),
                ..Command::new("list", " ", "list the members")
            },
            Command {
                action: Some(member::add),
                ..Command::new("add", "<name> <peerURL>", "add a member")
            },
            Command {
                action: Some(member::remove),
                ..Command::new("remove", "<memberID>", "remove a member")
            },
            Command {
                action: Some(member::update),
                ..Command::new(
                    "update",
                    "<memberID> <peerURLs>",
                    "change a member's peer URLs",
                )
            },
        ],
        ..Command::new("member", "", "manage cluster membership")
    },
    Command {
        children: &[
            Command {
                action: Some(user::add),
                ..Command::new("add", "<user>", "create a user")
            },
            Command {
                action: Some(user::get),
                ..Command::new("get", "<user>", "show a user and its roles")
            },
            Command {
                action: Some(user::list),
                ..Command::new("list", "<user>", "list the users")
            },
            Command {
                action: Some(user::remove),
                ..Command::new("remove", "<user>", "remove a user")
            },
            Command {
                flags: &[ROLES],
                action: Some(user::grant),
                ..Command::new("grant", "<user>", "grant roles to a user")
            },
            Command {
                flags: &[ROLES],
                action: Some(user::revoke),
                ..Command::new("revoke", "<user>", "revoke roles from a user")
            },
            Command {
                action: Some(user::passwd),
                ..Command::new("passwd", "<user>", "change the password of a user")
            },
        ],
        ..Command::new("user", "", "manage v2 users")
    },
    Command {
        children: &[
            Command {
                action: Some(role::add),
                ..Command::new("add", "<role> ", "create a role")
            },
            Command {
                action: Some(role::get),
                ..Command::new("get", "<role>", "show a role's permissions")
            },
            Command {
                action: Some(role::list),
                ..Command::new("list", " ", "list the roles")
            },
            Command {
                action: Some(role::remove),
                ..Command::new("remove", "<role>", "remove a role")
            },
            Command {
                flags: PERMISSIONS,
                action: Some(role::grant),
                ..Command::new("grant", "<role>", "grant a role access to a path")
            },
            Command {
                flags: PERMISSIONS,
                action: Some(role::revoke),
                ..Command::new("revoke", "<role>", "revoke a role's access to a path")
            },
        ],
        ..Command::new("role", "", "manage v2 roles")
    },
    Command {
        children: &[
            Command {
                action: Some(auth::enable),
                ..Command::new("enable", " ", "enable authentication")
            },
            Command {
                action: Some(auth::disable),
                ..Command::new("disable", " ", "disable authentication")
            },
        ],
        ..Command::new("auth", "", "manage v2 authentication")
    },
];
