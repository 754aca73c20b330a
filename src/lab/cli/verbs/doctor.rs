//! `doctor`: checks whether this machine can run labs.

use std::{fs, path::Path};

use engine::{
    course::catalog::{Catalog, Kind, SearchPath},
    host::{
        Home, Requirements,
        prerequisites::{self, Need},
        tools,
    },
};
use lab_format::model::{Cluster, Tool};
use sandbox::Preflight;
use serde::Serialize;

use crate::{
    args::Format,
    error::{Error, status},
    page::Page,
    render,
};

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Status {
    Ok,
    /// Some labs or commands won't work.
    Limited,
    /// No lab can run.
    Missing,
}

#[derive(Serialize)]
struct Check {
    name: &'static str,
    status: Status,
    message: String,
    /// What to run, in this order; empty if no command helps.
    commands: Vec<String>,
}

impl Check {
    fn new(name: &'static str, status: Status, message: impl ToString) -> Self {
        Self {
            name,
            status,
            message: message.to_string(),
            commands: Vec::new(),
        }
    }

    fn fixed_by(mut self, commands: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.commands.extend(commands.into_iter().map(Into::into));
        self
    }

    fn print(&self) {
        let word = match self.status {
            Status::Ok => "ok",
            Status::Limited => "limited",
            Status::Missing => "missing",
        };
        let before = format!("{word:<8} {}: ", self.name);
        let rest = " ".repeat(before.len());
        println!(
            "{}",
            Page::for_stdout().wrap_hanging(&before, &rest, &self.message)
        );
        // These are never wrapped, so that they can be copied.
        for command in &self.commands {
            println!("           {command}");
        }
    }
}

pub(crate) fn run(format: Format) -> Result<u8, Error> {
    let mut checks = match sandbox::preflight() {
        Ok(()) => vec![
            Check::new("namespaces", Status::Ok, "you can create them"),
            kernel(),
        ],
        Err(Preflight::AppArmor) => vec![apparmor(&std::env::current_exe().unwrap_or_default())],
        Err(error @ (Preflight::OldKernel(_) | Preflight::KernelBuild(_))) => {
            vec![Check::new("kernel", Status::Missing, error)]
        }
        Err(error) => vec![Check::new("namespaces", Status::Missing, error)],
    };
    checks.extend([users(), limits(), space()?, host_tools(), terminal()]);
    checks.extend(Tool::ALL.map(downloaded_tool));
    checks.push(yq());
    let can_run_labs = checks.iter().all(|check| check.status != Status::Missing);
    if format == Format::Json {
        let read = |path| fs::read_to_string(path).unwrap_or_default();
        let release = read("/etc/os-release");
        let system = release
            .lines()
            .find_map(|line| line.strip_prefix("PRETTY_NAME="));
        let report = serde_json::json!({
            "version": env!("CARGO_PKG_VERSION"),
            "architecture": std::env::consts::ARCH,
            "system": system.unwrap_or_default().trim_matches('"'),
            "kernel": read("/proc/sys/kernel/osrelease").trim(),
            "can_run_labs": can_run_labs,
            "checks": checks,
        });
        print!("{}", render::json(&report)?);
    } else {
        checks.iter().for_each(Check::print);
    }
    Ok(if can_run_labs {
        status::DONE
    } else {
        status::HOST
    })
}

pub(crate) fn print_apparmor_profile() -> u8 {
    print!("{}", include_str!("../kubedrill.apparmor"));
    status::DONE
}

/// The remedy for Ubuntu's restriction, for this file of kubedrill.
fn apparmor(program: &Path) -> Check {
    let is_covered = ["/usr/bin/kubedrill", "/usr/local/bin/kubedrill"]
        .map(Path::new)
        .contains(&program);
    let install = (!is_covered).then(|| {
        let program = grade::quote(&program.to_string_lossy());
        // The old file may come first in the PATH.
        format!("sudo install {program} /usr/local/bin/kubedrill && rm {program} && hash -r")
    });
    let message = "AppArmor allows them only to programs with a profile. In a container, add the \
        profile on its host, and use `--security-opt apparmor=kubedrill`. Otherwise, run:";
    Check::new("namespaces", Status::Missing, message)
        .fixed_by(install)
        .fixed_by([
            "kubedrill doctor --apparmor-profile | sudo tee /etc/apparmor.d/kubedrill",
            "sudo apparmor_parser --replace /etc/apparmor.d/kubedrill",
        ])
}

fn kernel() -> Check {
    let is_netfilter = |option: &str| option.starts_with("CONFIG_NF");
    match &sandbox::check_kernel_features() {
        Ok(()) => Check::new(
            "kernel",
            Status::Ok,
            "it has bridges, veth, overlayfs and nftables",
        ),
        Err(error @ Preflight::KernelFeatures { options })
            if options.split(", ").all(is_netfilter) =>
        {
            let message = format!("labs that use Services can't run: {error}");
            Check::new("kernel", Status::Limited, message)
        }
        Err(error) => Check::new("kernel", Status::Missing, error),
    }
}

fn users() -> Check {
    if sandbox::maps_users() {
        return Check::new("users", Status::Ok, "labs can have users other than root");
    }
    let message = format!(
        "only root is available in labs{}: install `newuidmap`, and give yourself a range in \
         /etc/subuid and /etc/subgid",
        extra_users_clause()
    );
    let taken =
        ["/etc/subuid", "/etc/subgid"].map(|path| fs::read_to_string(path).unwrap_or_default());
    let range = free_id_range(&taken.join("\n"));
    // Most accounts have a range, and only lack the program, which `tools` reports.
    let has_program = !prerequisites::missing(Need::Expected)
        .programs
        .contains(&"newuidmap");
    let command = format!("sudo usermod --add-subuids {range} --add-subgids {range} $USER");
    Check::new("users", Status::Limited, message).fixed_by(has_program.then_some(command))
}

/// 65,536 IDs above all those in `taken`, which has the format of `/etc/subuid`.
fn free_id_range(taken: &str) -> String {
    let end = |line: &str| -> u64 {
        let numbers = line.split(':').skip(1).flat_map(str::parse::<u32>);
        numbers.map(u64::from).sum()
    };
    let first = taken.lines().map(end).fold(100_000, u64::max);
    format!("{first}-{}", first + 65_535)
}

fn limits() -> Check {
    let (status, message) = match sandbox::probe_cgroups() {
        (true, true) => (
            Status::Ok,
            "cgroups enforce the CPU and memory limits of Pods",
        ),
        (true, false) => (
            Status::Limited,
            "CPU limits of Pods have no effect, because systemd doesn't delegate the controller \
             `cpu`; every lab still works",
        ),
        (false, _) => (
            Status::Limited,
            "without a cgroup from systemd, CPU limits of Pods have no effect, and memory limits \
             are enforced by polling; every lab still works",
        ),
    };
    Check::new("limits", status, message)
}

fn space() -> Result<Check, Error> {
    /// Each of a mock exam's tasks has a cluster of its own.
    const EXAM_HOSTS: usize = 17;
    let home = Home::for_sessions()?;
    let clusters = [Requirements::for_cluster(Cluster::default()); EXAM_HOSTS];
    let fitting = home
        .check_usable()
        .and_then(|()| home.max_parallel_labs(clusters, EXAM_HOSTS));
    Ok(match fitting {
        Ok(EXAM_HOSTS) => Check::new("space", Status::Ok, format!("labs are stored in {home}")),
        Ok(count) => {
            let message = format!(
                "the free memory and the space in {home} are enough for {count} of a mock exam's {EXAM_HOSTS} clusters"
            );
            Check::new("space", Status::Limited, message)
        }
        Err(lack) => Check::new("space", Status::Missing, lack),
    })
}

fn host_tools() -> Check {
    let missing = prerequisites::missing(Need::Expected);
    if missing.programs.is_empty() {
        return Check::new("tools", Status::Ok, "vim and the usual tools are available");
    }
    let status = match prerequisites::missing(Need::EveryLab).programs[..] {
        [] => Status::Limited,
        _ => Status::Missing,
    };
    let list = missing.programs.join(", ");
    let message = format!("nodes use this machine's /usr, which lacks {list}");
    Check::new("tools", status, message).fixed_by(missing.command)
}

fn terminal() -> Check {
    match desk::xterm::find() {
        Ok(Some(_)) => Check::new("desk", Status::Ok, "it has xterm.js, and works offline"),
        Ok(None) => Check::new(
            "desk",
            Status::Limited,
            "its first start has to download xterm.js",
        ),
        Err(error) => Check::new("desk", Status::Limited, error),
    }
}

fn downloaded_tool(tool: Tool) -> Check {
    let name = tool.name();
    match tools::find(tool) {
        Some(path) => Check::new(name, Status::Ok, path.display()),
        None => Check::new(
            name,
            Status::Limited,
            "some labs and the mock exams need it",
        )
        .fixed_by([format!("kubedrill tools fetch {name}")]),
    }
}

fn yq() -> Check {
    let advice = "the real exam has it, but no lab needs it; for nodes to get it, put the Go \
        program of that name in your PATH";
    match tools::find_yq() {
        Some(path) => Check::new("yq", Status::Ok, path.display()),
        None => Check::new("yq", Status::Limited, advice),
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
    fn a_suggested_range_of_ids_overlaps_nobody_elses() {
        assert_eq!(free_id_range(""), "100000-165535");
        assert_eq!(
            free_id_range("a:200000:10\n#\n1001:100000:65536"),
            "200010-265545"
        );
    }

    #[test]
    fn a_program_outside_the_profiles_paths_is_moved_first() {
        let first = |program| apparmor(Path::new(program)).commands.remove(0);
        assert!(first("/usr/bin/kubedrill").contains("--apparmor-profile"));
        assert!(
            first("/home/a b/kubedrill").starts_with("sudo install '/home/a b/kubedrill' /usr")
        );
    }
}
