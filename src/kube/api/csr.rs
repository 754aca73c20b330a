//! The status of CertificateSigningRequests.

use serde_json::Value;

use crate::object::{condition, text};

/// A CertificateSigningRequest's condition, as shown by `get` and `describe`.
#[must_use]
pub fn state(object: &Value) -> String {
    let has = |kind: &str| condition(object, kind).is_some();
    let mut state = if has("Denied") {
        "Denied"
    } else if has("Approved") {
        "Approved"
    } else {
        "Pending"
    }
    .to_owned();
    if has("Failed") {
        state.push_str(",Failed");
    }
    if !text(object, "status.certificate").is_empty() {
        state.push_str(",Issued");
    }
    state
}
