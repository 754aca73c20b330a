//! Checks the rules of a CustomResourceDefinition when it is written.

use kube_api::object::{at, entries, flag, list, text};
use serde_json::Value as Json;
use validation::FieldError;

use super::{MAX_ERRORS, RULES, field_path, has_rules, is_map_list, validate_at};
use crate::check::{Declarations, check};
use crate::types::{BOOL, STRING, Type};

const REASONS: [&str; 4] = [
    "FieldValueDuplicate",
    "FieldValueForbidden",
    "FieldValueInvalid",
    "FieldValueRequired",
];

/// Lists what is wrong with the rules of a definition. They are compiled only if its schemas
/// `are_valid` otherwise.
pub fn check_definition(definition: &Json, are_valid: bool) -> Vec<FieldError> {
    let versions = list(definition, "spec.versions");
    let is_shared = versions
        .windows(2)
        .all(|pair| pair[0]["schema"] == pair[1]["schema"]);
    let mut errors = Vec::new();
    for (index, version) in versions.iter().enumerate() {
        let path = match index {
            0 if is_shared => "spec.validation.openAPIV3Schema".to_owned(),
            _ if is_shared => break,
            _ => format!("spec.versions[{index}].schema.openAPIV3Schema"),
        };
        let root = Level {
            schema: at(version, "schema.openAPIV3Schema"),
            path,
            is_root: true,
            uncorrelated: None,
        };
        let before = errors.len();
        root.visit(Level::check_fields, &mut errors);
        if are_valid && errors.len() == before {
            root.visit(Level::compile, &mut errors);
        }
        if are_valid && errors.len() == before {
            root.visit(Level::check_default, &mut errors);
        }
    }
    errors
}

/// A schema in a definition.
struct Level<'a> {
    schema: &'a Json,
    path: String,
    is_root: bool,
    /// The path of the outermost list around it whose items can't be matched with stored ones.
    uncorrelated: Option<String>,
}

impl Level<'_> {
    /// Calls `check` on this schema and on those below it, as far as they have rules.
    fn visit(&self, check: fn(&Self, &mut Vec<FieldError>), errors: &mut Vec<FieldError>) {
        if !has_rules(self.schema) || errors.len() >= MAX_ERRORS {
            return;
        }
        let fields = entries(self.schema, "properties");
        let fields = fields.map(|(name, schema)| (format!("properties[{name:.256}]"), schema));
        let others =
            ["additionalProperties", "items"].map(|name| (name.to_owned(), &self.schema[name]));
        for (step, schema) in fields.chain(others) {
            let loses_track = step == "items" && !is_map_list(self.schema);
            let own = loses_track.then(|| self.path.clone());
            let child = Level {
                schema,
                path: format!("{}.{step}", self.path),
                is_root: false,
                uncorrelated: self.uncorrelated.clone().or(own),
            };
            child.visit(check, errors);
        }
        check(self, errors);
    }

    /// Each rule, with its path.
    fn rules(&self) -> impl Iterator<Item = (&Json, String)> {
        let rules = list(self.schema, RULES).iter().enumerate();
        rules.map(|(index, rule)| (rule, format!("{}.{RULES}[{index}]", self.path)))
    }

    fn check_fields(&self, errors: &mut Vec<FieldError>) {
        for (rule, path) in self.rules().take(MAX_ERRORS) {
            let invalid = |field: &str, why| {
                FieldError::invalid(format!("{path}.{field}"), &rule[field], why)
            };
            let required = |field: &str, why| FieldError::required(format!("{path}.{field}"), why);
            let is_blank =
                |field| !text(rule, field).is_empty() && text(rule, field).trim().is_empty();
            let has_lines = |field| text(rule, field).trim().contains(['\n', '\r']);
            if is_blank("rule") {
                errors.push(required("rule", "rule is not specified"));
            } else if is_blank("message") {
                errors.push(invalid("message", "must be non-empty if specified"));
            } else if has_lines("message") {
                errors.push(invalid("message", "must not contain line breaks"));
            } else if has_lines("rule") && text(rule, "message").is_empty() {
                errors.push(required(
                    "message",
                    "message must be specified if rule contains line breaks",
                ));
            }
            if is_blank("messageExpression") {
                errors.push(required(
                    "messageExpression",
                    "messageExpression must be non-empty if specified",
                ));
            }
            if let Some(reason) = rule["reason"].as_str().filter(|own| !REASONS.contains(own)) {
                errors.push(FieldError::unsupported(
                    format!("{path}.reason"),
                    reason,
                    &REASONS,
                ));
            }
            if field_path(self.schema, text(rule, "fieldPath")).is_none() {
                errors.push(invalid("fieldPath", "must be a valid path"));
            }
        }
    }

    fn compile(&self, errors: &mut Vec<FieldError>) {
        if list(self.schema, RULES).is_empty() {
            return;
        }
        let Some(own) = Type::from_schema(self.schema, "selfType", self.is_root) else {
            return errors.push(FieldError {
                reason: "InternalError",
                field: format!("{}.{RULES}", self.path),
                message: format!("Internal error: internal error: failed to construct type information for {RULES} rules: unable to convert structural schema to CEL declarations"),
            });
        };
        for (rule, path) in self.rules() {
            if errors.len() < MAX_ERRORS {
                errors.extend(self.compile_rule(rule, &path, &own).err());
            }
        }
    }

    fn compile_rule(&self, rule: &Json, path: &str, own: &Type) -> Result<(), FieldError> {
        let old = match flag(rule, "optionalOldSelf") {
            true => Type::optional(own.clone()),
            false => own.clone(),
        };
        let scope = Declarations::default()
            .with("self", own.clone())
            .with("oldSelf", old);
        let invalid = |field: &str, why: &str| FieldError {
            reason: "FieldValueInvalid",
            field: format!("{path}.{field}"),
            message: format!("Invalid value: {}: {why}", internal_form(rule)),
        };
        let checked = check(text(rule, "rule"), &scope)
            .map_err(|why| invalid("rule", &format!("compilation failed: {why}")))?;
        if !checked.result.is_same(&BOOL) {
            return Err(invalid("rule", "cel expression must evaluate to a bool"));
        }
        let source = text(rule, "messageExpression");
        if !source.is_empty() {
            let invalid =
                |why: &str| invalid("messageExpression", &format!("messageExpression {why}"));
            let message = check(source, &scope)
                .map_err(|why| invalid(&format!("compilation failed: {why}")))?;
            if !message.result.is_same(&STRING) {
                return Err(invalid("must evaluate to a string"));
            }
        }
        let (field, why) = match (checked.uses.contains("oldSelf"), &self.uncorrelated) {
            (true, Some(list)) => (
                "rule",
                format!(
                    "oldSelf cannot be used on the uncorrelatable portion of the schema within {list}"
                ),
            ),
            (false, _) if rule["optionalOldSelf"].is_boolean() => (
                "optionalOldSelf",
                "may not be set if oldSelf is not used in rule".to_owned(),
            ),
            _ => return Ok(()),
        };
        Err(FieldError::invalid(
            format!("{path}.{field}"),
            &rule[field],
            &why,
        ))
    }

    fn check_default(&self, errors: &mut Vec<FieldError>) {
        if let Some(default) = self.schema.get("default") {
            let path = format!("{}.default", self.path);
            errors.extend(validate_at(path, self.schema, default, None).errors);
        }
    }
}

/// A rule as the JSON of Kubernetes' internal type.
fn internal_form(rule: &Json) -> String {
    let [source, message, computed, path] = ["rule", "message", "messageExpression", "fieldPath"]
        .map(|field| go::json::string(text(rule, field)));
    format!(
        r#"{{"Rule":{source},"Message":{message},"MessageExpression":{computed},"Reason":{},"FieldPath":{path},"OptionalOldSelf":{}}}"#,
        rule["reason"], rule["optionalOldSelf"]
    )
}
