//! ConfigMaps, Secrets, ServiceAccounts and CertificateSigningRequests.

use super::page::{Page, all_pairs};
use crate::error::{Outcome, fail};
use kube_api::object::{int, list, name, text};
use pki::signing::Request;
use serde_json::Value;

pub(super) fn config_map(page: &mut Page, object: &Value) {
    page.name(object);
    page.meta(object);
    page.line("\nData\n====");
    for (key, value) in object["data"].as_object().into_iter().flatten() {
        let value = value.as_str().unwrap_or_default();
        page.line(format_args!("{key}:\n----\n{value}\n"));
    }
    page.line("\nBinaryData\n====");
    for (key, value) in object["binaryData"].as_object().into_iter().flatten() {
        page.line(format_args!("{key}: {} bytes", decoded(value).len()));
    }
    page.line("");
}

fn decoded(value: &Value) -> Vec<u8> {
    // The server takes nothing else.
    go::base64::decode(value.as_str().unwrap_or_default()).unwrap_or_default()
}

pub(super) fn secret(page: &mut Page, object: &Value) {
    let kind = text(object, "type");
    page.name(object);
    page.meta(object);
    page.line(format_args!("\nType:\t{kind}\n\nData\n===="));
    for (key, value) in object["data"].as_object().into_iter().flatten() {
        let value = decoded(value);
        if key == "token" && kind == "kubernetes.io/service-account-token" {
            page.field(key, String::from_utf8_lossy(&value));
        } else {
            page.field(key, format_args!("{} bytes", value.len()));
        }
    }
}

pub(super) fn service_account(page: &mut Page, object: &Value) {
    page.name(object);
    page.meta(object);
    let secrets = list(object, "imagePullSecrets").iter();
    let secrets = secrets.map(|secret| text(secret, "name").to_owned());
    page.rows("Image pull secrets", &secrets.collect::<Vec<_>>());
}

pub(super) fn signing_request(page: &mut Page, object: &Value) -> Outcome {
    let spec = &object["spec"];
    let request = match Request::parse(&decoded(&spec["request"])) {
        Ok(request) => request,
        Err(e) => return fail(format!("Error parsing CSR: {e}")),
    };
    page.field("Name", name(object));
    page.field("Labels", all_pairs(&object["metadata"]["labels"]));
    page.field("Annotations", all_pairs(&object["metadata"]["annotations"]));
    page.created(object);
    page.field("Requesting User", text(spec, "username"));
    page.optional_field("Signer", &spec["signerName"]);
    if let Some(seconds) = int(spec, "expirationSeconds") {
        page.field(
            "Requested Duration",
            kube_api::time::human_duration(seconds),
        );
    }
    page.field("Status", kube_api::csr::state(object));
    page.line("Subject:");
    page.field("\tCommon Name", &request.common_name);
    page.field("\tSerial Number", &request.serial_number);
    subject_fields(page, &request.subject_parts());
    let names = request.alternative_names();
    if !names.is_empty() {
        page.line("Subject Alternative Names:");
    }
    subject_fields(page, &names);
    Ok(())
}

fn subject_fields(page: &mut Page, parts: &[(&str, Vec<String>)]) {
    for (title, values) in parts {
        page.field(&format!("\t{title}"), values.join("\n\t\t"));
    }
}
