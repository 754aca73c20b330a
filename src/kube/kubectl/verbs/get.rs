//! `kubectl get`.
//!
//! Reference: `kubectl/pkg/cmd/get/get.go` of Kubernetes 1.37.

use crate::command::{Action, Arguments, Command};
use crate::cx::{Cx, write_out, write_out_bytes};
use crate::error::{Error, Outcome, fail};
use crate::flags::{self, usage_error};
use crate::mapping::SharedResource;
use crate::print::table::{self, Options};
use crate::print::tabwriter::TABLE;
use crate::print::{Format, sort};
use crate::source::{self, Item, Selection};
use go::pflag::{Flag, Kind};
use http::Method;
use kube_api::object::{list, text};
use kube_api::request::Target;
use serde_json::{Value, json};

#[rustfmt::skip]
pub(crate) static GET: Command = Command {
    path: "get",
    about: "Display one or many resources",
    usage: "[(-o|--output=)...] (TYPE[.VERSION][.GROUP] [NAME | -l label] | TYPE/NAME ...) [flags]",
    flags: &[flags::FILES, &[
        flags::ALL_NAMESPACES, flags::ALLOW_MISSING_TEMPLATE_KEYS, flags::CHUNK_SIZE,
        flags::FIELD_SELECTOR, flags::IGNORE_NOT_FOUND, flags::NO_HEADERS, flags::RAW,
        flags::SELECTOR, flags::SHOW_MANAGED_FIELDS, flags::SUBRESOURCE, flags::TEMPLATE,
        flags::WATCH,
        Flag::new("label-columns", Kind::List, "", "Comma-separated labels to show as columns.").short('L'),
        Flag::new("output", Kind::Text, "", "Output format: wide, json, yaml, name, jsonpath='{PATH}', jsonpath-file=FILE, custom-columns=HEADER:PATH,HEADER:PATH or custom-columns-file=FILE.").short('o'),
        Flag::new("output-watch-events", Kind::Bool, "false", "With --watch, show whether each object was added, modified or deleted."),
        Flag::new("server-print", Kind::Bool, "true", "Print the columns that the server provides. If false, print only name and age."),
        Flag::new("show-kind", Kind::Bool, "false", "Prefix each name with its type."),
        Flag::new("show-labels", Kind::Bool, "false", "Show all labels in the last column."),
        Flag::new("sort-by", Kind::Text, "", "Sort the list by this field, e.g. .metadata.creationTimestamp."),
        Flag::new("watch-only", Kind::Bool, "false", "Watch for changes without listing the objects first."),
    ]],
    arguments: Arguments::Objects(&[]),
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// The media types with which the server is asked for a table.
pub(crate) const AS_TABLE: &str = "application/json;as=Table;v=v1;g=meta.k8s.io,application/json;as=Table;v=v1beta1;g=meta.k8s.io,application/json";

/// One request of the command: a collection or a named object.
#[derive(Debug, Clone)]
pub(super) struct Query {
    pub res: SharedResource,
    /// Empty: all namespaces, or a cluster-scoped kind.
    pub namespace: String,
    /// Empty: all objects.
    pub name: String,
}

impl Query {
    /// Path and query of the request.
    pub(crate) fn target(&self, cx: &Cx) -> Target {
        let mut path = crate::mapping::path(&self.res, &self.namespace, &self.name);
        if !cx.text("subresource").is_empty() {
            path = format!("{path}/{}", cx.text("subresource"));
        }
        if !self.name.is_empty() {
            return Target::new(path);
        }
        Target::new(path)
            .with_non_empty("fieldSelector", cx.text("field-selector"))
            .with_non_empty("labelSelector", cx.text("selector"))
    }
}

/// Runs `kubectl get`.
///
/// # Errors
/// The arguments are invalid or a request fails.
async fn run(cx: &Cx) -> Outcome {
    if !cx.text("raw").is_empty() {
        return raw(cx).await;
    }
    let format = Format::from_flags(cx, true)?;
    let watching = cx.bool("watch") || cx.bool("watch-only");
    if watching && !cx.text("sort-by").is_empty() {
        eprintln!(
            "warning: --watch requested, --sort-by will be ignored for watch events received"
        );
    }
    if cx.bool("output-watch-events") && !watching {
        return usage_error(
            "get",
            "--output-watch-events option can only be used with --watch or --watch-only",
        );
    }
    if cx.bool("show-labels") && !format.is_table() {
        return fail(format!(
            "--show-labels option cannot be used with {} printer",
            cx.text("output")
        ));
    }
    if cx.flags.is_given("label-columns") && matches!(format, Format::Columns(_)) {
        return fail(format!(
            "--label-columns option cannot be used with {} printer",
            cx.text("output")
        ));
    }
    let (queries, errors) = queries(cx).await?;
    if watching {
        Error::collect(errors)?;
        return match super::watch::run(cx, &format, &queries).await {
            Err(e) if is_ignored_not_found(cx, &e) => Ok(()),
            other => other,
        };
    }
    if format.is_table() {
        return tables(cx, &queries, &format, errors)
            .await
            .map_err(Error::unprefixed);
    }
    objects(cx, &queries, &format, errors).await
}

async fn raw(cx: &Cx) -> Outcome {
    if !cx.args().is_empty() {
        return fail("arguments may not be passed when --raw is specified");
    }
    let (path, headers) = (cx.flags.raw_path()?, [("accept", "application/json, */*")]);
    write_out_bytes(&cx.client()?.bytes(Method::GET, path, &headers, "").await?)
}

/// The requests to make, and the errors in manifests.
async fn queries(cx: &Cx) -> Outcome<(Vec<Query>, Vec<Error>)> {
    let everywhere = cx.bool("all-namespaces");
    let selector = !cx.text("selector").is_empty() || !cx.text("field-selector").is_empty();
    let from_item = |item: &Item| Query {
        res: item.res.clone(),
        namespace: item.namespace.clone(),
        name: item.name.clone(),
    };
    if cx.flags.has_files() {
        if !cx.args().is_empty() {
            return fail(
                "when paths, URLs, or stdin is provided as input, you may not specify resource arguments as well",
            );
        }
        let (items, errors) = source::manifest::read(cx).await?;
        return Ok((items.iter().map(from_item).collect(), errors));
    }
    if cx.args().is_empty() {
        eprint!(
            "You must specify the type of resource to get. Use \"kubectl api-resources\" for a complete list of supported resources.\n\n"
        );
        return usage_error(
            "get",
            "Required resource not specified.\nUse \"kubectl explain <resource>\" for a detailed description of that resource (e.g. kubectl explain pods).",
        );
    }
    let queries = match source::from_args(cx, cx.args()).await? {
        Selection::Named(_) if selector => {
            fail("name cannot be provided when a selector is specified")
        }
        Selection::Kinds(_) if !cx.text("subresource").is_empty() => {
            fail("subresource cannot be used when bulk resources are specified")
        }
        Selection::Named(items) => Ok(items.iter().map(from_item).collect()),
        Selection::Kinds(kinds) => {
            let namespace = cx.namespace()?;
            Ok(kinds
                .into_iter()
                .map(|res| Query {
                    res: res.clone(),
                    namespace: if res.namespaced && !everywhere {
                        namespace.clone()
                    } else {
                        String::new()
                    },
                    name: String::new(),
                })
                .collect())
        }
    };
    Ok((queries?, Vec::new()))
}

/// Options of a kind's table.
pub(super) fn options(
    cx: &Cx,
    format: &Format,
    res: &SharedResource,
    several_kinds: bool,
) -> Options {
    Options {
        wide: matches!(format, Format::Wide),
        no_headers: cx.bool("no-headers"),
        with_namespace: cx.bool("all-namespaces") && res.namespaced,
        with_kind: if several_kinds || cx.bool("show-kind") {
            res.qualified_singular()
        } else {
            String::new()
        },
        show_labels: cx.bool("show-labels"),
        label_columns: cx
            .flags
            .list("label-columns")
            .into_iter()
            .map(str::to_owned)
            .collect(),
        with_event: cx.bool("output-watch-events"),
    }
}

/// Whether this is a NotFound error that should be ignored.
fn is_ignored_not_found(cx: &Cx, error: &Error) -> bool {
    error.is_not_found() && cx.bool("ignore-not-found")
}

/// Fetches a collection page by page into one table, or a single object.
pub(super) async fn table(cx: &Cx, query: &Query) -> Outcome<Value> {
    let object = if cx.text("sort-by").is_empty() {
        ""
    } else {
        "Object"
    };
    let mut target = query.target(cx).with_non_empty("includeObject", object);
    if query.name.is_empty() {
        target = target.with_non_empty(
            "limit",
            Some(cx.text("chunk-size"))
                .filter(|c| *c != "0")
                .unwrap_or_default(),
        );
    }
    let client = cx.client()?;
    let whole = client.get_as(&target.clone().finish(), AS_TABLE).await;
    let mut whole = whole.map_err(|e| match query.name.is_empty() {
        true => source::list_error(
            e,
            &query.res,
            cx.text("field-selector"),
            cx.text("selector"),
        ),
        false => e,
    })?;
    loop {
        let more = text(&whole, "metadata.continue").to_owned();
        if more.is_empty() || !query.name.is_empty() {
            return Ok(whole);
        }
        let mut page = client
            .get_as(&target.clone().with("continue", &more).finish(), AS_TABLE)
            .await?;
        if let (Some(rows), Some(new)) = (whole["rows"].as_array_mut(), page["rows"].as_array_mut())
        {
            rows.append(new);
        }
        whole["metadata"] = page["metadata"].take();
    }
}

async fn tables(cx: &Cx, queries: &[Query], format: &Format, mut errors: Vec<Error>) -> Outcome {
    let several = queries.windows(2).any(|pair| pair[0].res != pair[1].res);
    let mut groups: Vec<(SharedResource, Vec<Value>, Vec<Value>)> = Vec::new();

    for query in queries {
        let found = match cx.bool("server-print") {
            true => table(cx, query).await,
            false => cx.client()?.get(&query.target(cx).finish()).await,
        };
        match found {
            Ok(mut table) => {
                if table["kind"] != "Table" {
                    table = plain_table(&table);
                }
                let columns = list(&table, "columnDefinitions").to_vec();
                let rows = table["rows"]
                    .as_array_mut()
                    .map(std::mem::take)
                    .unwrap_or_default();
                match groups.last_mut() {
                    Some((res, _, known)) if *res == query.res => known.extend(rows),
                    _ => groups.push((query.res.clone(), columns, rows)),
                }
            }
            Err(e) if is_ignored_not_found(cx, &e) => {}
            Err(e) => errors.push(source::missing_namespace_error(cx, &query.namespace, e).await),
        }
    }
    let mut written = false;
    for (res, columns, mut rows) in groups {
        if rows.is_empty() {
            continue;
        }
        // Upstream kubectl silently drops a table that it can't sort.
        if !cx.text("sort-by").is_empty()
            && rows.len() > 1
            && sort::sort_by(&mut rows, cx.text("sort-by"), |row| &row["object"]).is_err()
        {
            continue;
        }
        let lines = table::lines(&columns, &rows, &options(cx, format, &res, several), "");
        let mut out = String::new();
        if written && !cx.bool("no-headers") {
            out.push('\n');
        }
        let body: Vec<String> = lines.header.into_iter().chain(lines.rows).collect();
        out.push_str(&TABLE.format(&(body.join("\n") + "\n")));
        write_out(&out)?;
        written = true;
    }
    if !written && errors.is_empty() && !cx.bool("ignore-not-found") {
        print_nothing_found(cx, queries)?;
    }
    Error::collect(errors)
}

/// The columns of an object that the server has none for: name and age.
fn plain_table(object: &Value) -> Value {
    let objects = object["items"]
        .as_array()
        .map_or(std::slice::from_ref(object), Vec::as_slice);
    let rows = objects.iter().map(|object| {
        let age = super::describe::since(text(object, "metadata.creationTimestamp"));
        json!({"cells": [kube_api::object::name(object), age], "object": object})
    });
    json!({"columnDefinitions": [{"name": "Name", "format": "name"}, {"name": "Age"}], "rows": Value::from_iter(rows)})
}

fn print_nothing_found(cx: &Cx, queries: &[Query]) -> Outcome {
    let namespaced = !cx.bool("all-namespaces") && queries.iter().all(|q| q.res.namespaced);
    if namespaced {
        eprintln!("No resources found in {} namespace.", cx.namespace()?);
    } else {
        eprintln!("No resources found");
    }
    Ok(())
}

async fn objects(cx: &Cx, queries: &[Query], format: &Format, mut errors: Vec<Error>) -> Outcome {
    let mut items: Vec<Value> = Vec::new();

    let single = matches!(queries, [only] if !only.name.is_empty());
    for query in queries {
        let found = if query.name.is_empty() {
            source::list(cx, &query.res, query.namespace.is_empty())
                .await
                .map(|found| found.into_iter().map(|item| item.object).collect())
        } else {
            cx.client()?
                .get(&query.target(cx).finish())
                .await
                .map(|object| vec![object])
        };
        match found {
            Ok(found) => items.extend::<Vec<Value>>(found),
            Err(e) if is_ignored_not_found(cx, &e) => {}
            Err(e) => errors.push(source::missing_namespace_error(cx, &query.namespace, e).await),
        }
    }
    if items.is_empty() && (single || cx.bool("ignore-not-found")) {
        return Error::collect(errors);
    }
    if !cx.text("sort-by").is_empty() {
        sort::sort_by(&mut items, cx.text("sort-by"), |item| item)?;
    }
    let whole = match items.len() {
        1 if single => items.remove(0),
        _ => {
            json!({"apiVersion": "v1", "items": items, "kind": "List", "metadata": {"resourceVersion": ""}})
        }
    };
    write_out(&format.render(cx, &whole)?)?;
    Error::collect(errors)
}
