//! Checks in advance whether the host allows this user to create a sandbox.

use std::fs;
use std::io;
use std::path::Path;
use std::process::Command;

use nix::mount::{MsFlags, mount};
use nix::sched::CloneFlags;

use crate::error::{Error, Preflight};
use crate::userns::{USER_MAP, in_user_namespace};

/// The first release with `MOUNT_ATTR_NOSYMFOLLOW`, which protects checks from a node's links.
const MIN_RELEASE: [u32; 2] = [5, 14];

/// Options that can't be modules, each with a file that shows it.
const BUILT_IN: [(&str, &str); 5] = [
    ("CONFIG_CGROUPS", "/proc/self/ns/cgroup"),
    ("CONFIG_PROC_CHILDREN", "/proc/thread-self/children"),
    ("CONFIG_PROC_PAGE_MONITOR", "/proc/self/smaps_rollup"),
    ("CONFIG_SECCOMP_FILTER", "/proc/sys/kernel/seccomp"),
    ("CONFIG_SWAP", "/proc/swaps"),
];

/// Checks what every lab needs, and what takes no time to find out.
fn check_basics(release: &str, exists: &dyn Fn(&str) -> bool) -> Result<(), Preflight> {
    let numbers = release
        .split(['.', '-'])
        .map_while(|number| number.parse::<u32>().ok());
    if numbers.lt(MIN_RELEASE) {
        return Err(Preflight::OldKernel(release.into()));
    }
    let missing = BUILT_IN.iter().filter(|(_, file)| !exists(file));
    match Vec::from_iter(missing.map(|(option, _)| *option)).join(", ") {
        options if options.is_empty() => Ok(()),
        options => Err(Preflight::KernelBuild(options)),
    }
}

fn setting(path: &str) -> Option<u64> {
    fs::read_to_string(format!("/proc/sys/{path}"))
        .ok()?
        .trim()
        .parse()
        .ok()
}

/// Detects a chroot from `/proc/self/mountinfo`, which then lists no mount at `/`.
fn is_chroot(mounts: &str) -> bool {
    !mounts.is_empty()
        && !mounts
            .lines()
            .any(|line| line.split(' ').nth(4) == Some("/"))
}

/// Looks for a chroot or a sysctl that prevents user namespaces.
fn from_settings() -> Option<Preflight> {
    if is_chroot(&fs::read_to_string("/proc/self/mountinfo").unwrap_or_default()) {
        return Some(Preflight::Chroot);
    }
    let root = nix::unistd::geteuid().is_root();
    if setting("user/max_user_namespaces") == Some(0) {
        return Some(Preflight::MaxUserNamespaces);
    }
    if !root && setting("kernel/unprivileged_userns_clone") == Some(0) {
        return Some(Preflight::UsernsClone);
    }
    let profile = fs::read_to_string("/proc/self/attr/current").unwrap_or_default();
    let is_exempt = root || profile.starts_with("kubedrill ");
    if !is_exempt && setting("kernel/apparmor_restrict_unprivileged_userns") == Some(1) {
        return Some(Preflight::AppArmor);
    }
    None
}

/// The most helpful error for a failure to create a namespace.
pub(super) fn explain(namespace: &'static str, error: &io::Error) -> Error {
    from_settings()
        .unwrap_or_else(|| Preflight::Refused {
            namespace,
            reason: error.to_string(),
        })
        .into()
}

/// Runs the trial in a child process, because this one may have threads.
pub(super) fn check(program: &Path) -> Result<(), Preflight> {
    if !Path::new("/proc/self").exists() {
        return Err(Preflight::NoProc);
    }
    if let Ok(release) = fs::read_to_string("/proc/sys/kernel/osrelease") {
        check_basics(release.trim(), &|file| Path::new(file).exists())?;
    }
    let output = Command::new(program)
        .args(["sandbox-enter", "try"])
        .env_clear()
        .output();
    let output = match output {
        Ok(output) => output,
        Err(error) => {
            let what = "re-execute kubedrill".to_owned();
            return Err(Preflight::Other {
                what,
                reason: error.to_string(),
            });
        }
    };
    if output.status.success() {
        return Ok(());
    }
    let text = String::from_utf8_lossy(&output.stderr);
    let (step, reason) = text
        .trim()
        .split_once('\t')
        .unwrap_or(("start the namespace check", text.trim()));
    let reason = reason.to_owned();
    // Blame a setting only after the trial has actually failed.
    if let Some(found) = from_settings() {
        return Err(found);
    }
    Err(match step {
        "user" => Preflight::Refused {
            namespace: "user",
            reason,
        },
        "proc" => Preflight::MaskedProc { reason },
        USER_MAP => Preflight::UserMap { reason },
        other => Preflight::Other {
            what: other.to_owned(),
            reason,
        },
    })
}

/// Tries what a sandbox needs: namespaces, a user map, a mount and a new `/proc`. On failure, prints
/// the step and the reason to standard error.
pub(crate) fn trial() -> std::process::ExitCode {
    match try_all() {
        Ok(()) => std::process::ExitCode::SUCCESS,
        Err((step, error)) => {
            eprintln!("{step}\t{error}");
            std::process::ExitCode::FAILURE
        }
    }
}

fn try_all() -> Result<(), (String, String)> {
    let namespaces = CloneFlags::CLONE_NEWNS
        | CloneFlags::CLONE_NEWPID
        | CloneFlags::CLONE_NEWNET
        | CloneFlags::CLONE_NEWUTS
        | CloneFlags::CLONE_NEWIPC;
    in_user_namespace(namespaces, mount_trial_file_systems)
}

/// Becomes root of a new user namespace, and mounts `/tmp` and `/proc` there.
pub(crate) fn mount_trial_file_systems() -> Result<(), (&'static str, String)> {
    let flags = MsFlags::MS_REC | MsFlags::MS_PRIVATE;
    mount(None::<&str>, "/", None::<&str>, flags, None::<&str>)
        .map_err(|error| ("make mounts private", error.to_string()))?;
    crate::userns::become_root().map_err(|error| ("become root of the lab", error.to_string()))?;
    mount(
        Some("tmpfs"),
        "/tmp",
        Some("tmpfs"),
        MsFlags::empty(),
        None::<&str>,
    )
    .map_err(|error| ("mount a tmpfs", error.to_string()))?;
    mount(
        Some("proc"),
        "/proc",
        Some("proc"),
        MsFlags::empty(),
        None::<&str>,
    )
    .map_err(|error| ("proc", error.to_string()))?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_and_reduced_kernels_are_refused() {
        for release in ["5.14.0", "5.15.167.4-microsoft-standard-WSL2", "6.1-rc1"] {
            assert_eq!(check_basics(release, &|_| true), Ok(()));
        }
        for release in ["4.19.0", "5.4.0-42-generic"] {
            assert_eq!(
                check_basics(release, &|_| true),
                Err(Preflight::OldKernel(release.into()))
            );
        }
        let without_swap = check_basics("6.1.0", &|file| file != "/proc/swaps");
        assert_eq!(
            without_swap,
            Err(Preflight::KernelBuild("CONFIG_SWAP".into()))
        );
    }

    #[test]
    fn a_chroot_has_no_mount_at_its_root() {
        let proc = "31 30 0:23 / /proc rw,relatime - proc proc rw\n";
        let root = "30 1 254:0 / / rw,relatime - ext4 /dev/root rw\n";
        assert!(is_chroot(proc));
        assert!(!is_chroot(&format!("{root}{proc}")));
        assert!(!is_chroot(""));
    }
}
