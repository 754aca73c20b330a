//! The options of lists, watches and deletions of collections.
//!
//! Source: apimachinery `apis/meta/internalversion/validation` (0.37).

use kube_api::resources::Resource;
use kube_api::selector::{FieldSelector, LabelSelector};
use validation::FieldError;

use super::{Context, options};
use crate::cached::Cached;
use crate::request::parse_bool;
use crate::status::Failure;

pub(crate) struct ListOptions {
    pub labels: LabelSelector,
    pub fields: FieldSelector,
    /// 0 is no limit.
    pub limit: usize,
    /// 0 leaves it to the server.
    pub timeout_seconds: u64,
    /// Empty asks for the latest state, and `0` for any.
    pub version: String,
    /// `resourceVersionMatch`.
    pub matching: String,
    /// The `continue` token; empty for the first page.
    pub token: String,
    pub send_initial_events: Option<bool>,
}

impl ListOptions {
    pub(crate) fn parse(context: &Context, resource: &Resource) -> Result<ListOptions, Failure> {
        let (query, name) = (&context.query, &context.info.name);
        let text = |name| query.get(name).unwrap_or("");
        let number = |name| match query.all(name).first() {
            Some(text) => go::strconv::parse_i64(text.as_bytes(), 10)
                .map_err(|error| Failure::bad_request(error.to_string())),
            None => Ok(0),
        };
        let bad = |error: kube_api::selector::SelectorError| Failure::bad_request(error.0);
        let mut options = ListOptions {
            timeout_seconds: number("timeoutSeconds")?
                .clamp(0, i32::MAX.into())
                .cast_unsigned(),
            limit: number("limit")?.try_into().unwrap_or(0),
            labels: LabelSelector::parse(text("labelSelector")).map_err(bad)?,
            fields: FieldSelector::parse(text("fieldSelector")).map_err(bad)?,
            version: text("resourceVersion").to_owned(),
            matching: text("resourceVersionMatch").to_owned(),
            token: text("continue").to_owned(),
            send_initial_events: query
                .all("sendInitialEvents")
                .first()
                .map(|v| parse_bool(v)),
        };
        let errors = match context.info.verb.as_str() {
            "watch" => options.watch_errors(),
            _ => options.list_errors(),
        };
        options::fail_if_any("ListOptions", &errors)?;
        let mut selectable = resource.selectable_fields.clone();
        // Custom kinds use the message of kinds that have fields of their own.
        selectable.extend(resource.custom.as_ref().map(|_| "metadata.name".to_owned()));
        options
            .fields
            .check(&resource.kind, resource.namespaced, &selectable)
            .map_err(bad)?;
        if !name.is_empty() && options.fields.required_value("metadata.name") != Some(name) {
            if !options.fields.terms.is_empty() {
                return Err(Failure::bad_request(
                    "fieldSelector metadata.name doesn't match requested name",
                ));
            }
            options.fields.terms = vec![("metadata.name".to_owned(), name.clone(), true)];
        }
        Ok(options)
    }

    fn list_errors(&self) -> Vec<FieldError> {
        let mut errors = Vec::new();
        if !self.matching.is_empty() && self.version.is_empty() {
            errors.push(forbidden("is forbidden unless resourceVersion is provided"));
        }
        errors.extend(self.with_token());
        errors.extend(self.unsupported(&["Exact", "NotOlderThan", ""]));
        if self.matching == "Exact" && self.version == "0" {
            errors.push(forbidden(r#""exact" is forbidden for resourceVersion "0""#));
        }
        if self.send_initial_events.is_some() {
            errors.push(FieldError::forbidden(
                "sendInitialEvents",
                "sendInitialEvents is forbidden for list",
            ));
        }
        errors
    }

    fn watch_errors(&self) -> Vec<FieldError> {
        let mut errors = match (self.send_initial_events, self.matching.as_str()) {
            (Some(_), "NotOlderThan") | (None, "") => Vec::new(),
            (Some(_), _) => {
                let why = "sendInitialEvents requires setting resourceVersionMatch to NotOlderThan";
                vec![FieldError::forbidden(MATCH, why)]
            }
            (None, _) => vec![forbidden(
                "is forbidden for watch unless sendInitialEvents is provided",
            )],
        };
        errors.extend(self.unsupported(&["NotOlderThan"]));
        errors.extend(self.with_token());
        errors
    }

    fn with_token(&self) -> Option<FieldError> {
        (!self.matching.is_empty() && !self.token.is_empty())
            .then(|| forbidden("is forbidden when continue is provided"))
    }

    fn unsupported(&self, known: &[&str]) -> Option<FieldError> {
        (!self.matching.is_empty() && !known.contains(&self.matching.as_str()))
            .then(|| FieldError::unsupported(MATCH, &self.matching, known))
    }

    /// Whether the selectors match a stored object.
    pub(crate) fn matches(&self, object: &Cached) -> bool {
        object.matches(&self.labels, &self.fields)
    }
}

const MATCH: &str = "resourceVersionMatch";

fn forbidden(why: &str) -> FieldError {
    FieldError::forbidden(MATCH, &format!("{MATCH} {why}"))
}
