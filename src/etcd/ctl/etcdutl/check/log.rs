//! Checks the WAL and raft snapshots, and their consistency with the database.

use std::fs;
use std::path::{Path, PathBuf};

use prost::Message as _;
use wire::etcdserverpb::Metadata;
use wire::walpb;

use super::super::{OfflineError, snap_dir};
use super::database::State;
use super::{Report, relative};

/// Checks a data directory's WAL.
pub(crate) fn check(
    data_dir: &Path,
    wal: &Path,
    state: Option<&State>,
    report: &mut Report,
) -> Result<(), OfflineError> {
    let place = relative(data_dir, wal).display().to_string();
    if !wal.is_dir() {
        report.error(
            place,
            "the WAL directory is missing; use --wal-dir if it is elsewhere",
        );
        return Ok(());
    }
    let audit = match wal::audit(wal) {
        Ok(audit) => audit,
        Err(wal::Error::FileNotFound) => {
            report.error(place, "contains no WAL segments");
            return Ok(());
        }
        Err(error) => return Err(error.into()),
    };
    report.looked_at.push(format!(
        "{place}: {} segments, entries {} to {}, commit {}, term {}",
        audit.segments.len(),
        audit.first_index,
        audit.last_index,
        audit.hard_state.commit,
        audit.hard_state.term
    ));
    let last = audit.segments.last().map(wal::Segment::file_name);
    if audit.torn {
        report.note(
            format!("{place}/{}", last.unwrap_or_default()),
            "ends in a record torn by a crash; etcd truncates it on startup",
        );
    }
    if let Some(damage) = &audit.damage {
        let what = match damage.error {
            wal::Error::FileNotFound => "the previous segment is missing".to_owned(),
            ref error => error.to_string(),
        };
        report.error(
            format!("{place}/{}, byte {}", damage.file, damage.offset),
            what,
        );
    }
    let local = match Metadata::decode(audit.metadata.clone()) {
        Ok(metadata) if metadata.node_id != 0 => Some(metadata.node_id),
        _ => {
            report.error(&place, "the WAL metadata has no member ID");
            None
        }
    };
    let snapshot = snapshots(data_dir, &audit.snapshots, report)?;
    if audit.damage.is_none() {
        check_consistency(&place, &audit, &snapshot, state, local, report);
    }
    Ok(())
}

/// Checks the raft snapshots and returns the newest that a member can start from.
fn snapshots(
    data_dir: &Path,
    recorded: &[walpb::Snapshot],
    report: &mut Report,
) -> Result<walpb::Snapshot, OfflineError> {
    let dir = snap_dir(data_dir);
    let mut files: Vec<PathBuf> = match fs::read_dir(&dir) {
        Ok(entries) => entries
            .filter_map(|entry| Some(entry.ok()?.path()))
            .collect(),
        Err(error) => return Err(OfflineError::file("open", &dir)(error)),
    };
    files.sort();
    let mut newest = walpb::Snapshot::default();
    for file in &files {
        let name = relative(data_dir, file).display().to_string();
        if name.ends_with(".broken") {
            report.note(name, "renamed by etcd because it was unreadable");
            continue;
        }
        if !name.ends_with(".snap") {
            continue;
        }
        match wal::Snapshotter::read(file) {
            Err(error) => report.error(name, error.to_string()),
            Ok(snapshot) => {
                let metadata = &snapshot.metadata;
                if let Err(error) =
                    mvcc::v2::read_membership(snapshot.data.as_deref().unwrap_or_default())
                {
                    report.error(&name, error);
                }
                let known = recorded
                    .iter()
                    .find(|r| r.index == metadata.index && r.term == metadata.term);
                match known {
                    Some(record) if record.index > newest.index => newest = record.clone(),
                    Some(_) => {}
                    None => report.note(name, "not recorded in the WAL"),
                }
            }
        }
    }
    Ok(newest)
}

/// Checks that snapshot, database and log agree, like `server/verify/verify.go`. That code assumes
/// a clean shutdown and rejects a database that is ahead of the commit index. But a killed member
/// may have applied an entry before persisting the commit index, so we only reject a database that
/// is ahead of the last entry.
fn check_consistency(
    place: &str,
    audit: &wal::Audit,
    snapshot: &walpb::Snapshot,
    state: Option<&State>,
    local: Option<u64>,
    report: &mut Report,
) {
    let commit = audit.hard_state.commit;
    if audit.last_index != 0 && audit.first_index > snapshot.index + 1 {
        report.error(
            place,
            format!(
                "entries begin at {}, after the newest snapshot at {}",
                audit.first_index, snapshot.index
            ),
        );
    }
    if commit > audit.last_index.max(snapshot.index) {
        report.error(
            place,
            format!(
                "the commit index is {commit}, but the log ends at {}",
                audit.last_index
            ),
        );
    }
    let Some(state) = state else { return };
    let index = state.consistent_index;
    let last = audit.last_index.max(snapshot.index);
    if index > last {
        report.error(
            place,
            format!("the database has applied entry {index}, but the log ends at {last}: they do not belong together"),
        );
    }
    if index < snapshot.index {
        report.error(
            place,
            format!(
                "the database ends at entry {index}, before the snapshot at {}: the entries in between are lost",
                snapshot.index
            ),
        );
    }
    if let Some(local) = local
        && !state.members.is_empty()
        && !state.members.contains(&local)
    {
        report.note(
            place,
            format!("belongs to member {local:x}, which is not in the database's member list"),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The findings for a log of 15 entries with commit index 14, and a database with consistent
    /// index `index`.
    fn findings(index: u64) -> String {
        let mut audit = wal::Audit {
            first_index: 1,
            last_index: 15,
            ..wal::Audit::default()
        };
        audit.hard_state.commit = 14;
        let state = State {
            consistent_index: index,
            term: 1,
            members: Vec::new(),
        };
        let mut report = Report::default();
        let snapshot = walpb::Snapshot::default();
        check_consistency("wal", &audit, &snapshot, Some(&state), None, &mut report);
        report.text()
    }

    #[test]
    fn a_killed_member_is_not_reported_as_inconsistent() {
        assert_eq!(findings(14), findings(15));
        let another = findings(16);
        assert!(another.contains("the log ends at 15"), "{another}");
    }
}
