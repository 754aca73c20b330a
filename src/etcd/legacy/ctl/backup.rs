//! `etcdutl backup`: copies a data directory without its cluster identity, for
//! `etcd --force-new-cluster` (`etcdutl/backup_command.go` of 3.5.16). The backup is only renamed
//! into place once it is complete.

use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use bolt::{Db, Options};
use etcd_ctl::etcdutl::{OfflineError, database_file, open, snap_dir, wal_dir};
use etcd_ctl::exit::{Exit, Outcome};
use etcd_ctl::flags::Invocation;
use etcd_ctl::log::{Field, Level, console};
use etcd_ctl::staging::Staging;
use mvcc::Member;
use prost::Message as _;
use wire::etcdserverpb::{InternalRaftRequest, Request};
use wire::raftpb::{self, Entry, EntryType};
use wire::walpb;

/// The source and destination of a backup.
#[derive(Debug, Clone)]
pub(crate) struct Backup {
    /// The data directory.
    pub data_dir: PathBuf,
    /// The WAL directory, if separate.
    pub wal_dir: Option<PathBuf>,
    /// The backup directory to create.
    pub backup_dir: PathBuf,
    /// The backup's WAL directory, if separate.
    pub backup_wal_dir: Option<PathBuf>,
    /// Include the v3 data as well as the v2 data.
    pub with_v3: bool,
}

/// The name of the backup's placeholder member.
const MEMBER_NAME: &str = "etcdctl-v2-backup";
const PEER_URL: &str = "http://use-flag--force-new-cluster:2080";

/// The command.
pub(crate) fn run(invocation: &mut Invocation) -> Outcome {
    let path = |name: &str| PathBuf::from(invocation.text(name));
    let optional = |name: &str| Some(path(name)).filter(|path| !path.as_os_str().is_empty());
    backup(&Backup {
        data_dir: path("data-dir"),
        wal_dir: optional("wal-dir"),
        backup_dir: path("backup-dir"),
        backup_wal_dir: optional("backup-wal-dir"),
        with_v3: invocation.flag("with-v3"),
    })
    .map_err(|error| Exit::error(error.to_string()))
}

/// Makes the copy.
pub(crate) fn backup(plan: &Backup) -> Result<(), OfflineError> {
    let source_wal = plan
        .wal_dir
        .clone()
        .unwrap_or_else(|| wal_dir(&plan.data_dir));
    let target_wal = plan
        .backup_wal_dir
        .clone()
        .unwrap_or_else(|| wal_dir(&plan.backup_dir));
    let target_snap = snap_dir(&plan.backup_dir);
    for dir in [&target_snap, &target_wal] {
        require_empty(dir)?;
    }
    let member = unique_member()?;
    let mut work = Staging::create(&plan.backup_dir, plan.backup_wal_dir.as_deref(), "copying")?;
    let from = copy_snapshot(&plan.data_dir, &work.member.join("snap"), &member)?;
    let log = read_log(&source_wal, &from, plan.with_v3)?;
    copy_database(plan, &work.member.join("snap").join("db"), &member, &log)?;
    write_log(&work.wal, &log, &from)?;
    // A rename replaces an empty directory, but not one that holds empty directories.
    for dir in [target_snap, wal_dir(&plan.backup_dir)] {
        let _ = fs::remove_dir(dir);
    }
    Ok(work.finish()?)
}

fn require_empty(dir: &Path) -> Result<(), OfflineError> {
    let occupied = fs::read_dir(dir).is_ok_and(|mut entries| entries.next().is_some());
    match occupied {
        true => Err(OfflineError::Other(format!(
            "{} is not empty; a backup requires an empty directory",
            dir.display()
        ))),
        false => Ok(()),
    }
}

/// A member with an ID that no other backup has.
fn unique_member() -> Result<Member, OfflineError> {
    let since = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    // The low 48 bits hold the time in milliseconds and a counter, as in etcd's `pkg/idutil`.
    let id = ((since.as_millis() as u64) << 8) & 0xffff_ffff_ffff | 1;
    Ok(Member {
        id,
        name: MEMBER_NAME.into(),
        peer_urls: vec![PEER_URL.into()],
        ..Member::default()
    })
}

/// Copies the latest raft snapshot with the new membership, and returns its WAL record (index 0 if
/// there is no snapshot).
fn copy_snapshot(
    data_dir: &Path,
    target: &Path,
    member: &Member,
) -> Result<walpb::Snapshot, OfflineError> {
    let newest = newest_snapshot(&snap_dir(data_dir))?;
    let Some(mut snapshot) = newest else {
        return Ok(walpb::Snapshot::default());
    };
    let conf_state = raftpb::ConfState {
        voters: vec![member.id],
        ..Default::default()
    };
    snapshot.metadata.conf_state = conf_state.clone();
    snapshot.data = Some(translate(&snapshot.data.unwrap_or_default(), member)?.into());
    wal::Snapshotter::new(target).save(&snapshot)?;
    Ok(walpb::Snapshot {
        index: snapshot.metadata.index,
        term: snapshot.metadata.term,
        conf_state: Some(conf_state),
    })
}

/// The newest `.snap` file that can be read. The source is left as it is.
fn newest_snapshot(dir: &Path) -> Result<Option<raftpb::Snapshot>, OfflineError> {
    let mut files: Vec<PathBuf> = fs::read_dir(dir)
        .map_err(OfflineError::file("open", dir))?
        .filter_map(|entry| Some(entry.ok()?.path()))
        .filter(|path| path.extension().is_some_and(|ext| ext == "snap"))
        .collect();
    files.sort();
    let mut readable = files.iter().rev().filter_map(|file| {
        let read = wal::Snapshotter::read(file);
        if let Err(error) = &read {
            let fields = [
                Field::text("path", &file.display().to_string()),
                Field::text("error", &error.to_string()),
            ];
            console(
                Level::Warn,
                "snap/snapshotter.go:146",
                "failed to read a snap file",
                &fields,
            );
        }
        read.ok()
    });
    Ok(readable.next())
}

/// Replaces the membership in a v2 store.
fn translate(document: &[u8], member: &Member) -> Result<Vec<u8>, OfflineError> {
    let failed = |error: &dyn std::fmt::Display| {
        OfflineError::Other(format!("cannot translate v2store: {error}"))
    };
    let mut store: serde_json::Value =
        serde_json::from_slice(document).map_err(|error| failed(&error))?;
    let mine = mvcc::v2::initial_document(std::slice::from_ref(member));
    let mine: serde_json::Value = serde_json::from_slice(&mine).map_err(|error| failed(&error))?;
    let cluster = store
        .pointer_mut("/Root/Children/0/Children")
        .and_then(serde_json::Value::as_object_mut)
        .ok_or_else(|| failed(&"it has no directory /0"))?;
    let count = |name: &str| {
        let entries = cluster.get(name).and_then(|dir| dir.get("Children"));
        entries
            .and_then(serde_json::Value::as_object)
            .map_or(0, |all| all.len() as u64)
    };
    // Each removal is a change of the store, and so is the new member.
    let changes = count("members") + count("removed_members") + 1;
    cluster.remove("removed_members");
    let members = mine
        .pointer("/Root/Children/0/Children/members")
        .cloned()
        .ok_or_else(|| failed(&"it has no directory /0/members"))?;
    cluster.insert("members".into(), members);
    let index = store["CurrentIndex"].as_u64().unwrap_or_default();
    store["CurrentIndex"] = (index + changes).into();
    serde_json::to_vec(&store).map_err(|error| failed(&error))
}

/// Reads the log, blanking the entries that belong to the old cluster.
fn read_log(
    dir: &Path,
    from: &walpb::Snapshot,
    with_v3: bool,
) -> Result<wal::Contents, OfflineError> {
    let mut contents = match wal::read_all(dir, from) {
        Err(wal::Error::SnapshotNotFound) => {
            let fields = [Field::text("srcWAL", &dir.display().to_string())];
            console(
                Level::Warn,
                "etcdutl/backup_command.go:203",
                "failed to find the match snapshot record",
                &fields,
            );
            return Err(OfflineError::Log(wal::Error::SnapshotNotFound));
        }
        other => other?,
    };
    for entry in &mut contents.entries {
        if let Some(why) = exclusion_reason(entry, with_v3) {
            console(Level::Info, "etcdutl/backup_command.go:212", why, &[]);
            // Replace it with a no-op entry, to preserve the indices.
            entry.r#type = EntryType::EntryNormal.into();
            entry.data = None;
        }
    }
    Ok(contents)
}

/// Why an entry is excluded from a backup; `None` if it is kept.
fn exclusion_reason(entry: &Entry, with_v3: bool) -> Option<&'static str> {
    if entry.r#type() != EntryType::EntryNormal {
        return Some("ignoring EntryConfChange raft entry");
    }
    let data = entry.data.clone().unwrap_or_default();
    let (request, v2) = match InternalRaftRequest::decode(data.clone()) {
        Ok(request) => {
            let v2 = request.v2.clone();
            (Some(request), v2)
        }
        // Entries of API 2 are plain requests.
        Err(_) => (None, Request::decode(data).ok()),
    };
    if v2.is_some_and(|v2| {
        v2.method == "PUT" && is_member_attributes(&String::from_utf8_lossy(&v2.path))
    }) {
        return Some("ignoring member attribute update on");
    }
    let request = request?;
    if request.cluster_member_attr_set.is_some() {
        return Some("ignoring cluster_member_attr_set");
    }
    (!with_v3 && request.header.is_some()).then_some("ignoring v3 raft entry")
}

/// `/0/members/ID/attributes`.
fn is_member_attributes(path: &str) -> bool {
    path.strip_prefix("/0/members/")
        .and_then(|rest| rest.strip_suffix("/attributes"))
        .is_some_and(|id| (1..=16).contains(&id.len()) && id.bytes().all(|b| b.is_ascii_hexdigit()))
}

fn copy_database(
    plan: &Backup,
    target: &Path,
    member: &Member,
    log: &wal::Contents,
) -> Result<(), OfflineError> {
    if plan.with_v3 {
        let path = database_file(&plan.data_dir);
        let source = open(&path, true)?;
        let failed = OfflineError::database(&path);
        let tx = source.begin_read().map_err(&failed)?;
        let mut out = OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(target)
            .map_err(OfflineError::file("open", target))?;
        tx.write_to(&mut out).map_err(&failed)?;
        out.flush()
            .and_then(|()| out.sync_all())
            .map_err(OfflineError::file("write", target))?;
    }
    console(
        Level::Info,
        "membership/store.go:141",
        "Trimming membership information from the backend...",
        &[],
    );
    let failed = OfflineError::database(target);
    let db = Db::open(target, Options::default()).map_err(&failed)?;
    let mut tx = db.begin_write().map_err(&failed)?;
    for bucket in [&b"cluster"[..], b"members", b"members_removed"] {
        if tx.has_bucket(bucket).map_err(&failed)? {
            tx.delete_bucket(bucket).map_err(&failed)?;
        }
        tx.create_bucket(bucket).map_err(&failed)?;
    }
    let key = format!("{:x}", member.id);
    let value = mvcc::member_to_json(member);
    tx.put(b"members", key.as_bytes(), value.as_bytes())
        .map_err(&failed)?;
    if !plan.with_v3 {
        tx.create_bucket_if_missing(b"meta").map_err(&failed)?;
        let state = &log.hard_state;
        for (name, number) in [
            (&b"consistent_index"[..], state.commit),
            (b"term", state.term),
        ] {
            tx.put(b"meta", name, &number.to_be_bytes())
                .map_err(&failed)?;
        }
    }
    tx.commit().map_err(&failed)?;
    db.close().map_err(&failed)
}

fn write_log(dir: &Path, log: &wal::Contents, from: &walpb::Snapshot) -> Result<(), OfflineError> {
    let mut wal = wal::Wal::create(dir, log.metadata.clone())?;
    wal.save(&log.hard_state, &log.entries)?;
    wal.save_snapshot(from)?;
    Ok(wal.close()?)
}

#[cfg(test)]
mod tests {
    use super::is_member_attributes;

    #[test]
    fn recognises_member_attribute_paths() {
        assert!(is_member_attributes(
            "/0/members/8e9e05c52164694d/attributes"
        ));
        assert!(!is_member_attributes(
            "/0/members/8e9e05c52164694d/raftAttributes"
        ));
        assert!(!is_member_attributes("/1/members/x/attributes"));
    }
}
