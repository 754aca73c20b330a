//! Validation of ConfigMaps and Secrets. (`pkg/apis/core/validation`, 1.37.)

use serde_json::Value;

use super::field::Field;
use super::names::config_key;
use kube_api::object::{annotation, at, flag};

/// Maximum total size of the values, in bytes.
const MAX_TOTAL_BYTES: usize = 1024 * 1024;

/// A ConfigMap.
pub(crate) fn config_map(map: &Field<'_>) {
    immutable_data(map, &["data", "binaryData"]);
    let mut size = 0;
    for (key, value) in map.entries("data") {
        let shown = Value::from(key);
        value.with_value(&shown).format(config_key);
        if at(map.value, "binaryData").get(key).is_some() {
            value
                .with_value(&shown)
                .invalid("duplicate of key present in binaryData");
        }
        size += value.text().len();
    }
    for (key, value) in map.entries("binaryData") {
        value.with_value(&Value::from(key)).format(config_key);
        size += bytes(value.value).len();
    }
    if size > MAX_TOTAL_BYTES {
        map.with_path("[]").too_long(MAX_TOTAL_BYTES);
    }
}

/// A Secret.
pub(crate) fn secret(secret: &Field<'_>) {
    secret.at("type").immutable();
    immutable_data(secret, &["data"]);
    let mut size = 0;
    for (key, value) in secret.entries("data") {
        value.with_value(&Value::from(key)).format(config_key);
        size += bytes(value.value).len();
    }
    if size > MAX_TOTAL_BYTES {
        secret.at("data").too_long(MAX_TOTAL_BYTES);
    }
    keys_for_type(secret);
}

/// With `immutable: true`, neither the data nor the flag itself can change.
fn immutable_data(object: &Field<'_>, fields: &[&str]) {
    const MESSAGE: &str = "field is immutable when `immutable` is set";
    if !object.old.is_some_and(|old| flag(old, "immutable")) {
        return;
    }
    if !flag(object.value, "immutable") {
        object.at("immutable").forbidden(MESSAGE);
    }
    for field in fields.iter().map(|field| object.at(field)) {
        if field.changed() {
            field.forbidden(MESSAGE);
        }
    }
}

fn bytes(value: &Value) -> Vec<u8> {
    let text = value.as_str().unwrap_or("");
    let decoded = go::base64::decode(text);
    decoded.unwrap_or_default()
}

/// Checks the keys that a Secret's type requires.
fn keys_for_type(secret: &Field<'_>) {
    let data = at(secret.value, "data");
    let field = |key: &str| secret.at(&format!("data[{key}]"));
    let needs = |key: &str| {
        if data.get(key).is_none() {
            field(key).missing("");
        }
    };
    match secret.text_at("type") {
        "kubernetes.io/service-account-token" => {
            const ACCOUNT: &str = "kubernetes.io/service-account.name";
            if annotation(secret.value, ACCOUNT).is_empty() {
                secret
                    .at(&format!("metadata.annotations[{ACCOUNT}]"))
                    .missing("");
            }
        }
        "kubernetes.io/dockercfg" => json(&field(".dockercfg"), data.get(".dockercfg")),
        "kubernetes.io/dockerconfigjson" => {
            json(&field(".dockerconfigjson"), data.get(".dockerconfigjson"));
        }
        "kubernetes.io/basic-auth" => {
            let fields = ["username", "password"];
            if fields.iter().all(|key| data.get(key).is_none()) {
                fields.iter().for_each(|key| field(key).missing(""));
            }
        }
        "kubernetes.io/ssh-auth" => {
            let key = data.get("ssh-privatekey");
            if key.is_none_or(|key| bytes(key).is_empty()) {
                field("ssh-privatekey").missing("");
            }
        }
        "kubernetes.io/tls" => {
            needs("tls.crt");
            needs("tls.key");
        }
        _ => {}
    }
}

/// A value that must be a JSON object.
fn json(field: &Field<'_>, value: Option<&Value>) {
    let Some(value) = value else {
        return field.missing("");
    };
    if let Some(why) = json_object_error(&bytes(value)) {
        field.invalid_as(&"<secret contents redacted>".into(), &why);
    }
}

/// Go's error if the bytes aren't a JSON object; `None` if they are.
fn json_object_error(bytes: &[u8]) -> Option<String> {
    match go::json::parse(bytes, usize::MAX, &mut |_, _| {}) {
        Ok(Value::Object(_) | Value::Null) => None,
        Ok(value) => Some(format!(
            "json: cannot unmarshal {} into Go value of type map[string]interface {{}}",
            go::json::type_name(&value)
        )),
        Err(why) => Some(why),
    }
}
