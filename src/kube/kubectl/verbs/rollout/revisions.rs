//! The history of DaemonSets and StatefulSets, which is kept in ControllerRevisions.

use crate::client::STRATEGIC_PATCH;
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::print::{DryRun, with_dry_run};
use crate::source::Item;
use kube_api::request::Target;
use kube_api::{object, resources};
use serde_json::Value;

pub(super) fn has_controller_revisions(item: &Item) -> bool {
    matches!(item.res.kind.as_str(), "DaemonSet" | "StatefulSet")
}

/// The Pod template in a revision, whose data is a patch that replaces it.
pub(super) fn template(revision: &Value) -> Value {
    let mut template = object::at(revision, "data.spec.template").clone();
    object::remove(&mut template, "$patch");
    template
}

pub(super) async fn undo(cx: &Cx, item: &Item, dry_run: DryRun) -> Outcome<String> {
    let all = super::owned_revisions(cx, item, &resources::CONTROLLER_REVISIONS).await?;
    let to = cx.flags.int("to-revision");
    let found = match (to, all.as_slice()) {
        (0, [.., previous, _]) => Some(previous),
        (0, _) => return fail("no last revision to roll back to"),
        _ => all.iter().find(|(number, _)| *number == to),
    };
    let Some((_, revision)) = found else {
        return fail(format!("unable to find specified revision {to} in history"));
    };
    let template = template(revision);
    if dry_run == DryRun::Client {
        let shown = super::history::template(&template);
        return Ok(format!("will roll back to {shown}"));
    }
    if template == item.object["spec"]["template"] {
        return Ok(format!(
            "skipped rollback (current template already matches revision {to})"
        ));
    }
    let path = with_dry_run(Target::new(item.path()), dry_run).finish();
    cx.client()?
        .patch(&path, STRATEGIC_PATCH, revision["data"].to_string())
        .await
        .map_err(|e| Error::Message(format!("failed restoring revision {to}: {e}")))?;
    Ok("rolled back".to_owned())
}
