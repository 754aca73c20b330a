//! Validation of CertificateSigningRequests. (`pkg/apis/certificates/validation`, 1.32.)

use base64::Engine as _;

use super::field::Field;
use super::{dns_label, dns_subdomain};
use crate::signing::Request;

/// What a certificate may be used for.
const USAGES: [&str; 23] = [
    "any",
    "cert sign",
    "client auth",
    "code signing",
    "content commitment",
    "crl sign",
    "data encipherment",
    "decipher only",
    "digital signature",
    "email protection",
    "encipher only",
    "ipsec end system",
    "ipsec tunnel",
    "ipsec user",
    "key agreement",
    "key encipherment",
    "microsoft sgc",
    "netscape sgc",
    "ocsp signing",
    "s/mime",
    "server auth",
    "signing",
    "timestamping",
];

/// A CertificateSigningRequest.
pub(crate) fn request(request: &Field<'_>) {
    let spec = request.at("spec");
    let pem = base64::engine::general_purpose::STANDARD.decode(spec.text_at("request"));
    let parsed = pem
        .map_err(|e| e.to_string())
        .and_then(|pem| Request::parse(&pem));
    if let Err(why) = parsed {
        spec.at("request").invalid(&why);
    }
    spec.at("usages").required("");
    let usages = spec.items("usages");
    for usage in &usages {
        usage.must_be(&USAGES);
    }
    for (index, usage) in usages.iter().enumerate() {
        if usages[..index]
            .iter()
            .any(|other| other.value == usage.value)
        {
            usage.duplicate();
        }
    }
    signer_name(&spec.at("signerName"));
    let seconds = spec.at("expirationSeconds");
    if seconds.value.as_i64().is_some_and(|seconds| seconds < 600) {
        seconds.invalid("may not specify a duration less than 600 seconds (10 minutes)");
    }
}

/// A domain and a path, such as `example.com/signer`.
fn signer_name(name: &Field<'_>) {
    if !name.required("") {
        return;
    }
    if name.text() == "kubernetes.io/legacy-unknown" {
        name.invalid("the legacy signerName is not allowed via this API version");
        return;
    }
    let Some((domain, path)) = name
        .text()
        .split_once('/')
        .filter(|(_, p)| !p.contains('/'))
    else {
        name.invalid(
            "must be a fully qualified domain and path of the form 'example.com/signer-name'",
        );
        return;
    };
    labels(name, domain, dns_label);
    if !domain.contains('.') {
        let why = "should be a domain with at least two segments separated by dots";
        name.invalid_as(&domain.into(), why);
    }
    labels(name, path, dns_subdomain);
}

/// Reports the first invalid label in one part of the name.
fn labels(name: &Field<'_>, part: &str, format: fn(&str) -> Vec<String>) {
    let bad = part.split('.').find(|label| !format(label).is_empty());
    for problem in bad.into_iter().flat_map(format) {
        let label = bad.unwrap_or_default();
        let why = format!("validating label {label:?}: {problem}");
        name.invalid_as(&part.into(), &why);
    }
}

#[cfg(test)]
mod tests {
    use super::request;
    use base64::Engine as _;
    use serde_json::{Value, json};

    const GOOD: &str = include_str!("../signing/two-groups.csr");

    fn said(change: impl FnOnce(&mut Value)) -> Vec<String> {
        let text = base64::engine::general_purpose::STANDARD.encode(GOOD);
        let mut object = json!({"spec": {"request": text, "usages": ["client auth"],
            "signerName": "kubernetes.io/kube-apiserver-client"}});
        change(&mut object["spec"]);
        let mut errors = Vec::new();
        crate::validate::field::check(&object, None, &mut errors, request);
        errors.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn requests_have_the_words_of_the_reference() {
        assert_eq!(said(|_| {}), [""; 0]);
        assert_eq!(
            said(|spec| spec["request"] = json!("eA==")),
            ["spec.request: Invalid value: \"eA==\": PEM block type must be CERTIFICATE REQUEST"]
        );
        assert_eq!(
            said(|spec| *spec = json!({"request": spec["request"]})),
            [
                "spec.usages: Required value",
                "spec.signerName: Required value"
            ]
        );
        assert_eq!(
            said(|spec| spec["expirationSeconds"] = json!(599)),
            [
                "spec.expirationSeconds: Invalid value: 599: may not specify a duration less than 600 seconds (10 minutes)"
            ]
        );
        assert_eq!(
            said(|spec| spec["usages"] = json!(["client auth", "client auth"])),
            ["spec.usages[1]: Duplicate value: \"client auth\""]
        );
        for (name, why) in [
            ("mine", "fully qualified domain"),
            ("a/b", "at least two segments"),
            (
                "A.io/b",
                "validating label \"A\": a lowercase RFC 1123 label",
            ),
            (
                "a.io/B_",
                "validating label \"B_\": a lowercase RFC 1123 subdomain",
            ),
        ] {
            assert!(
                said(|spec| spec["signerName"] = json!(name))[0].contains(why),
                "{name}"
            );
        }
    }
}
