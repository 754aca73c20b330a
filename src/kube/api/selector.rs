//! Label and field selectors.
//!
//! Source of the grammar and of the error texts: apimachinery `labels/selector.go`
//! and `fields/selector.go` (0.37).

use serde_json::{Map, Value};

use crate::object::{at, list, strings, text};

/// A selector syntax error.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct SelectorError(pub String);

#[derive(Debug, Clone, PartialEq, Eq)]
enum Operator {
    In,
    NotIn,
    Exists,
    DoesNotExist,
    GreaterThan,
    LessThan,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Requirement {
    key: String,
    operator: Operator,
    values: Vec<String>,
}

/// Requirements on labels that must all hold. The empty selector matches everything.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LabelSelector {
    requirements: Vec<Requirement>,
    nothing: bool,
}

impl LabelSelector {
    /// Parses the string form: `a=b,c!=d,e in (f,g),h notin (i),j,!k,l>1`.
    pub fn parse(text: &str) -> Result<LabelSelector, SelectorError> {
        let mut parser = Parser {
            tokens: tokens(text),
            at: 0,
        };
        parser.selector().map(|requirements| LabelSelector {
            requirements,
            nothing: false,
        })
    }

    /// Reads an object's `matchLabels`/`matchExpressions`. A missing (null) selector
    /// matches nothing, an empty one everything.
    pub fn from_object(selector: &Value) -> LabelSelector {
        if selector.is_null() {
            return LabelSelector {
                nothing: true,
                ..LabelSelector::default()
            };
        }
        let mut requirements = equalities(crate::object::map(selector, "matchLabels"));
        for expression in crate::object::list(selector, "matchExpressions") {
            let operator = match crate::object::text(expression, "operator") {
                "In" => Operator::In,
                "NotIn" => Operator::NotIn,
                "Exists" => Operator::Exists,
                "DoesNotExist" => Operator::DoesNotExist,
                "Gt" => Operator::GreaterThan,
                "Lt" => Operator::LessThan,
                _ => continue,
            };
            requirements.push(Requirement {
                key: crate::object::text(expression, "key").to_string(),
                operator,
                values: crate::object::strings(expression, "values")
                    .map(str::to_string)
                    .collect(),
            });
        }
        LabelSelector {
            requirements,
            nothing: false,
        }
    }

    /// Reads a plain map of labels, as Services have it. An empty or missing map
    /// matches nothing.
    pub fn from_map(labels: &Value) -> LabelSelector {
        let requirements = equalities(labels.as_object());
        LabelSelector {
            nothing: requirements.is_empty(),
            requirements,
        }
    }

    /// Whether the selector has no requirements and so matches everything.
    pub fn is_everything(&self) -> bool {
        self.requirements.is_empty() && !self.nothing
    }

    /// Whether labels (a map, or null) satisfy every requirement.
    pub fn matches(&self, labels: &Value) -> bool {
        !self.nothing && self.requirements.iter().all(|r| r.matches(labels))
    }
}

fn equalities(labels: Option<&Map<String, Value>>) -> Vec<Requirement> {
    labels
        .into_iter()
        .flatten()
        .map(|(key, value)| Requirement {
            key: key.clone(),
            operator: Operator::In,
            values: vec![value.as_str().unwrap_or("").to_string()],
        })
        .collect()
}

impl Requirement {
    fn checked(mut self) -> Result<Requirement, SelectorError> {
        self.values.sort();
        self.values.dedup();
        let numeric = matches!(self.operator, Operator::GreaterThan | Operator::LessThan);
        let mut errors = Vec::new();
        for (index, value) in self.values.iter().enumerate() {
            if numeric && value.parse::<i64>().is_err() {
                let why = "for 'Gt', 'Lt' operators, the value must be an integer";
                errors.push(invalid(&format!("values[{index}]"), value, why));
            }
            let why = crate::names::label_value(value).join("; ");
            if !why.is_empty() {
                errors.push(invalid(
                    &format!("values[{index}][{}]", self.key),
                    value,
                    &why,
                ));
            }
        }
        match errors.as_slice() {
            [] => Ok(self),
            [only] => Err(SelectorError(only.clone())),
            all => Err(SelectorError(format!("[{}]", all.join(", ")))),
        }
    }

    fn matches(&self, labels: &Value) -> bool {
        let value = labels.get(&self.key).and_then(Value::as_str);
        let number = |text: &str| text.parse::<i64>().ok();
        match self.operator {
            Operator::In => value.is_some_and(|v| self.values.iter().any(|w| w == v)),
            Operator::NotIn => value.is_none_or(|v| self.values.iter().all(|w| w != v)),
            Operator::Exists => value.is_some(),
            Operator::DoesNotExist => value.is_none(),
            Operator::GreaterThan | Operator::LessThan => {
                let pair = value
                    .and_then(number)
                    .zip(self.values.first().and_then(|v| number(v)));
                pair.is_some_and(|(have, limit)| match self.operator {
                    Operator::GreaterThan => have > limit,
                    _ => have < limit,
                })
            }
        }
    }
}

fn tokens(text: &str) -> Vec<String> {
    let mut tokens = Vec::new();
    let mut word = String::new();
    let mut chars = text.chars().peekable();
    let flush = |word: &mut String, tokens: &mut Vec<String>| {
        if !word.is_empty() {
            tokens.push(std::mem::take(word));
        }
    };
    while let Some(c) = chars.next() {
        match c {
            ' ' | '\t' | '\r' | '\n' => flush(&mut word, &mut tokens),
            '(' | ')' | ',' | '<' | '>' => {
                flush(&mut word, &mut tokens);
                tokens.push(c.to_string());
            }
            '=' | '!' => {
                flush(&mut word, &mut tokens);
                let mut token = c.to_string();
                if chars.peek() == Some(&'=') {
                    chars.next();
                    token.push('=');
                }
                tokens.push(token);
            }
            c => word.push(c),
        }
    }
    flush(&mut word, &mut tokens);
    tokens
}

struct Parser {
    tokens: Vec<String>,
    at: usize,
}

fn is_word(token: &str) -> bool {
    !token.is_empty() && !token.starts_with(['(', ')', ',', '<', '>', '=', '!'])
}

impl Parser {
    fn next(&mut self) -> String {
        let token = self.tokens.get(self.at).cloned().unwrap_or_default();
        self.at += 1;
        token
    }
    fn peek(&self) -> &str {
        self.tokens.get(self.at).map_or("", String::as_str)
    }

    fn selector(&mut self) -> Result<Vec<Requirement>, SelectorError> {
        let mut requirements = Vec::new();
        if self.tokens.is_empty() {
            return Ok(requirements);
        }
        if !is_word(self.peek()) && self.peek() != "!" {
            return Err(self.expected("!, identifier, or 'end of string'"));
        }
        loop {
            let wrap = |error| SelectorError(format!("unable to parse requirement: {error}"));
            requirements.push(
                self.requirement()
                    .and_then(Requirement::checked)
                    .map_err(wrap)?,
            );
            match self.next().as_str() {
                "" => return Ok(requirements),
                "," if is_word(self.peek()) || self.peek() == "!" => {}
                "," => return Err(self.expected("identifier after ','")),
                other => {
                    return Err(SelectorError(format!(
                        "found '{other}', expected: ',' or 'end of string'"
                    )));
                }
            }
        }
    }

    fn requirement(&mut self) -> Result<Requirement, SelectorError> {
        let absent = self.peek() == "!";
        if absent {
            self.next();
        }
        let key = self.next();
        if !is_word(&key) {
            return Err(SelectorError(format!(
                "found '{key}', expected: identifier"
            )));
        }
        let problems = crate::names::qualified_name(&key).join("; ");
        if !problems.is_empty() {
            return Err(SelectorError(invalid("<nil>", &key, &problems)));
        }
        let requirement = |operator, values| {
            Ok(Requirement {
                key: key.clone(),
                operator,
                values,
            })
        };
        if absent {
            return requirement(Operator::DoesNotExist, Vec::new());
        }
        if matches!(self.peek(), "" | ",") {
            return requirement(Operator::Exists, Vec::new());
        }
        let operator = self.next();
        match operator.as_str() {
            "=" | "==" => requirement(Operator::In, vec![self.single_value()?]),
            "!=" => requirement(Operator::NotIn, vec![self.single_value()?]),
            ">" => requirement(Operator::GreaterThan, vec![self.single_value()?]),
            "<" => requirement(Operator::LessThan, vec![self.single_value()?]),
            "in" => requirement(Operator::In, self.values()?),
            "notin" => requirement(Operator::NotIn, self.values()?),
            other => Err(SelectorError(format!(
                "found '{other}', expected: in, notin, =, ==, !=, gt, lt"
            ))),
        }
    }

    fn expected(&self, what: &str) -> SelectorError {
        SelectorError(format!("found '{}', expected: {what}", self.peek()))
    }

    /// One value; it may be empty (`a=`).
    fn single_value(&mut self) -> Result<String, SelectorError> {
        match self.peek() {
            "" | "," => Ok(String::new()),
            word if is_word(word) => Ok(self.next()),
            _ => Err(self.expected("identifier")),
        }
    }

    fn values(&mut self) -> Result<Vec<String>, SelectorError> {
        let open = self.next();
        if open != "(" {
            return Err(SelectorError(format!("found '{open}' expected: '('")));
        }
        let mut values = Vec::new();
        loop {
            let value = match self.peek() {
                "," | ")" => String::new(),
                word if is_word(word) => self.next(),
                _ if values.is_empty() => return Err(self.expected("',', ')' or identifier")),
                _ => return Err(self.expected("',', or identifier")),
            };
            values.push(value);
            if !matches!(self.peek(), "," | ")") {
                return Err(self.expected("',' or ')'"));
            }
            if self.next() == ")" {
                return Ok(values);
            }
        }
    }
}

fn invalid(path: &str, value: &str, why: &str) -> String {
    format!("{path}: Invalid value: {}: {why}", go::quote(value))
}

/// Requirements on fields that must all hold.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FieldSelector {
    /// Field path, wanted value, and whether equality (else inequality) is meant.
    pub terms: Vec<(String, String, bool)>,
}

impl FieldSelector {
    /// Parses `a.b=c,d!=e`.
    pub fn parse(text: &str) -> Result<FieldSelector, SelectorError> {
        let mut terms = Vec::new();
        let mut escaped = false;
        let separator = |c| {
            let separates = c == ',' && !escaped;
            escaped = c == '\\' && !escaped;
            separates
        };
        for term in text.split(separator).filter(|term| !term.is_empty()) {
            let (field, value, equal) = if let Some((field, value)) = term.split_once("!=") {
                (field, value, false)
            } else if let Some((field, value)) = term.split_once("==") {
                (field, value, true)
            } else if let Some((field, value)) = term.split_once('=') {
                (field, value, true)
            } else {
                return Err(SelectorError(format!(
                    "invalid selector: '{text}'; can't understand '{term}'"
                )));
            };
            if !field.is_empty() || !value.is_empty() {
                terms.push((field.to_string(), unescape(value)?, equal));
            }
        }
        Ok(FieldSelector { terms })
    }

    /// Refuses fields that the kind can't be selected by, with the server's text.
    pub fn check(
        &self,
        kind: &str,
        namespaced: bool,
        selectable: &[String],
    ) -> Result<(), SelectorError> {
        let known = |field: &String| match field.as_str() {
            "metadata.name" => true,
            "metadata.namespace" => namespaced || selectable.is_empty(),
            _ => selectable.contains(field),
        };
        let Some((field, ..)) = self.terms.iter().find(|term| !known(&term.0)) else {
            return Ok(());
        };
        Err(SelectorError(if selectable.is_empty() {
            format!(
                "\"{field}\" is not a known field selector: only \"metadata.name\", \"metadata.namespace\""
            )
        } else if kind == "Job" {
            format!("field label \"{field}\" not supported for Job")
        } else {
            format!("field label not supported: {field}")
        }))
    }

    /// The value every match must have in that field, if the selector asks for one.
    pub fn required_value(&self, field: &str) -> Option<&str> {
        self.terms
            .iter()
            .find(|(name, _, equal)| name == field && *equal)
            .map(|(_, value, _)| value.as_str())
    }

    /// Whether the object satisfies every requirement.
    pub fn matches(&self, object: &Value) -> bool {
        self.terms
            .iter()
            .all(|(field, value, equal)| (field_text(object, field) == *value) == *equal)
    }
}

fn unescape(value: &str) -> Result<String, SelectorError> {
    let (mut plain, mut chars) = (String::new(), value.chars());
    let fail = |why: &str| Err(SelectorError(format!("invalid field selector: {why}")));
    while let Some(c) = chars.next() {
        plain.push(match c {
            '=' => return fail("unescaped character in value: 61"),
            '\\' => match chars.next() {
                Some(c @ ('\\' | ',' | '=')) => c,
                other => {
                    return fail(&format!(
                        "invalid escape sequence: \\{}",
                        String::from_iter(other)
                    ));
                }
            },
            c => c,
        });
    }
    Ok(plain)
}

/// A selectable field of a stored object.
fn field_text(object: &Value, field: &str) -> String {
    let value = match field {
        "source" if !text(object, "source.component").is_empty() => at(object, "source.component"),
        "source" | "reportingController" => at(object, "reportingComponent"),
        "status.successful" => at(object, "status.succeeded"),
        field => match field.strip_prefix("regarding.") {
            Some(rest) => at(&object["involvedObject"], rest),
            None => at(object, field),
        },
    };
    match value {
        Value::String(text) => text.clone(),
        Value::Bool(flag) => flag.to_string(),
        Value::Number(number) => number.to_string(),
        Value::Null if matches!(field, "spec.unschedulable" | "spec.hostNetwork") => {
            "false".to_string()
        }
        Value::Null if matches!(field, "status.successful" | "status.replicas") => "0".to_string(),
        _ => String::new(),
    }
}

/// A `LabelSelector` as the text of a query, sorted by key.
pub fn selector_text(selector: &Value) -> String {
    let labels = selector["matchLabels"].as_object().into_iter().flatten();
    let mut parts: Vec<(&str, String)> = labels
        .map(|(k, v)| {
            (
                k.as_str(),
                format!("{k}={}", v.as_str().unwrap_or_default()),
            )
        })
        .collect();
    for rule in list(selector, "matchExpressions") {
        let key = text(rule, "key");
        let values = strings(rule, "values");
        let mut values: Vec<&str> = values.collect();
        values.sort_unstable();
        let part = match text(rule, "operator") {
            "In" => format!("{key} in ({})", values.join(",")),
            "NotIn" => format!("{key} notin ({})", values.join(",")),
            "Exists" => key.to_owned(),
            _ => format!("!{key}"),
        };
        parts.push((key, part));
    }
    parts.sort_by_key(|(key, _)| *key);
    let parts: Vec<String> = parts.into_iter().map(|(_, part)| part).collect();
    parts.join(",")
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn label_selectors() {
        let labels = json!({"app": "web", "tier": "front", "n": "5"});
        for (text, hit) in [
            ("", true),
            ("app=web", true),
            ("app==web,tier!=back", true),
            ("app in (web, api)", true),
            ("app notin (web)", false),
            ("tier,!missing", true),
            ("missing", false),
            ("n>4", true),
            ("n<5", false),
            ("app=", false),
        ] {
            let selector = LabelSelector::parse(text).expect(text);
            assert_eq!(selector.matches(&labels), hit, "{text}");
        }
        assert!(LabelSelector::parse("app in web").is_err());
        assert!(LabelSelector::parse("a=b,").is_err());
        assert!(!LabelSelector::from_object(&Value::Null).matches(&labels));
        assert!(LabelSelector::from_object(&json!({})).matches(&labels));
    }

    #[test]
    fn field_selectors() {
        let pod = json!({"metadata": {"name": "a"}, "status": {"phase": "Running"}});
        let check = |text: &str| FieldSelector::parse(text).expect(text).matches(&pod);
        assert!(check("metadata.name=a,status.phase!=Failed"));
        assert!(!check("status.phase=Pending"));
        assert!(FieldSelector::parse("nonsense").is_err());
    }
}
