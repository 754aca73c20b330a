//! `etcdctl`'s commands about users and roles.

use crate::command as run;
use crate::flags::{Command, Flag, Kind};

const fn switch(name: &'static str, default: &'static str, help: &'static str) -> Flag {
    Flag::new(name, Kind::Bool, default, help)
}

/// `auth`.
pub const AUTH: Command = Command {
    children: &[
        Command {
            run: Some(run::auth::disable),
            ..Command::new("disable", "disable", "Disables authentication")
        },
        Command {
            run: Some(run::auth::enable),
            ..Command::new("enable", "enable", "Enables authentication")
        },
        Command {
            run: Some(run::auth::status),
            ..Command::new(
                "status",
                "status",
                "Shows whether authentication is enabled",
            )
        },
    ],
    ..Command::new("auth", "auth <enable or disable>", "Manages authentication")
};

/// `user`.
pub const USER: Command = Command {
    children: &[
        Command {
            run: Some(run::user::add),
            flags: &[
                switch(
                    "interactive",
                    "true",
                    "prompt for the password; if false, read it from standard input",
                ),
                Flag::new(
                    "new-user-password",
                    Kind::Text,
                    "",
                    "the password (visible to other users of this machine)",
                ),
                switch(
                    "no-password",
                    "false",
                    "create a user that can only authenticate with a certificate",
                ),
            ],
            ..Command::new(
                "add",
                "add <user name or user:password> [options]",
                "Creates a user",
            )
        },
        Command {
            run: Some(run::user::delete),
            ..Command::new("delete", "delete <user name>", "Deletes a user")
        },
        Command {
            run: Some(run::user::get),
            flags: &[switch(
                "detail",
                "false",
                "also show the permissions of each role",
            )],
            ..Command::new("get", "get <user name> [options]", "Shows a user's roles")
        },
        Command {
            run: Some(run::user::grant_role),
            ..Command::new(
                "grant-role",
                "grant-role <user name> <role name>",
                "Grants a role to a user",
            )
        },
        Command {
            run: Some(run::user::list_all),
            ..Command::new("list", "list", "Lists all users")
        },
        Command {
            run: Some(run::user::passwd),
            flags: &[switch(
                "interactive",
                "true",
                "prompt for the password; if false, read it from standard input",
            )],
            ..Command::new(
                "passwd",
                "passwd <user name> [options]",
                "Changes a user's password",
            )
        },
        Command {
            run: Some(run::user::revoke_role),
            ..Command::new(
                "revoke-role",
                "revoke-role <user name> <role name>",
                "Revokes a role from a user",
            )
        },
    ],
    ..Command::new("user", "user <subcommand>", "Manages users")
};

const RANGE: &[Flag] = &[
    switch("prefix", "false", "match all keys with the given prefix"),
    switch(
        "from-key",
        "false",
        "match all keys from the given key onwards, in byte order",
    ),
];

/// `role`.
pub const ROLE: Command = Command {
    children: &[
        Command {
            run: Some(run::role::add),
            ..Command::new("add", "add <role name>", "Creates a role")
        },
        Command {
            run: Some(run::role::delete),
            ..Command::new("delete", "delete <role name>", "Deletes a role")
        },
        Command {
            run: Some(run::role::get),
            ..Command::new("get", "get <role name>", "Shows a role's permissions")
        },
        Command {
            run: Some(run::role::grant),
            flags: RANGE,
            ..Command::new(
                "grant-permission",
                "grant-permission [options] <role name> <permission type> <key> [endkey]",
                "Grants a role access to keys",
            )
        },
        Command {
            run: Some(run::role::list),
            ..Command::new("list", "list", "Lists all roles")
        },
        Command {
            run: Some(run::role::revoke),
            flags: RANGE,
            ..Command::new(
                "revoke-permission",
                "revoke-permission <role name> <key> [endkey]",
                "Revokes a role's access to keys",
            )
        },
    ],
    ..Command::new("role", "role <subcommand>", "Manages roles")
};
