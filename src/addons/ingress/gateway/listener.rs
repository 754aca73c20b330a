//! A Gateway's listeners: their validity, certificates and attached routes.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use kube_api::object::{self, at, list, strings, text};
use kube_api::selector::LabelSelector;
use net::tls::KeyPair;
use serde_json::{Value, json};

use super::conditions::{Checked, Conditions, refuse};
use super::reference::{self, GROUP, refers_to};
use crate::cluster::Cluster;
use crate::plan::Plan;
use crate::table::{Api, Host, Pattern, Route, covers, specificity};

pub(crate) struct Listener<'a> {
    gateway: &'a Value,
    pub spec: &'a Value,
    certificates: Checked<Vec<KeyPair>>,
    /// The keys of the attached HTTPRoutes.
    attached: BTreeSet<String>,
    routes: Vec<Route>,
}

fn is_http(spec: &Value) -> bool {
    matches!(text(spec, "protocol"), "HTTP" | "HTTPS")
}

fn certificate(cluster: &Cluster, gateway: &Value, reference: &Value) -> Checked<KeyPair> {
    if !refers_to(reference, "", "Secret") {
        return refuse(
            "InvalidCertificateRef",
            &format!(
                "Certificate reference {} is not to a Secret",
                reference["name"]
            ),
        );
    }
    let key = reference::permitted_key(cluster, "Gateway", gateway, "Secret", reference)?;
    cluster
        .certificate(&key)
        .or_else(|error| refuse("InvalidCertificateRef", &error))
}

impl<'a> Listener<'a> {
    pub(crate) fn new(cluster: &Cluster, gateway: &'a Value, spec: &'a Value) -> Self {
        let references = list(spec, "tls.certificateRefs").iter();
        let certificates = references
            .map(|reference| certificate(cluster, gateway, reference))
            .collect();
        Self {
            gateway,
            spec,
            certificates,
            attached: BTreeSet::new(),
            routes: Vec::new(),
        }
    }

    fn refuse(&self, reason: &'static str, message: &str) -> Checked {
        refuse(
            reason,
            &format!("Listener {}: {message}", self.spec["name"]),
        )
    }

    pub(crate) fn is_tls(&self) -> bool {
        self.spec["protocol"] == "HTTPS"
    }

    fn check_accepted(&self) -> Checked {
        if !is_http(self.spec) {
            return self.refuse("UnsupportedProtocol", "the protocol must be HTTP or HTTPS");
        }
        let tls = &self.spec["tls"];
        let message = match self.is_tls() {
            false if !tls.is_null() => "tls must not be specified for protocol HTTP",
            true if tls["mode"] == "Passthrough" => "tls mode must be Terminate for protocol HTTPS",
            true if list(tls, "certificateRefs").is_empty() => {
                "tls.certificateRefs must be specified for protocol HTTPS"
            }
            true if !tls["options"].is_null() => "tls.options is not supported",
            _ => return self.check_conflicts(),
        };
        self.refuse("UnsupportedValue", message)
    }

    fn check_conflicts(&self) -> Checked {
        for other in list(self.gateway, "spec.listeners") {
            let same = |field: &str| other[field] == self.spec[field];
            if same("name") || !same("port") || !is_http(other) {
                continue;
            }
            if !same("protocol") {
                return self.refuse(
                    "ProtocolConflict",
                    &format!("{} uses another protocol on the same port", other["name"]),
                );
            }
            if same("hostname") {
                return self.refuse(
                    "HostnameConflict",
                    &format!("{} has the same port and hostname", other["name"]),
                );
            }
        }
        Ok(())
    }

    fn has_certificates(&self) -> Checked {
        self.certificates.clone().map(drop)
    }

    /// Whether it can serve traffic.
    pub(crate) fn is_valid(&self) -> Checked {
        self.check_accepted()
            .and(self.has_certificates())
            .or_else(|problem| refuse("Invalid", &problem.message))
    }

    fn check_references(&self) -> Checked {
        if !list(self.spec, "allowedRoutes.kinds")
            .iter()
            .all(|kind| refers_to(kind, GROUP, "HTTPRoute"))
        {
            return self.refuse(
                "InvalidRouteKinds",
                "the only supported kind of route is HTTPRoute",
            );
        }
        self.has_certificates()
    }

    fn takes_http_routes(&self) -> bool {
        let kinds = list(self.spec, "allowedRoutes.kinds");
        is_http(self.spec)
            && (kinds.is_empty() || kinds.iter().any(|kind| refers_to(kind, GROUP, "HTTPRoute")))
    }

    /// Whether `allowedRoutes` admits the HTTPRoutes of a namespace.
    pub(crate) fn allows(&self, cluster: &Cluster, namespace: &str) -> bool {
        let allowed = at(self.spec, "allowedRoutes.namespaces");
        let is_selected = |namespace| {
            LabelSelector::from_object(&allowed["selector"])
                .matches(at(namespace, "metadata.labels"))
        };
        self.takes_http_routes()
            && match text(allowed, "from") {
                "All" => true,
                "Selector" => cluster.get("Namespace", namespace).is_some_and(is_selected),
                _ => namespace == object::namespace(self.gateway),
            }
    }

    /// Attaches an HTTPRoute with its translated rules. Returns false if the two have no hostname
    /// in common.
    pub(crate) fn attach(&mut self, route: &Value, rules: &[Route]) -> bool {
        let own = text(self.spec, "hostname");
        let mut hostnames = Vec::from_iter(strings(route, "spec.hostnames"));
        if hostnames.is_empty() {
            hostnames.push(own);
        }
        hostnames.retain(|name| covers(Api::Gateway, own, name) || covers(Api::Gateway, name, own));
        if !hostnames.is_empty() && self.attached.insert(object::key(route)) {
            for name in &hostnames {
                let narrower = std::cmp::max_by_key(own, name, |name| specificity(name));
                self.routes.extend(rules.iter().map(|rule| Route {
                    hostname: narrower.into(),
                    ..rule.clone()
                }));
            }
        }
        !hostnames.is_empty()
    }

    /// `programmed` is the state of the Gateway.
    pub(crate) fn status(&self, cluster: &Cluster, plan: &mut Plan, programmed: &Checked) -> Value {
        let previous = list(self.gateway, "status.listeners")
            .iter()
            .find(|old| old["name"] == self.spec["name"]);
        let mut conditions = Conditions {
            cluster,
            plan,
            kind: "Gateway",
            object: self.gateway,
            previous: previous.unwrap_or(&Value::Null),
        };
        let conditions = [
            conditions.check(
                "Accepted",
                &self.check_accepted(),
                "The Listener is accepted",
            ),
            conditions.check(
                "Programmed",
                &self.is_valid().and(programmed.clone()),
                "The Listener is programmed",
            ),
            conditions.check(
                "ResolvedRefs",
                &self.check_references(),
                "All references are resolved",
            ),
            match self.check_conflicts() {
                Ok(()) => conditions.condition("Conflicted", false, "NoConflicts", "No conflicts"),
                Err(problem) => conditions.problem("Conflicted", true, &problem),
            },
        ];
        let kind = self
            .takes_http_routes()
            .then(|| json!({"group": GROUP, "kind": "HTTPRoute"}));
        json!({
            "name": self.spec["name"],
            "attachedRoutes": self.attached.len(),
            "supportedKinds": kind.as_slice(),
            "conditions": conditions,
        })
    }

    /// Orders the routes by the precedence of the specification. Ties keep the order of attachment.
    pub(crate) fn into_host(mut self) -> Host {
        self.routes.sort_by_key(|route| {
            let path = match &route.path {
                Pattern::Exact(_) => (2, 0),
                Pattern::Regex(regex) => (1, regex.as_str().len()),
                Pattern::Segments(prefix) | Pattern::StartsWith(prefix) => (0, prefix.len()),
            };
            Reverse((
                specificity(&route.hostname),
                path,
                !route.method.is_empty(),
                route.headers.len(),
                route.query.len(),
            ))
        });
        Host {
            name: text(self.spec, "hostname").into(),
            certificates: self.certificates.unwrap_or_default(),
            routes: self.routes,
        }
    }
}
