//! Counts the memory of the nodes' processes, and the files that they keep open or mapped.

use std::collections::HashMap;
use std::fs;
use std::io;
use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _};

use nix::sys::stat::makedev;
use nix::sys::statfs::{NSFS_MAGIC, fstatfs};

use super::files;
use super::mounts::Namespaces;
use super::tally::{Store, Tally, unless_gone};
use crate::sys;

pub(super) struct Process {
    /// One of its threads: the first, unless that has exited.
    id: i32,
    status: String,
}

impl Process {
    /// Whether it is in a PID namespace below the sandbox's.
    fn is_nested(&self) -> bool {
        field(&self.status, "NSpid").is_none_or(|ids| ids.contains('\t'))
    }
}

/// The value of a line `NAME: VALUE` in a file of `/proc`.
fn field<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = text.split_once(&format!("\n{name}:"))?;
    Some(rest.lines().next()?.trim())
}

fn sum_bytes(text: &str, names: &[&str]) -> Option<u64> {
    let kib = |name: &&str| field(text, name)?.strip_suffix(" kB")?.parse::<u64>().ok();
    Some(names.iter().map(kib).sum::<Option<u64>>()? * 1024)
}

fn numbers_in(dir: &str) -> io::Result<Vec<i32>> {
    let mut numbers = Vec::new();
    for entry in fs::read_dir(dir)? {
        let name = entry?.file_name();
        numbers.extend(name.to_str().and_then(|name| name.parse::<i32>().ok()));
    }
    Ok(numbers)
}

/// `None` once the thread has given up its memory to exit.
fn living(id: i32) -> Option<Process> {
    let status = sys::read_proc(id, "status")?;
    status
        .contains("\nRssAnon:")
        .then_some(Process { id, status })
}

/// The processes of the sandbox, without the checks and meters that run beside the nodes.
pub(super) fn list() -> io::Result<Vec<Process>> {
    let (mut found, mut parents) = (Vec::new(), HashMap::new());
    let mut visitors = Vec::new();
    for pid in numbers_in("/proc")? {
        let threads = || numbers_in(&format!("/proc/{pid}/task")).unwrap_or_default();
        let Some(process) = living(pid).or_else(|| threads().into_iter().find_map(living)) else {
            continue;
        };
        let parent = field(&process.status, "PPid").and_then(|text| text.parse().ok());
        if pid != 1 && parent == Some(0) && !process.is_nested() {
            visitors.push(pid);
        }
        parents.extend(parent.map(|parent| (pid, parent)));
        found.push((pid, process));
    }
    let is_visitor = |pid| {
        let line = std::iter::successors(Some(pid), |pid| parents.get(pid).copied());
        // Bounded, in case PID reuse has produced a cycle.
        line.take(64).any(|pid| visitors.contains(&pid))
    };
    found.retain(|(pid, _)| !is_visitor(*pid));
    Ok(found.into_iter().map(|(_, process)| process).collect())
}

/// Pages of files don't count here: the kernel can reclaim them, or they count with their file.
pub(super) fn count_memory(tally: &mut Tally, processes: &[Process]) {
    let Some(limit_bytes) = tally.query.memory_limit_bytes else {
        return;
    };
    let resident = |one: &Process| {
        sum_bytes(&one.status, &["RssAnon", "VmSwap"]).zip(sum_bytes(&one.status, &["RssShmem"]))
    };
    let proportional = |one: &Process| {
        let text = sys::read_proc(one.id, "smaps_rollup").unwrap_or_default();
        let own = sum_bytes(&text, &["Pss_Anon", "SwapPss"]);
        own.zip(sum_bytes(&text, &["Pss_Shmem"]))
            .or_else(|| resident(&living(one.id)?))
    };
    let add = |sum: (u64, u64), one: (u64, u64)| (sum.0 + one.0, sum.1 + one.1);
    let (mut own, mut shared) = processes.iter().filter_map(resident).fold((0, 0), add);
    // That counts pages twice after a fork. The exact sum is slow, so it is taken only if it matters.
    if own + shared > limit_bytes / 4 {
        (own, shared) = processes.iter().filter_map(proportional).fold((0, 0), add);
    }
    let tables = |one: &Process| sum_bytes(&one.status, &["VmPTE"]);
    own += processes.iter().filter_map(tables).sum::<u64>();
    tally.add(Store::Memory, own);
    tally.mapped_bytes = own + shared;
}

/// Counts the files and namespaces that the processes keep in use.
pub(super) fn count_held(tally: &mut Tally, namespaces: &mut Namespaces, processes: &[Process]) {
    let each = |tally: &mut Tally, count: &mut dyn FnMut(&mut Tally, i32) -> io::Result<()>| {
        // The sandbox's own processes hold files of the host.
        for process in processes.iter().filter(|process| process.is_nested()) {
            if !tally.is_done() {
                let counted = count(tally, process.id);
                note_failure(tally, process.id, counted);
            }
        }
    };
    each(tally, &mut |tally, id| count_threads(tally, namespaces, id));
    if let Err(error) = namespaces.count(tally) {
        tally.miss(None, &format!("a namespace ({error})"));
    }
    if !tally.query.is_quick {
        let mut shared = HashMap::new();
        each(tally, &mut |tally, id| {
            check_mappings(tally, &mut shared, id)
        });
        if tally.must_see(Store::Memory) {
            shared
                .into_values()
                .for_each(|bytes| tally.add(Store::Memory, bytes));
        }
    }
}

/// A thread that exits causes all sorts of errors, which don't matter.
fn note_failure(tally: &mut Tally, thread: i32, counted: io::Result<()>) {
    if let Err(error) = counted
        && let Some(process) = living(thread)
    {
        let name = process
            .status
            .split(['\t', '\n'])
            .nth(1)
            .unwrap_or_default();
        tally.miss(None, &format!("the process {name:?} ({error})"));
    }
}

fn count_threads(tally: &mut Tally, namespaces: &mut Namespaces, first: i32) -> io::Result<()> {
    count_thread(tally, namespaces, first)?;
    if tally.query.is_quick {
        return Ok(());
    }
    for id in numbers_in(&format!("/proc/{first}/task"))? {
        let counted = match id == first || sys::share_files(first, id) {
            true => {
                sys::open_path(format!("/proc/{id}/ns/ipc")).and_then(|ipc| namespaces.add(&ipc))
            }
            false => count_thread(tally, namespaces, id),
        };
        note_failure(tally, id, counted);
    }
    Ok(())
}

fn count_thread(tally: &mut Tally, namespaces: &mut Namespaces, id: i32) -> io::Result<()> {
    let dir = format!("/proc/{id}");
    namespaces.add(&sys::open_path(format!("{dir}/ns/ipc"))?)?;
    namespaces.count_view(tally, &dir)?;
    for link in ["exe", "cwd", "root"] {
        files::count_held(tally, &sys::open_path(format!("{dir}/{link}"))?)?;
    }
    for fd in numbers_in(&format!("{dir}/fd"))? {
        if tally.is_done() {
            break;
        }
        let Some(file) = unless_gone(sys::open_path(format!("{dir}/fd/{fd}")))? else {
            continue;
        };
        if fstatfs(&file)?.filesystem_type() == NSFS_MAGIC {
            namespaces.add(&file)?;
            continue;
        }
        files::count_held(tally, &file)?;
        if !tally.query.is_quick && file.metadata()?.file_type().is_socket() {
            let info = sys::read_proc(id, &format!("fdinfo/{fd}")).unwrap_or_default();
            if field(&info, "scm_fds").is_some_and(|count| count != "0") {
                tally.miss(None, "a file that was sent to a socket and not received");
            }
        }
    }
    Ok(())
}

/// A line of `maps` (proc(5)).
struct Mapping<'a> {
    /// Where in the file it ends.
    end_bytes: u64,
    device: u64,
    inode: u64,
    path: &'a str,
}

impl<'a> Mapping<'a> {
    /// `None` unless it is of a file.
    fn parse(line: &'a str) -> Option<Self> {
        let hex = |text| u64::from_str_radix(text, 16).ok();
        let (head, path) = line.split_at(line.find('/').or_else(|| line.find("[anon_shmem:"))?);
        let mut fields = head.split(' ');
        let (from, to) = fields.next()?.split_once('-')?;
        let offset = hex(fields.nth(1)?)?;
        let (major, minor) = fields.next()?.split_once(':')?;
        Some(Self {
            end_bytes: offset.saturating_add(hex(to)? - hex(from)?),
            device: makedev(hex(major)?, hex(minor)?),
            inode: fields.next()?.parse().ok().filter(|inode| *inode > 0)?,
            path,
        })
    }
}

/// Looks for files that only a mapping keeps in use. The kernel tells their size only to the host's
/// root. Anonymous shared memory is as large as its mapping, which is added to `shared` by inode.
fn check_mappings(tally: &mut Tally, shared: &mut HashMap<u64, u64>, id: i32) -> io::Result<()> {
    let maps = fs::read(format!("/proc/{id}/maps"))?;
    for mapping in String::from_utf8_lossy(&maps)
        .lines()
        .filter_map(Mapping::parse)
    {
        let Mapping {
            device,
            inode,
            path,
            ..
        } = mapping;
        let is_shared = device == tally.shared_device;
        if is_shared && !path.starts_with("/memfd:") {
            if !path.starts_with("/SYSV") {
                let bytes = shared.entry(inode).or_default();
                *bytes = mapping.end_bytes.max(*bytes);
            }
            continue;
        }
        let name = path.strip_suffix(" (deleted)");
        let is_mounted = tally.mounted.contains(&device);
        if (is_mounted && name.is_none()) || tally.sized.contains(&device) {
            continue;
        }
        let (store, device) = match is_shared || tally.in_use.contains_key(&device) {
            true => (Some(Store::Memory), device),
            false => (is_mounted.then_some(Store::Disk), tally.disk_device),
        };
        let name = name.unwrap_or(path);
        // A library of the host takes no space, even if the node has deleted it from its overlay.
        let is_hosts = || {
            name.starts_with("/usr/") && fs::metadata(name).is_ok_and(|found| found.ino() == inode)
        };
        let is_kernels = !is_mounted && name == "/[aio]";
        if !(tally.files.contains(&(device, inode)) || is_kernels || is_hosts()) {
            tally.miss(store, &format!("the deleted but mapped file {name:?}"));
        }
    }
    Ok(())
}
