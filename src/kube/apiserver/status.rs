//! `Status` responses, with the messages, reasons and codes of apimachinery's
//! `api/errors/errors.go` (0.37).

use kube_api::object::set_nonempty;
use kube_api::resources::Resource;
use serde_json::{Value, json};
use validation::FieldError;

/// An API error.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{message}")]
pub(crate) struct Failure {
    /// HTTP status code.
    pub code: u16,
    /// Machine-readable reason; empty where the reference has none.
    pub reason: &'static str,
    /// The human-readable message.
    pub message: String,
    /// The `details` field; null if there is none.
    pub details: Value,
    /// How to go on after a page has expired.
    pub continue_token: Option<String>,
}

fn details(resource: &Resource, name: &str) -> Value {
    kind_details(&resource.group, &resource.plural, name)
}

pub(crate) fn kind_details(group: &str, kind: &str, name: &str) -> Value {
    let mut details = json!({});
    set_nonempty(&mut details, "kind", kind);
    set_nonempty(&mut details, "name", name);
    set_nonempty(&mut details, "group", group);
    details
}

impl Failure {
    /// An error without details.
    pub(crate) fn new(code: u16, reason: &'static str, message: impl Into<String>) -> Failure {
        Failure {
            code,
            reason,
            message: message.into(),
            details: Value::Null,
            continue_token: None,
        }
    }
    /// Sets the `details` field.
    pub(crate) fn with_details(self, details: Value) -> Failure {
        Failure { details, ..self }
    }
    /// 413.
    pub(crate) fn too_large(why: &str) -> Failure {
        Failure::new(
            413,
            "RequestEntityTooLarge",
            format!("Request entity too large: {why}"),
        )
    }
    /// 504 for a resource version that this server hasn't reached.
    pub(crate) fn future_version(wanted: i64, current: i64) -> Failure {
        let message = format!("Timeout: Too large resource version: {wanted}, current: {current}");
        let cause =
            json!({"reason": "ResourceVersionTooLarge", "message": "Too large resource version"});
        Failure::new(504, "Timeout", message)
            .with_details(json!({"retryAfterSeconds": 1, "causes": [cause]}))
    }
    /// 404 for an object.
    pub(crate) fn not_found(resource: &Resource, name: &str) -> Failure {
        Failure {
            code: 404,
            reason: "NotFound",
            message: format!("{} \"{name}\" not found", resource.qualified()),
            details: details(resource, name),
            continue_token: None,
        }
    }
    /// 404 for a path that nothing is served at.
    pub(crate) fn no_such_path() -> Failure {
        Failure {
            details: json!({}),
            ..Failure::new(
                404,
                "NotFound",
                "the server could not find the requested resource",
            )
        }
    }
    /// 409: the object already exists.
    pub(crate) fn already_exists(resource: &Resource, name: &str) -> Failure {
        Failure {
            code: 409,
            reason: "AlreadyExists",
            message: format!("{} \"{name}\" already exists", resource.qualified()),
            details: details(resource, name),
            continue_token: None,
        }
    }
    /// 409: the object changed meanwhile, or is not the one that was meant.
    pub(crate) fn conflict(resource: &Resource, name: &str, why: &str) -> Failure {
        Failure {
            code: 409,
            reason: "Conflict",
            message: format!(
                "Operation cannot be fulfilled on {} \"{name}\": {why}",
                resource.qualified()
            ),
            details: details(resource, name),
            continue_token: None,
        }
    }
    /// 409 with the usual reason.
    pub(crate) fn modified(resource: &Resource, name: &str) -> Failure {
        Failure::conflict(
            resource,
            name,
            "the object has been modified; please apply your changes to the latest version and try again",
        )
    }
    /// 400.
    pub(crate) fn bad_request(message: impl Into<String>) -> Failure {
        Failure::new(400, "BadRequest", message)
    }
    /// 403 about an object, with a reason in words.
    pub(crate) fn forbidden(resource: &Resource, name: &str, why: &str) -> Failure {
        let message = if name.is_empty() {
            format!("{} is forbidden: {why}", resource.qualified())
        } else {
            format!("{} \"{name}\" is forbidden: {why}", resource.qualified())
        };
        Failure {
            code: 403,
            reason: "Forbidden",
            message,
            details: details(resource, name),
            continue_token: None,
        }
    }
    /// 405.
    pub(crate) fn method_not_allowed() -> Failure {
        Failure::new(
            405,
            "MethodNotAllowed",
            "the server does not allow this method on the requested resource",
        )
        .with_details(json!({}))
    }
    /// 401.
    pub(crate) fn unauthorized() -> Failure {
        Failure::new(401, "Unauthorized", "Unauthorized")
    }
    /// 422 with one cause for each wrong field.
    pub(crate) fn invalid(resource: &Resource, name: &str, errors: &[FieldError]) -> Failure {
        Failure::invalid_kind(&resource.group, &resource.kind, name, errors)
    }
    /// 422 for something that is not a resource, such as options or a `Scale`.
    pub(crate) fn invalid_kind(
        group: &str,
        kind: &str,
        name: &str,
        errors: &[FieldError],
    ) -> Failure {
        let texts: Vec<String> = errors.iter().map(ToString::to_string).collect();
        let text = match texts.as_slice() {
            [one] => one.clone(),
            all => format!("[{}]", all.join(", ")),
        };
        let qualified = if group.is_empty() {
            kind.to_string()
        } else {
            format!("{kind}.{group}")
        };
        let causes: Vec<Value> = errors
            .iter()
            .map(|e| json!({"reason": e.reason, "message": e.message, "field": e.field}))
            .collect();
        let mut details = kind_details(group, kind, name);
        details["causes"] = Value::Array(causes);
        Failure {
            code: 422,
            reason: "Invalid",
            message: format!("{qualified} \"{name}\" is invalid: {text}"),
            details,
            continue_token: None,
        }
    }
    /// 410: the revision was compacted or fell out of the cache.
    pub(crate) fn expired(message: impl Into<String>) -> Failure {
        Failure::new(410, "Expired", message)
    }
    /// 500 for an internal error.
    pub(crate) fn internal(message: impl std::fmt::Display) -> Failure {
        Failure {
            details: json!({"causes": [{"message": message.to_string()}]}),
            ..Failure::new(
                500,
                "InternalError",
                format!("Internal error occurred: {message}"),
            )
        }
    }
    /// 500 without a reason, as for an etcd error.
    pub(crate) fn storage(message: impl Into<String>) -> Failure {
        Failure::new(500, "", message)
    }
    /// 415 or 406.
    pub(crate) fn unsupported_media(code: u16, reason: &'static str, accepted: &str) -> Failure {
        let message = if code == 406 {
            format!("only the following media types are accepted: {accepted}")
        } else {
            format!(
                "the body of the request was in an unknown format - accepted media types include: {accepted}"
            )
        };
        Failure::new(code, reason, message)
    }

    /// The `Status` object.
    pub(crate) fn to_value(&self) -> Value {
        let mut status = json!({"kind": "Status", "apiVersion": "v1", "metadata": {},
            "status": "Failure", "message": self.message, "code": self.code});
        set_nonempty(&mut status, "reason", json!(self.reason));
        if !self.details.is_null() {
            status["details"] = self.details.clone();
        }
        if let Some(token) = &self.continue_token {
            status["metadata"]["continue"] = json!(token);
        }
        status
    }
}

/// The `Status` of a deletion that is done.
pub(crate) fn deleted(resource: &Resource, name: &str, uid: &str) -> Value {
    let mut details = details(resource, name);
    details["uid"] = json!(uid);
    json!({"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "details": details})
}

/// The `Status` of anything else that went well (201 for bindings and evictions).
pub(crate) fn success(code: u16) -> Value {
    json!({"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "code": code})
}
