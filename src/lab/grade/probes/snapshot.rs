//! The `snapshot` probe, and access to snapshots for other probes.

use std::{
    fs::File,
    io::{self, Read},
    os::unix::fs::FileExt,
};

use bolt::{Meta, ReadTx};
use lab_format::{Cluster, Table, defaults, kube_names::require_etcd_keys};
use ring::digest;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    keyspace::{self, Keyspace},
    node::{Entry, Node},
    probe::{KUBE_SYSTEM, Probe, ProbeContext, Result, check_keys, has_uid},
    verdict::Outcome,
};

/// `snapshot save` appends the SHA-256 of everything before it (etcd 3.5
/// `server/etcdserver/api/v3rpc/maintenance.go`).
const CHECKSUM_BYTES: u64 = 32;
const EXPECTED: &str = "a snapshot written by `etcdctl snapshot save`";

/// Checks that a file is an intact etcd snapshot.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct SnapshotProbe {
    /// The path of the snapshot.
    #[serde(rename = "snapshot")]
    path: String,
    /// It must come from this cluster, not from another run. Defaults to true if the lab has a
    /// control plane.
    this_cluster: Option<bool>,
    /// Its revision must not be older than the start of the lab.
    #[serde(default = "defaults::yes")]
    since_start: bool,
    /// Keys that it must contain.
    #[serde(default)]
    holds: Vec<String>,
    /// Keys that it must not contain.
    #[serde(default)]
    lacks: Vec<String>,
}

impl Probe for SnapshotProbe {
    const KEY: &str = "snapshot";

    fn default_name(&self) -> String {
        format!("{} is a snapshot of this cluster", self.path)
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        table.require_absolute(Self::KEY, &self.path);
        require_etcd_keys(table, "holds", &self.holds);
        require_etcd_keys(table, "lacks", &self.lacks);
        // Clusters are told apart by the UID of the namespace kube-system.
        if self.this_cluster == Some(true) && cluster.control_planes == 0 {
            let message = "`this_cluster` requires Kubernetes, but this lab has only etcd";
            let label = "expected no `this_cluster`; identify the snapshot by keys in `holds`";
            table.error("this_cluster", "lab::no-api", message, label);
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let interest: Vec<String> = self
            .holds
            .iter()
            .chain(&self.lacks)
            .cloned()
            .chain([KUBE_SYSTEM.to_owned()])
            .collect();
        let location = context.node.location(&self.path);
        let keyspace = read(&context.node, &self.path, &interest)?;
        let own = keyspace
            .value(KUBE_SYSTEM)
            .is_some_and(|stored| has_uid(stored, &context.baseline.kube_system_uid));
        if self.this_cluster.unwrap_or(context.has_kubernetes) && !own {
            let found = "an intact snapshot, but from another cluster";
            return Err(Outcome::failed(
                location,
                found,
                "a snapshot of this cluster",
            ));
        }
        if self.since_start && keyspace.revision < context.baseline.revision {
            let found = "a snapshot that is older than this lab";
            return Err(Outcome::failed(
                location,
                found,
                "a snapshot taken since the lab started",
            ));
        }
        check_keys(&location, &keyspace, &self.holds, &self.lacks)?;
        Ok(Outcome::passed("an intact snapshot"))
    }
}

/// Reads an intact snapshot.
///
/// # Errors
/// An outcome that says why it is not an intact snapshot.
pub(crate) fn read(node: &Node<'_>, path: &str, interest: &[String]) -> Result<Keyspace> {
    let tx = open(node, path)?;
    let failed = |found| Outcome::failed(node.location(path), found, EXPECTED);
    keyspace::read(&tx, interest).map_err(failed)
}

/// The hash and revision that `snapshot status` prints for an intact snapshot.
///
/// # Errors
/// An outcome that says why it is not an intact snapshot.
pub(crate) fn status(node: &Node<'_>, path: &str) -> Result<(u32, i64)> {
    let tx = open(node, path)?;
    let failed = |found| Outcome::failed(node.location(path), found, EXPECTED);
    let revision = keyspace::read(&tx, &[]).map_err(failed)?.revision;
    let hash = mvcc::hash_db(&tx, false).map_err(|error| failed(error.to_string()))?;
    Ok((hash, revision))
}

/// Opens an intact snapshot.
fn open(node: &Node<'_>, path: &str) -> Result<ReadTx> {
    let location = node.location(path);
    let failed = |found: String| Outcome::failed(&location, found, EXPECTED);
    // A link is not a backup: it changes or disappears with its target.
    if node.is_link(path) {
        return Err(failed("a symbolic link".into()));
    }
    let (file, metadata) = match node.entry(path)? {
        Entry::Missing => return Err(failed("no such file".into())),
        Entry::Other(what) => return Err(failed(what.to_owned())),
        Entry::File(file, metadata) => (file, metadata),
    };
    let length = metadata.len();
    if length == 0 {
        return Err(failed("an empty file".into()));
    }
    let cannot_check = |error: io::Error| Outcome::io_error(&location, &error);
    let whole = declared_bytes(&file).map(|database| database.saturating_add(CHECKSUM_BYTES));
    if let Some(whole) = whole.filter(|whole| length < *whole && length + CHECKSUM_BYTES != *whole)
    {
        let found = format!("a truncated snapshot: {length} of {whole} bytes");
        return Err(failed(found));
    }
    let copy = file.try_clone().map_err(cannot_check)?;
    let db = keyspace::open(copy).map_err(|error| {
        let what = guess_file_type(&file).map_or_else(
            || match error {
                bolt::Error::Invalid { .. } => {
                    format!("{length} bytes that are not an etcd database")
                }
                error => format!("{length} bytes that are not an etcd database ({error})"),
            },
            str::to_owned,
        );
        failed(what)
    })?;
    if length % 512 != CHECKSUM_BYTES {
        let found = "a database file without the checksum that ends a snapshot: \
                     a copied member/snap/db";
        return Err(failed(found.into()));
    }
    // Before the sum is computed: a file may claim any length.
    let whole = db.size_bytes() + CHECKSUM_BYTES;
    if length != whole {
        let found = format!("a file of {length} bytes instead of the snapshot's {whole}");
        return Err(failed(found));
    }
    if !is_checksum_valid(&file, length - CHECKSUM_BYTES).map_err(cannot_check)? {
        return Err(failed(
            "a damaged snapshot: its bytes do not match its checksum".into(),
        ));
    }
    let tx = db.begin_read().map_err(|error| failed(error.to_string()))?;
    let findings = bolt::check(&tx);
    if let Some(first) = findings.first() {
        return Err(failed(format!(
            "a snapshot whose pages are damaged: {first}"
        )));
    }
    Ok(tx)
}

/// How long the newest meta page says that the database is.
fn declared_bytes(file: &File) -> Option<u64> {
    const PAGE_SIZES: [u64; 4] = [4096, 8192, 16384, 65536];
    let meta = |at: u64| {
        let mut head = [0; bolt::HEADER_BYTES + bolt::META_BYTES];
        file.read_exact_at(&mut head, at).ok()?;
        Meta::read(&head).ok()
    };
    let first = meta(0);
    let second = PAGE_SIZES.into_iter().find_map(meta);
    let newest = [first, second]
        .into_iter()
        .flatten()
        .max_by_key(|meta| meta.txid)?;
    Some(newest.size_bytes())
}

/// Whether the 32 bytes after the first `length` are their SHA-256.
fn is_checksum_valid(file: &File, length: u64) -> io::Result<bool> {
    let mut hash = digest::Context::new(&digest::SHA256);
    let mut at = 0;
    let mut buffer = vec![0; 1 << 16];
    while at < length {
        let want = buffer.len().min((length - at) as usize);
        file.read_exact_at(&mut buffer[..want], at)?;
        hash.update(&buffer[..want]);
        at += want as u64;
    }
    let mut stored = [0; CHECKSUM_BYTES as usize];
    file.read_exact_at(&mut stored, length)?;
    Ok(hash.finish().as_ref() == stored)
}

/// Guesses the type of a file that is not a database.
fn guess_file_type(mut file: &File) -> Option<&'static str> {
    let mut head = [0; 512];
    let read = file.read(&mut head).ok()?;
    let head = &head[..read];
    if head.starts_with(&[0x1f, 0x8b]) {
        Some("a compressed file (gzip)")
    } else if head.get(257..262) == Some(b"ustar") {
        Some("a tar archive")
    } else if head
        .iter()
        .all(|byte| byte.is_ascii_graphic() || byte.is_ascii_whitespace())
    {
        Some("a text file")
    } else {
        None
    }
}
