//! `kubectl set selector`.

use super::{Messages, update_each};
use crate::command::{Action, Command};
use crate::cx::Cx;
use crate::error::{Outcome, fail};
use crate::flags;
use crate::verbs::create::selector as selector_of;
use serde_json::{Value, json};

#[rustfmt::skip]
pub(crate) static SELECTOR: Command = Command {
    path: "set selector",
    about: "Set the selector on a resource",
    usage: "(-f FILENAME | TYPE NAME) EXPRESSIONS [--resource-version=version]",
    flags: &[flags::PRINTING, &[
        flags::ALL, flags::DRY_RUN, flags::FIELD_MANAGER.default("kubectl-set"), flags::FILENAME,
        flags::LOCAL, flags::RECORD, flags::RECURSIVE.default("true"), flags::RESOURCE_VERSION,
    ]],
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

async fn run(cx: &Cx) -> Outcome {
    super::check_usage(cx)?;
    let Some((selector, resources)) = cx.args().split_last() else {
        return fail("one selector is required");
    };
    if resources.is_empty() && !super::from_files(cx)
        || resources.len() == 1 && !resources[0].contains('/') && !cx.bool("all")
    {
        return fail("resource(s) were provided, but no name was specified");
    }
    let selector = selector_of(selector)?;
    let messages = Messages {
        done: "selector updated",
        failure: "",
    };
    update_each(cx, resources, messages, |item, object| {
        if item.res.kind != "Service" {
            return fail("setting a selector is only supported for Services");
        }
        if !selector["matchExpressions"].is_null() {
            return fail("match expressions are not supported on this object");
        }
        object["spec"]["selector"] = match &selector["matchLabels"] {
            Value::Null => json!({}),
            labels => labels.clone(),
        };
        Ok(())
    })
    .await
}
