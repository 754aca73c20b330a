//! An answer that was right on leaving stays right, even if the break changed the fact.

use lab_format::{model::Check, standard::sha256};
use serde::Deserialize;

use super::{AnswerProbe, Fact, compare};
use crate::{
    node::Node,
    probe::{Probe, ProbeContext},
};

/// Identifies the question and the answer. `None` for a fact that no break changes.
fn fingerprint(probe: &AnswerProbe, node: &str, answer: &str) -> Option<String> {
    let changes = matches!(
        probe.fact,
        Fact::Leader
            | Fact::DbSize
            | Fact::Keys
            | Fact::ModRevision
            | Fact::KeyVersion
            | Fact::KeyValue
            | Fact::Object
            | Fact::Log
            | Fact::PreviousLog
    );
    changes.then(|| sha256(format!("{:?}", (probe, node, answer)).as_bytes()))
}

pub(super) fn was_right(probe: &AnswerProbe, context: &ProbeContext<'_>, answer: &str) -> bool {
    let known = &context.baseline.suspensions.right_answers;
    fingerprint(probe, context.node.name, answer).is_some_and(|one| known.contains(&one))
}

/// What to remember about `check` on leaving; `None` unless it is such an answer, and right.
pub(crate) async fn fingerprint_if_right(
    check: &Check,
    context: &ProbeContext<'_>,
) -> Option<String> {
    let probe = AnswerProbe::deserialize(check.probe.get(AnswerProbe::KEY)?).ok()?;
    let context = ProbeContext {
        node: Node {
            sandbox: context.node.sandbox,
            name: &check.node,
        },
        address: *context.addresses.get(&check.node)?,
        ..*context
    };
    let text = context.node.text(&probe.path).ok()?;
    let answer = match probe.line.as_str() {
        "" => text,
        line => compare::labelled_answers(&text, line).into_iter().next()?,
    };
    let fingerprint = fingerprint(&probe, &check.node, &answer)?;
    probe.check(&context).await.is_ok().then_some(fingerprint)
}
