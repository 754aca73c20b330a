//! Builds a node's `/etc` from generated files and an allowlist of the host's. Only world-readable
//! files are copied.

use std::collections::BTreeSet;
use std::fs;
use std::net::Ipv4Addr;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

use crate::spec::{Account, File, NodeSpec};

/// The configuration that the host's programs need in order to work on a node.
const ALLOWED: [&str; 20] = [
    "ca-certificates.conf",
    "crypto-policies",
    "ethertypes",
    "groff",
    "ld.so.cache",
    "ld.so.conf",
    "ld.so.conf.d",
    "locale.alias",
    "magic",
    "man_db.conf",
    "manpath.config",
    "pki/tls/cert.pem",
    "pki/tls/certs",
    "pki/tls/openssl.cnf",
    "pki/tls/openssl.d",
    "protocols",
    "rpc",
    "services",
    "ssl/openssl.cnf",
    "terminfo",
];

/// Large directories that are mounted instead of copied: alternatives and CA certificates.
pub(super) const SHARED: [&str; 3] = ["alternatives", "pki/ca-trust/extracted", "ssl/certs"];

/// Copies the allowed files. Unreadable ones are skipped, since a node can boot without them.
pub(super) fn copy_from_host(etc: &OwnedFd) {
    let host = PathBuf::from(format!("/proc/self/fd/{}", etc.as_raw_fd()));
    let own = Path::new("/etc");
    let _ = fs::create_dir_all(own);
    let links = SHARED
        .into_iter()
        .filter(|name| host.join(name).is_symlink());
    for name in ALLOWED.into_iter().chain(links) {
        let target = own.join(name);
        if let Some(parent) = target.parent() {
            let _ = fs::create_dir_all(parent);
        }
        copy(&host.join(name), &target, 0);
    }
}

fn copy(from: &Path, to: &Path, depth: u32) {
    let Ok(found) = fs::symlink_metadata(from) else {
        return;
    };
    if found.is_symlink() {
        if let Ok(target) = fs::read_link(from) {
            let _ = symlink(target, to);
        }
    } else if found.is_dir() && depth < 6 {
        let _ = fs::create_dir(to);
        for entry in fs::read_dir(from).into_iter().flatten().flatten() {
            copy(&entry.path(), &to.join(entry.file_name()), depth + 1);
        }
    } else if found.is_file() && found.mode() & 0o004 != 0 && fs::copy(from, to).is_ok() {
        let mode = found.mode() & 0o755;
        let _ = fs::set_permissions(to, fs::Permissions::from_mode(mode));
    }
}

/// The system users that a node needs, with their IDs and home directories.
const SYSTEM_USERS: [(&str, u32, &str); 8] = [
    ("root", 0, "/root"),
    ("daemon", 1, "/usr/sbin"),
    ("bin", 2, "/bin"),
    ("sys", 3, "/dev"),
    ("man", 6, "/var/cache/man"),
    ("www-data", 33, "/var/www"),
    ("backup", 34, "/var/backups"),
    ("nobody", 65534, "/nonexistent"),
];

/// The system groups that aren't any user's own.
const SYSTEM_GROUPS: [(&str, u32); 6] = [
    ("adm", 4),
    ("tty", 5),
    ("mail", 8),
    ("sudo", 27),
    ("staff", 50),
    ("users", 100),
];

/// The files with the system's accounts and `users`, each of whom has a group of the same ID.
/// Nobody has a password, but tools such as useradd need the shadow files.
pub(super) fn accounts(users: &[Account]) -> [File; 4] {
    let [mut passwd, mut shadow, mut group, mut gshadow] = <[String; 4]>::default();
    let system = SYSTEM_USERS.map(|(name, uid, home)| (name, uid, Path::new(home)));
    let added = users.iter().map(|one| (&*one.name, one.uid, &*one.home));
    let mut groups = BTreeSet::from(SYSTEM_GROUPS.map(|(name, gid)| (gid, name)));
    for (name, uid, home) in system.into_iter().chain(added) {
        let shell = match name {
            "root" => "/bin/bash",
            _ => "/usr/sbin/nologin",
        };
        passwd += &format!("{name}:x:{uid}:{uid}:{name}:{}:{shell}\n", home.display());
        shadow += &format!("{name}:*:19700:0:99999:7:::\n");
        groups.insert((uid, if name == "nobody" { "nogroup" } else { name }));
    }
    for (gid, name) in groups {
        group += &format!("{name}:x:{gid}:\n");
        gshadow += &format!("{name}:*::\n");
    }
    [
        File::new("/etc/passwd", passwd),
        File::new("/etc/group", group),
        File::new("/etc/shadow", shadow).mode(0o600),
        File::new("/etc/gshadow", gshadow).mode(0o600),
    ]
}

/// `/etc/hosts`: all nodes, plus the specification's extra entries.
pub(super) fn hosts(node: &NodeSpec, nodes: &[NodeSpec]) -> String {
    let mut text =
        String::from("127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n");
    let mut line = |address: Ipv4Addr, names: &[String]| {
        text.push_str(&format!("{address}\t{}\n", names.join(" ")));
    };
    for other in nodes {
        line(other.address, std::slice::from_ref(&other.name));
    }
    for (address, names) in &node.hosts {
        line(*address, names);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secret_files_are_not_copied() {
        for name in [
            "shadow",
            "gshadow",
            "sudoers",
            "ssh",
            "ssl/private",
            "environment",
        ] {
            assert!(
                ALLOWED
                    .iter()
                    .all(|allowed| *allowed != name && !name.starts_with(&format!("{allowed}/")))
            );
        }
    }

    #[test]
    fn hosts_names_every_node() {
        let one = NodeSpec::new("controlplane", Ipv4Addr::new(192, 168, 10, 150));
        let two = NodeSpec::new("node01", Ipv4Addr::new(192, 168, 10, 151));
        let text = hosts(&one, &[one.clone(), two]);
        assert!(text.contains("192.168.10.151\tnode01\n"), "{text}");
    }
}
