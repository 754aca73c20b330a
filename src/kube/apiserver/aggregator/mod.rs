//! The aggregation layer: connections to extension servers, and the controllers of APIServices.
//! Every API server runs them; conditional writes settle races.

use std::sync::Arc;
use std::time::Duration;

use http::request::Builder;
use kube_api::object::{self, at, flag, int, list, strings, text};
use kube_api::resources::{
    API_SERVICES, CUSTOM_RESOURCE_DEFINITIONS as DEFINITIONS, ENDPOINT_SLICES, SERVICES,
};
use net::Dialer;
use net::tls::{self, Roots, Trust};
use serde_json::Value;

use crate::api_services::{self, AUTOMANAGED};
use crate::app::App;
use crate::bootstrap::with_server_fields;
use crate::status::Failure;
use crate::user::User;

mod availability;

const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Starts the controllers.
pub(crate) fn start(app: &Arc<App>) {
    tokio::spawn(availability::run(Arc::clone(app)));
    let app = Arc::clone(app);
    tokio::spawn(async move {
        let mut definitions = app.cache(&DEFINITIONS).subscribe();
        let mut services = app.cache(&API_SERVICES).subscribe();
        loop {
            let failed = register_definitions(&app).await.is_err();
            tokio::select! {
                _ = definitions.changed() => {}
                _ = services.changed() => {}
                () = tokio::time::sleep(RETRY_DELAY), if failed => {}
            }
        }
    });
}

fn revision(object: &Value) -> i64 {
    object::resource_version(object).parse().unwrap_or(0)
}

/// Keeps a local APIService for each served version of the CustomResourceDefinitions.
async fn register_definitions(app: &App) -> Result<(), Failure> {
    let definitions = app.caches.list(&DEFINITIONS, "").await;
    let services = app.caches.list(&API_SERVICES, "").await;
    let Some((definitions, services)) = definitions.zip(services) else {
        return Ok(());
    };
    let mut missing = api_services::custom(&definitions);
    for service in services {
        let name = object::name(&service);
        match missing.remove(name) {
            _ if object::label(&service, AUTOMANAGED) != "true" => {}
            None => {
                let key = API_SERVICES.key("", name);
                app.etcd.delete(&key, revision(&service)).await?;
            }
            Some(wanted) if wanted["spec"] != service["spec"] => {
                let mut new = Value::clone(&service);
                object::copy(&wanted, &mut new, "spec");
                app.write(&API_SERVICES, &mut new, revision(&service))
                    .await?;
            }
            Some(_) => {}
        }
    }
    for service in missing.into_values() {
        let mut new = with_server_fields(&API_SERVICES, service);
        app.write(&API_SERVICES, &mut new, 0).await?;
    }
    Ok(())
}

/// The APIServices that extension servers answer for.
pub(crate) fn remote_services(app: &App) -> Vec<Arc<Value>> {
    let mut all = app.cache(&API_SERVICES).list("").items;
    all.retain(|service| api_services::is_remote(service));
    all
}

/// The Service that an APIService names, with its EndpointSlices.
#[derive(PartialEq)]
pub(crate) struct Backend {
    /// The APIService's spec.
    spec: Value,
    service: Option<Arc<Value>>,
    slices: Vec<Arc<Value>>,
}

impl Backend {
    /// Reads it from the caches.
    pub(crate) async fn find(app: &App, api_service: &Value) -> Backend {
        let spec = api_service["spec"].clone();
        let (namespace, name) = (
            text(&spec, "service.namespace"),
            text(&spec, "service.name"),
        );
        let services = app.caches.synced(&SERVICES).await;
        let service = services.get(&SERVICES.key(namespace, name));
        let slices = app.caches.list(&ENDPOINT_SLICES, namespace).await;
        let mut slices = slices.unwrap_or_default();
        slices.retain(|slice| object::label(slice, "kubernetes.io/service-name") == name);
        Backend {
            spec,
            service,
            slices,
        }
    }

    fn port(&self) -> i64 {
        int(&self.spec, "service.port").unwrap_or(443)
    }

    /// `None` if the Service lacks the port.
    fn port_name(&self) -> Option<&str> {
        let mut ports = list(self.service.as_ref()?, "spec.ports").iter();
        let port = ports.find(|port| port["port"] == self.port())?;
        Some(text(port, "name"))
    }

    /// The ready endpoints as `host:port`.
    fn endpoints(&self) -> Vec<String> {
        let mut found = Vec::new();
        for slice in &self.slices {
            let mut ports = list(slice, "ports").iter();
            let port = ports.find(|port| Some(text(port, "name")) == self.port_name());
            let Some(port) = port.and_then(|port| int(port, "port")) else {
                continue;
            };
            let endpoints = list(slice, "endpoints").iter();
            let ready = endpoints.filter(|endpoint| at(endpoint, "conditions.ready") != false);
            let addresses = ready.filter_map(|endpoint| strings(endpoint, "addresses").next());
            found.extend(addresses.map(|address| format!("{address}:{port}")));
        }
        found
    }

    /// How to reach the extension server, with the front proxy's certificate.
    pub(crate) fn dialer(&self, app: &App) -> Result<Dialer, String> {
        let name = text(&self.spec, "service.name");
        let missing = || format!("service {name:?} not found");
        let service = self.service.as_deref().ok_or_else(missing)?;
        let address = match (text(service, "spec.type"), text(service, "spec.clusterIP")) {
            ("ExternalName", _) => {
                format!("{}:{}", text(service, "spec.externalName"), self.port())
            }
            _ if app.aggregation.routes_to_endpoints => {
                let all = self.endpoints();
                let random = usize::from(u16::from_ne_bytes(component::random()));
                let chosen = all.get(random % all.len().max(1)).cloned();
                chosen.ok_or_else(|| format!("no endpoints available for service {name:?}"))?
            }
            (_, "None") => return Err("cannot route to service with ClusterIP \"None\"".into()),
            (_, ip) => format!("{ip}:{}", self.port()),
        };
        let trust = match text(&self.spec, "caBundle") {
            _ if flag(&self.spec, "insecureSkipTLSVerify") => Trust::Any,
            "" => Trust::Roots(Roots::system()),
            bundle => Trust::Roots(Roots::from_pem(&go::base64::decode(bundle)?)),
        };
        let config = tls::client(trust, app.aggregation.identity.current());
        let mut dialer = Dialer::tcp(&address, Some(config));
        let namespace = text(&self.spec, "service.namespace");
        dialer.server_name = Some(format!("{name}.{namespace}.svc"));
        Ok(dialer)
    }
}

/// Adds the headers that tell an extension server who is asking.
pub(crate) fn on_behalf_of(user: &User, mut request: Builder) -> Builder {
    request = request.header("x-remote-user", &user.name);
    if !user.uid.is_empty() {
        request = request.header("x-remote-uid", &user.uid);
    }
    for group in &user.groups {
        request = request.header("x-remote-group", group);
    }
    for (key, values) in &user.extra {
        let name = format!("x-remote-extra-{}", kube_api::request::escape(key));
        for value in values {
            request = request.header(&name, value);
        }
    }
    request
}
