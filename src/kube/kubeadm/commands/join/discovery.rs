//! How a joining node learns a cluster's address and CA, and comes to trust them.

use kube_api::object::text;
use kube_api::resources::CONFIG_MAPS;
use pki::certificate::Certificate;
use serde_json::Value;

use crate::config::{BootstrapTokenDiscovery, Discovery, Duration, secrets::decode_hex};
use crate::credentials::Credentials;
use crate::error::{Context as _, Result, warn};
use crate::host::block_on;
use crate::phases::{kubeconfig, token};
use crate::wait::poll;

/// The cluster, and the user as which the kubelet asks for its certificate.
pub(crate) fn credentials(discovery: &Discovery, timeout: Duration) -> Result<Credentials> {
    let found = match (&discovery.file, &discovery.bootstrap_token) {
        (Some(file), _) => from_file(&file.path, timeout),
        (_, Some(by_token)) => from_token(by_token, timeout),
        _ => Err("couldn't find a valid discovery configuration".into()),
    };
    let mut found = found.context("couldn't validate the identity of the API Server")?;
    if !discovery.tls_bootstrap_token.is_empty() {
        found.0.user_name = "tls-bootstrap-token-user".into();
        found.0.user = [(
            "token".to_owned(),
            discovery.tls_bootstrap_token.clone().into(),
        )]
        .into_iter()
        .collect();
    }
    if found.0.user.is_empty() {
        return Err("could not find authentication credentials for the TLS bootstrap process. Please use Token discovery, a discovery file with embedded authentication credentials or a discovery file without authentication credentials but with the TLSBootstrapToken flag".into());
    }
    Certificate::parse(found.ca()?.as_bytes())
        .context("could not get CA certificate from discovery kubeconfig")?;
    Ok(found)
}

/// The ConfigMap `cluster-info`, once it has a signature for the token with this ID.
fn signed_info(credentials: &Credentials, id: &str, timeout: Duration) -> Result<Value> {
    let client = credentials.client()?;
    poll(timeout.into(), || {
        let map = block_on(client.get(&CONFIG_MAPS, "kube-public", "cluster-info"))
            .context("failed to request the cluster-info ConfigMap")?;
        match map["data"][format!("jws-kubeconfig-{id}")] {
            Value::Null => Err(format!(
                "could not find a JWS signature in the cluster-info ConfigMap for token ID {id:?}"
            )),
            _ => Ok(map),
        }
    })
}

/// A hash of `--discovery-token-ca-cert-hash`, in lower case.
fn pin(given: &str) -> Result<String> {
    let (format, hash) = given
        .split_once(':')
        .ok_or("invalid hash, expected \"format:hex-value\". Known format(s) are: sha256")?;
    if format.to_lowercase() != "sha256" {
        return Err(format!(
            "unknown hash format {format:?}. Known format(s) are: sha256"
        ));
    }
    if hash.len() / 2 != 32 {
        return Err(format!(
            "invalid hash {given:?}, expected a 32 byte SHA-256 hash, found {} bytes",
            hash.len() / 2
        ));
    }
    decode_hex(hash).context(format!(
        "invalid hash {given:?}, could not decode SHA-256 from hex"
    ))?;
    Ok(given.to_lowercase())
}

fn from_token(discovery: &BootstrapTokenDiscovery, timeout: Duration) -> Result<Credentials> {
    let (id, secret) = token::split(&discovery.token)?;
    let anonymous = Credentials::anonymous(&format!("https://{}", discovery.api_server_endpoint));
    let map = signed_info(
        &anonymous
            .clone()
            .with_cluster("insecure-skip-tls-verify", true),
        id,
        timeout,
    )?;
    let pins = discovery
        .ca_cert_hashes
        .iter()
        .map(|hash| pin(hash))
        .collect::<Result<Vec<_>>>()
        .context("invalid discovery token CA certificate hash")?;
    let content = text(&map, "data.kubeconfig");
    if content.is_empty() {
        return Err("there is no kubeconfig key in the cluster-info ConfigMap. This API Server isn't set up for token bootstrapping, can't connect".into());
    }
    if map["data"][format!("jws-kubeconfig-{id}")] != token::signature(content, id, secret) {
        return Err("failed to verify JWS signature of received cluster info object, can't trust this API Server".into());
    }
    let found = Credentials::parse("cluster-info", content)
        .context("couldn't parse the kubeconfig file in the cluster-info ConfigMap")?;
    if pins.is_empty() {
        return Ok(found);
    }
    let ca = found.ca()?;
    let authorities = Certificate::parse_all(ca.as_bytes())
        .context("failed to parse cluster CA from the cluster-info ConfigMap")?;
    let hashes = Vec::from_iter(authorities.iter().map(Certificate::public_key_hash));
    if !hashes.iter().any(|hash| pins.contains(hash)) {
        return Err(format!(
            "cluster CA found in cluster-info ConfigMap is invalid: none of the public keys {:?} are pinned",
            hashes.join(":")
        ));
    }
    let verified = signed_info(
        &anonymous.with_cluster("certificate-authority-data", go::base64::encode(ca)),
        id,
        timeout,
    )?;
    if text(&verified, "data.kubeconfig") != content {
        return Err("the second kubeconfig from the cluster-info ConfigMap (using validated TLS) was different from the first".into());
    }
    Ok(found)
}

fn read_file(path: &str) -> Result<Credentials> {
    let Some(rest) = path.strip_prefix("https://") else {
        return Credentials::load(path);
    };
    let (server, target) = rest.split_once('/').unwrap_or((rest, ""));
    let body = Credentials::anonymous(&format!("https://{server}")).download(&format!("/{target}"));
    Credentials::parse(
        path,
        &body.context(format!(
            "error trying to fetch discovery kubeconfig over HTTPS from {path}"
        ))?,
    )
}

fn from_file(path: &str, timeout: Duration) -> Result<Credentials> {
    let found = read_file(path)?;
    if found.0.cluster.is_empty() {
        return Err("the provided kubeconfig file must have at least one Cluster defined".into());
    }
    let client = found.client()?;
    let map = poll(timeout.into(), || {
        match block_on(client.get(&CONFIG_MAPS, "kube-public", "cluster-info")) {
            Err(error) if error.code().is_some_and(|code| code == 403) => {
                warn(
                    "file.go:102",
                    "[discovery] Could not access the cluster-info ConfigMap for refreshing the cluster-info information, but the TLS cert is valid so proceeding...",
                );
                Ok(Value::Null)
            }
            outcome => outcome.context(format!(
                "Abort reading the cluster-info ConfigMap after timeout of {timeout}"
            )),
        }
    })?;
    let published =
        Credentials::parse("cluster-info", text(&map, "data.kubeconfig")).unwrap_or_default();
    if ![found.server(), ""].contains(&published.server()) {
        warn(
            "file.go:132",
            &format!(
                "[discovery] the API Server endpoint {:?} in use is different from the endpoint {:?} which defined in the cluster-info ConfigMap",
                found.server(),
                published.server()
            ),
        );
    }
    match found.ca()?.is_empty() {
        true => Ok(found.with_cluster(
            "certificate-authority-data",
            go::base64::encode(published.ca()?),
        )),
        false => Ok(found),
    }
}

/// The text of `bootstrap-kubelet.conf`, which names no other files.
pub(crate) fn bootstrap_kubeconfig(
    credentials: &Credentials,
    cluster_name: &str,
    server: &str,
) -> Result<String> {
    let mut user = credentials.0.user.clone();
    for name in ["client-certificate", "client-key"] {
        if user.remove(name).is_some() {
            user.insert(
                format!("{name}-data"),
                go::base64::encode(credentials.user_data(name)?).into(),
            );
        }
    }
    Ok(kubeconfig::text(
        cluster_name,
        server,
        &credentials.ca()?,
        &credentials.0.user_name,
        user.into(),
    ))
}
