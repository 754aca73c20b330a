//! Restricts a container's process: groups, capabilities, `no_new_privs` and seccomp.

mod seccomp;

use std::fs;

use nix::sched::{CloneFlags, unshare};
use nix::unistd::{Gid, Uid};
use serde::{Deserialize, Serialize};

use crate::error::{Context as _, Result};
use crate::ids::parse_map;
use crate::sys;

pub use seccomp::{Seccomp, SeccompAction};

/// The calls that fail for unmapped IDs. Many images make them at startup.
const ID_CHANGES: &str = "chown fchown lchown fchownat setuid setgid setgroups setreuid setregid \
    setresuid setresgid";

/// What the processes of a container may do.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Confinement {
    /// The supplementary groups.
    pub groups: Vec<u32>,
    /// The bounding set, with bit N for capability N. Only root starts with these capabilities.
    pub capabilities: u64,
    /// Whether setuid programs and file capabilities have no effect.
    pub no_new_privs: bool,
    /// `None` allows all system calls.
    pub seccomp: Option<Seccomp>,
    /// Whether [`highest_id`] is 0 on the node, so that other users have to be emulated.
    pub one_user: bool,
}

/// The highest ID that is mapped both as a user and as a group: usually 65535, or 0 if root is the
/// only user.
pub fn highest_id() -> u32 {
    let end = |file| {
        let ranges = parse_map(&fs::read_to_string(file).unwrap_or_default());
        ranges.last().map_or(0, |range| range.inside + range.count)
    };
    end("/proc/self/uid_map")
        .min(end("/proc/self/gid_map"))
        .saturating_sub(1)
}

impl Confinement {
    /// Switches this single-threaded process from the node's root to the given IDs.
    pub(crate) fn apply(&self, uid: u32, gid: u32) -> Result<()> {
        if self.one_user {
            emulate_user(uid, gid)?;
        }
        self.limit_bounding_set()?;
        if self.no_new_privs {
            nix::sys::prctl::set_no_new_privs().context("set no_new_privs")?;
        }
        // Without `no_new_privs` this needs CAP_SYS_ADMIN, so it precedes the change of user.
        if let Some(seccomp) = &self.seccomp {
            seccomp.install()?;
        }
        if !self.one_user {
            self.switch_user(uid, gid)?;
        }
        keep_capabilities(if uid == 0 { self.capabilities } else { 0 })
    }

    fn limit_bounding_set(&self) -> Result<()> {
        for number in (0..64u64).filter(|number| self.capabilities >> number & 1 == 0) {
            // SAFETY: plain values only.
            let answer = unsafe { libc::prctl(libc::PR_CAPBSET_DROP, number, 0, 0, 0) };
            match sys::check(answer.into()) {
                // Past the kernel's last capability.
                Err(error) if error.raw_os_error() == Some(libc::EINVAL) => break,
                result => result.context("drop a capability")?,
            };
        }
        Ok(())
    }

    fn switch_user(&self, uid: u32, gid: u32) -> Result<()> {
        let groups: Vec<Gid> = self.groups.iter().copied().map(Gid::from_raw).collect();
        let (uid, gid) = (Uid::from_raw(uid), Gid::from_raw(gid));
        nix::unistd::setgroups(&groups)
            .and_then(|()| nix::unistd::setresgid(gid, gid, gid))
            .and_then(|()| nix::unistd::setresuid(uid, uid, uid))
            .with_context(|| format!("become user {uid}:{gid} (a lab has only the IDs in /proc/self/uid_map, and none above 65535)"))
    }
}

/// Gives the only mapped user other IDs, in a nested user namespace. For root, makes changes of
/// user and owner succeed without any effect.
fn emulate_user(uid: u32, gid: u32) -> Result<()> {
    if (uid, gid) != (0, 0) {
        unshare(CloneFlags::CLONE_NEWUSER).context("create the container's user namespace")?;
        fs::write("/proc/self/setgroups", "deny")
            .and_then(|()| fs::write("/proc/self/uid_map", format!("{uid} 0 1")))
            .and_then(|()| fs::write("/proc/self/gid_map", format!("{gid} 0 1")))
            .context("map the container's user")?;
    }
    if uid != 0 {
        return Ok(());
    }
    let mut filter = Seccomp::new(SeccompAction::Allow);
    for name in ID_CHANGES.split(' ') {
        filter.add(name, SeccompAction::Errno(0));
    }
    filter.install()
}

/// Drops all permitted and effective capabilities outside `mask`, and all inheritable ones.
fn keep_capabilities(mask: u64) -> Result<()> {
    // Version 3, this process.
    let mut header: [u32; 2] = [0x2008_0522, 0];
    // Effective, permitted and inheritable, for the low and the high 32 capabilities.
    let mut sets = [[0u32; 3]; 2];
    // SAFETY: both arrays have the layout that capget(2) describes for version 3.
    sys::check(unsafe { libc::syscall(libc::SYS_capget, header.as_mut_ptr(), sets.as_mut_ptr()) })
        .context("read the capabilities")?;
    for (set, mask) in sets.iter_mut().zip([mask as u32, (mask >> 32) as u32]) {
        *set = [set[1] & mask, set[1] & mask, 0];
    }
    // SAFETY: as above.
    sys::check(unsafe { libc::syscall(libc::SYS_capset, header.as_mut_ptr(), sets.as_ptr()) })
        .context("drop capabilities")
        .map(drop)
}
