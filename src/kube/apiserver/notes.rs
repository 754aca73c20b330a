//! What handlers report besides their response.

use parking_lot::Mutex;

/// The notes of one request.
#[derive(Default)]
pub struct Notes {
    pub warnings: Mutex<Vec<String>>,
}

impl Notes {
    /// Adds a `Warning` header, also if the request fails. Duplicates are dropped.
    pub fn warn(&self, text: String) {
        let mut warnings = self.warnings.lock();
        if !warnings.contains(&text) {
            warnings.push(text);
        }
    }
}
