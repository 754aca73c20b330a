//! Translates GatewayClasses, Gateways, HTTPRoutes and ReferenceGrants (Gateway API 1.6).

mod conditions;
mod listener;
mod reference;
mod rules;
mod service;

use std::collections::BTreeMap;

use kube_api::object::{self, at, list, text};
use serde_json::{Value, json};

use crate::cluster::{self, Cluster};
use crate::plan::Plan;
use crate::table::{Api, Port, Route};
use conditions::{Checked, Conditions, refuse};
use listener::Listener;
pub(crate) use reference::GROUP;
pub(crate) use service::NGINX_GROUP;
use service::{Exposure, Services};

/// Published in the GatewayClass, sorted. The conformance suite tests what is listed here.
const FEATURES: &[&str] = &[
    "Gateway",
    "GatewayAddressEmpty",
    "GatewayHTTPListenerIsolation",
    "GatewayHTTPSListenerDetectMisdirectedRequests",
    "GatewayInfrastructure",
    "GatewayPort8080",
    "HTTPRoute",
    "HTTPRoute303RedirectStatusCode",
    "HTTPRoute307RedirectStatusCode",
    "HTTPRoute308RedirectStatusCode",
    "HTTPRouteBackendProtocolWebSocket",
    "HTTPRouteBackendRequestHeaderModification",
    "HTTPRouteBackendTimeout",
    "HTTPRouteDestinationPortMatching",
    "HTTPRouteHostRewrite",
    "HTTPRouteMethodMatching",
    "HTTPRouteNamedRouteRule",
    "HTTPRouteParentRefPort",
    "HTTPRoutePathRedirect",
    "HTTPRoutePathRewrite",
    "HTTPRoutePortRedirect",
    "HTTPRouteQueryParamMatching",
    "HTTPRouteRequestTimeout",
    "HTTPRouteResponseHeaderModification",
    "HTTPRouteSchemeRedirect",
    "ReferenceGrant",
];

/// The controller's flags.
pub(crate) struct Settings {
    /// The `controllerName` of our GatewayClasses.
    pub controller: String,
    /// The `namespace/name` of the Service that selects the controller's Pods.
    pub service: String,
}

struct Translator<'a> {
    cluster: &'a Cluster,
    controller: &'a str,
    plan: Plan,
    /// By the key of their Gateway.
    listeners: BTreeMap<String, Vec<Listener<'a>>>,
}

pub(crate) fn translate(cluster: &Cluster, settings: &Settings) -> Plan {
    let mut translator = Translator {
        cluster,
        controller: &settings.controller,
        plan: Plan::default(),
        listeners: BTreeMap::new(),
    };
    for class in cluster.all("GatewayClass") {
        translator.class(class);
    }
    let mut gateways = cluster.oldest_first("Gateway");
    gateways.retain(|gateway| translator.read_listeners(gateway));
    for route in cluster.oldest_first("HTTPRoute") {
        translator.route(route);
    }
    let mut services = Services::new(cluster, &mut translator.plan, &settings.service, &gateways);
    for gateway in gateways {
        let exposure = services.expose(&mut translator.plan, gateway);
        translator.gateway(gateway, exposure);
    }
    translator.plan
}

impl<'a> Translator<'a> {
    fn conditions<'b>(
        &'b mut self,
        kind: &'static str,
        object: &'b Value,
        previous: &'b Value,
    ) -> Conditions<'b> {
        Conditions {
            cluster: self.cluster,
            plan: &mut self.plan,
            kind,
            object,
            previous,
        }
    }

    fn class(&mut self, class: &Value) {
        if text(class, "spec.controllerName") != self.controller {
            return;
        }
        let accepted = service::settings(self.cluster, class).map(drop);
        let accepted = self
            .conditions("GatewayClass", class, &class["status"])
            .check("Accepted", &accepted, "The GatewayClass is accepted");
        let features = Vec::from_iter(FEATURES.iter().map(|name| json!({"name": name})));
        let status = json!({"conditions": [accepted], "supportedFeatures": features});
        self.plan.set_status("GatewayClass", class, status);
    }

    /// Reads the listeners of a Gateway. Returns false if it isn't ours.
    fn read_listeners(&mut self, gateway: &'a Value) -> bool {
        let name = text(gateway, "spec.gatewayClassName");
        let why = match self.cluster.get("GatewayClass", name) {
            _ if object::is_deleting(gateway) => return false,
            None => "does not exist",
            Some(class) if text(class, "spec.controllerName") != self.controller => {
                "belongs to another controller"
            }
            Some(class) if service::settings(self.cluster, class).is_err() => "is not accepted",
            Some(_) => {
                let listeners = list(gateway, "spec.listeners")
                    .iter()
                    .map(|spec| Listener::new(self.cluster, gateway, spec));
                self.listeners
                    .insert(object::key(gateway), listeners.collect());
                return true;
            }
        };
        self.plan.warn(
            "Gateway",
            gateway,
            &format!("Ignored, because GatewayClass {name:?} {why}"),
        );
        false
    }

    /// Attaches an HTTPRoute to those of its parents that are ours, and sets its status for them.
    fn route(&mut self, route: &Value) {
        let (rules, old) = (
            rules::translate(self.cluster, route),
            list(route, "status.parents"),
        );
        let controller = self.controller;
        let is_ours = |entry: &Value| entry["controllerName"] == controller;
        let mut parents = Vec::from_iter(old.iter().filter(|entry| !is_ours(entry)).cloned());
        if list(route, "spec.parentRefs").is_empty() {
            self.plan
                .warn("HTTPRoute", route, "Ignored, because it has no parentRefs");
        }
        for parent in list(route, "spec.parentRefs") {
            if !reference::refers_to(parent, GROUP, "Gateway") {
                continue;
            }
            let key = reference::key(route, parent);
            if self.cluster.get("Gateway", &key).is_none() {
                self.plan.warn(
                    "HTTPRoute",
                    route,
                    &format!("Gateway {key:?} does not exist"),
                );
            }
            let Some(listeners) = self.listeners.get_mut(&key) else {
                continue;
            };
            let accepted = match &rules {
                Ok(rules) => attach(self.cluster, listeners, route, parent, rules),
                Err(problem) => Err(problem.clone()),
            };
            let resolved = self.resolve_backends(route);
            let previous = old
                .iter()
                .find(|entry| is_ours(entry) && entry["parentRef"] == *parent);
            let mut conditions =
                self.conditions("HTTPRoute", route, previous.unwrap_or(&Value::Null));
            let conditions = [
                conditions.check("Accepted", &accepted, "The Route is accepted"),
                conditions.check("ResolvedRefs", &resolved, "All references are resolved"),
            ];
            parents.push(json!({"parentRef": parent, "controllerName": controller, "conditions": conditions}));
        }
        // Two controllers must not fight over the order.
        if parents.len() != old.len() || !parents.iter().all(|entry| old.contains(entry)) {
            self.plan
                .set_status("HTTPRoute", route, json!({"parents": parents}));
        }
    }

    fn resolve_backends(&mut self, route: &Value) -> Checked {
        for backend in list(route, "spec.rules")
            .iter()
            .flat_map(|rule| list(rule, "backendRefs"))
        {
            if rules::endpoints(self.cluster, route, backend)?.is_empty() {
                let key = reference::key(route, backend);
                self.plan.warn(
                    "HTTPRoute",
                    route,
                    &format!("Service {key:?} has no ready endpoints"),
                );
            }
        }
        Ok(())
    }

    /// Sets a Gateway's status and adds its valid listeners to the table.
    fn gateway(&mut self, gateway: &Value, exposure: Checked<Exposure<'_>>) {
        let mut listeners = self
            .listeners
            .remove(&object::key(gateway))
            .unwrap_or_default();
        let all_valid = listeners
            .iter()
            .try_for_each(Listener::is_valid)
            .or_else(|problem| refuse("ListenersNotValid", &problem.message));
        let mut accepted = check_supported(gateway);
        if listeners
            .iter()
            .all(|listener| listener.is_valid().is_err())
        {
            accepted = accepted.and(all_valid.clone());
        }
        let programmed = match (&accepted, &exposure) {
            (Err(problem), _) => refuse("Invalid", &problem.message),
            (_, Err(problem)) => Err(problem.clone()),
            (_, Ok(Exposure { address: None, .. })) => refuse("Pending", "Waiting for an address"),
            _ => Ok(()),
        };
        let mut conditions = self.conditions("Gateway", gateway, &gateway["status"]);
        let conditions = [
            match (&accepted, &all_valid) {
                (Ok(()), Err(problem)) => conditions.problem("Accepted", true, problem),
                _ => conditions.check("Accepted", &accepted, "The Gateway is accepted"),
            },
            conditions.check("Programmed", &programmed, "The Gateway is programmed"),
        ];
        let statuses = Vec::from_iter(
            listeners
                .iter()
                .map(|listener| listener.status(self.cluster, &mut self.plan, &programmed)),
        );
        let mut status = json!({"conditions": conditions, "listeners": statuses});
        let exposure = exposure.unwrap_or_default();
        if let Some(address) = exposure.address {
            status["addresses"] = json!([{"type": "IPAddress", "value": address}]);
        }
        self.plan.set_status("Gateway", gateway, status);

        listeners.retain(|listener| accepted.is_ok() && listener.is_valid().is_ok());
        for listener in listeners {
            let number = cluster::port(listener.spec, "port").unwrap_or_default();
            let Some(target) = exposure.targets.get(&number) else {
                continue;
            };
            let port = Port {
                api: Api::Gateway,
                owner: object::uid(gateway).into(),
                number,
                is_tls: listener.is_tls(),
                hosts: Vec::new(),
            };
            self.plan
                .table
                .entry(*target)
                .or_insert(port)
                .hosts
                .push(listener.into_host());
        }
    }
}

/// Refuses an object that sets `field`.
fn require_unset(item: &Value, field: &str, reason: &'static str) -> Checked {
    match at(item, field) {
        Value::Null => Ok(()),
        _ => refuse(reason, &format!("kubedrill does not support {field}")),
    }
}

fn check_supported(gateway: &Value) -> Checked {
    if list(gateway, "spec.addresses")
        .iter()
        .any(|address| !text(address, "value").is_empty())
    {
        return refuse(
            "UnsupportedAddress",
            "kubedrill does not support static addresses",
        );
    }
    require_unset(
        gateway,
        "spec.infrastructure.parametersRef",
        "InvalidParameters",
    )?;
    require_unset(gateway, "spec.tls", "Invalid")
}

/// Attaches a route to the listeners that the parentRef `parent` selects.
fn attach(
    cluster: &Cluster,
    listeners: &mut [Listener<'_>],
    route: &Value,
    parent: &Value,
    rules: &[Route],
) -> Checked {
    let refused = |reason, what: &str| {
        refuse(
            reason,
            &format!(
                "Gateway {:?} has no listener {what}",
                reference::key(route, parent)
            ),
        )
    };
    let mut listeners = Vec::from_iter(listeners);
    for (field, own) in [("sectionName", "name"), ("port", "port")] {
        let Some(wanted) = parent.get(field) else {
            continue;
        };
        listeners.retain(|listener| listener.spec[own] == *wanted);
        if listeners.is_empty() {
            return refused(
                "NoMatchingParent",
                &format!("that matches {field} {wanted}"),
            );
        }
    }
    let namespace = object::namespace(route);
    listeners.retain(|listener| listener.allows(cluster, namespace));
    if listeners.is_empty() {
        return refused(
            "NotAllowedByListeners",
            &format!("that allows HTTPRoutes from namespace {namespace:?}"),
        );
    }
    listeners.retain_mut(|listener| listener.attach(route, rules));
    if listeners.is_empty() {
        return refused(
            "NoMatchingListenerHostname",
            "for the hostnames of this route",
        );
    }
    Ok(())
}
