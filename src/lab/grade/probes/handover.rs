//! The `handover` probe, which reads the members' logs.

use std::{collections::BTreeSet, time::UNIX_EPOCH};

use kube_api::time;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use crate::{
    logs,
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};

/// Checks that etcd's original leader transferred its leadership directly to a member, instead of
/// losing it in an election.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct HandoverProbe {
    /// The member that must have taken over first, before any member was restarted.
    #[serde(rename = "handover")]
    to: String,
}

impl Probe for HandoverProbe {
    const KEY: &str = "handover";

    fn default_name(&self) -> String {
        format!("leadership was handed over to {}", self.to)
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let address = *context.addresses.get(&self.to).unwrap_or(&context.address);
        let location = format!("https://{address}:2379");
        let identity = context.identity(address).await.map_err(|reason| {
            Outcome::error(&location, format!("etcd does not answer: {reason}"))
        })?;
        let wanted = identity.members.iter().find(|one| one.name == self.to);
        let terms = terms(context)?;
        // The term in which the first leader after the lab's start came to lead. Elections
        // after that may have reasons of their own, a slow machine for one.
        let first = context
            .baseline
            .suspensions
            .term_after(context.baseline.raft_term);
        let found = match terms.iter().find(|(term, _)| *term == first) {
            Some((_, successor)) if wanted.is_some_and(|one| one.id == *successor) => {
                check_no_restart(context, first.saturating_sub(1))?;
                return Ok(Outcome::passed("the original leader handed over directly"));
            }
            Some((_, successor)) => {
                let other = identity.members.iter().find(|one| one.id == *successor);
                let name = other.map_or("another member", |one| &one.name);
                format!("the original leader handed over to {name}")
            }
            None => "the original leader was replaced in an election".to_owned(),
        };
        let expected = format!("the first change of leader to be a handover to {}", self.to);
        Err(Outcome::failed("etcd's logs", found, expected))
    }
}

/// Fails if a member has started in `term`, after the setup.
fn check_no_restart(context: &ProbeContext<'_>, term: u64) -> Result<()> {
    let opened = context
        .baseline
        .recorded_at
        .and_then(|at| at.duration_since(UNIX_EPOCH).ok());
    let is_later = |line: &Value| {
        let logged_us = line["ts"].as_str().and_then(time::parse_micro);
        logged_us
            .zip(opened)
            .is_some_and(|(logged_us, opened)| logged_us > opened.as_micros() as i64)
    };
    for node in context.nodes() {
        let starts = logs::etcd_lines(&node, &format!("], term: {term}, commit: "))?;
        if starts.iter().any(is_later) {
            let found = format!("the member on {} was restarted first", node.name);
            return Err(Outcome::failed(
                "etcd's logs",
                found,
                "no restart before the handover",
            ));
        }
    }
    Ok(())
}

/// The terms that began with a handover, each with the ID of the member that took over.
pub(crate) fn terms(context: &ProbeContext<'_>) -> Result<BTreeSet<(u64, u64)>> {
    let mut terms = context.baseline.suspensions.handovers.clone();
    for node in context.nodes() {
        for line in logs::etcd_lines(&node, "received MsgTimeoutNow from ")? {
            terms.extend(line["msg"].as_str().and_then(parse_handover));
        }
    }
    Ok(terms)
}

/// The term that follows a message that told a member to take over, and its ID: raft's "ab [term 2]
/// received MsgTimeoutNow from 8e9e05c52164694d and starts an election to get leadership."
/// (etcd 3.5.16, `raft/raft.go`).
fn parse_handover(message: &str) -> Option<(u64, u64)> {
    let (before, _) = message.split_once("] received MsgTimeoutNow from ")?;
    let (member, term) = before.rsplit_once(" [term ")?;
    let member = u64::from_str_radix(member, 16).ok()?;
    Some((term.parse::<u64>().ok()?.checked_add(1)?, member))
}

#[cfg(test)]
mod tests {
    use super::parse_handover;

    #[test]
    fn a_handover_is_distinguished_from_other_log_lines() {
        for (message, term) in [
            (
                "ab [term 2] received MsgTimeoutNow from cd and starts an election to get leadership.",
                Some((3, 0xab)),
            ),
            ("ab is starting a new election at term 2", None),
            ("ab [term x] received MsgTimeoutNow from cd", None),
            ("nobody [term 2] received MsgTimeoutNow from cd", None),
            ("", None),
        ] {
            assert_eq!(parse_handover(message), term, "{message}");
        }
    }
}
