//! `--record`: stores the command line in an annotation on the changed objects.

use crate::client::MERGE_PATCH;
use crate::cx::Cx;
use crate::error::Outcome;
use crate::source::Item;
use serde_json::{Value, json};

/// Where `kubectl rollout history` finds why a revision was made.
pub(crate) const CHANGE_CAUSE: &str = "kubernetes.io/change-cause";

/// The command line, if `--record` asks for it to be kept.
pub(crate) fn cause(cx: &Cx) -> Option<String> {
    let asked = cx.flags.has("record") && cx.bool("record");
    asked.then(|| format!("kubectl {} {}", cx.command, cx.flags.to_command_line()))
}

/// Writes the command line into the object, if `--record` asks for it.
pub(crate) fn record(cx: &Cx, object: &mut Value) {
    if let Some(cause) = cause(cx) {
        kube_api::object::set_annotation(object, CHANGE_CAUSE, &cause);
    }
}

/// Writes the command line into the server's object, if `--record` asks for it: for
/// commands that send no object of their own.
///
/// # Errors
/// A request fails.
pub(crate) async fn record_on_server(cx: &Cx, item: &Item) -> Outcome {
    if let Some(cause) = cause(cx) {
        let patch = json!({"metadata": {"annotations": {CHANGE_CAUSE: cause}}});
        let client = cx.client()?;
        client
            .patch(&item.path(), MERGE_PATCH, patch.to_string())
            .await?;
    }
    Ok(())
}
