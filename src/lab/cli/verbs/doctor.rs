//! `doctor`: checks whether this machine can run labs.

use engine::{
    host::{Home, Requirements},
    tools,
};
use lab_format::model::Cluster;

use super::list::{EXAM, LAB, rows};
use crate::{
    error::{Error, status},
    page::Page,
};

/// The result of one check.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mark {
    Ok,
    /// Some labs or commands won't work.
    Limited,
    /// No lab can run.
    Missing,
}

pub fn run() -> Result<u8, Error> {
    let mut all_run = true;
    let mut say = |mark: Mark, what: &str, words: &str| {
        let word = match mark {
            Mark::Ok => "ok",
            Mark::Limited => "limited",
            Mark::Missing => "missing",
        };
        all_run &= mark != Mark::Missing;
        let before = format!("{word:<8} {what}: ");
        let rest = " ".repeat(before.len());
        println!("{}", Page::for_stdout().hang(&before, &rest, words));
    };
    match sandbox::preflight() {
        Ok(()) => {
            say(Mark::Ok, "namespaces", "you can create them");
            let (mark, words) = kernel_features();
            say(mark, "kernel", &words);
        }
        Err(error) => say(Mark::Missing, "namespaces", &error.to_string()),
    }
    if sandbox::maps_users() {
        say(Mark::Ok, "users", "labs can have users other than root");
    } else {
        let words = format!(
            "only root is available in labs{}: install `newuidmap` (package uidmap) and give \
             yourself a range in /etc/subuid and /etc/subgid",
            need_users()?
        );
        say(Mark::Limited, "users", &words);
    }
    let (mark, words) = limits();
    say(mark, "limits", words);
    let home = Home::of_sessions()?;
    let needs = Requirements::of(Cluster::default());
    match home.fits().and_then(|()| home.has_room(needs)) {
        Ok(()) => say(Mark::Ok, "space", &format!("labs are stored in {home}")),
        Err(lack) => say(Mark::Missing, "space", &lack.to_string()),
    }
    let bash = tools::missed_by_labs();
    let missing = tools::missed_by_learners();
    if !bash.programs.is_empty() {
        let words = format!("labs require {}", bash.advice());
        say(Mark::Missing, "tools", &words);
    } else if missing.programs.is_empty() {
        say(
            Mark::Ok,
            "tools",
            "an editor and the usual tools are available",
        );
    } else {
        let words = "nodes use the tools on this machine, which is missing";
        say(
            Mark::Limited,
            "tools",
            &format!("{words} {}", missing.advice()),
        );
    }
    Ok(if all_run { status::DONE } else { status::HOST })
}

fn kernel_features() -> (Mark, String) {
    let is_netfilter = |option: &str| option.starts_with("CONFIG_NF");
    match &sandbox::check_kernel_features() {
        Ok(()) => (
            Mark::Ok,
            "it has bridges, veth, overlayfs and nftables".into(),
        ),
        Err(error @ sandbox::Preflight::KernelFeatures { options })
            if options.split(", ").all(is_netfilter) =>
        {
            (
                Mark::Limited,
                format!("labs that use Services can't run: {error}"),
            )
        }
        Err(error) => (Mark::Missing, error.to_string()),
    }
}

fn limits() -> (Mark, &'static str) {
    match sandbox::probe_cgroups() {
        (true, true) => (
            Mark::Ok,
            "cgroups enforce the CPU and memory limits of Pods",
        ),
        (true, false) => (
            Mark::Limited,
            "CPU limits of Pods have no effect, because systemd doesn't delegate the controller \
             `cpu`; every lab still works",
        ),
        (false, _) => (
            Mark::Limited,
            "without a cgroup from systemd, CPU limits of Pods have no effect, and memory limits \
             are enforced by polling; every lab still works",
        ),
    }
}

/// A clause about what requires users other than root, such as `, so 8 labs can't run`; empty if
/// nothing does.
fn need_users() -> Result<String, Error> {
    let rows = rows()?;
    let lacking = |kind| {
        let rows = rows.iter();
        rows.filter(move |row| row.kind == kind && !row.has_users)
    };
    let labs = match lacking(LAB).count() {
        0 => return Ok(String::new()),
        1 => "1 lab".to_owned(),
        count => format!("{count} labs"),
    };
    let exams = lacking(EXAM).map(|row| format!(" and the exam `{}`", row.lab));
    let exams: String = exams.collect();
    Ok(format!(", so {labs}{exams} can't run"))
}
