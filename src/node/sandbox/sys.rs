//! Safe wrappers for the few system calls that have none elsewhere.

use std::ffi::CString;
use std::io;
use std::os::fd::{AsFd as _, AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::UnixStream;
use std::path::Path;

use nix::sched::CloneFlags;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::socket::{ControlMessage, ControlMessageOwned, MsgFlags, recvmsg, sendmsg};

/// Converts a system call's return value to a `Result`.
pub(crate) fn check(answer: i64) -> io::Result<i64> {
    if answer < 0 {
        Err(io::Error::last_os_error())
    } else {
        Ok(answer)
    }
}

/// Forks into new namespaces. Returns the child's PID in the parent and `None`
/// in the child. The caller must be single-threaded (debug builds check it).
pub(crate) fn fork_into(namespaces: CloneFlags) -> io::Result<Option<i32>> {
    debug_assert_eq!(
        thread_count(),
        1,
        "a process with threads must not fork without exec"
    );
    let flags = i64::from(namespaces.bits()) | i64::from(libc::SIGCHLD);
    // SAFETY: with a null stack and no CLONE_VM, clone acts as fork does: the
    // child runs on a copy of this memory. There is only one thread, so no lock
    // is left held by a thread that the child lacks.
    let answer = unsafe { libc::syscall(libc::SYS_clone, flags, 0, 0, 0, 0) };
    let pid = check(answer)?;
    Ok(if pid == 0 { None } else { Some(pid as i32) })
}

/// The number of threads in this process; 1 if unknown.
pub(crate) fn thread_count() -> usize {
    std::fs::read_dir("/proc/self/task").map_or(1, Iterator::count)
}

/// Makes the kernel kill this process when the thread that created it exits.
pub(crate) fn die_with_parent() -> io::Result<()> {
    // SAFETY: plain values only.
    check(i64::from(unsafe {
        libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL, 0, 0, 0)
    }))
    .map(drop)
}

/// Sets whether other processes of the same user can inspect this one, and whether its `/proc/PID`
/// files belong to that user.
pub(crate) fn set_dumpable(yes: bool) -> io::Result<()> {
    // SAFETY: plain values only.
    check(i64::from(unsafe {
        libc::prctl(libc::PR_SET_DUMPABLE, i32::from(yes), 0, 0, 0)
    }))
    .map(drop)
}

/// Joins a new session keyring, so that a node can't read the user's. Succeeds if keyrings are
/// unsupported or blocked by seccomp, because the node can't use them then either.
pub(crate) fn leave_keyring() -> io::Result<()> {
    const KEYCTL_JOIN_SESSION_KEYRING: i32 = 1;
    // SAFETY: a null name asks for an anonymous keyring.
    let answer =
        unsafe { libc::syscall(libc::SYS_keyctl, KEYCTL_JOIN_SESSION_KEYRING, 0, 0, 0, 0) };
    match check(answer) {
        Err(error) if !matches!(error.raw_os_error(), Some(libc::ENOSYS | libc::EPERM)) => {
            Err(error)
        }
        _ => Ok(()),
    }
}

/// The limit on processes and threads for each of a node's users.
const MAX_PROCESSES: u64 = 2048;

/// Sets the limits for every process on a node: no core dumps, and a process limit against fork
/// bombs. The node's root can't raise them, since it is root only in a user namespace.
pub(crate) fn limit_node_process() {
    let _ = setrlimit(Resource::RLIMIT_CORE, 0, 0);
    limit_processes(MAX_PROCESSES);
}

/// Replaces the umask and the soft limits that came from the user's shell.
pub(crate) fn reset_inherited_settings() {
    nix::sys::stat::umask(nix::sys::stat::Mode::from_bits_truncate(0o022));
    for (resource, soft) in [
        (Resource::RLIMIT_NOFILE, 16_384),
        (Resource::RLIMIT_STACK, 8 << 20),
        (Resource::RLIMIT_AS, u64::MAX),
        (Resource::RLIMIT_CPU, u64::MAX),
        (Resource::RLIMIT_DATA, u64::MAX),
        (Resource::RLIMIT_FSIZE, u64::MAX),
    ] {
        let _ = getrlimit(resource).and_then(|(_, hard)| setrlimit(resource, soft.min(hard), hard));
    }
}

/// Makes glibc ignore `/etc/nsswitch.conf`. A static program would otherwise load the modules that
/// it names, which need another glibc and can crash. Call it before any thread is spawned.
#[cfg(target_env = "gnu")]
pub fn use_built_in_name_services() {
    unsafe extern "C" {
        fn __nss_configure_lookup(name: *const libc::c_char, line: *const libc::c_char) -> i32;
    }
    for (database, services) in [
        (c"passwd", c"files"),
        (c"group", c"files"),
        (c"hosts", c"files dns"),
    ] {
        // SAFETY: both strings end with NUL, and are never freed.
        unsafe { __nss_configure_lookup(database.as_ptr(), services.as_ptr()) };
    }
}

/// Sets `RLIMIT_NPROC`, unless the hard limit is already lower. It also caps the total of any user
/// namespace created afterwards.
pub(crate) fn limit_processes(count: u64) {
    let _ = setrlimit(Resource::RLIMIT_NPROC, count, count);
}

/// Sets close-on-exec on all descriptors from `first` up.
pub(crate) fn close_on_exec_from(first: RawFd) -> io::Result<()> {
    // SAFETY: plain values only; nothing is closed now.
    let answer = unsafe {
        libc::syscall(
            libc::SYS_close_range,
            first,
            u32::MAX,
            libc::CLOSE_RANGE_CLOEXEC,
        )
    };
    check(answer).map(drop)
}

/// Keeps a descriptor open across exec.
pub(crate) fn keep_on_exec(fd: BorrowedFd<'_>) -> io::Result<()> {
    // SAFETY: the descriptor is borrowed and thus open.
    check(i64::from(unsafe {
        libc::fcntl(fd.as_raw_fd(), libc::F_SETFD, 0)
    }))
    .map(drop)
}

/// Lets `command` inherit a descriptor under its current number, without leaking it to other
/// commands spawned meanwhile.
pub(crate) fn pass_to_child(command: &mut std::process::Command, fd: OwnedFd) {
    use std::os::unix::process::CommandExt as _;
    // SAFETY: the closure makes one system call, which is safe between fork and
    // exec, and owns the descriptor.
    unsafe { command.pre_exec(move || keep_on_exec(fd.as_fd())) };
}

/// Duplicates `fd` as `number`, which stays open across exec. Closes whatever had that number.
pub(crate) fn move_to(fd: &OwnedFd, number: RawFd) -> io::Result<()> {
    if fd.as_raw_fd() == number {
        return keep_on_exec(fd.as_fd());
    }
    // SAFETY: plain values; by the contract of the callers nothing else in this
    // process owns the number.
    check(i64::from(unsafe { libc::dup2(fd.as_raw_fd(), number) })).map(drop)
}

/// Opens a pidfd, which becomes readable when the process exits.
pub(crate) fn pidfd_open(pid: i32) -> io::Result<OwnedFd> {
    // SAFETY: plain values only.
    let fd = check(unsafe { libc::syscall(libc::SYS_pidfd_open, pid, 0) })?;
    // SAFETY: the kernel has just given us this descriptor (close-on-exec).
    Ok(unsafe { OwnedFd::from_raw_fd(fd as RawFd) })
}

/// Sends a signal to exactly the process that the descriptor was opened for.
pub(crate) fn pidfd_signal(pidfd: BorrowedFd<'_>, signal: i32) -> io::Result<()> {
    // SAFETY: a null siginfo is allowed; the descriptor is open.
    check(unsafe { libc::syscall(libc::SYS_pidfd_send_signal, pidfd.as_raw_fd(), signal, 0, 0) })
        .map(drop)
}

/// Opens `path` as if `root` were `/`, also when resolving symlinks.
///
/// # Errors
/// Those of `openat2(2)`.
pub fn open_in_root(root: BorrowedFd<'_>, path: &Path, flags: i32) -> io::Result<OwnedFd> {
    use nix::fcntl::{OFlag, OpenHow, ResolveFlag, openat2};
    let how = OpenHow::new()
        .flags(OFlag::from_bits_retain(flags) | OFlag::O_CLOEXEC)
        .resolve(ResolveFlag::RESOLVE_IN_ROOT | ResolveFlag::RESOLVE_NO_MAGICLINKS);
    // A concurrent rename or mount anywhere on the system causes EAGAIN. During a build, or while
    // many labs are starting, that can happen many times in a row.
    for attempt in 0..2000 {
        if attempt >= 32 {
            std::thread::sleep(std::time::Duration::from_millis(1));
        }
        match openat2(root, path, how) {
            Err(nix::Error::EAGAIN) => {}
            opened => return Ok(opened?),
        }
    }
    Err(nix::Error::EAGAIN.into())
}

/// Takes over a descriptor that was inherited under a known number.
///
/// # Errors
/// If it is not open.
pub(crate) fn inherited(fd: RawFd) -> io::Result<OwnedFd> {
    // SAFETY: F_GETFD only asks whether the descriptor is open.
    check(i64::from(unsafe { libc::fcntl(fd, libc::F_GETFD) }))?;
    // SAFETY: it is open, and by the contract of the internal programs nothing
    // else in this process owns that number.
    Ok(unsafe { OwnedFd::from_raw_fd(fd) })
}

/// A file in `/proc/PID`; `None` if the process is gone. Its name in there need not be UTF-8.
pub fn read_proc(pid: impl std::fmt::Display, file: &str) -> Option<String> {
    let bytes = std::fs::read(format!("/proc/{pid}/{file}")).ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}

/// A process's start time in clock ticks since boot, which with the PID identifies it uniquely.
/// `None` if it doesn't exist or is a zombie.
pub fn start_time(pid: i32) -> Option<u64> {
    let stat = read_proc(pid, "stat")?;
    // The name may contain spaces and parentheses, so look for the last `)`.
    let rest = &stat[stat.rfind(')')? + 2..];
    let mut fields = rest.split(' ');
    if matches!(fields.next()?, "Z" | "X") {
        return None;
    }
    // Field 22 of proc(5); `rest` began with field 3.
    fields.nth(18)?.parse().ok()
}

/// Sets these signals to be ignored.
pub fn ignore_signals(signals: &[nix::sys::signal::Signal]) {
    use nix::sys::signal::{SigHandler, signal};
    for &which in signals {
        // SAFETY: ignoring a signal installs no handler of ours.
        let _ = unsafe { signal(which, SigHandler::SigIgn) };
    }
}

/// Gives every signal its default action and unblocks it, as a program that is
/// about to be executed expects.
pub fn reset_signals() {
    use nix::sys::signal::{SigHandler, SigSet, Signal, signal};
    for which in Signal::iterator() {
        // SAFETY: the default action installs no handler of ours. The call fails harmlessly for
        // SIGKILL and SIGSTOP.
        let _ = unsafe { signal(which, SigHandler::SigDfl) };
    }
    let _ = SigSet::all().thread_unblock();
}

/// Sends a zero byte with up to three descriptors.
pub fn send_fds(socket: &UnixStream, fds: &[BorrowedFd<'_>]) -> io::Result<()> {
    let fds: Vec<RawFd> = fds.iter().map(AsRawFd::as_raw_fd).collect();
    let (data, rights) = ([io::IoSlice::new(&[0])], [ControlMessage::ScmRights(&fds)]);
    sendmsg::<()>(
        socket.as_raw_fd(),
        &data,
        &rights,
        MsgFlags::MSG_NOSIGNAL,
        None,
    )?;
    Ok(())
}

/// Receives what [`send_fds`] sent. Anything else on the socket is the text of an error.
pub fn receive_fds(socket: &UnixStream) -> io::Result<Vec<OwnedFd>> {
    let mut first = [0];
    let mut data = [io::IoSliceMut::new(&mut first)];
    let mut space = nix::cmsg_space!([RawFd; 3]);
    let flags = MsgFlags::MSG_CMSG_CLOEXEC;
    let message = recvmsg::<()>(socket.as_raw_fd(), &mut data, Some(&mut space), flags)?;
    if message.bytes == 0 {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    let mut fds = Vec::new();
    if let Some(ControlMessageOwned::ScmRights(numbers)) = message.cmsgs()?.next() {
        for number in numbers {
            // SAFETY: the kernel has just given us this descriptor.
            fds.push(unsafe { OwnedFd::from_raw_fd(number) });
        }
    }
    if first != [0] {
        return Err(io::Error::other(io::read_to_string(io::Read::chain(
            &first[..],
            socket,
        ))?));
    }
    Ok(fds)
}

/// A detached copy of the mounts at and below `path`. It stays in their peer groups.
pub(crate) fn clone_mounts(path: &Path) -> io::Result<OwnedFd> {
    const OPEN_TREE_CLONE: i32 = 1;
    let path = CString::new(path.as_os_str().as_bytes())?;
    let flags = OPEN_TREE_CLONE | libc::O_CLOEXEC | libc::AT_RECURSIVE;
    // SAFETY: the path is a C string that outlives the call.
    let fd = unsafe { libc::syscall(libc::SYS_open_tree, libc::AT_FDCWD, path.as_ptr(), flags) };
    // SAFETY: the kernel has just given us this descriptor.
    Ok(unsafe { OwnedFd::from_raw_fd(check(fd)? as RawFd) })
}

/// Mounts the result of [`clone_mounts`] on `target`.
pub(crate) fn attach_mounts(mounts: &OwnedFd, target: &OwnedFd) -> io::Result<()> {
    const BOTH_PATHS_EMPTY: u32 = 0x44;
    let (from, to, empty) = (mounts.as_raw_fd(), target.as_raw_fd(), c"".as_ptr());
    // SAFETY: the descriptors are open, and the paths are static C strings.
    check(unsafe {
        libc::syscall(
            libc::SYS_move_mount,
            from,
            empty,
            to,
            empty,
            BOTH_PATHS_EMPTY,
        )
    })
    .map(drop)
}

/// Makes the mounts at and below `path` read-only.
pub(crate) fn make_mounts_read_only(path: &Path) -> io::Result<()> {
    const MOUNT_ATTR_RDONLY: u64 = 1;
    set_mount_attribute(path, MOUNT_ATTR_RDONLY)
}

/// Forbids executing or loading the files in the mounts at and below `path`.
pub(crate) fn make_mounts_noexec(path: &Path) -> io::Result<()> {
    const MOUNT_ATTR_NOEXEC: u64 = 8;
    set_mount_attribute(path, MOUNT_ATTR_NOEXEC)
}

/// Forbids following the symbolic links in the mounts at and below `path`.
pub(crate) fn make_mounts_nosymfollow(path: &Path) -> io::Result<()> {
    const MOUNT_ATTR_NOSYMFOLLOW: u64 = 0x20_0000;
    set_mount_attribute(path, MOUNT_ATTR_NOSYMFOLLOW)
}

/// Gives `fds` the numbers from `first` on, for the program that this process is about to execute.
pub(crate) fn pass_from(first: RawFd, fds: &[OwnedFd]) -> io::Result<()> {
    // Via higher numbers, since one of `fds` may have the number that another is to get.
    let above = nix::fcntl::FcntlArg::F_DUPFD_CLOEXEC;
    let copy = |fd| nix::fcntl::fcntl(fd, above(first + fds.len() as RawFd));
    let copies: Vec<RawFd> = fds.iter().map(copy).collect::<Result<_, _>>()?;
    for (number, copy) in (first..).zip(copies) {
        // SAFETY: what this replaces isn't used again before the program is executed.
        check(unsafe { libc::dup2(copy, number) }.into())?;
    }
    Ok(())
}

/// Makes a directory in an overlay's upper layer hide the directories below it.
pub(crate) fn mark_opaque(directory: &Path) -> io::Result<()> {
    let directory = std::fs::File::open(directory)?;
    let (name, value) = (c"user.overlay.opaque".as_ptr(), c"y".as_ptr().cast());
    // SAFETY: the descriptor is open, the name ends with NUL, and the value has one byte.
    let answer = unsafe { libc::fsetxattr(directory.as_raw_fd(), name, value, 1, 0) };
    check(answer.into()).map(drop)
}

/// Removes a directory's default ACL, if it has one. New files below it would ignore the umask.
///
/// # Errors
/// The directory can't be opened or changed.
pub fn remove_default_acl(directory: &Path) -> io::Result<()> {
    let directory = std::fs::File::open(directory)?;
    let name = c"system.posix_acl_default".as_ptr();
    // SAFETY: the descriptor is open, and the name ends with NUL.
    let answer = unsafe { libc::fremovexattr(directory.as_raw_fd(), name) };
    match check(answer.into()) {
        Err(error) if matches!(error.raw_os_error(), Some(libc::ENODATA | libc::ENOTSUP)) => Ok(()),
        other => other.map(drop),
    }
}

fn set_mount_attribute(path: &Path, attribute: u64) -> io::Result<()> {
    let path = CString::new(path.as_os_str().as_bytes())?;
    // A `struct mount_attr` that sets it.
    let attributes: [u64; 4] = [attribute, 0, 0, 0];
    // SAFETY: the path and the attributes outlive the call, and have the size that we state.
    check(unsafe {
        libc::syscall(
            libc::SYS_mount_setattr,
            libc::AT_FDCWD,
            path.as_ptr(),
            libc::AT_RECURSIVE,
            attributes.as_ptr(),
            size_of_val(&attributes),
        )
    })
    .map(drop)
}

/// Makes `command` join a cgroup before it executes.
pub(crate) fn start_in_cgroup(command: &mut std::process::Command, dir: &Path) -> io::Result<()> {
    use std::os::unix::process::CommandExt as _;
    let procs = std::fs::File::create(dir.join("cgroup.procs"))?;
    // SAFETY: the closure makes one system call, which is safe between fork and exec, and owns the
    // descriptor.
    unsafe { command.pre_exec(move || Ok(nix::unistd::write(&procs, b"0").map(drop)?)) };
    Ok(())
}

/// The user namespace that owns a namespace.
pub(crate) fn namespace_owner(namespace: BorrowedFd<'_>) -> io::Result<OwnedFd> {
    nix::ioctl_none!(get_user_namespace, 0xb7, 1);
    // SAFETY: the request takes no argument, and returns a new descriptor.
    Ok(unsafe { OwnedFd::from_raw_fd(get_user_namespace(namespace.as_raw_fd())?) })
}

/// Whether two threads are known to share their descriptors and their root and working directories.
pub(crate) fn share_files(one: i32, other: i32) -> bool {
    const KCMP_FILES: i32 = 2;
    const KCMP_FS: i32 = 3;
    // SAFETY: plain values only.
    let share = |kind: i32| unsafe { libc::syscall(libc::SYS_kcmp, one, other, kind, 0, 0) } == 0;
    share(KCMP_FILES) && share(KCMP_FS)
}

/// Opens what `path` leads to with `O_PATH`, which has no side effects even on a device or a FIFO.
pub(crate) fn open_path(path: impl AsRef<std::path::Path>) -> io::Result<std::fs::File> {
    let flags = nix::fcntl::OFlag::O_PATH | nix::fcntl::OFlag::O_CLOEXEC;
    Ok(nix::fcntl::open(path.as_ref(), flags, nix::sys::stat::Mode::empty())?.into())
}
