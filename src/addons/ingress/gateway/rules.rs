//! Translates the rules of an HTTPRoute: matches, filters and backends.

use std::sync::Arc;
use std::time::Duration;

use http::{HeaderName, HeaderValue, StatusCode};
use kube_api::object::{at, int, list, strings, text};
use serde_json::Value;

use super::conditions::{Checked, refuse};
use super::reference::{self, refers_to};
use crate::cluster::{self, Cluster};
use crate::routing::normalize;
use crate::table::{
    Action, Backend, Endpoint, Filter, HeaderEdit, PathEdit, Pattern, Redirect, Route,
};

/// The error says which value is invalid or unsupported.
type Result<T> = std::result::Result<T, String>;

/// One route for each match of each rule. An invalid rule fails them all, but an unresolved
/// backend doesn't.
pub(crate) fn translate(cluster: &Cluster, route: &Value) -> Checked<Vec<Route>> {
    let mut routes = Vec::new();
    for (index, spec) in list(route, "spec.rules").iter().enumerate() {
        match rule(cluster, route, spec) {
            Ok(matches) => routes.extend(matches),
            Err(error) => {
                return refuse("UnsupportedValue", &format!("spec.rules[{index}]: {error}"));
            }
        }
    }
    Ok(routes)
}

/// The ready endpoints behind a backendRef.
pub(crate) fn endpoints(
    cluster: &Cluster,
    route: &Value,
    backend: &Value,
) -> Checked<Vec<Endpoint>> {
    if !refers_to(backend, "", "Service") {
        return refuse(
            "InvalidKind",
            &format!("Backend {} is not a Service", backend["name"]),
        );
    }
    let key = reference::permitted_key(cluster, "HTTPRoute", route, "Service", backend)?;
    let Some(service) = cluster.get("Service", &key) else {
        return refuse(
            "BackendNotFound",
            &format!("Service {key:?} does not exist"),
        );
    };
    let Some(port) = backend.get("port") else {
        return refuse(
            "UnsupportedValue",
            &format!("Must have port for Service reference {key:?}"),
        );
    };
    if text(service, "spec.type") == "ExternalName" {
        return refuse(
            "UnsupportedValue",
            &format!("Service {key:?} has the unsupported type ExternalName"),
        );
    }
    match cluster.endpoints(service, port) {
        Some(endpoints) => Ok(endpoints),
        None => refuse(
            "BackendNotFound",
            &format!("Service {key:?} has no TCP port {port}"),
        ),
    }
}

fn rule(cluster: &Cluster, route: &Value, rule: &Value) -> Result<Vec<Route>> {
    let mut action = Action {
        filters: filters(rule, rule)?,
        timeout: timeout(rule),
        ..Action::default()
    };
    for backend in list(rule, "backendRefs") {
        if action
            .filters
            .iter()
            .any(|filter| matches!(filter, Filter::Redirect(_)))
        {
            return Err("RequestRedirect filter must not be used together with backendRefs".into());
        }
        action.backends.push(Backend {
            name: format!(
                "{}_{}",
                reference::key(route, backend).replace('/', "_"),
                backend["port"]
            ),
            weight: int(backend, "weight").unwrap_or(1).try_into().unwrap_or(0),
            filters: filters(backend, rule)?,
            endpoints: endpoints(cluster, route, backend).ok(),
            ..Backend::default()
        });
    }
    let action = Arc::new(action);
    let route = |spec: &Value| {
        Ok(Route {
            method: text(spec, "method").into(),
            headers: named_patterns(list(spec, "headers"))?,
            query: named_patterns(list(spec, "queryParams"))?,
            ..Route::new(path_pattern(&spec["path"])?, action.clone())
        })
    };
    match_specs(rule).iter().map(route).collect()
}

/// A rule without matches has one with all the defaults.
fn match_specs(rule: &Value) -> &[Value] {
    match list(rule, "matches") {
        [] => &[Value::Null],
        specs => specs,
    }
}

/// The shorter of the rule's timeouts. Zero means none.
fn timeout(rule: &Value) -> Option<Duration> {
    let nanos = ["timeouts.request", "timeouts.backendRequest"]
        .map(|field| go::parse_duration(text(rule, field)));
    let nanos = nanos
        .into_iter()
        .flatten()
        .filter(|nanos| *nanos > 0)
        .min()?;
    Some(Duration::from_nanos(nanos.unsigned_abs()))
}

fn regex(value: &str) -> Result<Pattern> {
    kube_api::pattern::compile(value)
        .map(Pattern::Regex)
        .map_err(|error| format!("invalid regular expression {value:?}: {error}"))
}

fn path_pattern(spec: &Value) -> Result<Pattern> {
    let value = spec["value"].as_str().unwrap_or("/");
    let path = normalize(value)
        .ok_or_else(|| format!("path {value:?} must be an absolute path and start with '/'"));
    match text(spec, "type") {
        "RegularExpression" => regex(value),
        "Exact" => Ok(Pattern::Exact(path?)),
        _ => Ok(Pattern::segments(&path?)),
    }
}

fn named_patterns(specs: &[Value]) -> Result<Vec<(String, Pattern)>> {
    let named = |spec| {
        let pattern = match text(spec, "type") {
            "RegularExpression" => regex(text(spec, "value"))?,
            _ => Pattern::Exact(text(spec, "value").into()),
        };
        Ok((text(spec, "name").into(), pattern))
    };
    specs.iter().map(named).collect()
}

/// The filters of `owner`, which is the rule or one of its backends.
fn filters(owner: &Value, rule: &Value) -> Result<Vec<Filter>> {
    let specs = list(owner, "filters");
    let changes_url =
        |spec: &&Value| matches!(text(spec, "type"), "URLRewrite" | "RequestRedirect");
    if specs.iter().filter(changes_url).count() > 1 {
        return Err("only one RequestRedirect or URLRewrite filter may be specified".into());
    }
    specs.iter().map(|spec| filter(spec, rule)).collect()
}

fn filter(spec: &Value, rule: &Value) -> Result<Filter> {
    let kind = text(spec, "type");
    let settings = |field: &str| {
        spec.get(field)
            .ok_or_else(|| format!("filter.{field} must be specified for {kind} filter.type"))
    };
    Ok(match kind {
        "RequestHeaderModifier" => {
            Filter::RequestHeaders(header_edits(settings("requestHeaderModifier")?)?)
        }
        "ResponseHeaderModifier" => {
            Filter::ResponseHeaders(header_edits(settings("responseHeaderModifier")?)?)
        }
        "URLRewrite" => {
            let settings = settings("urlRewrite")?;
            let host = settings["hostname"]
                .as_str()
                .map(header_value)
                .transpose()?;
            Filter::Rewrite(host, path_edit(&settings["path"], rule)?)
        }
        "RequestRedirect" => {
            let settings = settings("requestRedirect")?;
            let status = settings["statusCode"].to_string().parse();
            Filter::Redirect(Redirect {
                status: status.unwrap_or(StatusCode::FOUND),
                scheme: text(settings, "scheme").into(),
                hostname: text(settings, "hostname").into(),
                port: cluster::port(settings, "port"),
                path: path_edit(&settings["path"], rule)?,
            })
        }
        _ => return Err(format!("kubedrill does not support the filter {kind}")),
    })
}

fn path_edit(spec: &Value, rule: &Value) -> Result<PathEdit> {
    let kind = text(spec, "type");
    let value = |field: &str| {
        let missing = || format!("{field} must be specified when type is set to '{kind}'");
        spec[field].as_str().map(String::from).ok_or_else(missing)
    };
    match (kind, match_specs(rule)) {
        ("", _) => Ok(PathEdit::Keep),
        ("ReplaceFullPath", _) => value("replaceFullPath").map(PathEdit::Replace),
        (_, [only]) if matches!(at(only, "path.type").as_str(), None | Some("PathPrefix")) => {
            value("replacePrefixMatch").map(PathEdit::ReplacePrefix)
        }
        _ => Err(
            "with path.replacePrefixMatch, exactly one PathPrefix match must be specified".into(),
        ),
    }
}

fn header_edits(spec: &Value) -> Result<Vec<HeaderEdit>> {
    let mut edits = Vec::new();
    for name in strings(spec, "remove") {
        edits.push(HeaderEdit::Remove(header_name(name)?));
    }
    for (field, edit) in [
        ("set", HeaderEdit::Set as fn(_, _) -> _),
        ("add", HeaderEdit::Add),
    ] {
        for header in list(spec, field) {
            edits.push(edit(
                header_name(text(header, "name"))?,
                header_value(text(header, "value"))?,
            ));
        }
    }
    Ok(edits)
}

fn header_name(name: &str) -> Result<HeaderName> {
    let parsed: HeaderName = name
        .parse()
        .map_err(|_| format!("invalid header name {name:?}"))?;
    match parsed.as_str() {
        "connection" | "content-length" | "transfer-encoding" | "upgrade" => {
            Err(format!("the header {name:?} cannot be modified"))
        }
        _ => Ok(parsed),
    }
}

fn header_value(value: &str) -> Result<HeaderValue> {
    value
        .parse()
        .map_err(|_| format!("invalid header value {value:?}"))
}
