//! Parses static Pod manifests and builds their mirror Pods.

use data_encoding::HEXLOWER;
use kube_api::{object, resources::PODS};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

/// The annotations of Kubernetes 1.32 (`pkg/kubelet/types/pod_update.go`).
pub(crate) const CONFIG_HASH: &str = "kubernetes.io/config.hash";
pub(crate) const CONFIG_SOURCE: &str = "kubernetes.io/config.source";
pub(crate) const CONFIG_SEEN: &str = "kubernetes.io/config.seen";
pub(crate) const CONFIG_MIRROR: &str = "kubernetes.io/config.mirror";

/// Whether a Pod comes from a manifest. The sync loop overwrites the annotation on the API's Pods.
pub(crate) fn is_static(pod: &Value) -> bool {
    object::annotation(pod, CONFIG_SOURCE) == "file"
}

/// Why a file isn't a valid static Pod.
#[derive(Debug)]
pub(crate) enum Error {
    Parse(String),
    /// The validation errors.
    Invalid(Vec<String>),
}

/// Parses a manifest. `now` is when the file was seen, in RFC 3339 format.
pub(crate) fn parse(file: &str, text: &str, node: &str, now: &str) -> Result<Value, Error> {
    let mut documents = go::yaml::parse_documents(text).map_err(|e| Error::Parse(e.to_string()))?;
    documents.retain(|document| !document.is_null());
    if documents.len() != 1 {
        let message = format!("expected one Pod, found {} documents", documents.len());
        return Err(Error::Parse(message));
    }
    let mut pod = documents.remove(0);
    let invalid = |why: &str| Err(Error::Parse(format!("invalid pod: {why}")));
    let [version, kind] = ["apiVersion", "kind"].map(|field| object::text(&pod, field));
    if (version, kind) != ("v1", "Pod") {
        return invalid(&format!("apiVersion {version:?}, kind {kind:?}"));
    }
    let name = object::name(&pod).to_owned();
    if name.is_empty() {
        return invalid("metadata.name: Required value");
    }

    // Hash the parsed Pod, so that editing a comment doesn't restart it. Include the file name, as
    // the real kubelet does.
    let mut digest = Sha256::new();
    digest.update(pod.to_string());
    digest.update(format!("host:{node}file:{file}"));
    let hash = HEXLOWER.encode(&digest.finalize()[..16]);
    if object::namespace(&pod).is_empty() {
        object::set(&mut pod, "metadata.namespace", json!("default"));
    }
    object::set(&mut pod, "metadata.name", json!(format!("{name}-{node}")));
    object::set(&mut pod, "metadata.uid", json!(hash));
    for (key, value) in [
        (CONFIG_HASH, hash.as_str()),
        (CONFIG_SOURCE, "file"),
        (CONFIG_SEEN, now),
    ] {
        object::set_annotation(&mut pod, key, value);
    }
    object::set(&mut pod, "spec.nodeName", json!(node));
    object::set_default(&mut pod, "spec.restartPolicy", json!("Always"));
    object::set_default(&mut pod, "spec.terminationGracePeriodSeconds", json!(30));
    // Static Pods tolerate all NoExecute taints.
    object::set_default(
        &mut pod,
        "spec.tolerations",
        json!([{"effect": "NoExecute", "operator": "Exists"}]),
    );
    object::remove(&mut pod, "status");
    validate(pod.clone())?;
    Ok(pod)
}

/// Applies the API server's rules, as the real kubelet does.
fn validate(mut pod: Value) -> Result<(), Error> {
    PODS.decode(&mut pod)
        .map_err(|error| Error::Parse(error.to_string()))?;
    PODS.apply_defaults(&mut pod);
    let errors = validation::validate(&PODS, &pod, None, "");
    match errors.is_empty() {
        true => Ok(()),
        false => Err(Error::Invalid(
            errors.iter().map(ToString::to_string).collect(),
        )),
    }
}

/// Builds the mirror Pod for a static Pod.
pub(crate) fn mirror(pod: &Value, node_uid: &str) -> Value {
    let mut mirror = pod.clone();
    let node = object::text(pod, "spec.nodeName").to_owned();
    object::remove(&mut mirror, "metadata.uid");
    let hash = object::annotation(pod, CONFIG_HASH).to_owned();
    object::set_annotation(&mut mirror, CONFIG_MIRROR, &hash);
    if !node_uid.is_empty() {
        let owner = json!([{
            "apiVersion": "v1", "controller": true, "kind": "Node", "name": node, "uid": node_uid,
        }]);
        object::set(&mut mirror, "metadata.ownerReferences", owner);
    }
    mirror
}

#[cfg(test)]
mod tests {
    use super::*;

    const POD: &str = "apiVersion: v1\nkind: Pod\nmetadata:\n  name: etcd\n  namespace: kube-system\n\
                       spec:\n  containers:\n  - name: etcd\n    image: registry.k8s.io/etcd:3.5.16-0\n";

    #[test]
    fn the_name_has_the_node_and_the_uid_hashes_the_content() {
        let pod = parse("etcd.yaml", POD, "controlplane", "now").unwrap();
        assert_eq!(object::name(&pod), "etcd-controlplane");
        let edited = parse(
            "etcd.yaml",
            &format!("{POD}  hostNetwork: true\n"),
            "controlplane",
            "now",
        );
        assert_ne!(object::uid(&pod), object::uid(&edited.unwrap()));
        let commented = parse(
            "etcd.yaml",
            &format!("# A remark.\n{POD}"),
            "controlplane",
            "now",
        );
        assert_eq!(object::uid(&pod), object::uid(&commented.unwrap()));
        let copy = parse("etcd.yaml.bak", POD, "controlplane", "now");
        assert_ne!(object::uid(&pod), object::uid(&copy.unwrap()));
        let mirror = mirror(&pod, "uid-of-node");
        assert_eq!(
            object::annotation(&mirror, CONFIG_MIRROR),
            object::uid(&pod)
        );
        assert_eq!(object::uid(&mirror), "");
    }

    #[test]
    fn invalid_manifests_are_rejected() {
        for (text, expected) in [
            ("", "found 0 documents"),
            ("a: [", ""),
            (
                &format!("{POD}    command: etcd\n"),
                "cannot unmarshal string",
            ),
            (
                &format!("{POD}    imagePullPolicy: never\n"),
                "Unsupported value",
            ),
            (
                &format!("{POD}    resources: {{requests: {{cpu: 2}}, limits: {{cpu: 1}}}}\n"),
                "must be less than or equal to cpu limit",
            ),
            ("kind: Service\napiVersion: v1\n", r#"kind \"Service\""#),
            ("kind: Pod\napiVersion: v1\n", "metadata.name"),
            (
                "kind: Pod\napiVersion: v1\nmetadata: {name: x}\n",
                "spec.containers",
            ),
            (
                "kind: Pod\napiVersion: v1\nmetadata: {name: x}\nspec: {containers: [{name: x}]}\n",
                "spec.containers[0].image: Required value",
            ),
            (
                "kind: Pod\napiVersion: v1\nmetadata: {name: x}\nspec: {containers: [{name: x, \
                 image: nginx, volumeMounts: [{name: data, mountPath: /x}]}]}\n",
                "Invalid([\"spec.containers[0].volumeMounts[0].name: Not found: \\\"data\\\"\"])",
            ),
        ] {
            let error = format!("{:?}", parse("x.yaml", text, "node01", "now").unwrap_err());
            assert!(error.contains(expected), "{text:?}: {error}");
        }
    }
}
