//! Both programs: their tables of commands and flags, and the functions behind the commands.

use std::sync::LazyLock;

use etcd_version::Minor;

use super::*;
use crate::flags::{Command, Handlers, HelpStyle, Program};

/// `etcdctl` of the selected minor release.
pub(crate) static ETCDCTL: LazyLock<Program> = LazyLock::new(|| Program {
    root: Command::parse(include_str!("etcdctl.txt"), Minor::current()),
    style: match etcd_version::since_3_7() {
        true => HelpStyle::Grouped(GROUPS),
        false => HelpStyle::Etcdctl,
    },
});

/// `etcdutl` of the selected minor release.
pub(crate) static ETCDUTL: LazyLock<Program> = LazyLock::new(|| Program {
    root: Command::parse(include_str!("etcdutl.txt"), Minor::current()),
    style: HelpStyle::Cobra,
});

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

/// The commands of all releases, except those that `etcd/legacy` implements.
pub const HANDLERS: &Handlers = &[
    ("etcdctl alarm disarm", alarm::disarm),
    ("etcdctl alarm list", alarm::list),
    ("etcdctl auth disable", auth::disable),
    ("etcdctl auth enable", auth::enable),
    ("etcdctl auth status", auth::status),
    ("etcdctl compaction", compaction::run),
    ("etcdctl completion", completion::run),
    ("etcdctl defrag", defrag::run),
    ("etcdctl del", del::run),
    ("etcdctl downgrade cancel", downgrade::cancel),
    ("etcdctl downgrade enable", downgrade::enable),
    ("etcdctl downgrade validate", downgrade::validate),
    ("etcdctl endpoint hashkv", endpoint::hashkv),
    ("etcdctl endpoint health", endpoint::health),
    ("etcdctl endpoint status", endpoint::status),
    ("etcdctl get", get::run),
    ("etcdctl help", help),
    ("etcdctl lease grant", lease::grant),
    ("etcdctl lease keep-alive", lease::keep_alive),
    ("etcdctl lease list", lease::list),
    ("etcdctl lease revoke", lease::revoke),
    ("etcdctl lease timetolive", lease::time_to_live),
    ("etcdctl member add", member::add),
    ("etcdctl member list", member::list),
    ("etcdctl member promote", member::promote),
    ("etcdctl member remove", member::remove),
    ("etcdctl member update", member::update),
    ("etcdctl move-leader", move_leader::run),
    ("etcdctl options", options),
    ("etcdctl put", put::run),
    ("etcdctl role add", role::add),
    ("etcdctl role delete", role::delete),
    ("etcdctl role get", role::get),
    ("etcdctl role grant-permission", role::grant),
    ("etcdctl role list", role::list),
    ("etcdctl role revoke-permission", role::revoke),
    ("etcdctl snapshot restore", snapshot::restore_deprecated),
    ("etcdctl snapshot save", snapshot::save),
    ("etcdctl snapshot status", snapshot::status_deprecated),
    ("etcdctl txn", txn::run),
    ("etcdctl user add", user::add),
    ("etcdctl user delete", user::delete),
    ("etcdctl user get", user::get),
    ("etcdctl user grant-role", user::grant_role),
    ("etcdctl user list", user::list_all),
    ("etcdctl user passwd", user::passwd),
    ("etcdctl user revoke-role", user::revoke_role),
    ("etcdctl version", version::run),
    ("etcdctl watch", watch::run),
    ("etcdutl check", utl::check::run),
    ("etcdutl completion", completion::run),
    ("etcdutl defrag", defrag::offline),
    ("etcdutl hashkv", utl::hashkv::run),
    ("etcdutl help", help),
    ("etcdutl migrate", utl::migrate::run),
    ("etcdutl snapshot restore", snapshot::restore),
    ("etcdutl snapshot save", snapshot::save_refused),
    ("etcdutl snapshot status", snapshot::status),
    ("etcdutl version", version::run),
];
