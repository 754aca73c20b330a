//! Makes references follow the objects that were renamed or moved.

use std::collections::BTreeMap;

use kube_api::object::{list, text};
use serde_json::Value;

use crate::Result;
use crate::fields::{Config, FieldSpec, each, in_containers, in_pods};
use crate::id::{Gvk, Id};
use crate::resource::Resource;
use crate::yaml::scalar_text;

/// Types, each with the fields that hold the name of such an object.
#[rustfmt::skip]
fn built_in() -> Vec<(&'static str, Vec<FieldSpec>)> {
    const MOUNTING: &str = "Pod.v1 PodTemplate Deployment ReplicaSet DaemonSet StatefulSet Job CronJob";
    const RUNNING: &str = "Pod StatefulSet Deployment ReplicationController CronJob Job DaemonSet";
    const BINDINGS: &str = "RoleBinding..rbac.authorization.k8s.io ClusterRoleBinding..rbac.authorization.k8s.io";
    let scaled = || each("HorizontalPodAutoscaler", "spec/scaleTargetRef/name");
    let annotation = |key: &str| each("Ingress", &format!("metadata/annotations/{}", key.replace('/', "\\/")));
    vec![
        ("StorageClass.v1.storage.k8s.io", [
            each("PersistentVolume PersistentVolumeClaim", "spec/storageClassName"),
            each("StatefulSet", "spec/volumeClaimTemplates/spec/storageClassName"),
        ].concat()),
        ("ServiceAccount.v1", [each(BINDINGS, "subjects"), in_pods(RUNNING, "serviceAccountName")].concat()),
        ("Role..rbac.authorization.k8s.io", each("RoleBinding..rbac.authorization.k8s.io", "roleRef/name")),
        ("ClusterRole..rbac.authorization.k8s.io", each(BINDINGS, "roleRef/name")),
        ("ConfigMap.v1", [
            in_pods(MOUNTING, "volumes/configMap/name volumes/projected/sources/configMap/name"),
            in_containers(MOUNTING, "env/valueFrom/configMapKeyRef/name envFrom/configMapRef/name"),
            each("Node", "spec/configSource/configMap"),
            each("Role ClusterRole", "rules/resourceNames"),
            annotation("nginx.ingress.kubernetes.io/fastcgi-params-configmap"),
        ].concat()),
        ("Secret.v1", [
            in_pods(MOUNTING, "volumes/secret/secretName volumes/projected/sources/secret/name imagePullSecrets/name"),
            in_containers(MOUNTING, "env/valueFrom/secretKeyRef/name envFrom/secretRef/name"),
            each("Ingress", "spec/tls/secretName"),
            annotation("ingress.kubernetes.io/auth-secret"),
            annotation("nginx.ingress.kubernetes.io/auth-secret"),
            annotation("nginx.ingress.kubernetes.io/auth-tls-secret"),
            each("ServiceAccount", "imagePullSecrets/name"),
            each("StorageClass", "parameters/secretName parameters/adminSecretName parameters/userSecretName parameters/secretRef"),
            each("Role ClusterRole", "rules/resourceNames"),
            in_pods("Service.v1.serving.knative.dev", "containers/env/valueFrom/secretKeyRef/name"),
            each("PersistentVolume", "spec/azureFile/secretName"),
        ].concat()),
        ("Service.v1", [
            each("StatefulSet..apps", "spec/serviceName"),
            each("Ingress", "spec/rules/http/paths/backend/serviceName spec/backend/serviceName spec/rules/http/paths/backend/service/name spec/defaultBackend/service/name"),
            each("APIService..apiregistration.k8s.io", "spec/service/name"),
            each("ValidatingWebhookConfiguration..admissionregistration.k8s.io MutatingWebhookConfiguration..admissionregistration.k8s.io", "webhooks/clientConfig/service"),
        ].concat()),
        ("PriorityClass.v1.scheduling.k8s.io", in_pods(RUNNING, "priorityClassName")),
        ("PersistentVolume.v1", [each("PersistentVolumeClaim", "spec/volumeName"), each("ClusterRole", "rules/resourceNames")].concat()),
        ("PersistentVolumeClaim.v1", in_pods(RUNNING, "volumes/persistentVolumeClaim/claimName")),
        ("Deployment", scaled()),
        ("StatefulSet", scaled()),
        ("ReplicaSet", scaled()),
        ("ReplicationController", scaled()),
        ("ValidatingAdmissionPolicy..admissionregistration.k8s.io", each("ValidatingAdmissionPolicyBinding..admissionregistration.k8s.io", "spec/policyName")),
    ]
}

/// The names of a resource.
struct Names {
    id: Id,
    original: Id,
    previous: Vec<Id>,
    /// Its prefixes and its suffixes.
    affixes: [Vec<String>; 2],
}

/// Resolves the references of one resource.
struct Referrer<'a> {
    own: &'a Names,
    all: &'a [Names],
    by_previous_name: &'a BTreeMap<&'a str, Vec<&'a Names>>,
    /// The namespaces of a RoleBinding's ServiceAccounts.
    subject_namespaces: Vec<String>,
    /// The type in a binding's `roleRef`.
    role: Gvk,
}

/// Updates all references.
pub(crate) fn update(resources: &mut [Resource], config: &Config) -> Result {
    let mut references = Vec::new();
    for (target, specs) in built_in() {
        references.extend(specs.into_iter().map(|spec| (Gvk::parse(target), spec)));
    }
    for added in &config.references {
        if !references.contains(added) {
            references.push(added.clone());
        }
    }
    let all = Vec::from_iter(resources.iter().map(|resource| Names {
        id: resource.id(),
        original: resource.original_id(),
        previous: resource.previous.clone(),
        affixes: [resource.prefixes.clone(), resource.suffixes.clone()],
    }));
    let mut by_previous_name: BTreeMap<&str, Vec<&Names>> = BTreeMap::new();
    for names in &all {
        for id in &names.previous {
            let same = by_previous_name.entry(&id.name).or_default();
            if same.last().is_none_or(|last| !std::ptr::eq(*last, names)) {
                same.push(names);
            }
        }
    }
    for (resource, own) in resources.iter_mut().zip(&all) {
        let accounts = list(&resource.object, "subjects").iter();
        let accounts = accounts.filter(|subject| {
            own.id.gvk.kind == "RoleBinding" && subject["kind"] == "ServiceAccount"
        });
        let referrer = Referrer {
            own,
            all: &all,
            by_previous_name: &by_previous_name,
            subject_namespaces: Vec::from_iter(
                accounts.filter_map(|account| Some(account["namespace"].as_str()?.into())),
            ),
            role: Gvk {
                group: text(&resource.object, "roleRef.apiGroup").into(),
                version: String::new(),
                kind: text(&resource.object, "roleRef.kind").into(),
            },
        };
        for (target, spec) in references
            .iter()
            .filter(|(_, spec)| spec.gvk.selects(&own.original.gvk))
        {
            let any_type = FieldSpec::new("", &spec.path);
            let is_role = spec.path.ends_with("roleRef/name");
            let types = [target, if is_role { &referrer.role } else { target }];
            let changed =
                any_type.apply(resource, None, &mut |field| referrer.update(field, types));
            changed.map_err(|why| {
                format!(
                    "updating name reference in '{}' field of '{}': {why}",
                    spec.path, own.id
                )
            })?;
        }
    }
    Ok(())
}

impl Referrer<'_> {
    /// `field` is a name, a map with a name and perhaps a namespace, or a list of either.
    fn update(&self, field: &mut Value, types: [&Gvk; 2]) -> Result {
        match field {
            Value::Null => {}
            Value::Array(items) => {
                return items
                    .iter_mut()
                    .try_for_each(|item| self.update(item, types));
            }
            Value::Object(fields) => {
                let name = fields.get("name");
                let name = scalar_text(name.ok_or("path config error; no 'name' field in node")?);
                let namespace = fields.get("namespace").map(scalar_text);
                if let Some(found) = self.find(&name, namespace.as_deref(), types)? {
                    fields.insert("name".into(), found.name.clone().into());
                    if !found.namespace.is_empty() {
                        fields.insert("namespace".into(), found.namespace.clone().into());
                    }
                }
            }
            name => {
                if let Some(found) = self.find(&scalar_text(name), None, types)? {
                    *name = found.name.clone().into();
                }
            }
        }
        Ok(())
    }

    fn can_see(&self, other: &Id) -> bool {
        self.is_near(other) || self.subject_namespaces.contains(&other.namespace)
    }

    fn is_near(&self, other: &Id) -> bool {
        let own = &self.own.id;
        own.gvk.is_cluster_scoped()
            || other.gvk.is_cluster_scoped()
            || own.effective_namespace() == other.effective_namespace()
    }

    /// The object that once had this name, and is of both types.
    fn find(&self, name: &str, namespace: Option<&str>, types: [&Gvk; 2]) -> Result<Option<&Id>> {
        let mut found = self.by_previous_name.get(name).cloned().unwrap_or_default();
        found.retain(|other| {
            let was = |gvk: &&Gvk| other.previous.iter().any(|id| gvk.selects(&id.gvk));
            let is_account = other.id.gvk.kind == "ServiceAccount";
            types.iter().all(was)
                && (self.is_near(&other.id) || is_account && self.can_see(&other.id))
        });
        if let Some(namespace) = namespace {
            let was_there = |other: &Names| other.original.effective_namespace() == namespace;
            match self
                .all
                .iter()
                .any(|other| was_there(other) && self.can_see(&other.id))
            {
                true => found.retain(|other| was_there(other)),
                false => found.retain(|other| other.id.effective_namespace() == namespace),
            }
        }
        // Of several copies of a base, take the one that was renamed like the referrer.
        for allows_none in [true, false] {
            if found.len() > 1 {
                found.retain(|other| {
                    other.affixes.iter().zip(&self.own.affixes).all(|(a, b)| {
                        match a.is_empty() == b.is_empty() {
                            true => a.ends_with(b) || b.ends_with(a),
                            false => allows_none,
                        }
                    })
                });
            }
        }
        if found.iter().any(|other| other.id.name != found[0].id.name) {
            let ids = Vec::from_iter(found.iter().map(|other| other.id.to_string()));
            return Err(format!(
                "found multiple possible referrals: {}",
                ids.join(", ")
            ));
        }
        Ok(found.first().map(|other| &other.id))
    }
}
