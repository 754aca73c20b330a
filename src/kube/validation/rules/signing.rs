//! Validation of CertificateSigningRequests. (`pkg/apis/certificates/validation`, 1.37.)

use pki::signing::Request;
use x509_parser::pem::Pem;

use super::field::Field;
use super::{dns_label, dns_subdomain};
use kube_api::object::list;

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
    let pem = go::base64::decode(spec.text_at("request"));
    let parsed = pem
        .map_err(|e| e.to_string())
        .and_then(|pem| Request::parse(&pem));
    if let Err(why) = parsed {
        spec.at("request").invalid_typed("*s", &why);
    }
    spec.at("usages").required("");
    let usages = spec.items("usages");
    for usage in &usages {
        usage.required_one_of(&USAGES);
    }
    for (usage, repeated) in spec.items_with_duplicates("usages", &[]) {
        if repeated {
            usage.duplicate();
        }
    }
    if spec.text_at("signerName") == "kubernetes.io/legacy-unknown" {
        spec.at("signerName")
            .invalid("the legacy signerName is not allowed via this API version");
    }
    signer_name(&spec.at("signerName"));
    let seconds = spec.at("expirationSeconds");
    if seconds.value.as_i64().is_some_and(|seconds| seconds < 600) {
        seconds.invalid("may not specify a duration less than 600 seconds (10 minutes)");
    }
}

/// A domain and a path, such as `example.com/signer`.
pub(super) fn signer_name(name: &Field<'_>) {
    if !name.required("") {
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
    name.with_value(&domain.into()).max_length(253);
    labels(name, domain, dns_label);
    if !domain.contains('.') {
        let why = "should be a domain with at least two segments separated by dots";
        name.invalid_as(&domain.into(), why);
    }
    labels(name, path, dns_subdomain);
    name.max_length(571);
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

/// An update through `approval`.
pub(crate) fn approval(request: &Field<'_>) {
    let conditions = request.at("status.conditions");
    let mut decision = None;
    for (condition, repeated) in request.items_with_duplicates("status.conditions", &["type"]) {
        let (kind, status) = (condition.at("type"), condition.at("status"));
        kind.required("");
        if status.required("") {
            status.one_of(if FINAL_CONDITIONS.contains(&kind.text()) {
                &["True"]
            } else {
                &["False", "True", "Unknown"]
            });
        }
        if FINAL_CONDITIONS[..2].contains(&kind.text())
            && *decision.get_or_insert(kind.text()) != kind.text()
        {
            let [a, b] =
                ["Approved", "Denied"].map(|kind| format!(r#"conditions[{{"type": "{kind}"}}]"#));
            conditions.declared().invalid_as(
                &format!("{{{a}, {b}}}").into(),
                &format!("must specify at most one of: `{a}`, `{b}`"),
            );
        }
        if repeated {
            kind.duplicate();
        }
    }
    let certificate = request.at("status.certificate");
    if certificate.changed()
        && certificate.is_set()
        && let Err(why) = certificates(certificate.text())
    {
        certificate.invalid_as(&"<certificate data>".into(), &why);
    }
    for kind in FINAL_CONDITIONS
        .iter()
        .filter(|kind| compare_condition_count(request, kind).is_lt())
    {
        conditions.forbidden(&format!(
            "updates may not remove a condition of type {kind:?}"
        ));
    }
}

/// An update through `status`.
pub(crate) fn status(request: &Field<'_>) {
    approval(request);
    for kind in FINAL_CONDITIONS[..2]
        .iter()
        .filter(|kind| compare_condition_count(request, kind).is_gt())
    {
        request
            .at("status.conditions")
            .forbidden(&format!("updates may not add a condition of type {kind:?}"));
    }
    let certificate = request.at("status.certificate");
    if certificate.changed() && !certificate.old_value().is_null() {
        certificate.forbidden("updates may not modify existing certificate content");
    }
}

/// The conditions that can't be taken back.
const FINAL_CONDITIONS: [&str; 3] = ["Approved", "Denied", "Failed"];

/// Whether there are more or fewer conditions of a type than before.
fn compare_condition_count(request: &Field<'_>, kind: &str) -> std::cmp::Ordering {
    let count = |object| {
        list(object, "status.conditions")
            .iter()
            .filter(|condition| condition["type"] == kind)
            .count()
    };
    count(request.value).cmp(&count(request.old_value()))
}

/// The PEM blocks in a base64 field.
pub(super) fn pem_blocks(encoded: &str) -> Vec<Pem> {
    let bytes = go::base64::decode(encoded).unwrap_or_default();
    Pem::iter_from_buffer(&bytes)
        .map_while(Result::ok)
        .collect()
}

fn certificates(encoded: &str) -> Result<(), String> {
    let blocks = pem_blocks(encoded);
    blocks
        .first()
        .ok_or("must contain at least one CERTIFICATE PEM block")?;
    for block in blocks {
        if block.label != "CERTIFICATE" {
            return Err(format!(
                "only CERTIFICATE PEM blocks are allowed, found {:?}",
                block.label
            ));
        }
        block
            .parse_x509()
            .map_err(|_| "x509: malformed certificate")?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::request;
    use serde_json::{Value, json};

    const GOOD: &str = include_str!("../../pki/signing/two-groups.csr");

    fn said(change: impl FnOnce(&mut Value)) -> Vec<String> {
        let text = go::base64::encode(GOOD);
        let mut object = json!({"spec": {"request": text, "usages": ["client auth"],
            "signerName": "kubernetes.io/kube-apiserver-client"}});
        change(&mut object["spec"]);
        let errors = crate::rules::check(&object, None, &request);
        errors.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn request_errors_match_upstream() {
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
