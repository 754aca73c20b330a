//! Reads a node's files for a snapshot.

use std::{
    collections::BTreeMap,
    fs::{self, File, Metadata},
    io::{self, Read},
    os::{
        fd::AsRawFd,
        unix::fs::{MetadataExt, OpenOptionsExt},
    },
    path::Path,
};

use changes::{Entries, Stored};
use serde_json::json;

use crate::node::Node;

/// Logs, caches, and the state of programs. They are read only if a rule names them.
const SKIPPED: &[&str] = &[
    "/etc/cni/net.d/*calico*",
    "/etc/cni/net.d/*flannel*",
    "/tmp",
    "/var/cache",
    "/var/lib/apt",
    "/var/lib/calico",
    "/var/lib/cni",
    "/var/lib/containerd",
    "/var/lib/dpkg",
    "/var/lib/kubedrill",
    "/var/lib/kubelet/pki",
    "/var/lib/kubelet/pods",
    "/var/log",
    "/var/tmp",
    "*/.bash_history",
    "*/.cache",
    "*/.kube/cache",
    "*/.viminfo",
    "*/member/snap",
    "*/member/wal",
];

/// Larger files are recorded by their checksum.
const MAX_TEXT_BYTES: usize = 256 << 10;
/// Larger files are recorded by their size and the time of their last change.
const MAX_FILE_BYTES: u64 = 16 << 20;
const MAX_TOTAL_BYTES: u64 = 256 << 20;
/// What each entry counts towards the total, so that their number is limited too.
const ENTRY_BYTES: u64 = 4 << 10;
const MAX_DEPTH: usize = 64;

/// The file `root`, or all below that directory; an empty `root` is `/`. In `/usr`, only the node's
/// own files count.
pub(super) fn read(node: &Node<'_>, root: &str) -> Result<Entries, String> {
    let mut walk = Walk {
        node,
        root,
        entries: Entries::new(),
        owners: BTreeMap::new(),
        total_bytes: 0,
    };
    let is_in_usr = Path::new(root).starts_with("/usr");
    if !is_in_usr {
        let path = if root.is_empty() { "/" } else { root };
        walk.visit(root, node.sandbox.open_in_node(node.name, Path::new(path)))?;
    }
    if is_in_usr || root.is_empty() {
        let upper = node
            .sandbox
            .node_root(node.name)
            .with_file_name("usr/upper");
        walk.visit("/usr", open(&upper))?;
    }
    Ok(walk.entries)
}

/// Opens a directory's entry without following a link, which could lead to the host.
fn open(path: &Path) -> io::Result<File> {
    let flags = libc::O_NOFOLLOW | libc::O_NONBLOCK | libc::O_NOCTTY;
    File::options().read(true).custom_flags(flags).open(path)
}

struct Walk<'a> {
    node: &'a Node<'a>,
    root: &'a str,
    entries: Entries,
    /// The node's user IDs, by the host's.
    owners: BTreeMap<u32, Option<u32>>,
    total_bytes: u64,
}

impl Walk<'_> {
    fn visit(&mut self, path: &str, opened: io::Result<File>) -> Result<(), String> {
        let failed = |error: io::Error| format!("{path} can't be read: {error}");
        let file = match opened {
            Err(error) if crate::node::is_missing(&error) => return Ok(()),
            other => other.map_err(failed)?,
        };
        let metadata = file.metadata().map_err(failed)?;
        if metadata.is_file() {
            return self.add_file(path, file, &metadata).map_err(failed);
        }
        for entry in fs::read_dir(format!("/proc/self/fd/{}", file.as_raw_fd())).map_err(failed)? {
            self.total_bytes += ENTRY_BYTES;
            if self.total_bytes > MAX_TOTAL_BYTES || path.matches('/').count() > MAX_DEPTH {
                return Err("there are too many files to compare".into());
            }
            let entry = entry.map_err(failed)?;
            let path = format!("{path}/{}", entry.file_name().to_string_lossy());
            match entry.file_type().ok().filter(|_| self.is_wanted(&path)) {
                Some(kind) if kind.is_symlink() => self.add_link(path, &entry.path())?,
                Some(kind) if kind.is_file() || kind.is_dir() => {
                    self.visit(&path, open(&entry.path()))?
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn is_wanted(&self, path: &str) -> bool {
        match self.root {
            "" => !SKIPPED
                .iter()
                .any(|skipped| posix::glob::matches(skipped, path)),
            root => Path::new(path).starts_with(root) || Path::new(root).starts_with(path),
        }
    }

    /// A link to a file counts as that file, unless it is one of the many that lead to programs.
    fn add_link(&mut self, path: String, link: &Path) -> Result<(), String> {
        let target = fs::read_link(link).unwrap_or_default();
        if !(target.starts_with("/usr") || path.starts_with("/usr/"))
            && let Ok(crate::node::Entry::File(file, _)) = self.node.entry(&path)
        {
            return self.visit(&path, Ok(file));
        }
        let fields = json!({"the link's target": target.to_string_lossy()});
        self.entries.insert(path, Stored::Fields(fields));
        Ok(())
    }

    fn add_file(&mut self, path: &str, file: File, metadata: &Metadata) -> io::Result<()> {
        let mut bytes = Vec::new();
        if metadata.len() > MAX_FILE_BYTES {
            bytes.extend(format!("\0{} {:?}", metadata.len(), metadata.modified()?).bytes());
        } else {
            self.total_bytes += file.take(MAX_FILE_BYTES).read_to_end(&mut bytes)? as u64;
        }
        let text = str::from_utf8(&bytes).ok();
        let text = text.filter(|text| text.len() <= MAX_TEXT_BYTES && !text.contains('\0'));
        let in_node = |uid: &u32| self.node.sandbox.user_in_node(*uid).ok().flatten();
        let file = changes::File {
            mode: metadata.mode() & 0o7777,
            owner: *self
                .owners
                .entry(metadata.uid())
                .or_insert_with_key(in_node),
            contents: text.map_or_else(|| lab_format::standard::sha256(&bytes), String::from),
        };
        self.entries.insert(path.into(), Stored::File(file));
        Ok(())
    }
}
