//! The annotations that named seccomp and AppArmor profiles before Pods had fields for them.

use serde_json::{Value, json};

/// The prefix of an AppArmor annotation's key. A container's name follows it.
pub const APP_ARMOR: &str = "container.apparmor.security.beta.kubernetes.io/";

/// The seccomp or AppArmor profile that an annotation names; `None` if it is invalid.
pub fn profile(name: &str) -> Option<Value> {
    Some(match name {
        "unconfined" => json!({"type": "Unconfined"}),
        "runtime/default" => json!({"type": "RuntimeDefault"}),
        _ => json!({"type": "Localhost", "localhostProfile": name.strip_prefix("localhost/")?}),
    })
}
