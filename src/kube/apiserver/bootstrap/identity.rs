//! What an API server publishes about itself in `kube-system`: its Lease, and its authentication
//! settings for extension servers.

use kube_api::flags::Flags;
use kube_api::resources::{CONFIG_MAPS, LEASES};
use kube_api::time::rfc3339_micro;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::{RENEW_INTERVAL, ensure, replace_paths, with_server_fields};
use crate::app::App;
use crate::config_file;

/// Keeps the objects up to date forever.
pub(crate) async fn publish(app: &App, flags: &Flags) {
    let host = component::hostname();
    let name = lease_name(&host);
    let holder = format!("{name}_{}", component::uuid());
    let config_map = |name: &str, data: Value| {
        with_server_fields(
            &CONFIG_MAPS,
            json!({"metadata": {"name": name, "namespace": "kube-system"}, "data": data}),
        )
    };
    loop {
        let now = rfc3339_micro(component::now_micro());
        let lease = json!({"metadata": {"name": name, "namespace": "kube-system", "labels": {
                "apiserver.kubernetes.io/identity": "kube-apiserver", "kubernetes.io/hostname": host}},
            "spec": {"holderIdentity": holder, "leaseDurationSeconds": 3600, "renewTime": now}});
        let lease = with_server_fields(&LEASES, lease);
        let settings = config_map("extension-apiserver-authentication", authentication(flags));
        let tracking = config_map(
            "kube-apiserver-legacy-service-account-token-tracking",
            json!({"since": now.get(..10)}),
        );
        let written = tokio::try_join!(
            ensure(app, &LEASES, &lease, |old, new| replace_paths(
                old,
                new,
                &["spec"]
            )),
            ensure(app, &CONFIG_MAPS, &settings, |old, new| replace_paths(
                old,
                new,
                &["data"]
            )),
            ensure(app, &CONFIG_MAPS, &tracking, |_, _| None),
        );
        if let Err(error) = written {
            component::log::error_s(
                "controller.go",
                "Failed to update lease",
                &[("err", &error.to_string())],
            );
        }
        tokio::time::sleep(RENEW_INTERVAL).await;
    }
}

/// `apiserver-` and 128 bits of a hash of the host name, in base 32.
fn lease_name(host: &str) -> String {
    let mut hash = Sha256::new();
    for part in [host, "kube-apiserver"] {
        hash.update((part.len() as u16).to_be_bytes());
        hash.update(part);
    }
    let digits = data_encoding::BASE32_NOPAD.encode(&hash.finalize()[..16]);
    format!("apiserver-{}", digits.to_lowercase())
}

fn authentication(flags: &Flags) -> Value {
    let mut data = json!({});
    for name in ["client-ca-file", "requestheader-client-ca-file"] {
        if let Some(Ok(pem)) = flags.get(name).map(config_file::read) {
            data[name] = json!(pem);
        }
    }
    if flags.get("requestheader-client-ca-file").is_some() {
        for list in [
            "allowed-names",
            "extra-headers-prefix",
            "group-headers",
            "username-headers",
        ] {
            let name = format!("requestheader-{list}");
            data[&name] = json!(json!(flags.all(&name)).to_string());
        }
    }
    data
}

#[cfg(test)]
mod tests {
    #[test]
    fn lease_name_matches_a_kind_cluster() {
        assert_eq!(
            super::lease_name("kind-control-plane"),
            "apiserver-c7uylvfxlbqccnk6myfkwetzze"
        );
    }
}
