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
