//! Counts what namespaces keep in use: in-memory file systems, deleted files that are mounted, and
//! System V shared memory and messages.

use std::collections::{HashMap, HashSet};
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Read as _};
use std::os::fd::{AsFd as _, AsRawFd as _};
use std::os::unix::ffi::OsStringExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};

use nix::fcntl::{OFlag, openat};
use nix::mount::{MntFlags, MsFlags, umount2};
use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::stat::{Mode, makedev};

use super::files;
use super::tally::{Store, Tally, unless_gone};
use crate::sys;

/// A line of `mountinfo` (proc(5)). In its text, each character stands for one byte.
struct Mount<'a> {
    id: &'a str,
    parent: &'a str,
    device: u64,
    /// What is mounted, within its file system.
    root: &'a str,
    point: &'a str,
    kind: &'a str,
}

impl<'a> Mount<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let mut fields = line.split(' ');
        let (id, parent) = (fields.next()?, fields.next()?);
        let (major, minor) = fields.next()?.split_once(':')?;
        Some(Self {
            id,
            parent,
            device: makedev(major.parse().ok()?, minor.parse().ok()?),
            root: fields.next()?,
            point: fields.next()?,
            kind: fields.skip_while(|field| *field != "-").nth(1)?,
        })
    }

    fn is_in_memory(&self) -> bool {
        matches!(self.kind, "tmpfs" | "ramfs" | "devtmpfs")
    }

    fn path(&self) -> PathBuf {
        let mut path = self.point.to_owned();
        for (escape, plain) in [
            (r"\040", " "),
            (r"\011", "\t"),
            (r"\012", "\n"),
            (r"\134", r"\"),
        ] {
            path = path.replace(escape, plain);
        }
        OsString::from_vec(path.chars().map(|byte| byte as u8).collect()).into()
    }

    fn describe(&self) -> String {
        format!("the hidden mount on {:?}", self.path())
    }
}

fn read_table(mut file: File) -> io::Result<String> {
    let mut bytes = Vec::with_capacity(1 << 14);
    file.read_to_end(&mut bytes)?;
    Ok(match bytes.is_ascii() {
        true => String::from_utf8(bytes).unwrap_or_default(),
        false => bytes.into_iter().map(char::from).collect(),
    })
}

/// The namespaces of one measurement.
pub(super) struct Namespaces {
    /// The sandbox's own, to return to.
    own_mounts: File,
    own_ipc: File,
    own_network: File,
    own_proc: File,
    /// By inode.
    seen: HashSet<u64>,
    pending: Vec<File>,
    /// The mount ID and inode of each root directory whose mounts are counted.
    roots: HashSet<(String, u64)>,
    /// Mounted namespaces and deleted files by device and name, with a description until one of
    /// their mounts is reached.
    pinned: HashMap<(u64, String), Option<String>>,
    /// A namespace and a mount point for each tmpfs that another mount covers.
    covered: HashMap<u64, (File, PathBuf)>,
}

impl Namespaces {
    pub(crate) fn new(tally: &mut Tally) -> io::Result<Self> {
        let table = read_table(File::open("/proc/self/mountinfo")?)?;
        let mut pinned = HashMap::new();
        // These are the host's. A node has all of them while it boots.
        for mount in table.lines().filter_map(Mount::parse) {
            tally.mounted.insert(mount.device);
            pinned.insert((mount.device, mount.root.to_owned()), None);
            if mount.is_in_memory() {
                tally.counted.insert(mount.device);
            }
        }
        Ok(Self {
            own_mounts: File::open("/proc/self/ns/mnt")?,
            own_ipc: File::open("/proc/self/ns/ipc")?,
            own_network: File::open("/proc/self/ns/net")?,
            own_proc: File::open("/proc/self")?,
            seen: HashSet::new(),
            pending: Vec::new(),
            roots: HashSet::new(),
            pinned,
            covered: HashMap::new(),
        })
    }

    /// Remembers a namespace, which may be opened with `O_PATH`.
    pub(crate) fn add(&mut self, namespace: &File) -> io::Result<()> {
        if self.seen.insert(namespace.metadata()?.ino()) {
            let path = format!("/proc/self/fd/{}", namespace.as_raw_fd());
            self.pending.push(File::open(path)?);
        }
        Ok(())
    }

    /// Counts the mounts that a thread sees. After `chroot` or a mount on `/`, those differ from the
    /// ones that are seen on entering its namespace.
    pub(crate) fn count_view(&mut self, tally: &mut Tally, thread: &str) -> io::Result<()> {
        let open = |name| File::open(format!("{thread}/{name}"));
        let namespace = open("ns/mnt")?;
        self.add(&namespace)?;
        let (root, table) = (open("root")?, open("mountinfo")?);
        // Mounts in `/proc/sys/net` can be reached only from their network namespace.
        setns(open("ns/net")?, CloneFlags::CLONE_NEWNET)?;
        let counted = self.count_mounts(tally, &namespace, &root, table);
        setns(&self.own_network, CloneFlags::CLONE_NEWNET)?;
        counted
    }

    /// Counts the namespaces that were added, and those that are mounted in them.
    pub(crate) fn count(&mut self, tally: &mut Tally) -> io::Result<()> {
        while let Some(namespace) = self.pending.pop().filter(|_| !tally.is_done()) {
            if enter(&namespace, CloneFlags::CLONE_NEWIPC)? {
                let counted = count_ipc(tally);
                setns(&self.own_ipc, CloneFlags::CLONE_NEWIPC)?;
                counted?;
            } else if enter(&namespace, CloneFlags::CLONE_NEWNS)? {
                let root = File::open("/");
                let table = openat(&self.own_proc, "mountinfo", OFlag::O_RDONLY, Mode::empty());
                setns(&self.own_mounts, CloneFlags::CLONE_NEWNS)?;
                self.count_mounts(tally, &namespace, &root?, table?.into())?;
            }
        }
        for (device, (namespace, point)) in &self.covered {
            if !(tally.query.is_quick || tally.counted.contains(device) || tally.is_done())
                && let Ok(top) = uncover(namespace, point, *device)
            {
                files::count_held(tally, &top)?;
            }
        }
        for ((device, _), what) in &self.pinned {
            if let Some(what) = what.as_ref().filter(|_| !tally.sized.contains(device)) {
                tally.miss(None, what);
            }
        }
        Ok(())
    }

    fn count_mounts(
        &mut self,
        tally: &mut Tally,
        namespace: &File,
        root: &File,
        table: File,
    ) -> io::Result<()> {
        if !self.roots.insert((mount_id(root)?, root.metadata()?.ino())) {
            return Ok(());
        }
        let table = read_table(table)?;
        let mounts: Vec<_> = table.lines().filter_map(Mount::parse).collect();
        let usr = mounts.iter().find(|mount| mount.point == "/usr");
        for mount in &mounts {
            tally.mounted.insert(mount.device);
            self.count_pinned(tally, root, mount)?;
            if !mount.is_in_memory() || tally.counted.contains(&mount.device) || tally.is_done() {
                continue;
            }
            tally.in_use.insert(mount.device, mount.describe());
            if let Some(top) = reach(root, mount) {
                files::count_held(tally, &top)?;
                // If it reports no usage, all of its files must be visible.
                if !tally.counted.contains(&mount.device)
                    && mount.root == "/"
                    && mounts.iter().all(|other| other.parent != mount.id)
                {
                    tally.counted.insert(mount.device);
                    files::count_tree(tally, &top, Store::Memory);
                }
            } else if usr.is_some_and(|usr| usr.id == mount.id) {
                // A node has this locked mount if the disk can't hold an overlay's upper layer.
                files::count_upper_layer(tally, mount.device, &open(root, mount)?)?;
            } else {
                let place = (namespace.try_clone()?, mount.path());
                self.covered.entry(mount.device).or_insert(place);
            }
        }
        Ok(())
    }

    fn count_pinned(
        &mut self,
        tally: &mut Tally,
        root: &File,
        mount: &Mount<'_>,
    ) -> io::Result<()> {
        let is_namespace = mount.root.starts_with("mnt:") || mount.root.starts_with("ipc:");
        if !is_namespace && !mount.root.ends_with("//deleted") {
            return Ok(());
        }
        let key = (mount.device, mount.root.to_owned());
        let Some(file) = reach(root, mount) else {
            self.pinned.entry(key).or_insert(Some(mount.describe()));
            return Ok(());
        };
        self.pinned.insert(key, None);
        match is_namespace {
            true => self.add(&file),
            false => files::count_held(tally, &file),
        }
    }
}

/// Enters a namespace. Returns false if it is of another kind.
fn enter(namespace: &File, kind: CloneFlags) -> io::Result<bool> {
    match setns(namespace, kind) {
        Err(nix::errno::Errno::EINVAL) => Ok(false),
        entered => Ok(entered.map(|()| true)?),
    }
}

fn open(root: &File, mount: &Mount<'_>) -> io::Result<File> {
    sys::open_in_root(root.as_fd(), &mount.path(), libc::O_PATH).map(File::from)
}

/// Opens a mount; `None` if its path leads elsewhere, because it was covered, moved or unmounted.
fn reach(root: &File, mount: &Mount<'_>) -> Option<File> {
    let file = open(root, mount).ok()?;
    (mount_id(&file).ok()? == mount.id).then_some(file)
}

fn mount_id(file: &File) -> io::Result<String> {
    let info = fs::read_to_string(format!("/proc/self/fdinfo/{}", file.as_raw_fd()))?;
    let id = info.lines().find_map(|line| line.strip_prefix("mnt_id:\t"));
    Ok(id.ok_or(io::ErrorKind::InvalidData)?.to_owned())
}

/// Opens the mount of `device` on `point`. A child process unmounts whatever covers it, in a private
/// copy of the namespace.
fn uncover(namespace: &File, point: &Path, device: u64) -> io::Result<File> {
    let (ours, theirs) = UnixStream::pair()?;
    let dig = || -> io::Result<()> {
        // In a copy that another user namespace owns, all mounts would be locked.
        setns(
            sys::namespace_owner(namespace.as_fd())?,
            CloneFlags::CLONE_NEWUSER,
        )?;
        setns(namespace, CloneFlags::CLONE_NEWNS)?;
        unshare(CloneFlags::CLONE_NEWNS)?;
        let none = None::<&str>;
        nix::mount::mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none)?;
        while !fs::metadata(point).is_ok_and(|found| found.dev() == device) {
            let unmount = |path: &Path| umount2(path, MntFlags::MNT_DETACH).ok();
            point
                .ancestors()
                .find_map(unmount)
                .ok_or(io::ErrorKind::NotFound)?;
        }
        let top = nix::fcntl::open(point, OFlag::O_PATH, Mode::empty())?;
        sys::send_fds(&theirs, &[top.as_fd()])
    };
    let Some(child) = sys::fork_into(CloneFlags::empty())? else {
        std::process::exit(dig().is_err().into());
    };
    drop(theirs);
    nix::sys::wait::waitpid(nix::unistd::Pid::from_raw(child), None)?;
    let top = sys::receive_fds(&ours)?.pop();
    Ok(top.ok_or(io::ErrorKind::NotFound)?.into())
}

/// Counts the shared memory and messages of our IPC namespace.
fn count_ipc(tally: &mut Tally) -> io::Result<()> {
    for table in ["/proc/sysvipc/shm", "/proc/sysvipc/msg"] {
        let text = unless_gone(fs::read_to_string(table))?.unwrap_or_default();
        let (head, rows) = text.split_once('\n').unwrap_or_default();
        for row in rows.lines() {
            for (column, value) in head.split_whitespace().zip(row.split_whitespace()) {
                if matches!(column, "rss" | "swap" | "cbytes") {
                    tally.add(Store::Memory, value.parse().map_err(io::Error::other)?);
                }
            }
        }
    }
    Ok(())
}
