//! Ingresses, IngressClasses, ServiceCIDRs and IPAddresses.

use super::page::{Page, date, joined, value_or};
use super::service::{ready_addresses, slices};
use crate::cx::Cx;
use crate::error::Outcome;
use kube_api::object::{list, name, namespace, strings, text};
use kube_api::resources;
use serde_json::Value;
use std::collections::BTreeSet;

pub(super) async fn ingress(cx: &Cx, page: &mut Page, object: &Value) {
    let spec = &object["spec"];
    let place = namespace(object);
    page.field("Name", name(object));
    page.labels("Labels", &object["metadata"]["labels"]);
    page.field("Namespace", place);
    let addresses = list(object, "status.loadBalancer.ingress")
        .iter()
        .map(|of| {
            let address = text(of, "ip");
            if address.is_empty() {
                text(of, "hostname")
            } else {
                address
            }
        });
    let addresses: BTreeSet<&str> = addresses.filter(|a| !a.is_empty()).collect();
    page.field(
        "Address",
        addresses.into_iter().collect::<Vec<_>>().join(","),
    );
    page.field(
        "Ingress Class",
        value_or(&spec["ingressClassName"], "<none>"),
    );
    let default = match &spec["defaultBackend"] {
        Value::Null => "<default>".to_owned(),
        backend => backend_with_addresses(cx, place, backend).await,
    };
    page.field("Default backend", &default);
    if !list(spec, "tls").is_empty() {
        page.line("TLS:");
    }
    for tls in list(spec, "tls") {
        let hosts: Vec<&str> = strings(tls, "hosts").collect();
        let does = match text(tls, "secretName") {
            "" => "SNI routes".to_owned(),
            secret => format!("{secret} terminates"),
        };
        page.line(format_args!("  {does} {}", hosts.join(",")));
    }
    page.line("Rules:");
    page.table_header("  Host\tPath\tBackends");
    let rules = list(spec, "rules")
        .iter()
        .filter(|rule| rule["http"].is_object());
    if rules.clone().next().is_none() {
        page.line(format_args!("  *\t*\t{default}"));
    }
    for rule in rules {
        let host = text(rule, "host");
        page.line(format_args!(
            "  {}\t",
            if host.is_empty() { "*" } else { host }
        ));
        for path in list(rule, "http.paths") {
            let backend = backend_with_addresses(cx, place, &path["backend"]).await;
            page.line(format_args!("    \t{} \t{backend}", text(path, "path")));
        }
    }
    page.annotations("Annotations", &object["metadata"]["annotations"]);
}

/// `web:80 (10.244.1.2:80)`
async fn backend_with_addresses(cx: &Cx, namespace: &str, backend: &Value) -> String {
    let (service, other) = (&backend["service"], &backend["resource"]);
    if service.is_object() {
        let wanted = &service["port"];
        let port = if wanted["number"].is_null() {
            &wanted["name"]
        } else {
            &wanted["number"]
        };
        let shown = format!("{}:{}", text(service, "name"), value_or(port, ""));
        match addresses(cx, namespace, service).await {
            Ok(addresses) => format!("{shown} ({addresses})"),
            Err(e) => format!("{shown} (<error: {e}>)"),
        }
    } else if other.is_object() {
        format!(
            "APIGroup: {}, Kind: {}, Name: {}",
            value_or(&other["apiGroup"], "<none>"),
            text(other, "kind"),
            text(other, "name")
        )
    } else {
        String::new()
    }
}

async fn addresses(cx: &Cx, namespace: &str, backend: &Value) -> Outcome<String> {
    let name = text(backend, "name");
    let slices = slices(cx, namespace, name).await?;
    let path = resources::SERVICES.path(namespace, name);
    let service = cx.client()?.get(&path).await?;
    let wanted = &backend["port"];
    let port = list(&service, "spec.ports").iter().find(|port| {
        let numbered = !wanted["number"].is_null() && wanted["number"] == port["port"];
        numbered || !wanted["name"].is_null() && wanted["name"] == port["name"]
    });
    Ok(ready_addresses(
        &slices,
        port.map_or("", |port| text(port, "name")),
    ))
}

pub(super) fn ingress_class(page: &mut Page, object: &Value) {
    page.field("Name", name(object));
    page.meta(object);
    page.field("Controller", text(object, "spec.controller"));
    let parameters = &object["spec"]["parameters"];
    if parameters.is_object() {
        page.line("Parameters:");
        page.optional_field("  APIGroup", &parameters["apiGroup"]);
        page.field("  Kind", text(parameters, "kind"));
        page.field("  Name", text(parameters, "name"));
    }
}

pub(super) fn service_range(page: &mut Page, object: &Value) {
    page.field("Name", name(object));
    page.meta(object);
    page.field("CIDRs", joined(list(object, "spec.cidrs"), ", "));
    if !list(object, "status.conditions").is_empty() {
        page.line("Status:");
        conditions(page, object);
    }
}

/// Conditions with the time and the reason of their last change.
pub(super) fn conditions(page: &mut Page, object: &Value) {
    let conditions = list(object, "status.conditions");
    if !conditions.is_empty() {
        page.line("Conditions:");
        page.table_header("  Type\tStatus\tLastTransitionTime\tReason\tMessage");
    }
    for condition in conditions {
        page.line(format_args!(
            "  {}\t{}\t{}\t{}\t{}",
            text(condition, "type"),
            text(condition, "status"),
            date(text(condition, "lastTransitionTime")),
            text(condition, "reason"),
            text(condition, "message")
        ));
    }
}

pub(super) fn address(page: &mut Page, object: &Value) {
    page.field("Name", name(object));
    page.meta(object);
    let parent = &object["spec"]["parentRef"];
    if parent.is_object() {
        page.line("Parent Reference:");
        for (title, field) in [
            ("  Group", "group"),
            ("  Resource", "resource"),
            ("  Namespace", "namespace"),
            ("  Name", "name"),
        ] {
            page.field(title, text(parent, field));
        }
    }
}
