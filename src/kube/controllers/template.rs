//! Hashes Pod templates and creates Pods from them.

use kube_api::object::{self, at};
use kube_api::resources::Resource;
use serde_json::{Value, json};

/// The label that tells the ReplicaSets of a Deployment apart.
pub(crate) const HASH_LABEL: &str = "pod-template-hash";

/// A short 32-bit FNV-1a hash in the alphabet of generated names. Kubernetes hashes a dump of the
/// Go struct, so its values differ.
pub(crate) fn hash(value: &Value, salt: i64) -> String {
    let mut hash: u32 = 0x811c_9dc5;
    for byte in value.to_string().bytes() {
        hash = (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    }
    if salt > 0 {
        for byte in salt.to_le_bytes() {
            hash = (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
        }
    }
    encode(hash)
}

/// A hash in the alphabet of generated names.
pub(crate) fn encode(hash: u32) -> String {
    const ALPHABET: &[u8] = b"bcdfghjklmnpqrstvwxz2456789";
    hash.to_string()
        .bytes()
        .map(|b| char::from(ALPHABET[usize::from(b) % ALPHABET.len()]))
        .collect()
}

/// A template without the hash label: what two ReplicaSets are compared by.
pub(crate) fn without_hash(template: &Value) -> Value {
    let mut template = template.clone();
    if let Some(labels) = template["metadata"]["labels"].as_object_mut() {
        labels.remove(HASH_LABEL);
    }
    object::remove(&mut template, "metadata.creationTimestamp");
    template
}

/// A Pod from a template, controlled by `owner` and named after it.
pub(crate) fn pod(template: &Value, owner: &Value, kind: &Resource) -> Value {
    let (namespace, prefix) = (object::namespace(owner), object::name(owner));
    let mut pod = json!({"metadata": {"generateName": format!("{prefix}-"), "namespace": namespace,
        "ownerReferences": [crate::owner(owner, kind)]}, "spec": at(template, "spec")});
    for field in ["labels", "annotations", "finalizers"] {
        object::copy(&template["metadata"], &mut pod["metadata"], field);
    }
    pod
}
