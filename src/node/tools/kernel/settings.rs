//! The files below `/proc/sys`. Those of the node's namespaces are the kernel's own. The host-wide
//! ones that administrators of Kubernetes change are files of the node, which have no effect.

use std::collections::BTreeSet;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::{fs, ops::RangeInclusive};

use sandbox::guest::{self, Access};

use super::{modules, overwrite, state};

const INT: i64 = i32::MAX as i64;

/// The host-wide settings, with the values at boot and those that the kernel accepts.
const HOST_WIDE: [(&str, i64, RangeInclusive<i64>); 12] = [
    ("fs/file-max", i64::MAX, 0..=i64::MAX),
    ("fs/inotify/max_user_instances", 128, 0..=INT),
    ("fs/inotify/max_user_watches", 65536, 0..=INT),
    ("kernel/keys/root_maxbytes", 25_000_000, 1..=INT),
    ("kernel/keys/root_maxkeys", 1_000_000, 1..=INT),
    ("kernel/panic", 0, -INT..=INT),
    ("kernel/panic_on_oops", 0, -INT..=INT),
    ("net/netfilter/nf_conntrack_max", 262_144, 0..=INT),
    ("vm/max_map_count", 65530, 0..=INT),
    ("vm/overcommit_memory", 0, 0..=2),
    ("vm/panic_on_oom", 0, 0..=2),
    ("vm/swappiness", 60, 0..=200),
];

/// The directory of the module `br_netfilter`, and its settings.
const BRIDGE: &str = "net/bridge";
const BRIDGE_SETTINGS: [(&str, i64); 6] = [
    ("bridge-nf-call-arptables", 1),
    ("bridge-nf-call-ip6tables", 1),
    ("bridge-nf-call-iptables", 1),
    ("bridge-nf-filter-pppoe-tagged", 0),
    ("bridge-nf-filter-vlan-tagged", 0),
    ("bridge-nf-pass-vlan-input-dev", 0),
];

/// The log of writes to the kernel's own settings: a path, a tab and a value on each line.
const WRITTEN: &str = "written";

fn own_file(path: &str) -> PathBuf {
    state("sys").join(path)
}

fn kernel_file(path: &str) -> PathBuf {
    Path::new("/proc/sys").join(path)
}

/// The values that a setting of the node accepts; `None` if it is the kernel's.
fn accepted(path: &str) -> Option<RangeInclusive<i64>> {
    let known = HOST_WIDE.iter().find(|(name, ..)| *name == path);
    let of_bridge = Path::new(path).starts_with(BRIDGE).then_some(-INT..=INT);
    known.map(|(.., range)| range.clone()).or(of_bridge)
}

/// The file that holds the setting at `path`, which is relative to `/proc/sys`.
pub(super) fn file(path: &str) -> PathBuf {
    match accepted(path) {
        // A container doesn't have the node's files.
        Some(_) if state("sys").exists() => own_file(path),
        _ => kernel_file(path),
    }
}

/// The value of a setting after a boot in which the files give it `configured`. `None` if it won't
/// exist, or has the default of the host's kernel.
pub(super) fn at_boot(path: &str, configured: Option<String>, has_bridge: bool) -> Option<String> {
    let default = match Path::new(path).strip_prefix(BRIDGE) {
        Ok(_) if !has_bridge => return None,
        Ok(name) => BRIDGE_SETTINGS
            .iter()
            .find(|one| Path::new(one.0) == name)
            .map(|one| one.1),
        Err(_) => HOST_WIDE.iter().find(|one| one.0 == path).map(|one| one.1),
    };
    configured.or(default.map(|value| value.to_string()))
}

pub(super) fn reset() -> io::Result<()> {
    fs::create_dir_all(own_file(BRIDGE))?;
    HOST_WIDE.iter().try_for_each(|(path, value, _)| {
        let file = own_file(path);
        file.parent().map_or(Ok(()), fs::create_dir_all)?;
        fs::write(file, format!("{value}\n"))
    })
}

pub(super) fn cover_proc() -> sandbox::Result<()> {
    for (path, ..) in &HOST_WIDE {
        guest::cover_in_proc(&own_file(path), &format!("sys/{path}"), Access::ReadWrite)?;
    }
    cover_bridge(match modules::is_loaded(modules::BR_NETFILTER) {
        true => Access::ReadWrite,
        false => Access::ReadOnly,
    })
}

/// Without the module, the directory is read-only, so that `echo 1 >FILE` can't create a setting.
fn cover_bridge(access: Access) -> sandbox::Result<()> {
    guest::cover_in_proc(&own_file(BRIDGE), &format!("sys/{BRIDGE}"), access)
}

pub(super) fn add_bridge_settings() -> io::Result<()> {
    for (name, value) in BRIDGE_SETTINGS {
        fs::write(own_file(BRIDGE).join(name), format!("{value}\n"))?;
    }
    cover_bridge(Access::ReadWrite).map_err(io::Error::other)
}

pub(super) fn remove_bridge_settings() -> io::Result<()> {
    for (name, _) in BRIDGE_SETTINGS {
        let _ = fs::remove_file(own_file(BRIDGE).join(name));
    }
    cover_bridge(Access::ReadOnly).map_err(io::Error::other)
}

/// Changes a setting, and fails as the kernel would.
pub(super) fn write(path: &str, value: &str) -> io::Result<()> {
    let mut file = fs::OpenOptions::new().write(true).open(file(path))?;
    let Some(range) = accepted(path) else {
        file.write_all(format!("{value}\n").as_bytes())?;
        let mut log = fs::OpenOptions::new();
        if let Ok(mut log) = log.append(true).create(true).open(state(WRITTEN)) {
            let _ = log.write_all(format!("{path}\t{value}\n").as_bytes());
        }
        return Ok(());
    };
    let number = parse_number(value).filter(|number| range.contains(number));
    let number = number.ok_or(io::Error::from_raw_os_error(libc::EINVAL))?;
    overwrite(&own_file(path), &format!("{number}\n"))
}

/// The kernel reads the first word, in C's notation.
fn parse_number(value: &str) -> Option<i64> {
    let word = value.split_whitespace().next()?;
    match word.strip_prefix("0x") {
        Some(digits) => i64::from_str_radix(digits, 16).ok(),
        None if word.starts_with('+') => None,
        None if word.starts_with('0') => i64::from_str_radix(word, 8).ok(),
        None => word.parse().ok(),
    }
}

/// Repeats the writes to the kernel's own settings, which were lost with the node's namespaces.
pub(super) fn restore() {
    let log = fs::read_to_string(state(WRITTEN)).unwrap_or_default();
    for (path, value) in log.lines().filter_map(|line| line.split_once('\t')) {
        // A setting of an interface may be gone.
        let _ = fs::write(kernel_file(path), value);
    }
}

/// The paths of all settings at or below `path`, in order.
pub(super) fn list(path: &str) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for root in [kernel_file(""), own_file("")] {
        walk(&root, path, &mut found);
    }
    found.retain(|path| file(path).is_file());
    found
}

fn walk(root: &Path, path: &str, found: &mut BTreeSet<String>) {
    let Ok(entries) = fs::read_dir(root.join(path)) else {
        found.insert(path.to_owned());
        return;
    };
    for entry in entries.flatten() {
        let below = Path::new(path).join(entry.file_name());
        walk(root, &below.to_string_lossy(), found);
    }
}
