//! Specifications of a sandbox and its nodes: plain data, no IO.

use std::net::Ipv4Addr;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::error::{Error, Result};

/// An IPv4 network such as 192.168.10.0/24.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subnet {
    /// Any address of the network; its host bits are ignored.
    pub address: Ipv4Addr,
    /// The prefix length; 1 to 30 for a sandbox.
    pub prefix: u8,
}

impl Subnet {
    /// The network address plus `n`.
    pub fn host(&self, n: u32) -> Ipv4Addr {
        Ipv4Addr::from((u32::from(self.address) & self.mask()).saturating_add(n))
    }

    /// The sandbox's bridge, and every node's default route: the first address.
    pub fn gateway(&self) -> Ipv4Addr {
        self.host(1)
    }

    /// Whether an address lies within the network.
    pub fn contains(&self, address: Ipv4Addr) -> bool {
        u32::from(address) & self.mask() == u32::from(self.address) & self.mask()
    }

    fn mask(&self) -> u32 {
        u32::MAX
            .checked_shl(32 - u32::from(self.prefix))
            .unwrap_or(0)
    }
}

impl std::fmt::Display for Subnet {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "{}/{}", self.host(0), self.prefix)
    }
}

impl Default for Subnet {
    /// 192.168.10.0/24, the network of the course notes.
    fn default() -> Self {
        Subnet {
            address: Ipv4Addr::new(192, 168, 10, 0),
            prefix: 24,
        }
    }
}

/// A lab's machines and the network between them.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SandboxSpec {
    /// The session's directory on the host, created with mode 0700 if necessary. The nodes' files
    /// in it survive a stop and can be booted again.
    pub session_dir: PathBuf,
    /// The network of the nodes; its first address is the bridge.
    pub subnet: Subnet,
    /// At least one; names and addresses must differ.
    pub nodes: Vec<NodeSpec>,
    /// The kubedrill binary, which provides all programs and each node's init.
    pub program: PathBuf,
    /// The limit on processes and threads across all users of all nodes.
    #[serde(default = "max_processes")]
    pub max_processes: u64,
    /// The public sites that nodes can reach, if any.
    #[serde(default)]
    pub sites: Option<Sites>,
    /// The load balancer in front of some nodes, if any.
    #[serde(default)]
    pub balancer: Option<Balancer>,
}

/// A TCP load balancer outside the nodes.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Balancer {
    /// The name that resolves to it.
    pub name: String,
    /// An address in the sandbox's subnet that no node has.
    pub address: Ipv4Addr,
    /// Its port, and that of the servers.
    pub port: u16,
    /// The servers, in the order in which they are tried at first.
    pub servers: Vec<Ipv4Addr>,
}

/// Web sites that a server in the sandbox's network stands in for.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Sites {
    /// The names that resolve to the server.
    pub hosts: Vec<String>,
    /// A CA certificate in PEM, which the nodes trust.
    pub ca: String,
    /// The server is `kubedrill mirror-server FILE DIR`, and this is the text of the file. It starts at
    /// the first connection. Its standard input listens on port 443, and its standard output on 80.
    pub settings: String,
}

impl Sites {
    /// Where nodes may have a directory of the host with the next two files. The server gets it too.
    pub const DIR: &str = "/run/kubedrill-lab";
    /// The host's socket for real downloads, if there are any. It answers a name, as a line of JSON,
    /// with `true` if that should resolve to the server.
    pub const SOCKET: &str = "downloads.sock";
    /// Exists if real downloads replace the stand-ins.
    pub const PREFER_REAL: &str = "prefer-real";
}

/// More than any lab needs even with many cores, and half of the kernel's default `pid_max`.
fn max_processes() -> u64 {
    16384
}

impl SandboxSpec {
    /// A sandbox without nodes yet, with the default network and this program.
    pub fn new(session_dir: impl Into<PathBuf>) -> Self {
        SandboxSpec {
            session_dir: session_dir.into(),
            subnet: Subnet::default(),
            nodes: Vec::new(),
            program: PathBuf::from("/proc/self/exe"),
            max_processes: max_processes(),
            sites: None,
            balancer: None,
        }
    }

    /// Checks that there is at least one node, and that all names and addresses are valid and
    /// unique.
    pub fn check(&self) -> Result<()> {
        let wrong = |text: String| Err(Error::Spec(text));
        if !(1..=30).contains(&self.subnet.prefix) {
            return wrong(format!(
                "a /{} network has no room for nodes",
                self.subnet.prefix
            ));
        }
        if self.nodes.is_empty() {
            return wrong("a sandbox needs at least one node".to_owned());
        }
        for (index, node) in self.nodes.iter().enumerate() {
            if !is_host_name(&node.name) {
                return wrong(format!(
                    "invalid node name {:?}: expected up to 63 lower-case letters, digits and \
                     hyphens",
                    node.name
                ));
            }
            if !self.subnet.contains(node.address) || node.address == self.subnet.gateway() {
                return wrong(format!(
                    "the address {} of node {} must be in {} and differ from the bridge's {}",
                    node.address,
                    node.name,
                    self.subnet,
                    self.subnet.gateway()
                ));
            }
            for other in &self.nodes[..index] {
                if other.name == node.name {
                    return wrong(format!("two nodes are called {}", node.name));
                }
                if other.address == node.address {
                    return wrong(format!(
                        "the nodes {} and {} share the address {}",
                        other.name, node.name, node.address
                    ));
                }
            }
        }
        Ok(())
    }
}

fn is_host_name(name: &str) -> bool {
    let inner = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
    (1..=63).contains(&name.len())
        && name.bytes().all(|byte| inner(byte) || byte == b'-')
        && !name.starts_with('-')
        && !name.ends_with('-')
}

/// One machine.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct NodeSpec {
    /// Its host name.
    pub name: String,
    /// Its address on `eth0`.
    pub address: Ipv4Addr,
    /// The programs to link in the node's `/usr/local/bin`: `etcdctl`, `kubectl`, `kubelet`,
    /// `crictl`, `systemctl`, `sudo`, `ssh`…
    pub programs: Vec<String>,
    /// Binaries that replace the programs of the same name, on the node and in its containers:
    /// (name, path on the host).
    pub binaries: Vec<(String, PathBuf)>,
    /// Written only on the first boot, so that a student's changes survive a reboot or a resume.
    pub files: Vec<File>,
    /// Files in the host's `/usr` that the node must not have, if they exist.
    #[serde(default)]
    pub hidden: Vec<PathBuf>,
    /// Created on the first boot, before the files.
    #[serde(default)]
    pub directories: Vec<Directory>,
    /// Users to add on the first boot, besides the host's system users.
    #[serde(default)]
    pub users: Vec<Account>,
    /// Symbolic links to create on the first boot, after the files: (link, target).
    #[serde(default)]
    pub links: Vec<(PathBuf, PathBuf)>,
    /// Host paths to mount into the node.
    pub binds: Vec<HostBind>,
    /// Units that are enabled at the first boot, such as `kubelet.service`.
    pub units: Vec<String>,
    /// Extra entries for `/etc/hosts`, which always lists all nodes.
    pub hosts: Vec<(Ipv4Addr, Vec<String>)>,
    /// Networks behind nodes, each with that node's address. A route via this node itself is added
    /// on the sandbox's bridge instead.
    #[serde(default)]
    pub routes: Vec<(Subnet, Ipv4Addr)>,
    /// Whether it stays off when the sandbox starts.
    #[serde(default)]
    pub is_off: bool,
}

impl NodeSpec {
    /// A node with a name and an address and nothing else.
    pub fn new(name: impl Into<String>, address: Ipv4Addr) -> Self {
        NodeSpec {
            name: name.into(),
            address,
            programs: Vec::new(),
            binaries: Vec::new(),
            files: Vec::new(),
            hidden: Vec::new(),
            directories: Vec::new(),
            users: Vec::new(),
            links: Vec::new(),
            binds: Vec::new(),
            units: Vec::new(),
            hosts: Vec::new(),
            routes: Vec::new(),
            is_off: false,
        }
    }
}

/// A file of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct File {
    /// Its absolute path on the node. Missing parents are created with mode 0755.
    pub path: PathBuf,
    /// Permission bits, such as 0o600.
    pub mode: u32,
    /// Its owner and group in the node; 0 is root. Others need a host that maps
    /// more than one user into the lab (see [`crate::maps_users`]).
    pub uid: u32,
    /// The file's contents.
    #[serde(with = "text_or_bytes")]
    pub contents: Vec<u8>,
}

/// Writes UTF-8 as a string, which is much faster to write and parse than an array of numbers.
mod text_or_bytes {
    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(bytes: &[u8], output: S) -> Result<S::Ok, S::Error> {
        match str::from_utf8(bytes) {
            Ok(text) => output.serialize_str(text),
            Err(_) => output.serialize_bytes(bytes),
        }
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(input: D) -> Result<Vec<u8>, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged, expecting = "expected a string or an array of bytes")]
        enum Contents {
            Text(String),
            Bytes(Vec<u8>),
        }
        Ok(match Contents::deserialize(input)? {
            Contents::Text(text) => text.into_bytes(),
            Contents::Bytes(bytes) => bytes,
        })
    }
}

impl File {
    /// A file owned by root, with mode 0644.
    pub fn new(path: impl Into<PathBuf>, contents: impl Into<Vec<u8>>) -> Self {
        File {
            path: path.into(),
            mode: 0o644,
            uid: 0,
            contents: contents.into(),
        }
    }

    /// Sets the permission bits.
    pub fn mode(mut self, mode: u32) -> Self {
        self.mode = mode;
        self
    }
}

/// A directory of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Directory {
    /// Its absolute path on the node. Missing parents are created with mode 0755.
    pub path: PathBuf,
    /// Permission bits, such as 0o700.
    pub mode: u32,
    /// Its owner and group in the node; see [`File::uid`].
    pub uid: u32,
}

/// A system user of a node, with a group of the same name and number and no shell.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// Its name in `/etc/passwd` and `/etc/group`.
    pub name: String,
    /// Its UID and GID, in the system range 1 to 999.
    pub uid: u32,
    /// Its home, which need not exist.
    pub home: PathBuf,
}

/// A bind mount from the host into a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostBind {
    /// Where it is on the host.
    pub host: PathBuf,
    /// The absolute path at which the node sees it.
    pub node: PathBuf,
    /// Whether the node may only read it; root in the node cannot undo that.
    pub read_only: bool,
}

/// A command to run in a node or in a container.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Exec {
    /// The program, looked up in PATH if it has no slash, and its arguments.
    pub argv: Vec<String>,
    /// Variables to add to the login environment on a node (PATH, HOME, USER, SHELL, LANG, TERM),
    /// or to the container's environment.
    pub env: Vec<(String, String)>,
    /// The working directory. Defaults to the user's home on a node, or the container's own.
    pub cwd: Option<PathBuf>,
    /// Whether to allocate a pseudo-terminal on the node. If standard input is a terminal, it is
    /// put in raw mode and its size is forwarded.
    pub tty: bool,
    /// A user of the node's `/etc/passwd`, or a number; root if `None`.
    pub user: Option<String>,
}

impl Exec {
    /// Runs a program with arguments as root.
    pub fn new<S: Into<String>>(argv: impl IntoIterator<Item = S>) -> Self {
        Exec {
            argv: argv.into_iter().map(Into::into).collect(),
            ..Exec::default()
        }
    }

    /// Runs a script with `bash -c`.
    pub fn bash(script: impl Into<String>) -> Self {
        Exec::new(["bash".to_owned(), "-c".to_owned(), script.into()])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_and_binary_files_survive_json() {
        for (contents, written) in [
            (&b"a\n"[..], r#""a\n""#),
            (b"", r#""""#),
            (b"\xff\0", "[255,0]"),
        ] {
            let file = File::new("/file", contents);
            let json = serde_json::to_string(&file).unwrap();
            assert!(json.contains(&format!(r#""contents":{written}"#)), "{json}");
            assert_eq!(serde_json::from_str::<File>(&json).unwrap(), file);
        }
    }
}
