//! The Certificates that an Ingress asks for with an annotation.

use kube_api::object::{self, annotation, list, text};
use serde_json::{Value, json};

/// One Certificate for each entry of `spec.tls`, if the Ingress names an issuer.
pub(crate) fn certificates(ingress: &Value) -> Vec<Value> {
    let (kind, name) = match ["issuer", "cluster-issuer"]
        .map(|key| annotation(ingress, &format!("cert-manager.io/{key}")))
    {
        ["", ""] => return Vec::new(),
        [name, ""] => ("Issuer", name),
        [_, name] => ("ClusterIssuer", name),
    };
    let owner = json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "controller": true,
        "name": object::name(ingress), "uid": object::uid(ingress),
    });
    let entries = list(ingress, "spec.tls").iter();
    let entries =
        entries.filter(|tls| !text(tls, "secretName").is_empty() && !list(tls, "hosts").is_empty());
    Vec::from_iter(entries.map(|tls| {
        json!({
            "metadata": {"name": tls["secretName"], "namespace": object::namespace(ingress), "ownerReferences": [owner]},
            "spec": {
                "secretName": tls["secretName"],
                "dnsNames": tls["hosts"],
                "issuerRef": {"group": "cert-manager.io", "kind": kind, "name": name},
            },
        })
    }))
}
