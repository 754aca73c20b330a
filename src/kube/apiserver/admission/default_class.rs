//! DefaultStorageClass and DefaultIngressClass. Of several default classes, the newest wins.

use std::cmp::Reverse;

use kube_api::object::{self, annotation, at, set, text};
use kube_api::resources::{INGRESS_CLASSES, Resource, STORAGE_CLASSES};
use serde_json::{Value, json};

use super::{Request, Verdict};

pub(crate) async fn storage(request: &Request<'_>, claim: &mut Value) -> Verdict {
    assign(
        request,
        claim,
        &STORAGE_CLASSES,
        "spec.storageClassName",
        "volume.beta.kubernetes.io/storage-class",
    )
    .await
}

pub(crate) async fn ingress(request: &Request<'_>, ingress: &mut Value) -> Verdict {
    assign(
        request,
        ingress,
        &INGRESS_CLASSES,
        "spec.ingressClassName",
        "kubernetes.io/ingress.class",
    )
    .await
}

/// Sets `field`, unless it or the older annotation `legacy` names a class.
async fn assign(
    request: &Request<'_>,
    object: &mut Value,
    kind: &Resource,
    field: &str,
    legacy: &str,
) -> Verdict {
    if !at(object, field).is_null() || at(object, "metadata.annotations")[legacy].is_string() {
        return Ok(());
    }
    let mark = format!("{}.kubernetes.io/is-default-class", kind.singular);
    let marks = [
        mark.as_str(),
        "storageclass.beta.kubernetes.io/is-default-class",
    ];
    let classes = request.list(kind).await?;
    let defaults = classes
        .iter()
        .filter(|class| marks.iter().any(|mark| annotation(class, mark) == "true"));
    if let Some(class) =
        defaults.min_by_key(|class| Reverse(text(class, "metadata.creationTimestamp")))
    {
        set(object, field, json!(object::name(class)));
    }
    Ok(())
}
