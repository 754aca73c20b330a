//! `kubectl set subject`.

use super::{Messages, update_each};
use crate::command::{Action, Command};
use crate::cx::Cx;
use crate::error::{Outcome, fail};
use crate::flags;
use go::pflag::{Flag, Kind};
use kube_api::object::set_nonempty;
use serde_json::{Value, json};
use std::collections::BTreeSet;

#[rustfmt::skip]
pub(crate) static SUBJECT: Command = Command {
    path: "set subject",
    about: "Update the user, group, or service account in a role binding or cluster role binding",
    usage: "(-f FILENAME | TYPE NAME) [--user=username] [--group=groupname] [--serviceaccount=namespace:serviceaccountname] [--dry-run=server|client|none]",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::ALL, flags::DRY_RUN, flags::FIELD_MANAGER.default("kubectl-set"), flags::GROUP,
        flags::LOCAL, flags::SELECTOR, flags::SERVICEACCOUNT,
        Flag::new("user", Kind::Array, "", "A user to grant the role to. Can be repeated."),
    ]],
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

const GROUP: &str = "rbac.authorization.k8s.io";

async fn run(cx: &Cx) -> Outcome {
    super::check_usage(cx)?;
    let new = subjects(cx)?;
    if new.is_empty() {
        return fail("you must specify at least one value of user, group or serviceaccount");
    }
    let messages = Messages {
        done: "subjects updated",
        failure: "failed to patch subjects to rolebinding:",
    };
    update_each(cx, cx.args(), messages, |item, object| {
        match item.res.kind.as_str() {
            "ClusterRoleBinding" if new.iter().any(|s| s["namespace"] == "") => {
                return fail(
                    "serviceaccount must be <namespace>:<name>, namespace must be specified",
                );
            }
            "RoleBinding" | "ClusterRoleBinding" => {}
            _ => {
                return fail(format!(
                    "{}/{} setting subjects is only supported for RoleBinding/ClusterRoleBinding\n",
                    item.res.plural, item.name
                ));
            }
        }
        let mut all = kube_api::object::list(object, "subjects").to_vec();
        for subject in &new {
            let mut subject = subject.clone();
            if subject["namespace"] == "" {
                subject["namespace"] = Value::from(cx.namespace()?);
            }
            if !all.contains(&subject) {
                all.push(subject);
            }
        }
        set_nonempty(object, "subjects", all);
        Ok(())
    })
    .await
}

/// The subjects from the flags, each kind sorted by name. A service account's namespace defaults to
/// the binding's.
fn subjects(cx: &Cx) -> Outcome<Vec<Value>> {
    let sorted = |flag: &str| cx.flags.list(flag).into_iter().collect::<BTreeSet<_>>();
    let mut subjects = Vec::new();
    for (flag, kind) in [("user", "User"), ("group", "Group")] {
        for name in sorted(flag) {
            subjects.push(json!({"apiGroup": GROUP, "kind": kind, "name": name}));
        }
    }
    for account in sorted("serviceaccount") {
        match account.split_once(':') {
            Some((namespace, name)) if !name.is_empty() && !name.contains(':') => subjects
                .push(json!({"kind": "ServiceAccount", "name": name, "namespace": namespace})),
            _ => return fail("serviceaccount must be <namespace>:<name>"),
        }
    }
    Ok(subjects)
}
