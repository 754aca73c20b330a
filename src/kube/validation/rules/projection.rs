//! Validation of projected volumes.

use std::collections::HashSet;

use super::field::Field;
use super::names::{dns_subdomain, qualified_name, volume_path};
use super::signing::signer_name;
use super::volume::{downward, key_to_path, mode};

/// Checks a projected volume, whose paths must be unique.
pub(super) fn projected(volume: &Field<'_>) {
    mode(&volume.at("defaultMode"));
    let mut paths = HashSet::new();
    let mut unique = |path: &str, shown: &str| {
        if !path.is_empty() && !paths.insert(path.to_owned()) {
            volume.invalid_as(&shown.into(), "conflicting duplicate paths");
        }
    };
    for source in volume.items("sources") {
        let given = |kind| Some(source.at(kind)).filter(Field::is_set);
        for files in ["secret", "configMap"].into_iter().filter_map(given) {
            files.require_fields(&["name"]);
            for item in files.items("items") {
                key_to_path(&item);
                unique(item.text_at("path"), files.text_at("name"));
            }
        }
        for file in source.items("downwardAPI.items") {
            downward(&file, &source.at("downwardAPI"));
            unique(file.text_at("path"), file.text_at("path"));
        }
        if let Some(token) = given("serviceAccountToken") {
            service_account_token(&token, volume);
        }
        if let Some(bundle) = given("clusterTrustBundle") {
            trust_bundle(&bundle);
            unique(bundle.text_at("path"), bundle.text_at("path"));
        }
        if let Some(request) = given("podCertificate") {
            certificate(&request);
            let files = ["credentialBundlePath", "keyPath", "certificateChainPath"]
                .map(|field| request.at(field));
            for file in &files {
                file.format(volume_path);
                unique(file.text(), file.text());
            }
            if files.iter().all(Field::is_empty) {
                request.missing("specify at least one of credentialBundlePath, keyPath, and certificateChainPath");
            }
        }
        if source
            .value
            .as_object()
            .is_some_and(|kinds| kinds.len() > 1)
        {
            source.forbidden("may not specify more than 1 volume type per source");
        }
    }
}

fn trust_bundle(bundle: &Field<'_>) {
    let [name, signer, selector] =
        ["name", "signerName", "labelSelector"].map(|field| bundle.at(field));
    match (name.is_set(), signer.is_set()) {
        (true, true) => bundle.invalid_typed(
            "ClusterTrustBundleProjection",
            "only one of name and signerName may be used",
        ),
        (true, false) => {
            name.required("must be a valid object name");
            for problem in dns_subdomain(name.text().rsplit(':').next().unwrap_or("")) {
                name.invalid(&format!("not a valid clustertrustbundlename: {problem}"));
            }
            if selector.is_set() {
                selector.invalid_typed(
                    "LabelSelector",
                    "labelSelector must be unset if name is specified",
                );
            }
        }
        (false, true) => {
            signer.required("must be a valid signer name");
            signer_name(&signer);
            selector.selector();
        }
        (false, false) => bundle.missing("either name or signerName must be specified"),
    }
    bundle.at("path").required_as(volume_path);
}

fn certificate(request: &Field<'_>) {
    const DAY: i64 = 24 * 3600;
    signer_name(&request.at("signerName"));
    for (key, _) in request.entries("userAnnotations") {
        let key = key.to_lowercase().into();
        request
            .at("userAnnotations")
            .with_value(&key)
            .required_as(|key| match qualified_name(key) {
                problems if problems.is_empty() && !key.contains('/') => {
                    vec!["must be a domain-prefixed key (such as \"acme.io/foo\")".to_owned()]
                }
                problems => problems,
            });
    }
    request.at("keyType").required_one_of(&[
        "RSA3072",
        "RSA4096",
        "ECDSAP256",
        "ECDSAP384",
        "ECDSAP521",
        "ED25519",
    ]);
    let own = format!(".{}", request.text_at("signerName")).contains(".kubernetes.io/");
    let (seconds, most) = (
        request.at("maxExpirationSeconds"),
        if own { DAY } else { 91 * DAY },
    );
    match seconds.value.as_i64() {
        Some(..3600) => seconds.invalid("if provided, maxExpirationSeconds must be >= 3600"),
        Some(given) if given > most => seconds.invalid(&format!(
            "if provided, maxExpirationSeconds must be <= {most}"
        )),
        _ => {}
    }
}

fn service_account_token(token: &Field<'_>, volume: &Field<'_>) {
    let seconds = token.at("expirationSeconds");
    match seconds.value.as_i64() {
        None => seconds.missing(""),
        Some(..600) => seconds.invalid("may not specify a duration less than 10 minutes"),
        Some(0x1_0000_0001..) => {
            seconds.invalid("may not specify a duration larger than 2^32 seconds");
        }
        Some(_) => {}
    }
    // The reference names the path of the volume, not of the token.
    let path = volume.at("path").with_value(token.at("path").value);
    if path.required("") {
        path.format(volume_path);
    }
}
