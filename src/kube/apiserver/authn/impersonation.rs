//! The `Impersonate-*` headers, allowed by the verb `impersonate` or by the constrained verbs.
//!
//! Source: `apiserver/pkg/endpoints/filters/impersonation` (1.37).

use std::collections::HashMap;

use go::quote;
use http::HeaderMap;
use parking_lot::Mutex;

use super::{extra, values};
use crate::authz::{Attributes, Authorizer};
use crate::status::Failure;
use crate::user::{User, service_account_groups};

const GROUP: &str = "authentication.k8s.io";

const MAX_CACHED_MODES: usize = 10_000;

/// A mode of constrained impersonation; `None` stands for the plain verb.
type Constraint = Option<&'static str>;
/// The mode that last worked for each user. It is tried first, and so words the refusal.
pub(crate) type LastModes = Mutex<HashMap<String, Constraint>>;

/// An identity that a request has taken on.
pub(crate) struct Impersonated {
    pub user: User,
    pub constraint: Constraint,
}

/// The user that `user` acts as in `request`; `None` without impersonation headers.
pub(crate) async fn impersonate(
    last_modes: &LastModes,
    authorizer: &Authorizer,
    user: &User,
    request: &Attributes,
    headers: &HeaderMap,
) -> Result<Option<Impersonated>, Failure> {
    let first = |name: &str| values(headers, name).into_iter().next().unwrap_or_default();
    let mut target = User {
        name: first("impersonate-user"),
        uid: first("impersonate-uid"),
        groups: values(headers, "impersonate-group"),
        extra: extra(headers, "impersonate-extra-"),
    };
    if target == User::default() {
        return Ok(None);
    }
    if target.name.is_empty() {
        return Err(missing_user_error(&target));
    }
    let mut modes: Vec<Constraint> = constrained_modes(user, &target)
        .into_iter()
        .map(Some)
        .chain([None])
        .collect();
    let last = last_modes.lock().get(&user.name).copied();
    modes.sort_by_key(|mode| Some(*mode) != last);
    let mut first_failure = None;
    for constraint in modes {
        if let Err(failure) = require(
            authorizer,
            user,
            required_permissions(constraint, &target, request),
        )
        .await
        {
            first_failure.get_or_insert(failure);
            continue;
        }
        let mut last_modes = last_modes.lock();
        if last_modes.len() >= MAX_CACHED_MODES {
            last_modes.clear();
        }
        last_modes.insert(user.name.clone(), constraint);
        if constraint.is_some_and(|mode| mode.ends_with("-node")) {
            target.groups.push("system:nodes".to_owned());
        }
        if let Some((namespace, _)) = target.service_account()
            && target.groups.is_empty()
        {
            target.groups = service_account_groups(namespace);
        }
        let user = target.with_implied_group();
        return Ok(Some(Impersonated { user, constraint }));
    }
    Err(first_failure.unwrap_or_else(Failure::unauthorized))
}

/// The permissions that one mode requires.
fn required_permissions(
    constraint: Constraint,
    target: &User,
    request: &Attributes,
) -> Vec<Attributes> {
    let Some(mode) = constraint else {
        return permissions(target, "impersonate", "");
    };
    let mut needed = vec![Attributes {
        verb: format!("impersonate-on:{mode}:{}", request.verb),
        ..request.clone()
    }];
    let verb = format!("impersonate:{mode}");
    let node = |name| Attributes::for_object(&verb, GROUP, "nodes", "", name);
    match target.name.strip_prefix("system:node:") {
        Some(_) if mode == "associated-node" => needed.push(node("*")),
        Some(name) => needed.push(node(name)),
        None => needed.extend(permissions(target, &verb, GROUP)),
    }
    needed
}

/// The modes of constrained impersonation that can apply to `target`.
fn constrained_modes(user: &User, target: &User) -> Vec<&'static str> {
    let only_name = target.uid.is_empty() && target.groups.is_empty() && target.extra.is_empty();
    let own_node = user
        .service_account()
        .and(user.extra.get("authentication.kubernetes.io/node-name"));
    match (
        target.name.strip_prefix("system:node:"),
        target.service_account(),
    ) {
        (None, None) if !target.in_group("system:masters") => vec!["user-info"],
        _ if !only_name => Vec::new(),
        (Some(node), _) if own_node.is_some_and(|own| *own == [node]) => {
            vec!["associated-node", "arbitrary-node"]
        }
        (Some(_), _) => vec!["arbitrary-node"],
        _ => vec!["serviceaccount"],
    }
}

/// What it takes to assume each part of an identity. `group` is the API group of users and groups.
fn permissions(target: &User, verb: &str, group: &str) -> Vec<Attributes> {
    let mut needed = vec![match target.service_account() {
        Some((namespace, name)) => {
            Attributes::for_object(verb, group, "serviceaccounts", namespace, name)
        }
        None => Attributes::for_object(verb, group, "users", "", &target.name),
    }];
    if !target.uid.is_empty() {
        needed.push(Attributes::for_object(verb, GROUP, "uids", "", &target.uid));
    }
    needed.extend(
        target
            .groups
            .iter()
            .map(|name| Attributes::for_object(verb, group, "groups", "", name)),
    );
    for (key, values) in &target.extra {
        needed.extend(values.iter().map(|value| Attributes {
            subresource: key.clone(),
            ..Attributes::for_object(verb, GROUP, "userextras", "", value)
        }));
    }
    needed
}

async fn require(
    authorizer: &Authorizer,
    user: &User,
    needed: Vec<Attributes>,
) -> Result<(), Failure> {
    for wanted in needed {
        let decision = authorizer.authorize(user, &wanted).await;
        if !decision.allowed {
            return Err(wanted.forbidden(user, &decision.reason));
        }
    }
    Ok(())
}

/// The error for a request without `Impersonate-User`, which prints the rest with Go's `%#v`.
fn missing_user_error(target: &User) -> Failure {
    let literal = |items: Vec<String>| {
        if items.is_empty() {
            "(nil)".to_owned()
        } else {
            format!("{{{}}}", items.join(", "))
        }
    };
    let slice =
        |items: &[String]| format!("[]string{}", literal(items.iter().map(quote).collect()));
    let extra = target
        .extra
        .iter()
        .map(|(key, values)| format!("{}:{}", quote(key), slice(values)));
    Failure::bad_request(format!(
        "requested &user.DefaultInfo{{Name:\"\", UID:{}, Groups:{}, Extra:map[string][]string{}}} without impersonating a user name",
        quote(&target.uid),
        slice(&target.groups),
        literal(extra.collect())
    ))
}
