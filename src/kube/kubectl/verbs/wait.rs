//! `kubectl wait`.
//!
//! Reference: `kubectl/pkg/cmd/wait` of Kubernetes 1.37.

use super::until::{self, Verdict};
use crate::command::{Action, Command};
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::print::ResultPrinter;
use crate::source::{self, Item, ResolveOptions};
use go::pflag::{Flag, Kind};
use kube_api::jsonpath::{JsonPath, expand_relaxed};
use kube_api::object::{list, text};
use serde_json::Value;
use std::time::Duration;

#[rustfmt::skip]
pub(crate) static WAIT: Command = Command {
    path: "wait",
    about: "Wait for a specific condition on one or many resources",
    usage: "([-f FILENAME] | resource.group/resource.name | resource.group [(-l label | --all)]) [--for=create|--for=delete|--for condition=available|--for=jsonpath='{}'[=value]]",
    flags: &[flags::PRINTING, &[
        flags::ALL, flags::ALL_NAMESPACES, flags::FIELD_SELECTOR, flags::FILENAME, flags::LOCAL,
        flags::RECURSIVE.default("true"), flags::SELECTOR,
        Flag::new("for", Kind::Array, "", "What to wait for: create, delete, condition=NAME[=value] or jsonpath='{PATH}'[=value]. Can be repeated."),
        Flag::new("timeout", Kind::Duration, "30s", "How long to wait, e.g. 60s. 0s checks once; a negative value waits for a week."),
    ]],
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

enum Condition {
    Delete,
    Create,
    /// A condition's type, lower case, and its wanted status.
    Status(String, String),
    /// An expression and the wanted text; any when absent.
    Path(Box<JsonPath>, Option<String>),
}

impl Condition {
    fn parse(text: &str) -> Outcome<Self> {
        let lower = text.to_lowercase();
        if lower == "delete" {
            return Ok(Self::Delete);
        }
        if lower == "create" {
            return Ok(Self::Create);
        }
        if let Some(condition) = text.strip_prefix("condition=") {
            let (name, value) = condition.split_once('=').unwrap_or((condition, "true"));
            return Ok(Self::Status(name.to_lowercase(), value.to_lowercase()));
        }
        if let Some(spec) = text.strip_prefix("jsonpath=") {
            let bad = || {
                Error::Message("jsonpath wait format must be --for=jsonpath='{.status.readyReplicas}'=3 or --for=jsonpath='{.status.readyReplicas}'".to_owned())
            };
            let (path, value) = match spec.rfind('}') {
                Some(end) if end + 1 < spec.len() => {
                    let value = spec[end + 1..].strip_prefix('=').ok_or_else(bad)?;
                    (&spec[..=end], Some(value))
                }
                Some(_) => (spec, None),
                None => match spec.split_once('=') {
                    Some((path, value)) => (path, Some(value)),
                    None => (spec, None),
                },
            };
            if path.is_empty() {
                return fail("jsonpath expression cannot be empty");
            }
            if value == Some("") {
                return fail(
                    "jsonpath wait has to have a value after equal sign, like --for=jsonpath='{.status.readyReplicas}'=3",
                );
            }
            let value = value.map(|v| v.trim_matches(['\'', '"']).to_owned());
            let path = JsonPath::parse(&expand_relaxed(path)?)?.allow_missing_keys(true);
            return Ok(Self::Path(Box::new(path), value));
        }
        fail(format!("unrecognized condition: {}", go::quote(text)))
    }

    fn is_met(&self, object: &Value) -> Outcome<bool> {
        match self {
            Self::Delete => Ok(false),
            Self::Create => Ok(true),
            Self::Status(name, wanted) => {
                let found = list(object, "status.conditions")
                    .iter()
                    .find(|c| text(c, "type").to_lowercase() == *name);
                let Some(condition) = found else {
                    return Ok(false);
                };
                // Ignore a condition that was observed for an older generation.
                let generation = object["metadata"]["generation"].as_i64();
                let observed = condition["observedGeneration"]
                    .as_i64()
                    .or_else(|| object["status"]["observedGeneration"].as_i64());
                if let (Some(generation), Some(observed)) = (generation, observed)
                    && observed < generation
                {
                    return Ok(false);
                }
                Ok(text(condition, "status").to_lowercase() == *wanted)
            }
            Self::Path(path, wanted) => {
                let found: Vec<Value> = path.find(object)?.into_iter().flatten().collect();
                match (found.as_slice(), wanted) {
                    ([], _) => Ok(false),
                    (_, None) => Ok(true),
                    ([one], Some(wanted)) => {
                        if one.is_array() || one.is_object() {
                            return fail(
                                "jsonpath leads to a nested object or list which is not supported",
                            );
                        }
                        Ok(kube_api::jsonpath::to_text(one).trim() == wanted.trim())
                    }
                    _ => fail("given jsonpath expression matches more than one value"),
                }
            }
        }
    }
}

/// Runs `kubectl wait`.
///
/// # Errors
/// The arguments are invalid, a request fails, or the wait times out.
async fn run(cx: &Cx) -> Outcome {
    let conditions = cx
        .flags
        .list("for")
        .into_iter()
        .map(Condition::parse)
        .collect::<Outcome<Vec<_>>>()?;
    if conditions.is_empty() {
        return fail("unrecognized condition: []");
    }
    let results = ResultPrinter::new(cx)?;
    let limit = match cx.flags.duration("timeout") {
        None => Duration::from_secs(7 * 24 * 3600),
        Some(limit) => limit,
    };
    let deadline = tokio::time::Instant::now() + limit;
    let (items, mut errors) = if conditions.iter().any(|c| matches!(c, Condition::Create)) {
        wait_for_creation(cx, deadline).await?
    } else {
        source::resolve(
            cx,
            cx.args(),
            ResolveOptions {
                by_selector: true,
                fetch: false,
            },
        )
        .await?
    };
    if items.is_empty() && errors.is_empty() {
        if conditions.iter().any(|c| matches!(c, Condition::Delete)) {
            return Ok(());
        }
        return fail("no matching resources found");
    }
    for item in &items {
        for condition in &conditions {
            let left = deadline.saturating_duration_since(tokio::time::Instant::now());
            if let Err(e) = wait_for_one(cx, item, condition, left, &results, limit.is_zero()).await
            {
                errors.push(e);
                break;
            }
        }
    }
    Error::collect(errors)
}

/// Waits until what the arguments name exists at all.
async fn wait_for_creation(
    cx: &Cx,
    deadline: tokio::time::Instant,
) -> Outcome<(Vec<Item>, Vec<Error>)> {
    loop {
        let (items, errors) = source::resolve(cx, cx.args(), ResolveOptions::SELECTED).await?;
        if errors.iter().any(|e| !e.is_not_found()) || (errors.is_empty() && !items.is_empty()) {
            return Ok((items, errors));
        }
        if tokio::time::Instant::now() >= deadline {
            return Err(Error::TimedOut);
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

async fn wait_for_one(
    cx: &Cx,
    item: &Item,
    condition: &Condition,
    left: Duration,
    results: &ResultPrinter<'_>,
    once: bool,
) -> Outcome {
    if let Condition::Delete = condition {
        let object = match cx.client()?.get(&item.path()).await {
            Err(e) if e.is_not_found() && item.object.is_null() => return Ok(()),
            Err(e) if e.is_not_found() => {
                return results.print(&item.res, &item.object, "condition met");
            }
            other => other?,
        };
        if once {
            return fail(format!(
                "condition not met for {}/{}",
                item.res.plural, item.name
            ));
        }
        until::deleted(cx, item, text(&object, "metadata.uid"), left).await?;
        return results.print(&item.res, &object, "condition met");
    }
    if once {
        let object = item.get(cx).await?;
        if condition.is_met(&object)? {
            return results.print(&item.res, &object, "condition met");
        }
        return fail(format!(
            "condition not met for {}/{}",
            item.res.plural, item.name
        ));
    }
    let mut seen = None;
    let waiting = until::object(cx, item, left, |state| match state {
        Some(object) if !condition.is_met(object)? => Ok(Verdict::NotYet),
        _ => {
            seen = state.cloned();
            Ok(Verdict::Done)
        }
    });
    match (waiting.await, seen) {
        (Ok(()), Some(object)) => results.print(&item.res, &object, "condition met"),
        (Ok(()), None) => {
            Err(source::missing_namespace_error(cx, &item.namespace, not_found(item)).await)
        }
        (Err(e @ Error::TimedOut), _) => fail(format!("{e} on {}/{}", item.res.plural, item.name)),
        (Err(e), _) => Err(e),
    }
}

fn not_found(item: &Item) -> Error {
    Error::Status(serde_json::json!({
        "kind": "Status", "status": "Failure", "reason": "NotFound", "code": 404,
        "message": format!("{} \"{}\" not found", item.res.qualified(), item.name),
    }))
}
