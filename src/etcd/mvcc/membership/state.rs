//! In-memory membership and configuration changes (`api/membership/cluster.go`).

use std::collections::{BTreeMap, BTreeSet};

use wire::raftpb::{ConfChange, ConfChangeType};

use super::json::Context;
use crate::{Error, Result};

/// A member of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Member {
    /// The member ID; never 0.
    pub id: u64,
    /// The advertised peer URLs.
    pub peer_urls: Vec<String>,
    /// Whether it is a non-voting learner.
    pub is_learner: bool,
    /// Empty until the member has started and published it.
    pub name: String,
    /// The advertised client URLs; empty until published.
    pub client_urls: Vec<String>,
}

/// The cluster's downgrade state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Downgrade {
    /// Whether a downgrade is in progress.
    pub enabled: bool,
    /// The version to downgrade to; empty if not enabled.
    pub target_version: String,
}

/// Cluster membership, as in etcd's v2 store. It is rebuilt on startup from the raft snapshot and
/// the log, so it may be newer than the `members` bucket, whose records 3.5.16 never updates.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Membership {
    /// Members by id.
    pub members: BTreeMap<u64, Member>,
    /// Removed member IDs, which can't be reused.
    pub removed: BTreeSet<u64>,
    /// The cluster version, such as `3.5.0`; `None` until the leader has set it.
    pub version: Option<String>,
    /// A downgrade in progress.
    pub downgrade: Downgrade,
}

/// What a configuration change did.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConfChanged {
    /// A member joined.
    Added(Member),
    /// A learner became a voter.
    Promoted(u64),
    /// A member left.
    Removed(u64),
    /// A member's peer URLs changed.
    Updated(Member),
}

impl Membership {
    /// Checks that a configuration change is valid against these members.
    pub fn validate(&self, change: &ConfChange, max_learners: usize) -> Result<()> {
        let id = change.node_id;
        if self.removed.contains(&id) {
            return Err(Error::MemberNotFound);
        }
        let known = self.members.get(&id);
        match change.r#type() {
            ConfChangeType::ConfChangeAddNode | ConfChangeType::ConfChangeAddLearnerNode => {
                let context = read_context(change)?;
                if context.is_promote {
                    let member = known.ok_or(Error::MemberNotFound)?;
                    return match member.is_learner {
                        true => Ok(()),
                        false => Err(Error::MemberNotLearner),
                    };
                }
                if known.is_some() {
                    return Err(Error::MemberExists);
                }
                self.check_urls(id, &context.member.peer_urls)?;
                let learners = self.members.values().filter(|m| m.is_learner).count();
                if context.member.is_learner && learners >= max_learners {
                    return Err(Error::TooManyLearners);
                }
                Ok(())
            }
            ConfChangeType::ConfChangeRemoveNode => known.map(|_| ()).ok_or(Error::MemberNotFound),
            ConfChangeType::ConfChangeUpdateNode => {
                known.ok_or(Error::MemberNotFound)?;
                self.check_urls(id, &read_context(change)?.member.peer_urls)
            }
        }
    }

    fn check_urls(&self, id: u64, urls: &[String]) -> Result<()> {
        let taken = self
            .members
            .values()
            .filter(|m| m.id != id)
            .any(|m| m.peer_urls.iter().any(|url| urls.contains(url)));
        match taken {
            true => Err(Error::PeerUrlExists),
            false => Ok(()),
        }
    }

    /// Applies a validated configuration change.
    pub fn change(&mut self, change: &ConfChange) -> Result<ConfChanged> {
        let id = change.node_id;
        match change.r#type() {
            ConfChangeType::ConfChangeRemoveNode => {
                self.members.remove(&id);
                self.removed.insert(id);
                Ok(ConfChanged::Removed(id))
            }
            ConfChangeType::ConfChangeUpdateNode => {
                // 3.5.16 replaces all raft attributes, the learner flag among them.
                let new = read_context(change)?.member;
                let member = self.members.get_mut(&id).ok_or(Error::MemberNotFound)?;
                member.peer_urls = new.peer_urls;
                if !etcd_version::since_3_6() {
                    member.is_learner = new.is_learner;
                }
                Ok(ConfChanged::Updated(member.clone()))
            }
            ConfChangeType::ConfChangeAddNode | ConfChangeType::ConfChangeAddLearnerNode => {
                let context = read_context(change)?;
                if context.is_promote {
                    let member = self.members.get_mut(&id).ok_or(Error::MemberNotFound)?;
                    member.is_learner = false;
                    return Ok(ConfChanged::Promoted(id));
                }
                self.members.insert(id, context.member.clone());
                Ok(ConfChanged::Added(context.member))
            }
        }
    }
}

fn read_context(change: &ConfChange) -> Result<Context> {
    let bad = |detail| Error::BadEntry { index: 0, detail };
    let context = Context::from_json(change.context()).map_err(bad)?;
    if context.member.id != change.node_id {
        return Err(bad(format!(
            "the configuration change is for member {:x}, but its context is for member {:x}",
            change.node_id, context.member.id
        )));
    }
    Ok(context)
}
