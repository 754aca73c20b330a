//! What handlers report besides their response: warnings, and details for the audit log.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use serde_json::Value;

/// The notes of one request.
#[derive(Default)]
pub(crate) struct Notes {
    pub warnings: Mutex<Vec<String>>,
    pub annotations: Mutex<BTreeMap<String, String>>,
    /// The decoded request body: `None` unless the request is audited, and null until it is known.
    pub body: Mutex<Option<Value>>,
}

impl Notes {
    /// Adds a `Warning` header, also if the request fails. Duplicates are dropped.
    pub(crate) fn warn(&self, text: String) {
        let mut warnings = self.warnings.lock();
        if !warnings.contains(&text) {
            warnings.push(text);
        }
    }

    /// Adds an annotation to the audit event.
    pub(crate) fn annotate(&self, key: &str, value: &str) {
        self.annotations
            .lock()
            .insert(key.to_owned(), value.to_owned());
    }

    /// Records the request body for the audit event. The first call wins.
    pub(crate) fn record_body(&self, body: &Value) {
        if let Some(slot @ Value::Null) = &mut *self.body.lock() {
            *slot = body.clone();
        }
    }
}
