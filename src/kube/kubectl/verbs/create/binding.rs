//! `create rolebinding`, `create clusterrolebinding`.

use super::{create_and_print, single_name, skeleton};
use crate::command::{Action, Command};
use crate::cx::Cx;
use crate::error::{Outcome, fail};
use crate::flags;
use go::pflag::{Flag, Kind};
use kube_api::object::set_nonempty;
use serde_json::{Value, json};

const CLUSTERROLE_FLAG: Flag =
    Flag::new("clusterrole", Kind::Text, "", "The ClusterRole to grant.");
const USER_FLAG: Flag = Flag::new(
    "user",
    Kind::Array,
    "",
    "A user to grant the role to. Can be repeated.",
);

#[rustfmt::skip]
pub(crate) static CLUSTERROLEBINDING: Command = Command {
    path: "create clusterrolebinding",
    about: "Create a cluster role binding for a particular cluster role",
    usage: "NAME --clusterrole=NAME [--user=username] [--group=groupname] [--serviceaccount=namespace:serviceaccountname]",
    flags: &[flags::PRINTING, flags::CREATING, &[
        CLUSTERROLE_FLAG.required(), flags::GROUP, flags::SERVICEACCOUNT, USER_FLAG,
    ]],
    action: Action::Run(|cx| Box::pin(binding(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static ROLEBINDING: Command = Command {
    path: "create rolebinding",
    about: "Create a role binding for a particular role or cluster role",
    usage: "NAME --clusterrole=NAME|--role=NAME [--user=username] [--group=groupname] [--serviceaccount=namespace:serviceaccountname]",
    flags: &[flags::PRINTING, flags::CREATING, &[
        CLUSTERROLE_FLAG, flags::GROUP, flags::SERVICEACCOUNT, USER_FLAG,
        Flag::new("role", Kind::Text, "", "The Role to grant, which must be in the same namespace."),
    ]],
    action: Action::Run(|cx| Box::pin(binding(cx))),
    ..Command::EMPTY
};

const GROUP: &str = "rbac.authorization.k8s.io";

async fn binding(cx: &Cx) -> Outcome {
    let cluster = cx.command == "create clusterrolebinding";
    let name = single_name(cx)?;
    let cluster_role = cx.text("clusterrole");
    let role = if cluster { "" } else { cx.text("role") };
    if cluster_role.is_empty() == role.is_empty() {
        return fail("exactly one of clusterrole or role must be specified");
    }
    let kind = if cluster {
        "ClusterRoleBinding"
    } else {
        "RoleBinding"
    };
    let mut object = skeleton(&format!("{GROUP}/v1"), kind, name);
    object["roleRef"] = if role.is_empty() {
        json!({"apiGroup": GROUP, "kind": "ClusterRole", "name": cluster_role})
    } else {
        json!({"apiGroup": GROUP, "kind": "Role", "name": role})
    };
    let subjects = subjects(cx)?;
    set_nonempty(&mut object, "subjects", subjects);
    let failure = if cluster {
        "failed to create clusterrolebinding:"
    } else {
        "failed to create rolebinding:"
    };
    create_and_print(cx, object, failure).await
}

fn subjects(cx: &Cx) -> Outcome<Vec<Value>> {
    let mut subjects = Vec::new();
    for (flag, kind) in [("user", "User"), ("group", "Group")] {
        for name in cx.flags.list(flag) {
            subjects.push(json!({"apiGroup": GROUP, "kind": kind, "name": name}));
        }
    }
    for account in cx.flags.list("serviceaccount") {
        match account.split_once(':') {
            Some((namespace, name))
                if !namespace.is_empty() && !name.is_empty() && !name.contains(':') =>
            {
                subjects
                    .push(json!({"kind": "ServiceAccount", "name": name, "namespace": namespace}));
            }
            _ => return fail("serviceaccount must be <namespace>:<name>"),
        }
    }
    Ok(subjects)
}
