//! Tries the optional kernel features that labs use. The kernel loads their modules on demand, so
//! its configuration wouldn't tell.

use std::{
    fs,
    os::fd::AsFd,
    path::Path,
    process::{Command, ExitCode},
};

use nix::{mount::MsFlags, sched::CloneFlags};

use crate::{error::Preflight, netlink::Netlink, node::overlay_with, userns::in_user_namespace};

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
pub(crate) fn check_basics(release: &str, exists: &dyn Fn(&str) -> bool) -> Result<(), Preflight> {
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

/// Checks everything that Services and Pod networks need, in a child process. Call
/// [`preflight`](crate::preflight) first.
pub fn check_kernel_features() -> Result<(), Preflight> {
    let failed = |reason| Preflight::Other {
        what: "try the kernel's features".into(),
        reason,
    };
    let output = Command::new("/proc/self/exe")
        .arg("kernel-features")
        .output();
    let output = output.map_err(|error| failed(error.to_string()))?;
    if !output.status.success() {
        return Err(failed(
            String::from_utf8_lossy(&output.stderr).trim().into(),
        ));
    }
    match String::from_utf8_lossy(&output.stdout).trim() {
        "" => Ok(()),
        lines => Err(Preflight::KernelFeatures {
            options: lines.replace('\n', ", "),
        }),
    }
}

/// The child of [`check_kernel_features`]. `others` runs in a new network namespace, and returns
/// more missing options, without `CONFIG_`.
pub fn print_missing_features(others: fn() -> Vec<&'static str>) -> ExitCode {
    let namespaces = CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWPID | CloneFlags::CLONE_NEWNET;
    let outcome = in_user_namespace(namespaces, || {
        crate::lifecycle::mount_trial_file_systems()?;
        let own = missing().map_err(|error| ("prepare the trial", error.to_string()))?;
        for option in own.into_iter().chain(others()) {
            println!("CONFIG_{option}");
        }
        Ok(())
    });
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err((step, reason)) => {
            eprintln!("{step}: {reason}");
            ExitCode::FAILURE
        }
    }
}

/// Expects an empty, private `/tmp`.
fn missing() -> std::io::Result<Vec<&'static str>> {
    let (netlink, namespace) = (Netlink::open()?, fs::File::open("/proc/self/ns/net")?);
    let tmp = Path::new("/tmp");
    for name in ["lower", "upper", "work", "merged"] {
        fs::create_dir(tmp.join(name))?;
    }
    let overlay = overlay_with(
        "lowerdir=/tmp/lower",
        tmp,
        &tmp.join("merged"),
        MsFlags::empty(),
    );
    let veth = netlink.add_routed_veth("one", "other", namespace.as_fd());
    let failures = [
        ("BRIDGE", netlink.add_bridge("bridge", [2; 6]).is_err()),
        ("VETH", veth.is_err()),
        ("OVERLAY_FS", overlay.is_err()),
    ];
    Ok(failures
        .into_iter()
        .filter_map(|(option, failed)| failed.then_some(option))
        .collect())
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
}
