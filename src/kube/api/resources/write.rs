//! What the server sets in an object between defaulting and validation.

use serde_json::{Value, json};

use super::Resource;
use crate::object::{self, copy, remove, set};
use crate::strategy::{WriteContext, desired_state, inherit, keep_metadata, next_generation};

impl Resource {
    /// Sets what the server owns and undoes what the request may not change. Call it after mutating
    /// admission and before validation. `old` is `None` on creation, when `new` must already have
    /// its name and UID; `subresource` is empty for the object itself; `now` is an RFC 3339 time.
    pub fn prepare(&self, new: &mut Value, old: Option<&Value>, subresource: &str, now: &str) {
        match old {
            Some(old) => self.keep_stored(new, old, subresource),
            None if self.has_subresource("status") && !self.keeps_initial_status => {
                remove(new, "status");
            }
            None => {}
        }
        self.apply_defaults(new);
        (self.strategy)(
            new,
            &WriteContext {
                old,
                subresource,
                now,
            },
        );
        match old {
            _ if !self.has_generation => {}
            None => set(new, "metadata.generation", json!(1)),
            Some(old) if desired_state(old).ne(desired_state(new)) => next_generation(new, old),
            // Without the subresource, the status is a field like any other.
            Some(old) if !self.has_subresource("status") && old["status"] != new["status"] => {
                next_generation(new, old)
            }
            Some(_) => {}
        }
    }

    /// Marks an object as terminating. A shortened grace period counts from the first deletion.
    /// `now` is in seconds since the Unix epoch.
    pub fn mark_deleted(&self, object: &mut Value, seconds: i64, now: i64) {
        let previous =
            crate::time::seconds_at(object, "metadata.deletionGracePeriodSeconds").unwrap_or(0);
        let end = match crate::time::parse(object::text(object, "metadata.deletionTimestamp")) {
            Some(_) if previous == 0 => return,
            Some(end) => end.saturating_sub(previous - seconds).max(now),
            None => {
                if let Some(generation) = object::int(object, "metadata.generation") {
                    set(
                        object,
                        "metadata.generation",
                        generation.saturating_add(1).into(),
                    );
                }
                now + seconds
            }
        };
        set(
            object,
            "metadata.deletionTimestamp",
            crate::time::rfc3339(end).into(),
        );
        if self.is(&super::NAMESPACES) {
            set(object, "status.phase", json!("Terminating"));
        } else {
            set(
                object,
                "metadata.deletionGracePeriodSeconds",
                seconds.into(),
            );
        }
    }

    fn keep_stored(&self, new: &mut Value, old: &Value, subresource: &str) {
        for path in [
            "metadata.creationTimestamp",
            "metadata.generation",
            "metadata.namespace",
        ] {
            copy(old, new, path);
        }
        if object::is_deleting(old) {
            copy(old, new, "metadata.deletionTimestamp");
        }
        inherit(old, new, "metadata.uid");
        inherit(old, new, "metadata.deletionGracePeriodSeconds");
        if matches!(subresource, "status" | "approval") {
            let fields = desired_state(old).chain(desired_state(new));
            for field in fields.map(|(field, _)| field.clone()).collect::<Vec<_>>() {
                copy(old, new, &field);
            }
            if !self.is_builtin() {
                keep_metadata(old, new);
            }
        } else if self.has_subresource("status") {
            copy(old, new, "status");
        }
    }
}
