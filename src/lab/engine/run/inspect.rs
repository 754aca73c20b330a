//! What a front end can show of a running lab: its machines, etcd members, Pods and keyspace.
//!
//! These calls block for a few seconds at most, and change nothing. They fail for a lab that is
//! starting, in an exam, or being graded.

pub use grade::inspect::types::*;

use crate::{
    Error,
    run::host_access::{Request, send},
    state::session::Session,
};

/// The lab as it is now, however broken.
///
/// # Errors
/// The lab doesn't answer, or refuses.
pub fn cluster(session: &Session) -> Result<Cluster, Error> {
    send(session, &Request::Cluster)
}

/// A page of etcd's keys.
///
/// # Errors
/// As for [`cluster`], or no member answers, or the revision is compacted or in the future.
pub fn keys(session: &Session, query: KeysQuery) -> Result<Keys, Error> {
    send(session, &Request::Keys(query))
}

/// A key's changes, and one of its values.
///
/// # Errors
/// As for [`keys`].
pub fn history(session: &Session, query: HistoryQuery) -> Result<History, Error> {
    send(session, &Request::History(query))
}
