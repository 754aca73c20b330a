//! The rules in the schemas of custom kinds: `x-kubernetes-validations`.

use std::collections::HashMap;

use kube_api::object::{entries, flag, list, strings, text};
use serde_json::Value as Json;
use validation::FieldError;

use crate::error::Error;
use crate::eval::Evaluator;
use crate::syntax::{self, Kind, Node};
use crate::value::Value;

mod definition;

pub use definition::check_definition;

const RULES: &str = "x-kubernetes-validations";
/// Further errors are dropped, so that a huge object can't cause a far larger response.
const MAX_ERRORS: usize = 1000;

/// What the rules say about an object.
#[derive(Default)]
pub struct Findings {
    /// Why the object is invalid.
    pub errors: Vec<FieldError>,
    /// Rules that are broken by parts which an update leaves as they are.
    pub warnings: Vec<String>,
}

/// Whether there is a rule anywhere in a schema.
pub fn has_rules(schema: &Json) -> bool {
    schema.is_object()
        && (schema.get(RULES).is_some()
            || has_rules(&schema["items"])
            || has_rules(&schema["additionalProperties"])
            || entries(schema, "properties").any(|(_, field)| has_rules(field)))
}

/// Applies a schema's rules to an object. `old` is the stored one on update, and `known` is what
/// the rest of the schema has found wrong.
pub fn validate(schema: &Json, new: &Json, old: Option<&Json>, known: &[FieldError]) -> Findings {
    const BLOCKING: [&str; 5] = [
        "NotSupported",
        "Required",
        "TooLong",
        "TooMany",
        "TypeInvalid",
    ];
    let blocks =
        |error: &FieldError| BLOCKING.contains(&error.reason.trim_start_matches("FieldValue"));
    if known.iter().any(blocks) {
        let why = "some validation rules were not checked because the object was invalid; correct the existing errors to complete validation";
        return Findings {
            errors: vec![FieldError::invalid("<nil>", &Json::Null, why)],
            warnings: Vec::new(),
        };
    }
    validate_at(String::new(), schema, new, old)
}

fn validate_at(path: String, schema: &Json, new: &Json, old: Option<&Json>) -> Findings {
    let mut validator = Validator::default();
    validator.evaluator.set_budget(Evaluator::BUDGET);
    // It only stops early after reporting why.
    let _ = validator.walk(&Place {
        path,
        schema,
        new,
        old,
        is_unchanged: old == Some(new),
    });
    validator.findings
}

/// A part of the object.
struct Place<'a> {
    /// Empty for the object itself.
    path: String,
    schema: &'a Json,
    new: &'a Json,
    /// The same part of the stored object, if it can be identified.
    old: Option<&'a Json>,
    /// Whether an update leaves it, or a part around it, as it is.
    is_unchanged: bool,
}

impl<'a> Place<'a> {
    fn child(&self, step: &str, schema: &'a Json, new: &'a Json, old: Option<&'a Json>) -> Self {
        Place {
            path: join(&self.path, step),
            schema,
            new,
            old: old.filter(|old| !old.is_null()),
            is_unchanged: self.is_unchanged || old == Some(new),
        }
    }

    fn value(&self, json: &Json) -> Value {
        Value::with_schema(json, self.schema, self.path.is_empty())
    }
}

/// `step` starts with a dot or a bracket.
fn join(path: &str, step: &str) -> String {
    let path = format!("{path:.4096}{step:.1024}");
    path.trim_start_matches('.').to_owned()
}

fn shown(path: &str) -> &str {
    if path.is_empty() { "<nil>" } else { path }
}

/// No further rules are run.
struct Stopped;

#[derive(Default)]
struct Validator {
    evaluator: Evaluator,
    findings: Findings,
}

impl Validator {
    fn walk(&mut self, place: &Place<'_>) -> Result<(), Stopped> {
        let (schema, old) = (place.schema, place.old.unwrap_or(&Json::Null));
        if !schema.is_object() || place.new.is_null() {
            return Ok(());
        }
        self.rules(place)?;
        for (name, part) in place.new.as_object().into_iter().flatten() {
            let (step, schema) = match schema["properties"].get(name) {
                Some(own) => (format!(".{name}"), own),
                None => (format!("[{name}]"), &schema["additionalProperties"]),
            };
            self.walk(&place.child(&step, schema, part, old.get(name)))?;
        }
        let keys = strings(schema, "x-kubernetes-list-map-keys");
        let key = |item: &Json| Vec::from_iter(keys.clone().map(|key| item[key].to_string()));
        let before = old.as_array().filter(|_| is_map_list(schema)).into_iter();
        let before: HashMap<_, _> = before.flatten().map(|item| (key(item), item)).collect();
        for (index, item) in place.new.as_array().into_iter().flatten().enumerate() {
            let old = before.get(&key(item)).copied();
            self.walk(&place.child(&format!("[{index}]"), &schema["items"], item, old))?;
        }
        Ok(())
    }

    fn rules(&mut self, place: &Place<'_>) -> Result<(), Stopped> {
        let rules = list(place.schema, RULES);
        if rules.is_empty() {
            return Ok(());
        }
        self.evaluator.bind("self", place.value(place.new));
        let old = place.old.map(|old| place.value(old));
        for rule in rules {
            let is_transition = syntax::parse(text(rule, "rule")).is_ok_and(|root| uses_old(&root));
            let old = match &old {
                _ if flag(rule, "optionalOldSelf") => Value::optional(old.clone()),
                Some(old) => old.clone(),
                None if is_transition => continue,
                None => Value::Null,
            };
            self.evaluator.bind("oldSelf", old);
            match self.evaluator.evaluate(text(rule, "rule")) {
                Ok(Value::Bool(true)) => {}
                Ok(_) if place.is_unchanged && !is_transition => {
                    let warning = self.violation(place, rule).to_string();
                    self.findings.warnings.push(warning);
                }
                Ok(_) => {
                    let error = self.violation(place, rule);
                    self.findings.errors.push(error);
                }
                Err(error) => self.failure(place, rule, &error)?,
            }
            if self.findings.errors.len() + self.findings.warnings.len() >= MAX_ERRORS {
                // Warnings alone must not hide the errors that follow them.
                self.findings.warnings.clear();
            }
            if self.findings.errors.len() >= MAX_ERRORS {
                return Err(Stopped);
            }
        }
        Ok(())
    }

    /// Reports a rule that could not be evaluated.
    fn failure(&mut self, place: &Place<'_>, rule: &Json, error: &Error) -> Result<(), Stopped> {
        let rule = match text(rule, "message") {
            "" => text(rule, "rule").trim(),
            message => message.trim(),
        };
        let why = match error {
            Error::Budget => error.to_string(),
            Error::CallLimit => format!(
                "'{error}': no further validation rules will be run due to call cost exceeds limit for rule: {rule:.4096}"
            ),
            Error::NoOverload => format!(
                "'{error}': call arguments did not match a supported operator, function or macro signature for rule: {rule:.4096}"
            ),
            _ => format!("{error} evaluating rule: {rule:.4096}"),
        };
        let kind = text(place.schema, "type").into();
        let found = FieldError::invalid(shown(&place.path), &kind, &why);
        self.findings.errors.push(found);
        match error {
            Error::Budget | Error::CallLimit => Err(Stopped),
            _ => Ok(()),
        }
    }

    /// The error for a rule that is false.
    fn violation(&mut self, place: &Place<'_>, rule: &Json) -> FieldError {
        let computed = rule["messageExpression"].as_str();
        let computed = computed.and_then(|source| self.evaluator.evaluate(source).ok());
        let detail = match (
            computed.as_ref().and_then(crate::message),
            text(rule, "message"),
        ) {
            (Some(message), _) => message,
            (None, "") => format!("failed rule: {:.4096}", text(rule, "rule").trim()),
            (None, message) => format!("{:.4096}", message.trim()),
        };
        let below = field_path(place.schema, text(rule, "fieldPath")).unwrap_or_default();
        let path = match below.starts_with('[') {
            true => join(&place.path, &format!(".{below}")),
            false => join(&place.path, &below),
        };
        let mut error = match text(rule, "reason") {
            "FieldValueForbidden" => return FieldError::forbidden(shown(&path), &detail),
            "FieldValueRequired" => return FieldError::required(shown(&path), &detail),
            "FieldValueDuplicate" => FieldError::duplicate(shown(&path), scalar(place.new)),
            _ => FieldError::invalid(shown(&path), scalar(place.new), &detail),
        };
        if scalar(place.new).is_null() {
            error.message = error.message.replacen(": null", "", 1);
        }
        error
    }
}

/// Errors show no lists and objects.
fn scalar(value: &Json) -> &Json {
    if value.is_array() || value.is_object() {
        &Json::Null
    } else {
        value
    }
}

/// Whether the items of a list can be told apart by their keys.
fn is_map_list(schema: &Json) -> bool {
    schema["x-kubernetes-list-type"] == "map"
}

fn uses_old(node: &Node) -> bool {
    match &node.kind {
        Kind::Literal(_) => false,
        Kind::Name(name) => **name == *"oldSelf",
        Kind::Select(operand, ..) => uses_old(operand),
        Kind::Call { args, .. } => args.iter().any(uses_old),
        Kind::List(items) => items.iter().any(|item| uses_old(&item.node)),
        Kind::Map(_, entries) => entries
            .iter()
            .any(|(key, item)| uses_old(key) || uses_old(&item.node)),
        Kind::Loop(each) => [&each.range, &each.body]
            .into_iter()
            .chain(&each.filter)
            .any(uses_old),
    }
}

/// A rule's `fieldPath`, such as `.a['b.c']`, as errors show it; `None` if the schema has no such
/// field.
fn field_path(mut schema: &Json, mut rest: &str) -> Option<String> {
    let mut path = String::new();
    while !rest.is_empty() {
        let name;
        (name, rest) = match rest.strip_prefix('.') {
            Some(rest) => rest.split_at(rest.find(['.', '[', ']']).unwrap_or(rest.len())),
            None => rest.strip_prefix("['")?.split_once("']")?,
        };
        let name = name.replace("\\'", "'").replace("\\\\", "\\");
        if let Some(fields) = schema.get("properties") {
            schema = fields.get(&name)?;
            path = format!("{path}.{name}");
        } else {
            schema = schema.get("additionalProperties")?;
            path = format!("{path}[{name}]");
        }
    }
    Some(path)
}
