//! Names in a lab's file that Kubernetes has to know: kinds, resources, verbs, conditions.

use kube_api::resources::Registry;

use crate::{
    diagnostic::nearest,
    read::{Fields, Reader},
};

/// Kinds of which `kubectl get` shows how many are ready.
const HAVE_READY: [&str; 6] = [
    "Pod",
    "Deployment",
    "ReplicaSet",
    "StatefulSet",
    "DaemonSet",
    "ReplicationController",
];

/// The conditions of built-in kinds that people wait for.
const CONDITIONS: [&str; 8] = [
    "Available",
    "Ready",
    "Complete",
    "Failed",
    "Progressing",
    "PodScheduled",
    "Approved",
    "Established",
];

/// The verbs that API servers ask RBAC about.
const VERBS: [&str; 15] = [
    "get",
    "list",
    "watch",
    "create",
    "update",
    "patch",
    "delete",
    "deletecollection",
    "impersonate",
    "bind",
    "escalate",
    "approve",
    "sign",
    "use",
    "*",
];

/// `did you mean …?`, or `otherwise`.
fn meant(word: &str, known: &[&str], otherwise: &str) -> String {
    match nearest(word, known) {
        Some(near) => format!("did you mean `{near}`?"),
        None => otherwise.to_owned(),
    }
}

/// Reports a reference (`deploy/web`) at `key` that names no object, or one of no known kind.
pub fn check_object(reader: &mut Reader, fields: &Fields<'_>, key: &str, reference: &str) {
    if reference.is_empty() {
        return;
    }
    let parts = reference.split_once('/');
    let is_one =
        |(kind, name): &(&str, &str)| !kind.is_empty() && !name.is_empty() && !name.contains('/');
    let Some((kind, _)) = parts.filter(is_one) else {
        reader.diagnostics.add(
            "lab::object",
            fields.span_of(key),
            format!("`{reference}` names no object"),
            "expected kind/name, as in deploy/web",
        );
        return;
    };
    if Registry::builtin().by_name(kind).is_none() {
        let known = Registry::builtin().iter().flat_map(|one| one.names());
        let known: Vec<&str> = known.collect();
        reader.diagnostics.add(
            "lab::kind",
            fields.span_of(key),
            format!("`{kind}` is no kind that the API server knows"),
            meant(
                kind,
                &known,
                "expected one of `kubectl api-resources`, as in deploy/web",
            ),
        );
    }
}

/// Reports a number of ready replicas that can't be, or that the object's kind has not.
pub fn check_ready(reader: &mut Reader, fields: &Fields<'_>, reference: &str, ready: &str) {
    if ready.is_empty() {
        return;
    }
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let halves = ready.split_once('/');
    if !halves.is_some_and(|(ready, wanted)| is_number(ready) && is_number(wanted)) {
        let label = match is_number(ready) {
            true => format!("expected \"{ready}/{ready}\""),
            false => "expected the ready and the wanted ones, as in \"2/2\"".to_owned(),
        };
        let message = format!("`{ready}` does not say how many of how many are ready");
        reader
            .diagnostics
            .add("lab::object", fields.span_of("ready"), message, label);
        return;
    }
    let kind = reference
        .split('/')
        .next()
        .and_then(|kind| Registry::builtin().by_name(kind));
    if let Some(kind) = kind.filter(|one| !HAVE_READY.contains(&one.kind.as_str())) {
        reader.diagnostics.add(
            "lab::object",
            fields.span_of("ready"),
            format!("a {} is never more or less ready", kind.kind),
            format!("expected no `ready`; {} have it", HAVE_READY.join(", ")),
        );
    }
}

/// Reports a condition that is a misspelt one of a built-in kind; others may have more.
pub fn check_condition(reader: &mut Reader, fields: &Fields<'_>, condition: &str) {
    let name = condition.split('=').next().unwrap_or_default();
    if CONDITIONS
        .iter()
        .any(|known| known.eq_ignore_ascii_case(name))
    {
        return;
    }
    if let Some(near) = nearest(name, &CONDITIONS) {
        reader.diagnostics.add(
            "lab::condition",
            fields.span_of("condition"),
            format!("nothing has the condition `{name}`"),
            format!("did you mean `{near}`?"),
        );
    }
}

/// Reports what RBAC would never be asked for: a verb or a resource that is misspelt.
pub fn check_access(reader: &mut Reader, fields: &Fields<'_>, verb: &str, resource: &str) {
    // Whoever writes a controller may ask for verbs of his own.
    if !VERBS.contains(&verb)
        && let Some(near) = nearest(verb, &VERBS)
    {
        reader.diagnostics.add(
            "lab::access",
            fields.span_of("verb"),
            format!("`{verb}` is no verb of the API"),
            format!("did you mean `{near}`?"),
        );
    }
    let plural = resource.split(['.', '/']).next().unwrap_or_default();
    let is_known = plural == "*" || Registry::builtin().iter().any(|one| one.plural == plural);
    if is_known || plural.is_empty() {
        return;
    }
    let label = match Registry::builtin().by_name(plural) {
        Some(one) => format!("expected the plural, `{}`", one.plural),
        None => {
            let known: Vec<&str> = Registry::builtin()
                .iter()
                .map(|one| one.plural.as_str())
                .collect();
            meant(
                plural,
                &known,
                "expected one of `kubectl api-resources`, as in pods",
            )
        }
    };
    reader.diagnostics.add(
        "lab::access",
        fields.span_of("resource"),
        format!("`{plural}` is no resource of the API"),
        label,
    );
}
