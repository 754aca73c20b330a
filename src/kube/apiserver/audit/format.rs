//! The values of `--audit-log-format`.

use go::quote;
use kube_api::object::{at, strings, text};
use serde_json::Value;

const EVENT: &str = "kind apiVersion level auditID stage requestURI verb user impersonatedUser \
    authenticationMetadata sourceIPs userAgent objectRef responseStatus requestObject responseObject \
    requestReceivedTimestamp stageTimestamp annotations";

/// One line of JSON. People grep the log, so the fields are in Kubernetes' order.
pub(crate) fn json(event: &Value) -> String {
    ordered(event, EVENT)
}

fn ordered(object: &Value, order: &str) -> String {
    let field = |name: &str| {
        let value = object.get(name)?;
        let encoded = match name {
            "user" | "impersonatedUser" => ordered(value, "username uid groups extra"),
            "objectRef" => ordered(
                value,
                "resource namespace name uid apiGroup apiVersion resourceVersion subresource",
            ),
            "responseStatus" => ordered(value, "metadata status message reason details code"),
            "details" => ordered(value, "name group kind uid causes retryAfterSeconds"),
            _ => go::json::compact(value),
        };
        Some(format!("\"{name}\":{encoded}"))
    };
    format!(
        "{{{}}}",
        order
            .split(' ')
            .filter_map(field)
            .collect::<Vec<_>>()
            .join(",")
    )
}

/// One line of `key="value"` pairs.
pub(crate) fn legacy(event: &Value) -> String {
    let groups = |path: &str| {
        strings(event, path)
            .map(quote)
            .collect::<Vec<_>>()
            .join(",")
    };
    let code = at(event, "responseStatus.code")
        .as_i64()
        .map(|code| code.to_string());
    let mut line = format!("{} AUDIT:", text(event, "requestReceivedTimestamp"));
    for (key, value, default) in [
        ("id", text(event, "auditID"), ""),
        ("stage", text(event, "stage"), ""),
        ("ip", strings(event, "sourceIPs").next().unwrap_or(""), ""),
        ("method", text(event, "verb"), ""),
        ("user", text(event, "user.username"), "<none>"),
        ("groups", &groups("user.groups"), "<none>"),
        ("as", text(event, "impersonatedUser.username"), "<self>"),
        ("asgroups", &groups("impersonatedUser.groups"), "<lookup>"),
        ("user-agent", text(event, "userAgent"), ""),
        ("namespace", text(event, "objectRef.namespace"), "<none>"),
        ("uri", text(event, "requestURI"), ""),
        ("response", &code.unwrap_or_default(), "<deferred>"),
    ] {
        line += &format!(
            " {key}={}",
            quote(if value.is_empty() { default } else { value })
        );
    }
    line
}
