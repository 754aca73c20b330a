//! Checks a database's file, pages and buckets.

use std::fs::File;
use std::io::{Read as _, Seek as _, SeekFrom};
use std::path::Path;

use prost::Message as _;
use sha2::{Digest as _, Sha256};
use wire::{authpb, etcdserverpb as pb, leasepb};

use super::super::{OfflineError, open};
use super::{Report, keyspace};

/// Bytes of a hash at the end of a snapshot; pages are multiples of [`PAGE_STEP`].
const HASH_BYTES: u64 = 32;
const PAGE_STEP: u64 = 512;

/// The buckets of etcd 3.5 (`server/mvcc/buckets/bucket.go`).
const BUCKETS: [&str; 11] = [
    "alarm",
    "auth",
    "authRoles",
    "authUsers",
    "cluster",
    "key",
    "lease",
    "members",
    "members_removed",
    "meta",
    "test",
];

/// The database state that the log must be consistent with.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct State {
    /// Index of the last entry that is in the database; 0 if not recorded.
    pub consistent_index: u64,
    /// The term of that entry; 0 if not recorded.
    pub term: u64,
    /// IDs of the members.
    pub members: Vec<u64>,
}

/// Checks a database. Returns `None` if it couldn't be read completely.
pub(crate) fn check(
    path: &Path,
    shown: &Path,
    report: &mut Report,
) -> Result<Option<State>, OfflineError> {
    let place = shown.display().to_string();
    check_hash(path, &place, report)?;
    let db = match open(path, true) {
        Ok(db) => db,
        Err(error @ (OfflineError::InUse(_) | OfflineError::File(_))) => return Err(error),
        Err(error) => {
            let why = match error {
                OfflineError::Database { reason, .. } => reason,
                other => other.to_string(),
            };
            report.error(place, format!("not a valid database: {why}"));
            return Ok(None);
        }
    };
    let tx = db.begin_read().map_err(OfflineError::database(path))?;
    let pages = tx.meta().high_water;
    report.looked_at.push(format!(
        "{place}: {pages} pages of {} bytes, transaction {}",
        db.page_size(),
        tx.meta().txid
    ));
    let findings = bolt::check(&tx);
    for finding in findings.iter().take(super::MOST) {
        report.error(&place, finding.to_string());
    }
    if findings.len() > super::MOST {
        let more = findings.len() - super::MOST;
        report.error(&place, format!("{more} more pages are damaged"));
    }
    if !findings.is_empty() {
        // Anything below a damaged page is unreliable and may be unreadable.
        return Ok(None);
    }
    match buckets(&tx, &place, report) {
        Ok(state) => Ok(Some(state)),
        Err(error) => {
            report.error(place, error.to_string());
            Ok(None)
        }
    }
}

/// Verifies a snapshot's trailing hash, if it has one.
fn check_hash(path: &Path, place: &str, report: &mut Report) -> Result<(), OfflineError> {
    let failed = OfflineError::file("read", path);
    let mut file = File::open(path).map_err(OfflineError::file("open", path))?;
    let length = file.seek(SeekFrom::End(0)).map_err(&failed)?;
    file.rewind().map_err(&failed)?;
    match length % PAGE_STEP {
        0 if length > 0 => return Ok(()),
        HASH_BYTES => {}
        _ => {
            report.error(
                place,
                format!(
                    "{length} bytes is not a whole number of pages, with or without a hash; the file was truncated or appended to"
                ),
            );
            return Ok(());
        }
    }
    let mut left = length - HASH_BYTES;
    let mut sha = Sha256::new();
    let mut chunk = vec![0; 256 * 1024];
    while left > 0 {
        let wanted = chunk.len().min(usize::try_from(left).unwrap_or(usize::MAX));
        file.read_exact(&mut chunk[..wanted]).map_err(&failed)?;
        sha.update(&chunk[..wanted]);
        left -= wanted as u64;
    }
    let mut expected = [0; HASH_BYTES as usize];
    file.read_exact(&mut expected).map_err(&failed)?;
    if sha.finalize()[..] != expected {
        report.error(
            place,
            "the trailing SHA-256 does not match: the file was modified after it was saved",
        );
    }
    Ok(())
}

fn buckets(tx: &bolt::ReadTx, place: &str, report: &mut Report) -> bolt::Result<State> {
    for name in tx.root_buckets()? {
        let name = String::from_utf8_lossy(&name).into_owned();
        if !BUCKETS.contains(&name.as_str()) {
            report.note(
                place,
                format!("bucket {name:?} is not an etcd bucket and was skipped"),
            );
        }
    }
    for needed in ["key", "meta"] {
        if tx.bucket(needed.as_bytes())?.is_none() {
            report.error(place, format!("bucket {needed:?} is missing"));
        }
    }
    let leases = leases(tx, place, report)?;
    keyspace::check(tx, place, &leases, report)?;
    alarms(tx, place, report)?;
    users(tx, place, report)?;
    let members = members(tx, place, report)?;
    let consistent_index = number(tx, "consistent_index", place, report)?;
    let term = number(tx, "term", place, report)?;
    report.looked_at.push(format!(
        "{place}: consistent index {consistent_index}, term {term}, {} members",
        members.len()
    ));
    Ok(State {
        consistent_index,
        term,
        members,
    })
}

/// A number of the bucket `meta`; 0 when it is not there.
fn number(tx: &bolt::ReadTx, name: &str, place: &str, report: &mut Report) -> bolt::Result<u64> {
    let Some(meta) = tx.bucket(b"meta")? else {
        return Ok(0);
    };
    let Some(value) = meta.get(name.as_bytes())? else {
        if name == "consistent_index" {
            report.note(place, "bucket \"meta\" has no consistent index");
        }
        return Ok(0);
    };
    match <[u8; 8]>::try_from(&value[..]) {
        Ok(bytes) => Ok(u64::from_be_bytes(bytes)),
        Err(_) => {
            report.error(
                format!("{place}, bucket \"meta\", key {name:?}"),
                format!("{} bytes, expected 8", value.len()),
            );
            Ok(0)
        }
    }
}

fn leases(tx: &bolt::ReadTx, place: &str, report: &mut Report) -> bolt::Result<Vec<i64>> {
    let mut ids = Vec::new();
    let Some(bucket) = tx.bucket(b"lease")? else {
        return Ok(ids);
    };
    bucket.for_each(|key, value| {
        let at = format!("{place}, bucket \"lease\", key {key:02x?}");
        let lease = leasepb::Lease::decode(value.unwrap_or_default());
        match (<[u8; 8]>::try_from(&key[..]), lease) {
            (Ok(id), Ok(lease)) if lease.id == i64::from_be_bytes(id) => {
                ids.push(lease.id);
                if lease.ttl <= 0 {
                    report.error(at, format!("invalid lease TTL of {} seconds", lease.ttl));
                }
            }
            (Ok(_), Ok(lease)) => {
                report.error(
                    at,
                    format!("the key does not match lease ID {:016x}", lease.id),
                );
            }
            _ => report.error(at, "not a valid lease"),
        }
        Ok(())
    })?;
    ids.sort_unstable();
    Ok(ids)
}

fn alarms(tx: &bolt::ReadTx, place: &str, report: &mut Report) -> bolt::Result<()> {
    let Some(bucket) = tx.bucket(b"alarm")? else {
        return Ok(());
    };
    bucket.for_each(|key, _| {
        match pb::AlarmMember::decode(key.clone()) {
            Ok(alarm) => report.note(
                place,
                format!(
                    "alarm {} is active on member {:x}",
                    alarm.alarm().as_str_name(),
                    alarm.member_id
                ),
            ),
            Err(_) => report.error(
                format!("{place}, bucket \"alarm\", key {key:02x?}"),
                "not a valid alarm",
            ),
        }
        Ok(())
    })
}

fn users(tx: &bolt::ReadTx, place: &str, report: &mut Report) -> bolt::Result<()> {
    let mut names = Vec::new();
    if let Some(bucket) = tx.bucket(b"authUsers")? {
        bucket.for_each(|key, value| {
            match authpb::User::decode(value.unwrap_or_default()) {
                Ok(user) if user.name[..] == key[..] => names.push(key),
                _ => report.error(
                    format!("{place}, bucket \"authUsers\", key {key:02x?}"),
                    "not a valid record for this user",
                ),
            }
            Ok(())
        })?;
    }
    if let Some(bucket) = tx.bucket(b"authRoles")? {
        bucket.for_each(|key, value| {
            match authpb::Role::decode(value.unwrap_or_default()) {
                Ok(role) if role.name[..] == key[..] => {}
                _ => report.error(
                    format!("{place}, bucket \"authRoles\", key {key:02x?}"),
                    "not a valid record for this role",
                ),
            }
            Ok(())
        })?;
    }
    let enabled = match tx.bucket(b"auth")? {
        Some(bucket) => bucket.get(b"authEnabled")?.as_deref() == Some(&[1]),
        None => false,
    };
    if enabled && !names.iter().any(|name| &name[..] == b"root") {
        report.error(
            place,
            "authentication is enabled without a root user, so it cannot be disabled",
        );
    }
    Ok(())
}

fn members(tx: &bolt::ReadTx, place: &str, report: &mut Report) -> bolt::Result<Vec<u64>> {
    let mut ids = Vec::new();
    let Some(bucket) = tx.bucket(b"members")? else {
        return Ok(ids);
    };
    bucket.for_each(|key, value| {
        let at = format!(
            "{place}, bucket \"members\", key {:?}",
            String::from_utf8_lossy(&key)
        );
        let id = std::str::from_utf8(&key)
            .ok()
            .and_then(|key| u64::from_str_radix(key, 16).ok());
        let member = mvcc::member_from_json(&value.unwrap_or_default());
        match (id, member) {
            (Some(id), Ok(member)) if member.id == id => ids.push(id),
            (Some(_), Ok(member)) => report.error(
                at,
                format!("the key does not match member ID {:x}", member.id),
            ),
            (_, Err(why)) => report.error(at, format!("not a valid member: {why}")),
            (None, _) => report.error(at, "not a valid member ID"),
        }
        Ok(())
    })?;
    Ok(ids)
}
