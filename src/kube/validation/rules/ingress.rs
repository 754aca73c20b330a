//! Validation of Ingresses and their classes. (`pkg/apis/networking/validation`, 1.37.)

use super::field::Field;
use super::format::{port_name, wildcard_host};
use super::{dns_label, dns_subdomain, path_segment};

/// An Ingress.
pub(crate) fn ingress(ingress: &Field<'_>) {
    let spec = ingress.at("spec");
    let rules = spec.items("rules");
    let backend = spec.at("defaultBackend");
    if rules.is_empty() && !backend.is_set() {
        spec.invalid_text(
            "null",
            "either `defaultBackend` or `rules` must be specified",
        );
    }
    if backend.is_set() {
        self::backend(&backend);
    }
    for rule in &rules {
        let host = rule.at("host");
        if super::address::parse_sloppy(host.text()).is_some() {
            host.invalid("must be a DNS name, not an IP address");
        }
        if !host.is_empty() {
            self::host(&host);
        }
        let http = rule.at("http");
        if http.is_set() {
            http.at("paths").required("");
        }
        http.items("paths").iter().for_each(path);
    }
    for tls in spec.items("tls") {
        tls.items("hosts").iter().for_each(host);
        let secret = tls.at("secretName");
        if !secret.is_empty() {
            secret.format(dns_subdomain);
        }
    }
    let class = spec.at("ingressClassName");
    if class.is_set() {
        class.format(dns_subdomain);
    }
    let annotation = ingress.at("metadata.annotations").value.get(CLASS);
    if let Some(value) = annotation
        && ingress.old.is_none()
        && class.is_set()
        && value != class.value
    {
        ingress
            .with_path(&format!("annotations.{CLASS}"))
            .invalid_as(
                value,
                "must match `ingressClassName` when both are specified",
            );
    }
}

const CLASS: &str = "kubernetes.io/ingress.class";

fn host(host: &Field<'_>) {
    if host.text().contains('*') {
        host.format(wildcard_host);
    } else {
        host.format(dns_subdomain);
    }
}

fn path(path: &Field<'_>) {
    const TYPES: [&str; 3] = ["Exact", "ImplementationSpecific", "Prefix"];
    let kind = path.at("pathType");
    if !kind.is_set() {
        kind.missing("pathType must be specified");
        return;
    }
    kind.one_of(&TYPES);
    let field = path.at("path");
    let text = field.text();
    let exact = matches!(kind.text(), "Exact" | "Prefix");
    if (exact || (!text.is_empty() && kind.text() == "ImplementationSpecific"))
        && !text.starts_with('/')
    {
        field.invalid("must be an absolute path");
    }
    if exact {
        for part in ["//", "/./", "/../", "%2f", "%2F"] {
            if text.contains(part) {
                field.invalid(&format!("must not contain '{part}'"));
            }
        }
        for end in ["/..", "/."] {
            if text.ends_with(end) {
                field.invalid(&format!("cannot end with '{end}'"));
            }
        }
    }
    backend(&path.at("backend"));
}

fn backend(backend: &Field<'_>) {
    let (resource, service) = (backend.at("resource"), backend.at("service"));
    match (resource.is_set(), service.is_set()) {
        (true, true) => {
            backend.invalid_text("\"\"", "cannot set both resource and service backends");
        }
        (true, false) => reference(&resource),
        (false, true) => service_backend(backend, &service),
        (false, false) => {
            backend.invalid_text("\"\"", "resource or service backend is required");
        }
    }
}

fn service_backend(backend: &Field<'_>, service: &Field<'_>) {
    if service.at("name").required("") {
        service.at("name").format(dns_label);
    }
    let (name, number) = (service.at("port.name"), service.at("port.number"));
    match (!name.is_empty(), service.int_at("port.number") != 0) {
        (true, true) => backend.invalid_text("\"\"", "cannot set both port name & port number"),
        (true, false) => name.format(port_name),
        (false, true) => number.between(1, 65535),
        (false, false) => backend.missing("port name or number is required"),
    }
}

/// A reference to an object of the same namespace.
fn reference(reference: &Field<'_>) {
    let group = reference.at("apiGroup");
    if group.is_set() {
        group.format(dns_subdomain);
    }
    for field in ["kind", "name"] {
        if reference.at(field).required("") {
            reference.at(field).format(path_segment);
        }
    }
}

/// An IngressClass.
pub(crate) fn class(class: &Field<'_>) {
    let controller = class.at("spec.controller");
    controller.immutable_typed("s");
    controller.max_length(250);
    domain_path(&controller);
    let parameters = class.at("spec.parameters");
    if !parameters.is_set() {
        return;
    }
    let group = parameters.at("apiGroup");
    if group.is_set() {
        group.format(dns_subdomain);
    }
    for field in ["kind", "name"] {
        parameters.at(field).declared().required("");
        parameters.at(field).format(path_segment);
    }
    parameters.at("scope").one_of(&["Cluster", "Namespace"]);
    let namespace = parameters.at("namespace");
    match parameters.text_at("scope") {
        "Namespace" if !namespace.is_set() => {
            namespace.missing("`parameters.scope` is set to 'Namespace'");
        }
        "Namespace" => namespace.format(dns_label),
        "Cluster" if namespace.is_set() => {
            namespace.forbidden("`parameters.scope` is set to 'Cluster'");
        }
        _ => {}
    }
}

/// A name such as `example.com/ingress-controller`.
pub(super) fn domain_path(field: &Field<'_>) {
    const PATH: &str = "[A-Za-z0-9/\\-._~%!$&'()*+,;=:]+";
    let plain = |c: char| c.is_ascii_alphanumeric() || "/-._~%!$&'()*+,;=:".contains(c);
    if !field.required("") {
        return;
    }
    match field.text().split_once('/') {
        Some((host, path)) if !host.is_empty() && !path.is_empty() => {
            for problem in dns_subdomain(host) {
                field.invalid_as(&host.into(), &problem);
            }
            if !path.chars().all(plain) {
                let why = format!("Invalid path (regex used for validation is '{PATH}')");
                field.invalid_as(&path.into(), &why);
            }
        }
        _ => field.invalid("must be a domain-prefixed path (such as \"acme.io/foo\")"),
    }
}
