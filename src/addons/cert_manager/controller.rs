//! Watches the objects, and reconciles all of them after any change.

use std::{sync::Arc, time::Duration};

use component::Clock;
use kube_api::object::{self, annotation, condition, int, text};
use kube_api::resources::{INGRESSES, Resource, SECRETS};
use kube_api::time::rfc3339;
use kube_client::{Client, Informer, Recorder, Result};
use serde_json::{Value, json};
use tokio::sync::Notify;

use crate::certificate::{OWNER, Request, Times};
use crate::issuer::{self, Problem, Signer};
use crate::{API_VERSION, NAME, ingress, text_or};

/// How often renewals are looked for, and how soon a failed write is tried again.
const RESYNC: Duration = Duration::from_secs(60);
const RETRY: Duration = Duration::from_secs(2);

struct Controller {
    client: Client,
    clock: Clock,
    events: Recorder,
    /// Where the Secrets of ClusterIssuers are.
    cluster_namespace: String,
    certificates: Arc<Informer>,
    issuers: Arc<Informer>,
    cluster_issuers: Arc<Informer>,
    secrets: Arc<Informer>,
    ingresses: Arc<Informer>,
}

/// Runs forever.
pub(crate) async fn run(client: Client, clock: Clock, cluster_namespace: String) {
    let changed = Arc::new(Notify::new());
    let watch = |resource: &Arc<Resource>| {
        let (informer, changed) = (Informer::new(resource, ""), changed.clone());
        informer.on_change(move |_, _| changed.notify_one());
        tokio::spawn(informer.clone().run(client.clone()));
        informer
    };
    let custom = |kind: &str, namespaced| {
        let mut resource =
            Resource::custom(API_VERSION, kind, &(kind.to_lowercase() + "s"), json!({}));
        resource.namespaced = namespaced;
        watch(&Arc::new(resource))
    };
    let all = Controller {
        certificates: custom("Certificate", true),
        issuers: custom("Issuer", true),
        cluster_issuers: custom("ClusterIssuer", false),
        secrets: watch(&SECRETS),
        ingresses: watch(&INGRESSES),
        events: Recorder::start(client.clone(), clock, NAME),
        client,
        clock,
        cluster_namespace,
    };
    for informer in [
        &all.certificates,
        &all.issuers,
        &all.cluster_issuers,
        &all.secrets,
        &all.ingresses,
    ] {
        informer.synced().await;
    }
    component::log::info_s(
        "controller.go",
        "Watching Certificates, Issuers, ClusterIssuers and Ingresses",
        &[],
    );
    loop {
        let pause = if all.sync().await { RESYNC } else { RETRY };
        let _ = tokio::time::timeout(pause, changed.notified()).await;
    }
}

impl Controller {
    /// Whether all writes succeeded.
    async fn sync(&self) -> bool {
        let mut results = Vec::new();
        for ingress in self.ingresses.all() {
            results.push((object::key(&ingress), self.sync_ingress(&ingress).await));
        }
        for store in [&self.issuers, &self.cluster_issuers] {
            for issuer in store.all() {
                results.push((object::key(&issuer), self.sync_issuer(store, &issuer).await));
            }
        }
        for certificate in self.certificates.all() {
            results.push((
                object::key(&certificate),
                self.sync_certificate(&certificate).await,
            ));
        }
        for (key, result) in &results {
            if let Err(error) = result {
                component::log::error_s(
                    "controller.go",
                    "Sync failed",
                    &[("key", key), ("err", &error.to_string())],
                );
            }
        }
        results.iter().all(|(_, result)| result.is_ok())
    }

    /// Creates an object, or replaces it if it has been read from the API.
    async fn write(&self, store: &Informer, new: &Value) -> Result<()> {
        let (resource, new) = (&store.resource, store.resource.with_type_meta(new));
        store.observe(&match object::resource_version(&new) {
            "" => {
                self.client
                    .create(resource, object::namespace(&new), new.clone())
                    .await?
            }
            _ => self.client.update(resource, &new, "").await?,
        });
        Ok(())
    }

    /// Writes a status, and returns whether it differs from the old one.
    async fn set_status(&self, store: &Informer, old: &Value, status: Value) -> Result<bool> {
        if old["status"] == status {
            return Ok(false);
        }
        // Unlike an update, this can't conflict, and so never loses a revision.
        let mut patch = status;
        for (field, _) in object::entries(old, "status") {
            patch[field] = patch[field].take();
        }
        let (namespace, name, patch) = (
            object::namespace(old),
            object::name(old),
            json!({"status": patch}),
        );
        store.observe(
            &self
                .client
                .patch(&store.resource, namespace, name, "status", &patch)
                .await?,
        );
        Ok(true)
    }

    fn condition(
        &self,
        of: &Value,
        kind: &str,
        is_true: bool,
        reason: &str,
        message: &str,
    ) -> Value {
        let status = if is_true { "True" } else { "False" };
        let old = condition(of, kind).filter(|old| old["status"] == status);
        let since = old.and_then(|old| old["lastTransitionTime"].as_str());
        let mut new = json!({
            "type": kind, "status": status, "reason": reason,
            "lastTransitionTime": since.map_or_else(|| self.clock.rfc3339(), str::to_owned),
            "observedGeneration": int(of, "metadata.generation").unwrap_or(1),
        });
        object::set_nonempty(&mut new, "message", message);
        new
    }

    fn signer(&self, issuer: &Value) -> std::result::Result<Signer, Problem> {
        let namespace = text_or(issuer, "metadata.namespace", &self.cluster_namespace);
        issuer::signer(issuer, |name| {
            self.secrets.get(&format!("{namespace}/{name}"))
        })
    }

    async fn sync_issuer(&self, store: &Informer, issuer: &Value) -> Result<()> {
        let (is_ready, reason, message) = match self.signer(issuer) {
            Ok(Signer::SelfSigned) => (true, "IsReady", String::new()),
            Ok(Signer::Authority { .. }) => (true, "KeyPairVerified", "Signing CA verified".into()),
            Err((reason, message)) => (false, reason, message),
        };
        let status =
            json!({"conditions": [self.condition(issuer, "Ready", is_ready, reason, &message)]});
        if self.set_status(store, issuer, status).await? && !message.is_empty() {
            let record = if is_ready {
                Recorder::normal
            } else {
                Recorder::warning
            };
            record(
                &self.events,
                &store.resource.with_type_meta(issuer),
                reason,
                message,
            );
        }
        Ok(())
    }

    /// The signer of the issuer that a Certificate names.
    fn signer_for(&self, certificate: &Value) -> std::result::Result<Signer, Problem> {
        let wanted = &certificate["spec"]["issuerRef"];
        let (name, kind) = (text(wanted, "name"), text_or(wanted, "kind", "Issuer"));
        let issuer = match (text_or(wanted, "group", "cert-manager.io"), kind) {
            ("cert-manager.io", "Issuer") => self
                .issuers
                .get(&format!("{}/{name}", object::namespace(certificate))),
            ("cert-manager.io", "ClusterIssuer") => self.cluster_issuers.get(name),
            (group, _) => {
                return Err((
                    "IssuerNotFound",
                    format!("No controller handles issuers of the kind {kind}.{group}"),
                ));
            }
        };
        let issuer = issuer.ok_or_else(|| {
            let resource = kind.to_lowercase();
            ("IssuerNotFound", format!("Referenced \"{kind}\" not found: {resource}.cert-manager.io \"{name}\" not found"))
        })?;
        self.signer(&issuer).map_err(|_| {
            (
                "IssuerNotReady",
                "Referenced issuer does not have a Ready status condition".into(),
            )
        })
    }

    /// Fails if the Secret belongs to another Certificate.
    fn check_owner(
        &self,
        certificate: &Value,
        secret: Option<&Value>,
    ) -> std::result::Result<(), Problem> {
        let owner = secret.map_or("", |secret| annotation(secret, OWNER));
        let other = self
            .certificates
            .get(&format!("{}/{owner}", object::namespace(certificate)));
        match other.filter(|other| other["spec"]["secretName"] == certificate["spec"]["secretName"])
        {
            Some(_) if owner != object::name(certificate) => Err((
                "IncorrectCertificate",
                format!(
                    "Secret was issued for \"{owner}\". If this message is not transient, you might have two conflicting Certificates pointing to the same secret."
                ),
            )),
            _ => Ok(()),
        }
    }

    async fn sync_certificate(&self, certificate: &Value) -> Result<()> {
        let target = self.certificates.resource.with_type_meta(certificate);
        let key = format!(
            "{}/{}",
            object::namespace(certificate),
            text(certificate, "spec.secretName")
        );
        let (secret, now) = (self.secrets.get(&key), self.clock.now());
        let secret = secret.as_deref();
        let request = Request::parse(certificate).map_err(|why| ("BadConfig", why));
        let request = match self.check_owner(certificate, secret).and(request) {
            Ok(request) => request,
            Err(problem) => return self.report(&target, &problem, None).await,
        };
        let need = match request.check(secret, now) {
            Ok(times) => {
                let mut labelled = secret.cloned().unwrap_or_default();
                request.add_metadata(&mut labelled);
                if Some(&labelled) != secret {
                    self.write(&self.secrets, &labelled).await?;
                }
                return self.report_ready(&target, &times, 0).await;
            }
            Err(need) => need,
        };
        let issued = self.signer_for(certificate).and_then(|signer| {
            request
                .issue(&signer, secret, now)
                .map_err(|why| ("Failed", why))
        });
        let new = match issued {
            Ok(new) => new,
            Err(obstacle) => return self.report(&target, &need, Some(&obstacle)).await,
        };
        if let Err(error) = self.write(&self.secrets, &new).await {
            if error.is_stale() || error.is_temporary() {
                return Err(error);
            }
            return self
                .report(&target, &need, Some(&("Failed", error.to_string())))
                .await;
        }
        self.events.normal(&target, "Issuing", need.1);
        self.events.normal(
            &target,
            "Issuing",
            "The certificate has been successfully issued",
        );
        component::log::info_s(
            "controller.go",
            "Issued certificate",
            &[("key", &object::key(certificate))],
        );
        match request.check(Some(&new), now) {
            Ok(times) => self.report_ready(&target, &times, 1).await,
            Err(problem) => self.report(&target, &problem, None).await,
        }
    }

    async fn report_ready(
        &self,
        certificate: &Value,
        times: &Times,
        new_revisions: i64,
    ) -> Result<()> {
        let message = "Certificate is up to date and has not expired";
        let revision = int(certificate, "status.revision").unwrap_or(0);
        let status = json!({
            "conditions": [self.condition(certificate, "Ready", true, "Ready", message)],
            "notBefore": rfc3339(times.not_before),
            "notAfter": rfc3339(times.not_after),
            "renewalTime": rfc3339(times.renewal),
            "revision": revision.saturating_add(new_revisions).max(1),
        });
        self.set_status(&self.certificates, certificate, status)
            .await
            .map(drop)
    }

    /// Says why a Certificate isn't ready, and what keeps a new one from being issued.
    async fn report(
        &self,
        certificate: &Value,
        problem: &Problem,
        obstacle: Option<&Problem>,
    ) -> Result<()> {
        let mut conditions =
            vec![self.condition(certificate, "Ready", false, problem.0, &problem.1)];
        conditions.extend(obstacle.map(|(reason, message)| {
            self.condition(certificate, "Issuing", true, reason, message)
        }));
        let mut status = json!({"conditions": conditions});
        object::copy(&certificate["status"], &mut status, "revision");
        if self
            .set_status(&self.certificates, certificate, status)
            .await?
        {
            let (reason, message) = obstacle.unwrap_or(problem);
            self.events.warning(certificate, reason, message);
        }
        Ok(())
    }

    async fn sync_ingress(&self, ingress: &Value) -> Result<()> {
        let (wanted, target) = (
            ingress::certificates(ingress),
            INGRESSES.with_type_meta(ingress),
        );
        let is_own = |certificate: &Value| {
            object::controller_of(certificate)
                .is_some_and(|owner| owner["uid"] == object::uid(ingress))
        };
        for (at, new) in wanted.iter().enumerate() {
            let name = object::name(new);
            if wanted[..at]
                .iter()
                .any(|earlier| object::name(earlier) == name)
            {
                continue;
            }
            match self.certificates.get(&object::key(new)) {
                None => {
                    self.write(&self.certificates, new).await?;
                    self.events.normal(
                        &target,
                        "CreateCertificate",
                        format!("Successfully created Certificate \"{name}\""),
                    );
                }
                Some(old) if is_own(&old) && old["spec"] != new["spec"] => {
                    let mut changed = Value::clone(&old);
                    changed["spec"] = new["spec"].clone();
                    self.write(&self.certificates, &changed).await?;
                    self.events.normal(
                        &target,
                        "UpdateCertificate",
                        format!("Successfully updated Certificate \"{name}\""),
                    );
                }
                Some(_) => {}
            }
        }
        let namespace = object::namespace(ingress);
        for old in self.certificates.in_namespace(namespace) {
            let name = object::name(&old);
            if is_own(&old) && !wanted.iter().any(|new| object::name(new) == name) {
                self.client
                    .delete(
                        &self.certificates.resource,
                        namespace,
                        name,
                        object::uid(&old),
                        "",
                    )
                    .await?;
            }
        }
        Ok(())
    }
}
