//! Capabilities and seccomp profiles.

use std::path::Path;

use cri::v1::{LinuxContainerSecurityContext, ProfileType};
use sandbox::container::{Confinement, Seccomp, SeccompAction, highest_id};
use serde_json::Value;

/// In the order of their numbers (capabilities(7)).
const CAPABILITIES: &str = "CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID \
    SETPCAP LINUX_IMMUTABLE NET_BIND_SERVICE NET_BROADCAST NET_ADMIN NET_RAW IPC_LOCK IPC_OWNER \
    SYS_MODULE SYS_RAWIO SYS_CHROOT SYS_PTRACE SYS_PACCT SYS_ADMIN SYS_BOOT SYS_NICE SYS_RESOURCE \
    SYS_TIME SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL SETFCAP MAC_OVERRIDE MAC_ADMIN \
    SYSLOG WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF CHECKPOINT_RESTORE";

const DEFAULT_CAPABILITIES: &str = "CHOWN DAC_OVERRIDE FOWNER FSETID KILL SETGID SETUID SETPCAP \
    NET_BIND_SERVICE NET_RAW SYS_CHROOT MKNOD AUDIT_WRITE SETFCAP";

/// The system calls that `RuntimeDefault` denies, unless the container has the capability.
const DENIED_BY_DEFAULT: [(&str, &str); 7] = [
    (
        "",
        "add_key keyctl request_key kexec_load kexec_file_load pivot_root swapon swapoff \
         userfaultfd io_uring_setup io_uring_enter io_uring_register",
    ),
    (
        "SYS_ADMIN",
        "bpf fanotify_init fsconfig fsmount fsopen fspick mount mount_setattr move_mount \
         open_tree perf_event_open quotactl setdomainname sethostname setns umount2 unshare",
    ),
    ("SYS_BOOT", "reboot"),
    ("SYS_CHROOT", "chroot"),
    ("SYS_MODULE", "init_module finit_module delete_module"),
    ("SYS_TIME", "clock_settime settimeofday"),
    ("SYSLOG", "syslog"),
];

const EPERM: u16 = nix::libc::EPERM as u16;

pub(crate) fn confinement(
    context: &LinuxContainerSecurityContext,
    groups: Vec<u32>,
) -> Result<Confinement, String> {
    if context
        .apparmor
        .as_ref()
        .is_some_and(|profile| profile.profile_type() != ProfileType::Unconfined)
    {
        return Err("apparmor is not supported".to_owned());
    }
    let capabilities = if context.privileged {
        u64::MAX
    } else {
        capabilities(context)
    };
    let profile = context.seccomp.as_ref().filter(|_| !context.privileged);
    let seccomp = match profile.map(|profile| (profile.profile_type(), &profile.localhost_ref)) {
        None | Some((ProfileType::Unconfined, _)) => None,
        Some((ProfileType::RuntimeDefault, _)) => Some(default_profile(capabilities)),
        Some((ProfileType::Localhost, path)) => {
            let path = Path::new(path.trim_start_matches("localhost/"));
            Some(
                load_profile(path)
                    .map_err(|error| format!("cannot load seccomp profile {path:?}: {error}"))?,
            )
        }
    };
    Ok(Confinement {
        groups,
        capabilities,
        no_new_privs: context.no_new_privs,
        seccomp,
        one_user: highest_id() == 0,
    })
}

/// Zero for an unknown name, which runc ignores too.
fn bit(name: &str) -> u64 {
    CAPABILITIES
        .split(' ')
        .position(|known| known.eq_ignore_ascii_case(name))
        .map_or(0, |number| 1 << number)
}

fn capabilities(context: &LinuxContainerSecurityContext) -> u64 {
    let wanted = context.capabilities.clone().unwrap_or_default();
    let has_all = |names: &[String]| names.iter().any(|name| name.eq_ignore_ascii_case("ALL"));
    let mask = |names: &[String]| names.iter().fold(0, |mask, name| mask | bit(name));
    let base = if has_all(&wanted.drop_capabilities) {
        0
    } else if has_all(&wanted.add_capabilities) {
        u64::MAX
    } else {
        DEFAULT_CAPABILITIES.split(' ').map(bit).sum()
    };
    (base | mask(&wanted.add_capabilities)) & !mask(&wanted.drop_capabilities)
}

fn default_profile(capabilities: u64) -> Seccomp {
    let mut filter = Seccomp::new(SeccompAction::Allow);
    for (capability, calls) in DENIED_BY_DEFAULT {
        if capabilities & bit(capability) == 0 {
            calls
                .split(' ')
                .for_each(|name| filter.add(name, SeccompAction::Errno(EPERM)));
        }
    }
    filter
}

/// Reads a profile in the format of the OCI runtime specification.
fn load_profile(path: &Path) -> Result<Seccomp, String> {
    let bytes = std::fs::read(path).map_err(|error| go::os::path_error("open", path, &error))?;
    let profile: Value = serde_json::from_slice(&bytes).map_err(|error| error.to_string())?;
    let mut filter = Seccomp::new(action(
        &profile["defaultAction"],
        &profile["defaultErrnoRet"],
    )?);
    for rule in profile["syscalls"].as_array().into_iter().flatten() {
        if !rule["args"][0].is_null() {
            return Err("kubedrill doesn't support conditions on arguments".to_owned());
        }
        let action = action(&rule["action"], &rule["errnoRet"])?;
        for name in rule["names"].as_array().into_iter().flatten() {
            filter.add(name.as_str().unwrap_or_default(), action);
        }
    }
    Ok(filter)
}

fn action(name: &Value, errno: &Value) -> Result<SeccompAction, String> {
    Ok(
        match name
            .as_str()
            .and_then(|name| name.strip_prefix("SCMP_ACT_"))
        {
            // The audit log is the host's, so nothing is logged.
            Some("ALLOW" | "LOG") => SeccompAction::Allow,
            Some("ERRNO") => {
                SeccompAction::Errno(errno.as_u64().map_or(EPERM, |errno| errno as u16))
            }
            Some("TRAP") => SeccompAction::Trap,
            Some("KILL" | "KILL_THREAD" | "KILL_PROCESS") => SeccompAction::Kill,
            _ => return Err(format!("kubedrill doesn't support the action {name}")),
        },
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The masks are `CapEff` in `/proc/self/status` under containerd.
    #[test]
    fn capabilities_are_added_to_and_dropped_from_the_default_set() {
        let names = |text: &str| text.split_whitespace().map(String::from).collect();
        for (added, dropped, expected) in [
            ("", "", 0xa804_25fb),
            ("NET_ADMIN SYS_TIME", "", 0xaa04_35fb),
            ("net_admin", "", 0xa804_35fb),
            ("", "NET_RAW", 0xa804_05fb),
            ("NET_ADMIN", "NET_ADMIN", 0xa804_25fb),
            ("UNKNOWN", "", 0xa804_25fb),
            ("", "ALL", 0),
            ("ALL", "ALL", 0),
            ("NET_BIND_SERVICE", "ALL", 0x400),
            ("CHECKPOINT_RESTORE", "all", 1 << 40),
            ("ALL", "CHOWN", 0x1ff_ffff_fffe),
        ] {
            let mut context = LinuxContainerSecurityContext::default();
            let wanted = context.capabilities.get_or_insert_default();
            (wanted.add_capabilities, wanted.drop_capabilities) = (names(added), names(dropped));
            let defined = capabilities(&context) & 0x1ff_ffff_ffff;
            assert_eq!(defined, expected, "add {added:?}, drop {dropped:?}");
        }
    }

    /// The OCI runtime specification makes `EPERM` the default of `errnoRet`.
    #[test]
    fn a_seccomp_error_defaults_to_eperm() {
        for (errno, expected) in [(Value::Null, 1), (Value::from(38), 38)] {
            let found = action(&"SCMP_ACT_ERRNO".into(), &errno);
            assert!(matches!(found, Ok(SeccompAction::Errno(number)) if number == expected));
        }
        assert!(action(&"ALLOW".into(), &Value::Null).is_err());
    }
}
