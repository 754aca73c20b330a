//! Translates Ingresses, with the semantics of ingress-nginx.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use kube_api::object::{self, at, list, strings, text};
use kube_api::resources::INGRESSES;
use net::tls::{self, KeyPair, Names};
use serde_json::{Value, json};

use crate::cluster::{self, Cluster};
use crate::plan::Plan;
use crate::table::{
    Action, Api, Backend, Endpoint, Filter, Host, PathEdit, Pattern, Port, Route, covers,
};

const ANNOTATION_PREFIX: &str = "nginx.ingress.kubernetes.io/";
const READ_TIMEOUT: Duration = Duration::from_secs(60);

/// The controller's flags.
pub(crate) struct Settings {
    pub controller_class: String,
    pub ingress_class: String,
    pub watch_without_class: bool,
    /// `namespace/name`; if empty, Ingresses get no address.
    pub publish_service: String,
    /// For hosts without a usable certificate.
    pub default_certificate: KeyPair,
}

/// An accepted Ingress and its annotations.
struct Ingress<'a> {
    object: &'a Value,
    /// Empty for none.
    rewrite_target: &'a str,
    use_regex: bool,
    ssl_redirect: bool,
    force_ssl_redirect: bool,
}

/// What all Ingresses say about one host.
#[derive(Default)]
struct Site<'a> {
    paths: Vec<(&'a Ingress<'a>, &'a Value)>,
    /// The Ingress whose default backend gets the other requests.
    fallback: Option<&'a Ingress<'a>>,
    certificate: Option<KeyPair>,
}

struct Translator<'a> {
    cluster: &'a Cluster,
    settings: &'a Settings,
    plan: Plan,
}

/// Generates ingress-nginx's self-signed default certificate.
pub(crate) fn fake_certificate() -> Result<KeyPair, Box<dyn std::error::Error>> {
    let mut params = rcgen::CertificateParams::new(["ingress.local".to_owned()])?;
    let mut subject = rcgen::DistinguishedName::new();
    subject.push(rcgen::DnType::OrganizationName, "Acme Co");
    subject.push(
        rcgen::DnType::CommonName,
        "Kubernetes Ingress Controller Fake Certificate",
    );
    params.distinguished_name = subject;
    let key = rcgen::KeyPair::generate()?;
    Ok(tls::key_pair(
        params.self_signed(&key)?.pem().as_bytes(),
        key.serialize_pem().as_bytes(),
    )?)
}

pub(crate) fn translate(cluster: &Cluster, settings: &Settings) -> Plan {
    let mut translator = Translator {
        cluster,
        settings,
        plan: Plan::default(),
    };
    let all = cluster.oldest_first("Ingress").into_iter();
    let ingresses = Vec::from_iter(all.filter_map(|ingress| translator.accept(ingress)));
    let mut sites = BTreeMap::from([("", Site::default())]);
    let catch_all = [Value::Null];
    for ingress in &ingresses {
        let rules = list(ingress.object, "spec.rules");
        for rule in if rules.is_empty() { &catch_all } else { rules } {
            let host = text(rule, "host");
            let site = sites.entry(host).or_default();
            site.paths
                .extend(list(rule, "http.paths").iter().map(|path| (ingress, path)));
            if at(ingress.object, "spec.defaultBackend").is_object() {
                site.fallback.get_or_insert(ingress);
            }
            if site.certificate.is_none() && !host.is_empty() {
                site.certificate = translator.certificate(ingress.object, host);
            }
        }
    }
    let hosts = Vec::from_iter(
        sites
            .into_iter()
            .map(|(name, site)| translator.host(name, site)),
    );
    for (number, is_tls) in [(80, false), (443, true)] {
        let port = Port {
            api: Api::Ingress,
            owner: String::new(),
            number,
            is_tls,
            hosts: hosts.clone(),
        };
        translator.plan.table.insert(number, port);
    }
    translator.plan
}

impl<'a> Translator<'a> {
    fn warn(&mut self, ingress: &Value, message: &str) {
        self.plan.warn("Ingress", ingress, message);
    }

    /// Checks the class of an Ingress and sets its address; `None` if it isn't ours.
    fn accept(&mut self, ingress: &'a Value) -> Option<Ingress<'a>> {
        let service = self.cluster.get("Service", &self.settings.publish_service);
        let status = match service.and_then(cluster::address) {
            Some(ip) => json!({"loadBalancer": {"ingress": [{"ip": ip}]}}),
            None => json!({"loadBalancer": {}}),
        };
        if let Err(error) = self.check_class(ingress) {
            self.warn(
                ingress,
                &format!(
                    "Ignoring ingress because of error while validating ingress class: {error}"
                ),
            );
            if ingress["status"] == status {
                self.plan
                    .set_status("Ingress", ingress, json!({"loadBalancer": {}}));
            }
            return None;
        }
        self.plan.set_status("Ingress", ingress, status);
        self.plan.served.push(INGRESSES.with_type_meta(ingress));
        Some(self.read_annotations(ingress))
    }

    fn check_class(&self, ingress: &Value) -> Result<(), String> {
        let annotation = object::annotation(ingress, "kubernetes.io/ingress.class");
        match (text(ingress, "spec.ingressClassName"), annotation) {
            ("", "") if self.settings.watch_without_class => Ok(()),
            ("", "") => Err("ingress does not contain a valid IngressClass".into()),
            ("", class) if class == self.settings.ingress_class => Ok(()),
            ("", _) => Err(
                "ingress class annotation is not equal to the expected by Ingress Controller"
                    .into(),
            ),
            (name, _) => match self.cluster.get("IngressClass", name) {
                Some(class) if text(class, "spec.controller") == self.settings.controller_class => {
                    Ok(())
                }
                _ => Err(format!("no object matching key {name:?} in local store")),
            },
        }
    }

    fn read_annotations(&mut self, object: &'a Value) -> Ingress<'a> {
        let mut ingress = Ingress {
            object,
            rewrite_target: "",
            use_regex: false,
            ssl_redirect: true,
            force_ssl_redirect: false,
        };
        for (key, value) in object::entries(object, "metadata.annotations") {
            let value = value.as_str().unwrap_or_default();
            let switch = match key.strip_prefix(ANNOTATION_PREFIX) {
                None => continue,
                Some("backend-protocol") if value == "HTTP" => continue,
                Some("rewrite-target") => {
                    ingress.rewrite_target = value;
                    continue;
                }
                Some("use-regex") => &mut ingress.use_regex,
                Some("ssl-redirect") => &mut ingress.ssl_redirect,
                Some("force-ssl-redirect") => &mut ingress.force_ssl_redirect,
                Some(_) => {
                    self.warn(
                        object,
                        &format!("Ignoring annotation {key}, which kubedrill does not support"),
                    );
                    continue;
                }
            };
            match go::strconv::parse_bool(value.as_bytes()) {
                Ok(value) => *switch = value,
                Err(_) => self.warn(
                    object,
                    &format!("Ignoring annotation {key}: {value:?} is not a boolean"),
                ),
            }
        }
        ingress
    }

    /// The certificate for a host; `None` if the Ingress doesn't ask for TLS on it.
    fn certificate(&mut self, ingress: &Value, host: &str) -> Option<KeyPair> {
        let load = |entry: &Value| {
            let key = format!(
                "{}/{}",
                object::namespace(ingress),
                text(entry, "secretName")
            );
            let pair = self
                .cluster
                .certificate(&key)
                .map_err(|error| format!("Error getting SSL certificate: {error}"))?;
            let names = Names::from_der(&pair.cert[0]);
            // ingress-nginx still accepts a certificate with only a common name.
            let by_common_name = names.dns.is_empty()
                && !names.common.is_empty()
                && covers(Api::Ingress, &names.common, host);
            if by_common_name || names.covers(host) {
                return Ok(pair);
            }
            Err(format!(
                "SSL certificate {key:?} does not contain a Common Name or Subject Alternative Name for server {host:?}"
            ))
        };
        let entries = list(ingress, "spec.tls");
        let Some(entry) = entries
            .iter()
            .find(|entry| strings(entry, "hosts").any(|name| name == host))
        else {
            return entries.iter().find_map(|entry| load(entry).ok());
        };
        let loaded = match text(entry, "secretName") {
            "" => Err(format!(
                "Host {host:?} is listed in the TLS section but secretName is empty"
            )),
            _ => load(entry),
        };
        Some(loaded.unwrap_or_else(|error| {
            self.warn(ingress, &format!("{error}. Using default certificate"));
            self.settings.default_certificate.clone()
        }))
    }

    /// Reports each path that is defined twice, or that an older Ingress has with another type.
    fn report_conflicts(&mut self, host: &str, site: &Site<'_>) {
        let (mut owners, mut seen) = (BTreeMap::new(), BTreeSet::new());
        for (ingress, path) in &site.paths {
            let (key, value) = (object::key(ingress.object), location(path));
            let owner = owners.entry(value).or_insert_with(|| key.clone());
            if seen.insert((value, text(path, "pathType"))) && *owner == key {
                continue;
            }
            let message =
                format!("host {host:?} and path {value:?} is already defined in ingress {owner}");
            self.warn(ingress.object, &message);
            if *owner != key {
                self.plan.conflicts.insert(
                    (object::uid(ingress.object).into(), message),
                    INGRESSES.with_type_meta(ingress.object),
                );
            }
        }
    }

    fn host(&mut self, name: &str, mut site: Site<'_>) -> Host {
        self.report_conflicts(name, &site);
        // One such path turns all paths of the host into regular expressions.
        let is_regex = site
            .paths
            .iter()
            .any(|(ingress, path)| ingress.use_regex || ingress.rewrites(path));
        site.paths.sort_by_key(|(_, path)| {
            Reverse((
                !is_regex && path["pathType"] == "Exact",
                location(path).len(),
            ))
        });
        let has_tls = site.certificate.is_some();
        let (mut routes, mut seen) = (Vec::new(), BTreeSet::new());
        for (ingress, path) in site.paths {
            let (value, kind) = (location(path), text(path, "pathType"));
            if !seen.insert((value, kind)) {
                continue;
            }
            let pattern = match kind {
                _ if is_regex => match kube_api::pattern::compile(&format!("(?i)^{value}")) {
                    Ok(regex) => Pattern::Regex(regex),
                    Err(error) => {
                        self.warn(ingress.object, &format!("Ignoring path {value:?}: {error}"));
                        continue;
                    }
                },
                "Exact" => Pattern::Exact(value.into()),
                "Prefix" => Pattern::segments(value),
                _ => Pattern::StartsWith(value.into()),
            };
            let mut action = self.action(ingress, &path["backend"], has_tls);
            if ingress.rewrites(path) {
                action.filters.push(Filter::Rewrite(
                    None,
                    PathEdit::Template(ingress.rewrite_target.into()),
                ));
            }
            routes.push(Route::new(pattern, Arc::new(action)));
        }
        if let Some(ingress) = site.fallback {
            let action = self.action(ingress, at(ingress.object, "spec.defaultBackend"), has_tls);
            routes.push(Route::new(Pattern::segments("/"), Arc::new(action)));
        }
        let certificate = site
            .certificate
            .unwrap_or_else(|| self.settings.default_certificate.clone());
        Host {
            name: name.into(),
            certificates: vec![certificate],
            routes,
        }
    }

    fn action(&mut self, ingress: &Ingress<'_>, backend: &Value, has_tls: bool) -> Action {
        let (namespace, name) = (
            object::namespace(ingress.object),
            text(backend, "service.name"),
        );
        let port = at(backend, "service.port");
        let port = port.get("name").unwrap_or(&port["number"]);
        let endpoints = match name {
            "" => Err("Only Service backends are supported".into()),
            _ => self.endpoints(&format!("{namespace}/{name}"), port),
        };
        let endpoints = endpoints.inspect_err(|error| self.warn(ingress.object, error));
        let requires_tls = ingress.force_ssl_redirect || has_tls && ingress.ssl_redirect;
        Action {
            filters: Vec::from_iter(requires_tls.then_some(Filter::RequireTls)),
            backends: vec![Backend {
                name: format!("{namespace}-{name}-{}", port.to_string().trim_matches('"')),
                weight: 1,
                endpoints: Some(endpoints.unwrap_or_default()),
                ..Backend::default()
            }],
            timeout: Some(READ_TIMEOUT),
            ..Action::default()
        }
    }

    fn endpoints(&self, key: &str, port: &Value) -> Result<Vec<Endpoint>, String> {
        let Some(service) = self.cluster.get("Service", key) else {
            return Err(format!(
                "Error obtaining Endpoints for Service {key:?}: no object matching key {key:?} in local store"
            ));
        };
        if text(service, "spec.type") == "ExternalName" && port.is_number() {
            return Ok(vec![Endpoint::new(format!(
                "{}:{port}",
                text(service, "spec.externalName")
            ))]);
        }
        // ingress-nginx also accepts the target port.
        let by_target = || {
            let found = list(service, "spec.ports")
                .iter()
                .find(|entry| entry["targetPort"] == *port)?;
            self.cluster.endpoints(service, &found["port"])
        };
        match self.cluster.endpoints(service, port).or_else(by_target) {
            None => Err(format!("Service {key:?} has no TCP port {port}")),
            Some(endpoints) if endpoints.is_empty() => Err(format!(
                "Service {key:?} does not have any active Endpoint."
            )),
            Some(endpoints) => Ok(endpoints),
        }
    }
}

impl Ingress<'_> {
    /// As in ingress-nginx, a target that equals the path has no effect.
    fn rewrites(&self, path: &Value) -> bool {
        !self.rewrite_target.is_empty() && self.rewrite_target != location(path)
    }
}

fn location(path: &Value) -> &str {
    path["path"].as_str().unwrap_or("/")
}
