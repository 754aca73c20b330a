//! Starts enabled units at boot.

use std::fs;

use node_tools::kernel::{self, Boot};

use super::super::unit;
use super::{JobResult, Manager};

/// The units that were active when the lab was left, one per line. The lab engine writes this file,
/// and removes it once the lab has been resumed.
const ACTIVE_BEFORE_BREAK: &str = "/var/lib/kubedrill/break/active";

/// The services with which administrators repeat parts of the boot.
const KERNEL_SERVICES: [(&str, &str); 2] = [
    ("systemd-modules-load", "Load Kernel Modules"),
    ("systemd-sysctl", "Apply Kernel Variables"),
];

impl Manager {
    /// Applies `/etc/fstab` and the configuration of modules and kernel settings.
    pub(crate) fn set_up_kernel(&mut self) {
        let kind = match fs::metadata(ACTIVE_BEFORE_BREAK) {
            Ok(_) => Boot::Resumed,
            Err(_) => Boot::Fresh,
        };
        for (program, description) in KERNEL_SERVICES {
            let text = format!(
                "[Unit]\nDescription={description}\n\n[Service]\nType=oneshot\n\
                 ExecStart={} {program}\nSyslogIdentifier={program}\n",
                sandbox::guest::PROGRAM
            );
            // `/usr` may be read-only.
            let _ = fs::write(format!("/usr/lib/systemd/system/{program}.service"), text);
        }
        for (program, problem) in kernel::boot(kind) {
            let (unit, message) = (format!("{program}.service"), format!("<4>{problem}"));
            self.journal.write(&unit, program, 1, &message);
        }
    }

    /// Starts the units wanted by `multi-user.target` and similar targets, respecting `After=`.
    /// After a break, starts those that were active instead.
    pub(crate) fn start_enabled(&mut self) {
        let mut names = enabled_units();
        if let Ok(active) = fs::read_to_string(ACTIVE_BEFORE_BREAK) {
            names = active.lines().map(str::to_owned).collect();
        }
        names.sort();
        names.dedup();
        let mut ordered = Vec::new();
        for name in &names {
            self.order(name, &names, &mut ordered, 0);
        }
        for name in ordered {
            if let JobResult::Refused(reason) = self.start(&name) {
                self.journal
                    .log_unit_event(&name, &format!("{name}: {reason}"));
            }
        }
        self.start_waiting();
    }

    fn order(&mut self, name: &str, all: &[String], ordered: &mut Vec<String>, depth: usize) {
        if ordered.iter().any(|known| known == name) || depth > all.len() {
            return;
        }
        if let Ok(true) = self.load(name) {
            let after = self.services[name].unit.after.clone();
            for other in after.iter().filter(|other| all.contains(other)) {
                self.order(other, all, ordered, depth + 1);
            }
        }
        if !ordered.iter().any(|known| known == name) {
            ordered.push(name.to_owned());
        }
    }
}

/// The units that the targets of a boot want.
pub(crate) fn enabled_units() -> Vec<String> {
    let mut names = Vec::new();
    for target in [
        "sysinit",
        "basic",
        "multi-user",
        "graphical",
        "default",
        "network-online",
        "sockets",
        "timers",
    ] {
        names.extend(unit::Unit::added_to_target(&format!("{target}.target")));
        for kind in ["wants", "requires"] {
            let path = format!("/etc/systemd/system/{target}.target.{kind}");
            let entries = fs::read_dir(path).into_iter().flatten().flatten();
            names.extend(entries.filter_map(|entry| entry.file_name().into_string().ok()));
        }
    }
    names
}

/// The names of all unit files, for `list-unit-files`.
pub(crate) fn all_files() -> Vec<String> {
    let mut names: Vec<String> = unit::PATHS
        .iter()
        .filter_map(|dir| fs::read_dir(dir).ok())
        .flat_map(|entries| entries.flatten())
        .filter_map(|entry| entry.file_name().into_string().ok())
        .filter(|name| {
            [".service", ".socket", ".target", ".timer"]
                .iter()
                .any(|kind| name.ends_with(kind))
        })
        .collect();
    names.sort_by_key(|name| (name.rsplit('.').next().map(str::to_owned), name.clone()));
    names.dedup();
    names
}
