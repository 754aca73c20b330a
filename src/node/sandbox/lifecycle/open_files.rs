//! Finds the processes that have a node's file open, without running anything on the node.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use super::Sandbox;
use crate::error::{Context as _, Result};

/// A process that has a file open.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Holder {
    /// Its PID on the host.
    pub pid: i32,
    /// Its effective user; see [`Sandbox::user_in_node`].
    pub uid: u32,
    /// The base name of its `argv[0]`; empty if it has none.
    pub name: String,
}

impl Sandbox {
    /// Translates `uid` from this process's user namespace to the nodes'; `None` if it isn't
    /// mapped.
    ///
    /// # Errors
    /// The sandbox isn't running.
    pub fn user_in_node(&self, uid: u32) -> Result<Option<u32>> {
        let inside = self.state()?.inside.pid;
        let namespace = |process: &str| {
            fs::read_link(format!("/proc/{process}/ns/user")).context("identify a user namespace")
        };
        // An ordinary user's grader has joined the lab's namespace. Read from there, the map would
        // refer to the host's IDs (user_namespaces(7)).
        if namespace("self")? == namespace(&inside.to_string())? {
            return Ok(Some(uid));
        }
        let map = fs::read_to_string(format!("/proc/{inside}/uid_map"))
            .context("read the lab's user map")?;
        Ok(map.lines().find_map(|line| map_id(line, uid)))
    }

    /// All other processes that have `file` open. For a node's file, these belong to that node or
    /// its containers.
    ///
    /// # Errors
    /// The file's metadata or `/proc` can't be read.
    pub fn holders(&self, file: &fs::File) -> Result<Vec<Holder>> {
        let wanted = file.metadata().context("stat a file")?;
        let wanted = (wanted.dev(), wanted.ino());
        let own = std::process::id() as i32;
        Ok(fs::read_dir("/proc")
            .context("list processes")?
            .flatten()
            .filter_map(|entry| entry.file_name().to_str()?.parse::<i32>().ok())
            .filter(|pid| *pid != own && has_open(*pid, wanted))
            .filter_map(describe)
            .collect())
    }
}

/// Maps `outside` through one line of `/proc/PID/uid_map` (inside start, outside start, count).
fn map_id(line: &str, outside: u32) -> Option<u32> {
    let mut numbers = line.split_whitespace().map(str::parse::<u32>);
    let mut next = || numbers.next()?.ok();
    let (inside, first, count) = (next()?, next()?, next()?);
    let offset = outside.checked_sub(first)?;
    (offset < count).then(|| inside + offset)
}

/// False if we aren't allowed to inspect the process.
fn has_open(pid: i32, file: (u64, u64)) -> bool {
    fs::read_dir(format!("/proc/{pid}/fd"))
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(|entry| fs::metadata(entry.path()).ok())
        .any(|found| (found.dev(), found.ino()) == file)
}

/// `None` if the process has exited in the meantime.
fn describe(pid: i32) -> Option<Holder> {
    let dir = Path::new("/proc").join(pid.to_string());
    let uid = crate::sys::read_proc(pid, "status")?
        .lines()
        .find_map(|line| line.strip_prefix("Uid:"))?
        .split_whitespace()
        .nth(1)?
        .parse()
        .ok()?;
    let command = fs::read(dir.join("cmdline")).ok()?;
    let program = command.split(|byte| *byte == 0).next().unwrap_or_default();
    let program = String::from_utf8_lossy(program);
    let name = program.rsplit('/').next().unwrap_or_default().to_owned();
    Some(Holder { pid, uid, name })
}

#[cfg(test)]
mod tests {
    use super::map_id;

    #[test]
    fn users_are_translated_by_the_map() {
        let line = "         0 1879048192      65536";
        assert_eq!(map_id(line, 1_879_048_192), Some(0));
        assert_eq!(map_id(line, 1_879_049_187), Some(995));
        assert_eq!(map_id(line, 0), None);
        assert_eq!(map_id(line, 1_879_113_728), None);
        assert_eq!(map_id("1 100000 65535", 100_997), Some(998));
        assert_eq!(map_id("broken", 5), None);
    }
}
