//! `kubectl rollout history`.

use super::{owned_revisions, revisions, targets};
use crate::command::{Action, Arguments, Command};
use crate::cx::{Cx, write_out};
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::print::Format;
use crate::print::tabwriter::DESCRIBE;
use crate::record::CHANGE_CAUSE;
use crate::source::Item;
use go::pflag::{Flag, Kind};
use kube_api::object::annotation;
use kube_api::resources;
use serde_json::Value;

#[rustfmt::skip]
pub(crate) static HISTORY: Command = Command {
    path: "rollout history",
    about: "View rollout history",
    usage: "(TYPE NAME | TYPE/NAME) [flags]",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::SELECTOR,
        Flag::new("revision", Kind::Int, "0", "Show the details of this revision. 0 lists all revisions."),
    ]],
    arguments: Arguments::Objects(&["deployment", "daemonset", "statefulset"]),
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

async fn run(cx: &Cx) -> Outcome {
    super::check_usage(cx)?;
    let revision = cx.flags.int("revision");
    if revision < 0 {
        return fail(format!("revision must be a positive integer: {revision}"));
    }
    let format = Format::from_flags(cx, false)?;
    let (items, mut errors) = targets(cx).await?;
    for item in items {
        match print_history(cx, &item, revision, &format).await {
            Ok(text) => write_out(&text)?,
            Err(e) => errors.push(e),
        }
    }
    Error::collect(errors)
}

async fn print_history(cx: &Cx, item: &Item, revision: i64, format: &Format) -> Outcome<String> {
    let kind = match item.res.kind.as_str() {
        "Deployment" => &resources::REPLICA_SETS,
        _ if revisions::has_controller_revisions(item) => &resources::CONTROLLER_REVISIONS,
        _ => return fail(super::no_revisions(item, "history")),
    };
    let sets = owned_revisions(cx, item, kind).await?;
    if !matches!(format, Format::Plain) {
        let wanted = sets
            .iter()
            .filter(|(number, _)| revision == 0 || *number == revision);
        let render = |set: &Value| format.render(cx, &snapshot(item, set));
        let texts = wanted
            .map(|(_, set)| render(set))
            .collect::<Outcome<Vec<_>>>()?;
        if texts.is_empty() && revision > 0 {
            return fail("unable to find the specified revision");
        }
        return Ok(texts.join(if matches!(format, Format::Yaml) {
            "---\n"
        } else {
            ""
        }));
    }
    let name = item.display();
    if sets.is_empty() {
        let which = match revision {
            0 => String::new(),
            revision => format!("with revision #{revision}"),
        };
        return Ok(format!("{name} {which}\nNo rollout history found.\n"));
    }
    if revision > 0 {
        let Some((_, set)) = sets.iter().find(|(r, _)| *r == revision) else {
            return fail("unable to find the specified revision");
        };
        let mut shown = snapshot(item, set)["spec"]["template"].take();
        let cause = annotation(set, CHANGE_CAUSE);
        if !cause.is_empty() && !revisions::has_controller_revisions(item) {
            shown["metadata"]["annotations"][CHANGE_CAUSE] = Value::from(cause);
        }
        return Ok(format!(
            "{name} with revision #{revision}\n{}\n",
            template(&shown)
        ));
    }
    let mut table = String::from("REVISION\tCHANGE-CAUSE\n");
    for (revision, set) in &sets {
        let cause = annotation(set, CHANGE_CAUSE);
        let cause = if cause.is_empty() { "<none>" } else { cause };
        table.push_str(&format!("{revision}\t{cause}\n"));
    }
    Ok(format!("{name} \n{}\n", DESCRIBE.format(&table)))
}

/// What is shown for a revision: the ReplicaSet, or else the owner with that template.
fn snapshot(item: &Item, revision: &Value) -> Value {
    if !revisions::has_controller_revisions(item) {
        return crate::source::from_list_entry(&resources::REPLICA_SETS, revision.clone()).object;
    }
    let mut owner = item.object.clone();
    owner["spec"]["template"] = revisions::template(revision);
    owner
}

/// A Pod template as `describe` shows it, but not aligned.
pub(super) fn template(template: &Value) -> String {
    let mut out = crate::verbs::describe::Page::default();
    crate::verbs::describe::pod_template(&mut out, template);
    out.unaligned()
}
