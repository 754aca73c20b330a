//! `doctor`: checks whether this machine can run labs.

use std::fs;

use engine::{
    course::catalog::{Catalog, Kind, SearchPath},
    host::{Home, Requirements, prerequisites},
};
use lab_format::model::Cluster;

use crate::{
    error::{Error, status},
    page::Page,
};

/// The result of one check.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CheckResult {
    Ok,
    /// Some labs or commands won't work.
    Limited,
    /// No lab can run.
    Missing,
}

pub(crate) fn run() -> Result<u8, Error> {
    let mut all_run = true;
    let mut say = |mark: CheckResult, what: &str, message: &str| {
        let word = match mark {
            CheckResult::Ok => "ok",
            CheckResult::Limited => "limited",
            CheckResult::Missing => "missing",
        };
        all_run &= mark != CheckResult::Missing;
        let before = format!("{word:<8} {what}: ");
        let rest = " ".repeat(before.len());
        println!(
            "{}",
            Page::for_stdout().wrap_hanging(&before, &rest, message)
        );
    };
    match sandbox::preflight() {
        Ok(()) => {
            say(CheckResult::Ok, "namespaces", "you can create them");
            let (mark, message) = kernel_features();
            say(mark, "kernel", &message);
        }
        Err(error) => say(CheckResult::Missing, "namespaces", &error.to_string()),
    }
    if sandbox::maps_users() {
        say(
            CheckResult::Ok,
            "users",
            "labs can have users other than root",
        );
    } else {
        let message = format!(
            "only root is available in labs{}: install `newuidmap` (package uidmap) and give \
             yourself a range in /etc/subuid and /etc/subgid",
            extra_users_clause()
        );
        say(CheckResult::Limited, "users", &message);
    }
    let mounts = fs::read_to_string("/proc/self/mounts").unwrap_or_default();
    if let Some(message) = mounts_below_usr(&mounts) {
        say(CheckResult::Limited, "mounts", &message);
    }
    let (mark, message) = limits();
    say(mark, "limits", message);
    let home = Home::for_sessions()?;
    let needs = Requirements::for_cluster(Cluster::default());
    match home.check_usable().and_then(|()| home.check_room(needs)) {
        Ok(()) => say(
            CheckResult::Ok,
            "space",
            &format!("labs are stored in {home}"),
        ),
        Err(lack) => say(CheckResult::Missing, "space", &lack.to_string()),
    }
    let bash = prerequisites::missing_for_labs();
    let missing = prerequisites::missing_for_learners();
    if !bash.programs.is_empty() {
        let message = format!("labs require {}", bash.advice());
        say(CheckResult::Missing, "tools", &message);
    } else if missing.programs.is_empty() {
        say(
            CheckResult::Ok,
            "tools",
            "an editor and the usual tools are available",
        );
    } else {
        let message = "nodes use the tools on this machine, which is missing";
        say(
            CheckResult::Limited,
            "tools",
            &format!("{message} {}", missing.advice()),
        );
    }
    Ok(if all_run { status::DONE } else { status::HOST })
}

fn kernel_features() -> (CheckResult, String) {
    let is_netfilter = |option: &str| option.starts_with("CONFIG_NF");
    match &sandbox::check_kernel_features() {
        Ok(()) => (
            CheckResult::Ok,
            "it has bridges, veth, overlayfs and nftables".into(),
        ),
        Err(error @ sandbox::Preflight::KernelFeatures { options })
            if options.split(", ").all(is_netfilter) =>
        {
            (
                CheckResult::Limited,
                format!("labs that use Services can't run: {error}"),
            )
        }
        Err(error) => (CheckResult::Missing, error.to_string()),
    }
}

/// The kernel lets no user namespace lay an overlay over a directory with mounts below it.
fn mounts_below_usr(mounts: &str) -> Option<String> {
    let points = mounts.lines().filter_map(|line| line.split(' ').nth(1));
    let below = Vec::from_iter(points.filter(|point| point.starts_with("/usr/")));
    (!below.is_empty()).then(|| {
        format!(
            "a node's /usr is read-only, so tasks that install packages can't be done: unmount {}",
            below.join(", ")
        )
    })
}

fn limits() -> (CheckResult, &'static str) {
    match sandbox::probe_cgroups() {
        (true, true) => (
            CheckResult::Ok,
            "cgroups enforce the CPU and memory limits of Pods",
        ),
        (true, false) => (
            CheckResult::Limited,
            "CPU limits of Pods have no effect, because systemd doesn't delegate the controller \
             `cpu`; every lab still works",
        ),
        (false, _) => (
            CheckResult::Limited,
            "without a cgroup from systemd, CPU limits of Pods have no effect, and memory limits \
             are enforced by polling; every lab still works",
        ),
    }
}

/// A clause about what requires users other than root, such as `, so 8 labs can't run`; empty if
/// nothing does.
fn extra_users_clause() -> String {
    let catalog = Catalog::without_results(&SearchPath::from_env());
    let lacking = catalog.entries.iter().filter(|one| !one.has_users);
    let (exams, labs): (Vec<_>, Vec<_>) = lacking.partition(|one| one.kind == Kind::Exam);
    let labs = match labs.len() {
        0 => return String::new(),
        1 => "1 lab".to_owned(),
        count => format!("{count} labs"),
    };
    let exams = exams
        .iter()
        .map(|one| format!(" and the exam `{}`", one.name));
    format!(", so {labs}{} can't run", String::from_iter(exams))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_mounts_below_usr_are_a_limit() {
        let usual = "/dev/a / ext4 rw 0 0\n/dev/b /usr ext4 rw 0 0\n/usr/c /usrs ext4 rw 0 0\n";
        assert_eq!(mounts_below_usr(usual), None);
        let message = mounts_below_usr(&format!("{usual}drivers /usr/lib/wsl/drivers 9p ro 0 0\n"));
        assert!(message.unwrap().ends_with("unmount /usr/lib/wsl/drivers"));
    }
}
