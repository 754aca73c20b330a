//! `kubectl events`.
//!
//! Reference: `kubectl/pkg/cmd/events` of Kubernetes 1.37.

use super::describe::since;
use crate::command::{Action, Command};
use crate::cx::{Cx, write_out};
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::mapping;
use crate::print::Format;
use crate::print::tabwriter::TABLE;
use go::pflag::{Flag, Kind};
use kube_api::object::{list, text};
use kube_api::request::Target;
use kube_api::resources;
use serde_json::{Value, json};

#[rustfmt::skip]
pub(crate) static EVENTS: Command = Command {
    path: "events",
    about: "List events",
    usage: "[(-o|--output=)json|yaml|name] [--for TYPE/NAME] [--watch] [--types=Normal,Warning]",
    flags: &[&[
        flags::ALL_NAMESPACES, flags::ALLOW_MISSING_TEMPLATE_KEYS, flags::CHUNK_SIZE,
        flags::NO_HEADERS, flags::SHOW_MANAGED_FIELDS, flags::TEMPLATE, flags::WATCH,
        Flag::new("for", Kind::Text, "", "Only show events for this object, as TYPE/NAME."),
        Flag::new("output", Kind::Text, "", "Output format: json, yaml, name or jsonpath='{PATH}'.").short('o'),
        Flag::new("types", Kind::List, "", "Only show events of this type: Normal or Warning."),
    ]],
    action: Action::Run(|cx| Box::pin(events(cx))),
    ..Command::EMPTY
};

/// Runs `events`.
///
/// # Errors
/// The arguments are invalid or a request fails.
async fn events(cx: &Cx) -> Outcome {
    let everywhere = cx.bool("all-namespaces");
    let namespace = cx.namespace()?;
    let mut selector = String::new();
    let target = cx.text("for");
    if !target.is_empty() {
        let Some((kind, name)) = target.split_once('/') else {
            return fail("--for must be in resource/name form");
        };
        let res = mapping::by_name(cx, kind)
            .await
            .map_err(Error::unprefixed)?;
        selector = format!(
            "involvedObject.kind={},involvedObject.name={name}",
            res.kind
        );
    }
    let types = cx.flags.list("types");
    for kind in &types {
        if !kind.eq_ignore_ascii_case("normal") && !kind.eq_ignore_ascii_case("warning") {
            return fail("valid --types are Normal or Warning");
        }
    }
    let path = resources::EVENTS.path(if everywhere { "" } else { &namespace }, "");
    let answer = cx
        .client()?
        .get(
            &Target::new(path.as_str())
                .with_non_empty("fieldSelector", &selector)
                .with("limit", "500")
                .finish(),
        )
        .await?;
    let wanted = |e: &&Value| {
        types.is_empty()
            || types
                .iter()
                .any(|t| t.eq_ignore_ascii_case(text(e, "type")))
    };
    let mut all: Vec<Value> = list(&answer, "items")
        .iter()
        .filter(wanted)
        .cloned()
        .collect();
    all.sort_by(|a, b| last_seen(a).cmp(last_seen(b)));
    let format = Format::from_flags(cx, false)?;
    if all.is_empty() && !cx.bool("watch") {
        if everywhere {
            eprintln!("No events found.");
        } else {
            eprintln!("No events found in {namespace} namespace.");
        }
        return Ok(());
    }
    if !matches!(format, Format::Plain) {
        let items: Vec<Value> = all.into_iter().map(with_kind).collect();
        let whole =
            json!({"apiVersion": "v1", "items": items, "kind": "EventList", "metadata": {}});
        return write_out(&format.render(cx, &whole)?);
    }
    let mut rows = String::new();
    if !cx.bool("no-headers") {
        rows.push_str(if everywhere { "NAMESPACE\t" } else { "" });
        rows.push_str("LAST SEEN\tTYPE\tREASON\tOBJECT\tMESSAGE\n");
    }
    for event in &all {
        rows.push_str(&event_row(event, everywhere));
    }
    write_out(&TABLE.format(&rows))?;
    if !cx.bool("watch") {
        return Ok(());
    }
    let path = Target::new(path)
        .with_non_empty("fieldSelector", &selector)
        .with("resourceVersion", text(&answer, "metadata.resourceVersion"))
        .with("watch", "true")
        .finish();
    let mut stream = cx.client()?.stream(&path, "application/json").await?;
    while let Some(event) = stream.event().await? {
        if matches!(text(&event, "type"), "ADDED" | "MODIFIED") && wanted(&&event["object"]) {
            write_out(&TABLE.format(&event_row(&event["object"], everywhere)))?;
        }
    }
    Ok(())
}

fn with_kind(mut event: Value) -> Value {
    event["apiVersion"] = Value::from("v1");
    event["kind"] = Value::from("Event");
    event
}

fn last_seen(event: &Value) -> &str {
    let series = text(event, "series.lastObservedTime");
    let last = text(event, "lastTimestamp");
    if !series.is_empty() {
        series
    } else if !last.is_empty() {
        last
    } else {
        text(event, "eventTime")
    }
}

fn event_row(event: &Value, everywhere: bool) -> String {
    let space = if everywhere {
        format!("{}\t", kube_api::object::namespace(event))
    } else {
        String::new()
    };
    let count = event["count"].as_i64().unwrap_or(0);
    let seen = if event["series"].is_object() || count > 1 {
        super::describe::interval(event)
    } else {
        since(last_seen(event))
    };
    format!(
        "{space}{seen}\t{}\t{}\t{}/{}\t{}\n",
        text(event, "type"),
        text(event, "reason"),
        text(event, "involvedObject.kind"),
        text(event, "involvedObject.name"),
        text(event, "message").trim()
    )
}
