//! `kubectl auth can-i`, `kubectl auth whoami`.
//!
//! Reference: `kubectl/pkg/cmd/auth` of Kubernetes 1.37.

use crate::command::{Action, Command};
use crate::cx::{Cx, write_line, write_out};
use crate::discovery;
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::mapping;
use crate::print::tabwriter::TABLE;
use crate::print::{Format, tabwriter};
use go::pflag::{Flag, Kind};
use kube_api::object::{flag, list, text};
use kube_api::resources;
use serde_json::{Value, json};

#[rustfmt::skip]
pub(crate) static AUTH: Command = Command {
    path: "auth",
    about: "Inspect authorization",
    children: &[
        &CAN_I,
        &super::reconcile::RECONCILE,
        &WHOAMI,
    ],
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static CAN_I: Command = Command {
    path: "auth can-i",
    about: "Check whether an action is allowed",
    usage: "VERB [TYPE | TYPE/NAME | NONRESOURCEURL]",
    flags: &[&[
        flags::NO_HEADERS,
        Flag::new("all-namespaces", Kind::Bool, "false", "Check the action across all namespaces.").short('A'),
        Flag::new("list", Kind::Bool, "false", "List all actions allowed in the namespace."),
        Flag::new("quiet", Kind::Bool, "false", "Print nothing; the exit status is the answer.").short('q'),
        Flag::new("subresource", Kind::Text, "", "The subresource to check, e.g. log or scale."),
    ]],
    action: Action::Run(|cx| Box::pin(can_i(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static WHOAMI: Command = Command {
    path: "auth whoami",
    about: "Experimental: Check self subject attributes",
    flags: &[&[
        flags::ALLOW_MISSING_TEMPLATE_KEYS, flags::OUTPUT, flags::SHOW_MANAGED_FIELDS,
        flags::TEMPLATE,
    ]],
    action: Action::Run(|cx| Box::pin(whoami(cx))),
    ..Command::EMPTY
};

/// Runs `auth can-i`.
///
/// # Errors
/// The arguments are invalid or a request fails. "no" is a silent exit with status 1.
async fn can_i(cx: &Cx) -> Outcome {
    if cx.bool("list") {
        if cx.bool("quiet") || cx.bool("all-namespaces") || !cx.text("subresource").is_empty() {
            return fail(
                "list option can't be specified with neither quiet, all-namespaces nor subresource options",
            );
        }
        if !cx.args().is_empty() {
            return fail("list option must be specified with no arguments");
        }
        return rules(cx).await;
    }
    if cx.bool("no-headers") {
        return fail("--no-headers cannot be set without --list specified");
    }
    let (verb, what) = match cx.args() {
        [verb, what] => (verb, what.as_str()),
        _ => {
            return fail(
                "you must specify two arguments: verb resource or verb resource/resourceName.\nSee 'kubectl auth can-i -h' for help and examples.",
            );
        }
    };
    decide(cx, verb, what).await
}

/// The verbs that don't cause a warning.
const VERBS: &[&str] = &[
    "get",
    "list",
    "watch",
    "create",
    "update",
    "patch",
    "delete",
    "deletecollection",
    "use",
    "bind",
    "impersonate",
    "*",
    "approve",
    "sign",
    "escalate",
    "attest",
];
const URL_VERBS: &[&str] = &[
    "get", "put", "post", "head", "options", "delete", "patch", "*",
];

async fn decide(cx: &Cx, verb: &str, what: &str) -> Outcome {
    // Report invalid impersonation flags first.
    cx.client()?;
    let known = match what.starts_with('/') {
        true => URL_VERBS.contains(&verb),
        false => cx.bool("all-namespaces") || VERBS.contains(&verb),
    };
    let mut spec = json!({});
    if what.starts_with('/') {
        if !cx.text("subresource").is_empty() {
            return fail("--subresource can not be used with NonResourceURL");
        }
        spec["nonResourceAttributes"] = json!({"verb": verb, "path": what});
    } else {
        let (kind, name) = what.split_once('/').unwrap_or((what, ""));
        let (group, plural) = resource(cx, kind).await;
        let namespace = if cx.bool("all-namespaces") {
            String::new()
        } else {
            cx.namespace()?
        };
        spec["resourceAttributes"] = json!({
            "verb": verb, "group": group, "resource": plural, "name": name,
            "namespace": namespace, "subresource": cx.text("subresource"),
        });
        warn(cx, kind);
    }
    if !known {
        eprintln!("Warning: verb '{verb}' is not a known verb\n");
    }
    let review = json!({"apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectAccessReview", "metadata": {}, "spec": spec});
    let answer = cx
        .client()?
        .post(
            &resources::SELF_SUBJECT_ACCESS_REVIEWS.path("", ""),
            &review,
        )
        .await?;
    let allowed = flag(&answer, "status.allowed");
    if !cx.bool("quiet") {
        let mut line = if allowed { "yes" } else { "no" }.to_owned();
        let (reason, problem) = (
            text(&answer, "status.reason"),
            text(&answer, "status.evaluationError"),
        );
        if !allowed && !reason.is_empty() {
            line.push_str(&format!(" - {reason}"));
        }
        if !allowed && !problem.is_empty() {
            line.push_str(&format!(" - {problem}"));
        }
        write_line(line)?;
    }
    if allowed { Ok(()) } else { Err(Error::Exit(1)) }
}

/// Group and plural; an unknown word stays as it is, with a warning.
async fn resource(cx: &Cx, word: &str) -> (String, String) {
    if matches!(word, "*" | "users" | "groups") {
        return (String::new(), word.to_owned());
    }
    let known = discovery::ensure_cached(cx, 2).await;
    if known.is_ok()
        && let Ok(res) = mapping::by_name(cx, word).await
    {
        return (res.group.to_owned(), res.plural.to_owned());
    }
    let (plural, group) = word.split_once('.').unwrap_or((word, ""));
    if group.is_empty() {
        eprintln!("Warning: the server doesn't have a resource type '{plural}'");
    } else {
        eprintln!("Warning: the server doesn't have a resource type '{plural}' in group '{group}'");
    }
    eprintln!();
    (String::new(), word.to_owned())
}

fn warn(cx: &Cx, kind: &str) {
    if let Some(res) = kube_api::resources::Registry::builtin().by_name(kind)
        && !res.namespaced
        && !cx.bool("all-namespaces")
    {
        let group = if res.group.is_empty() {
            String::new()
        } else {
            format!(" in group '{}'", res.group)
        };
        eprintln!(
            "Warning: resource '{}' is not namespace scoped{group}\n",
            res.plural
        );
    }
}

async fn rules(cx: &Cx) -> Outcome {
    let review = json!({"apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectRulesReview", "metadata": {}, "spec": {"namespace": cx.namespace()?}});
    let answer = cx
        .client()?
        .post(&resources::SELF_SUBJECT_RULES_REVIEWS.path("", ""), &review)
        .await?;
    let mut rows = rule_rows(&answer);
    // As Go prints a rule, which is what upstream kubectl sorts by.
    rows.sort_by_cached_key(|row| {
        format!(
            "[{}],[{}],[{}],[{}],[{}]",
            row.verbs.join(" "),
            row.group,
            row.resource,
            row.name,
            row.url
        )
    });
    let mut out = String::new();
    if !cx.bool("no-headers") {
        out.push_str("Resources\tNon-Resource URLs\tResource Names\tVerbs\n");
    }
    for row in rows {
        let (plural, sub) = match row.resource.split_once('/') {
            Some((plural, sub)) => (plural, format!("/{sub}")),
            None => (row.resource.as_str(), String::new()),
        };
        let dot = if row.group.is_empty() { "" } else { "." };
        out.push_str(&format!(
            "{plural}{dot}{}{sub}\t[{}]\t[{}]\t[{}]\n",
            row.group,
            row.url,
            row.name,
            row.verbs.join(" ")
        ));
    }
    write_out(&TABLE.format(&out))
}

/// A line of `can-i --list`: what may be done with one resource or one URL.
#[derive(Default)]
struct Row {
    group: String,
    resource: String,
    name: String,
    url: String,
    verbs: Vec<String>,
}

/// Splits rules into rows and merges those for the same resource.
fn rule_rows(answer: &Value) -> Vec<Row> {
    let strings = |rule: &Value, field: &str| -> Vec<String> {
        let values = list(rule, field).iter().filter_map(Value::as_str);
        values.map(str::to_owned).collect()
    };
    let mut rows: Vec<Row> = Vec::new();
    for rule in list(answer, "status.resourceRules") {
        let mut names = strings(rule, "resourceNames");
        if names.is_empty() {
            names.push(String::new());
        }
        for (group, resource, name) in strings(rule, "apiGroups").iter().flat_map(|group| {
            let resources = strings(rule, "resources").into_iter();
            let names = &names;
            resources.flat_map(move |r| names.iter().map(move |n| (group, r.clone(), n)))
        }) {
            let same =
                |row: &&mut Row| (&row.group, &row.resource, &row.name) == (group, &resource, name);
            let verbs = strings(rule, "verbs");
            match rows.iter_mut().find(same) {
                Some(row) => {
                    let new = verbs.into_iter().filter(|verb| !row.verbs.contains(verb));
                    let new: Vec<String> = new.collect();
                    row.verbs.extend(new);
                }
                None => rows.push(Row {
                    group: group.clone(),
                    resource,
                    name: name.clone(),
                    verbs,
                    ..Row::default()
                }),
            }
        }
    }
    for rule in list(answer, "status.nonResourceRules") {
        for url in strings(rule, "nonResourceURLs") {
            for verb in strings(rule, "verbs") {
                rows.push(Row {
                    url: url.clone(),
                    verbs: vec![verb],
                    ..Row::default()
                });
            }
        }
    }
    rows
}

/// Runs `auth whoami`.
///
/// # Errors
/// A request fails.
async fn whoami(cx: &Cx) -> Outcome {
    let review = json!({"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview", "metadata": {}});
    let answer = cx
        .client()?
        .post(&resources::SELF_SUBJECT_REVIEWS.path("", ""), &review)
        .await?;
    let format = Format::from_flags(cx, false)?;
    // A typed object has the field, whether it is set or not.
    if !matches!(format, Format::Plain) {
        return write_out(&format.render(cx, &answer)?);
    }
    let user = &answer["status"]["userInfo"];
    let mut out = String::from("ATTRIBUTE\tVALUE\n");
    for (title, field) in [("Username", "username"), ("UID", "uid")] {
        if !text(user, field).is_empty() {
            out.push_str(&format!("{title}\t{}\n", text(user, field)));
        }
    }
    let words = |values: &[Value]| {
        values
            .iter()
            .filter_map(Value::as_str)
            .collect::<Vec<_>>()
            .join(" ")
    };
    if !list(user, "groups").is_empty() {
        out.push_str(&format!("Groups\t[{}]\n", words(list(user, "groups"))));
    }
    for (key, values) in user["extra"].as_object().into_iter().flatten() {
        let values = values.as_array().map_or(&[][..], Vec::as_slice);
        out.push_str(&format!("Extra: {key}\t[{}]\n", words(values)));
    }
    write_out(&tabwriter::TABLE.format(&out))
}
