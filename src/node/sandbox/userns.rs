//! Creating a user namespace, and becoming root in it.

use std::io;

use nix::sched::CloneFlags;
use nix::sys::wait::{WaitStatus, waitpid};
use nix::unistd::{Gid, Pid, Uid};

use crate::ids::IdMap;
use crate::sys;

/// The step of the trial in which users are mapped.
pub(crate) const USER_MAP: &str = "write a user map";

/// Switches to UID and GID 0 of the current user namespace, without supplementary groups.
pub(crate) fn become_root() -> io::Result<()> {
    // The kernel forbids this if only one group is mapped, but then it doesn't matter.
    let _ = nix::unistd::setgroups(&[]);
    let (uid, gid) = (Uid::from_raw(0), Gid::from_raw(0));
    nix::unistd::setresgid(gid, gid, gid)?;
    nix::unistd::setresuid(uid, uid, uid)?;
    Ok(())
}

/// Calls `run` in a forked child with a lab's user map and the given new namespaces. The error is
/// (step, reason).
pub(crate) fn in_user_namespace(
    namespaces: CloneFlags,
    run: impl FnOnce() -> Result<(), (&'static str, String)>,
) -> Result<(), (String, String)> {
    use std::io::{Read as _, Write as _};
    let failed = |step: &'static str| move |error: io::Error| (step.to_owned(), error.to_string());
    let (ours, theirs) =
        std::os::unix::net::UnixStream::pair().map_err(failed("create a socket"))?;
    let namespaces = namespaces | CloneFlags::CLONE_NEWUSER;
    let Some(pid) = sys::fork_into(namespaces).map_err(failed("user"))? else {
        drop(ours);
        let mut byte = [0];
        let outcome = (&theirs)
            .read_exact(&mut byte)
            .map_err(|error| ("wait for a user map", error.to_string()))
            .and_then(|()| run());
        if let Err((step, reason)) = outcome {
            let _ = write!(&theirs, "{step}\t{reason}");
            std::process::exit(1);
        }
        std::process::exit(0);
    };
    drop(theirs);
    let mapped = IdMap::choose()
        .write(pid)
        .and_then(|()| (&ours).write_all(b"g"));
    let mut told = String::new();
    if mapped.is_ok() {
        let _ = (&ours).read_to_string(&mut told);
    }
    drop(ours);
    let status = waitpid(Pid::from_raw(pid), None);
    mapped.map_err(failed(USER_MAP))?;
    match status {
        Ok(WaitStatus::Exited(_, 0)) => Ok(()),
        _ => {
            let (step, reason) = told
                .split_once('\t')
                .unwrap_or(("finish the namespace check", &told));
            Err((step.to_owned(), reason.to_owned()))
        }
    }
}
