//! The Secret `kubeadm-certs`, which carries the CAs to a new control plane, encrypted with AES-GCM.

use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use serde_json::{Value, json};

use super::objects::{group, with_readers};
use crate::config::{ClusterConfiguration, JOINING_GROUP, secrets::decode_hex};
use crate::error::Result;
use crate::paths::join;

/// The files that are shared: their keys in the Secret, and their paths.
pub(crate) fn files(cluster: &ClusterConfiguration, directory: &str) -> Vec<(String, String)> {
    let own = |name: &str| (name.replace('/', "-"), join(directory, name));
    let mut files = [
        "ca.crt",
        "ca.key",
        "front-proxy-ca.crt",
        "front-proxy-ca.key",
        "sa.pub",
        "sa.key",
    ]
    .map(own)
    .to_vec();
    match &cluster.etcd.external {
        None => files.extend(["etcd/ca.crt", "etcd/ca.key"].map(own)),
        Some(etcd) => {
            let paths = [
                ("-ca.crt", &etcd.ca_file),
                (".crt", &etcd.cert_file),
                (".key", &etcd.key_file),
            ];
            files.extend(paths.map(|(end, path)| (format!("external-etcd{end}"), path.clone())));
        }
    }
    files
}

/// The Secret, and the right of joining nodes to read it. It is deleted with the token `owner`.
pub(crate) fn objects(data: Value, owner: &Value) -> [Value; 3] {
    let (name, uid) = (kube_api::object::name(owner), kube_api::object::uid(owner));
    let owner = json!({ "apiVersion": "v1", "kind": "Secret", "name": name, "uid": uid, "controller": true, "blockOwnerDeletion": true });
    let metadata =
        json!({ "name": "kubeadm-certs", "namespace": "kube-system", "ownerReferences": [owner] });
    let secret =
        json!({ "apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data });
    with_readers(secret, "kubeadm:kubeadm-certs", &[group(JOINING_GROUP)])
}

/// A certificate key made of random bytes.
pub(crate) fn generate_key(random: [u8; 32]) -> String {
    random.map(|byte| format!("{byte:02x}")).concat()
}

fn cipher(key: &str) -> Result<LessSafeKey> {
    let key = UnboundKey::new(&AES_256_GCM, &decode_hex(key)?);
    Ok(LessSafeKey::new(
        key.or(Err("crypto/aes: invalid key size"))?,
    ))
}

/// The nonce, followed by the encrypted data. The nonce must be random.
pub(crate) fn encrypt(key: &str, nonce: [u8; NONCE_LEN], mut data: Vec<u8>) -> Result<Vec<u8>> {
    let sealed = cipher(key)?.seal_in_place_append_tag(
        Nonce::assume_unique_for_key(nonce),
        Aad::empty(),
        &mut data,
    );
    sealed.or(Err("cipher: message too large for GCM"))?;
    Ok([&nonce[..], &data].concat())
}

/// The reverse of [`encrypt`].
pub(crate) fn decrypt(key: &str, mut data: Vec<u8>) -> Result<Vec<u8>> {
    let (nonce, sealed) = data
        .split_first_chunk_mut()
        .ok_or("size of data is less than the nonce")?;
    let opened =
        cipher(key)?.open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::empty(), sealed);
    Ok(opened
        .or(Err("cipher: message authentication failed"))?
        .to_vec())
}
