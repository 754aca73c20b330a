//! Reads a TOML file into a serde type, and reports all errors instead of only the first.
//!
//! Serde stops at the first error, so the parsed TOML is first compared with the type's schema.
//! That pass renders templates, reports each mismatch at its span and substitutes a placeholder.
//! The result always deserializes, which lets validation run on the rest of a broken file. It is
//! a `serde_json::Value`, so derived code is instantiated for that one deserializer.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    path::Path,
};

use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};
use toml::de::{DeTable, DeValue};

use crate::{
    diagnostic::{Diagnostic, Diagnostics, LoadError, did_you_mean, list},
    model::InlineScript,
    name::{self, Name},
    precheck::{Item, precheck, precheck_text},
    schema::{Shape, Type},
    syntax,
    table::Source,
    template::Templates,
};

/// The longest list. It bounds the work of validation, and sums such as a lab's points.
const MAX_ITEMS: usize = 256;

/// A file that is valid TOML.
pub(crate) struct Document<'a> {
    root: DeTable<'a>,
    diagnostics: Diagnostics,
}

impl<'a> Document<'a> {
    /// Parses `text`; `file` is its name in messages. Fails at the first syntax error, control
    /// character or excessive nesting.
    pub(crate) fn parse(file: &str, text: &'a str) -> Result<Self, LoadError> {
        let mut diagnostics = Diagnostics::new(file, text);
        match DeTable::parse(text) {
            Ok(root) => {
                let root = root.into_inner();
                match precheck(&root, 0, &mut diagnostics) {
                    Some(()) => Ok(Self { root, diagnostics }),
                    None => Err(LoadError::Invalid(diagnostics.into_sorted())),
                }
            }
            Err(error) => {
                let span = error.span().unwrap_or(0..0);
                let (message, label) = syntax::explain(text, &span, error.message());
                diagnostics.add("lab::syntax", span, message, label);
                Err(LoadError::Invalid(diagnostics.into_sorted()))
            }
        }
    }

    /// A top-level value as written, neither checked nor rendered. Null if it is absent.
    pub(crate) fn peek(&self, key: &str) -> Value {
        self.root.get(key).map_or(Value::Null, to_json)
    }

    /// Where the value of `key` in the top-level table `table` is written.
    pub(crate) fn span(&self, table: &str, key: &str) -> Option<Range<usize>> {
        Some(self.root.get(table)?.get_ref().get(key)?.span())
    }

    /// Reads the file as a `T`, whose schema is `schema`. The value may contain placeholders:
    /// validate it, then call [`Source::finish`].
    pub(crate) fn read<T: DeserializeOwned>(
        self,
        schema: &Value,
        vars: &BTreeMap<String, String>,
    ) -> Result<(T, Source), LoadError> {
        let mut reader = Reader {
            templates: Templates::new(Path::new(self.diagnostics.file()), vars),
            diagnostics: self.diagnostics,
            spans: BTreeMap::new(),
            invalid: BTreeSet::new(),
            namespace: None,
            scripts: Vec::new(),
        };
        let value = reader.table(&self.root, 0..0, Shape(schema), "");
        match T::deserialize(&value) {
            Ok(value) => {
                let source = Source {
                    diagnostics: reader.diagnostics.into(),
                    spans: reader.spans,
                    invalid: reader.invalid,
                    files: Default::default(),
                    scripts: reader.scripts,
                };
                Ok((value, source))
            }
            // Only if a type is stricter than its schema.
            Err(error) => {
                reader.error("lab::wrong-type", 0..0, "invalid value", &error.to_string());
                Err(LoadError::Invalid(reader.diagnostics.into_sorted()))
            }
        }
    }
}

/// Compares TOML with a schema. Its methods return `None` after reporting an error, and their
/// `path` is where the value goes in the result, such as `/task/0/id`.
struct Reader {
    templates: Templates,
    diagnostics: Diagnostics,
    spans: BTreeMap<String, Range<usize>>,
    invalid: BTreeSet<String>,
    /// The `namespace` of `[lab]`, which is read first. It is the default in all other tables.
    namespace: Option<Value>,
    scripts: Vec<InlineScript>,
}

impl Reader {
    fn error(
        &mut self,
        code: &str,
        span: Range<usize>,
        message: &str,
        label: &str,
    ) -> &mut Diagnostic {
        self.diagnostics.add(code, span, message, label)
    }

    fn value(&mut self, item: &Item<'_>, shape: Shape<'_>, path: &str) -> Option<Value> {
        let span = item.span();
        match (shape.kind(), item.get_ref()) {
            (Type::Boolean, DeValue::Boolean(flag)) => Some((*flag).into()),
            (Type::Integer, DeValue::Integer(_)) => {
                self.integer(to_json(item).as_i64(), span, shape, path)
            }
            (Type::Integer, DeValue::String(text)) if shape.accepts_string() => {
                let text = self.render(text, item.span())?;
                let Ok(number) = text.parse() else {
                    let message = format!("{} is `{text}`", key_name(path));
                    let label = "expected an integer, or a template that produces one";
                    self.error("lab::wrong-type", span, &message, label);
                    return None;
                };
                self.integer(Some(number), span, shape, path)
            }
            (Type::String, DeValue::String(text)) if shape.is_name() => self.name(text, span),
            (Type::String, DeValue::String(text)) => self.string(text, span, shape, path),
            (Type::Choice, DeValue::String(text)) => self.choice(text, span, shape, path),
            (Type::List, DeValue::String(_)) if shape.accepts_string() => {
                Some(vec![self.value(item, shape.item(), path)?].into())
            }
            (Type::List, DeValue::Array(items)) => self.list(items, span, shape, path),
            (Type::Table, DeValue::Table(table)) => Some(self.table(table, span, shape, path)),
            // A string is short for a table with only its first key.
            (Type::Table, DeValue::String(_)) if shape.accepts_string() => {
                let key = *shape.keys().first()?;
                Some(json!({ key: self.value(item, shape.field(key), path)? }))
            }
            (Type::Variants, DeValue::Table(table)) => self.variant(table, span, shape, path),
            (Type::Map, DeValue::Table(table)) => {
                for (key, value) in table {
                    self.spans
                        .insert(format!("{path}/{}", key.get_ref()), value.span());
                }
                Some(to_json(item))
            }
            _ => {
                self.wrong_type(item, shape, path);
                None
            }
        }
    }

    fn render(&mut self, text: &str, span: Range<usize>) -> Option<String> {
        let text = self
            .templates
            .render(text, span.clone(), &mut self.diagnostics)?;
        precheck_text(&text, span, &mut self.diagnostics)?;
        Some(text)
    }

    fn name(&mut self, text: &str, span: Range<usize>) -> Option<Value> {
        if text.parse::<Name>().is_err() {
            let message = format!("`{}` is not a valid name", text.escape_debug());
            let label = format!("expected {}", name::EXPECTED);
            self.error(name::RULE, span, &message, &label);
            return None;
        }
        Some(text.into())
    }

    fn string(
        &mut self,
        text: &str,
        span: Range<usize>,
        shape: Shape<'_>,
        path: &str,
    ) -> Option<Value> {
        let Some(text) = self.render(text, span.clone()) else {
            self.invalid.insert(path.to_owned());
            return Some(text.into());
        };
        let length = text.chars().count() as u64;
        if let Some(max) = shape.max_chars().filter(|max| length > *max) {
            let message = format!("{} is too long", key_name(path));
            let label = format!("expected at most {max} characters");
            self.error("lab::out-of-range", span, &message, &label);
            return None;
        }
        if let Some((_, key @ ("run" | "command"))) = path.rsplit_once('/') {
            // A line break right after three quotes is not part of the string.
            let before = self
                .diagnostics
                .text()
                .bytes()
                .take(span.end.min(span.start + 4));
            self.scripts.push(InlineScript {
                line: before.filter(|byte| *byte == b'\n').count() + 1,
                text: text.clone(),
                is_check: key == "command",
            });
        }
        Some(text.into())
    }

    /// `number` is `None` if it doesn't fit in 64 bits.
    fn integer(
        &mut self,
        number: Option<i64>,
        span: Range<usize>,
        shape: Shape<'_>,
        path: &str,
    ) -> Option<Value> {
        let range = shape.range();
        let number = number.filter(|number| range.contains(number));
        if number.is_none() {
            let message = format!("{} is out of range", key_name(path));
            let label = format!("expected {} to {}", range.start(), range.end());
            self.error("lab::out-of-range", span, &message, &label);
        }
        number.map(Value::from)
    }

    fn choice(
        &mut self,
        text: &str,
        span: Range<usize>,
        shape: Shape<'_>,
        path: &str,
    ) -> Option<Value> {
        let word = self.render(text, span.clone())?;
        if shape.choices().any(|(known, _)| known == word) {
            return Some(word.into());
        }
        let message = format!("`{word}` is not a valid value for {}", key_name(path));
        let label = format!("expected {}", shape.expected());
        self.error(
            shape.rule().unwrap_or("lab::choice"),
            span,
            &message,
            &label,
        );
        None
    }

    fn list(
        &mut self,
        items: &[Item<'_>],
        span: Range<usize>,
        shape: Shape<'_>,
        path: &str,
    ) -> Option<Value> {
        if let Some(excess) = items.get(MAX_ITEMS) {
            let message = format!("{} has too many items", key_name(path));
            let label = format!("expected at most {MAX_ITEMS}");
            self.error("lab::out-of-range", excess.span(), &message, &label);
            return None;
        }
        let mut values = Vec::new();
        let mut has_errors = false;
        for item in items {
            let path = format!("{path}/{}", values.len());
            match self.value(item, shape.item(), &path) {
                None => has_errors = true,
                // A template that renders as nothing removes its item.
                Some(value) if value == "" && item.get_ref().as_str() != Some("") => {}
                Some(value) => {
                    self.spans.insert(path, item.span());
                    values.push(value);
                }
            }
        }
        if values.is_empty() && shape.requires_items() && !has_errors {
            let message = format!("{} is empty", key_name(path));
            let code = shape.rule().unwrap_or("lab::missing-key");
            self.error(code, span, &message, "expected at least one item")
                .help = shape.doc();
            return None;
        }
        Some(values.into())
    }

    fn table(
        &mut self,
        table: &DeTable<'_>,
        span: Range<usize>,
        shape: Shape<'_>,
        path: &str,
    ) -> Value {
        let mut values = Map::new();
        let known = shape.keys();
        for &key in &known {
            let (field, field_path) = (shape.field(key), format!("{path}/{key}"));
            let value = match table.get(key) {
                Some(item) => {
                    self.spans.insert(field_path.clone(), item.span());
                    self.value(item, field, &field_path)
                }
                None if shape.requires(key) => {
                    self.missing(key, span.clone(), field, path);
                    None
                }
                None if key == "namespace" && self.namespace.is_some() => self.namespace.clone(),
                None => continue,
            };
            if field_path == "/lab/namespace" {
                self.namespace.clone_from(&value);
            }
            if value.is_none() {
                self.invalid.insert(field_path);
            }
            let value = value.or_else(|| shape.requires(key).then(|| field.placeholder()));
            values.extend(value.map(|value| (key.to_owned(), value)));
        }
        for key in table.keys() {
            let word: &str = key.get_ref();
            if !known.contains(&word) {
                let name = table_name(path);
                let message = format!("unknown key `{word}` in {name}");
                let label = did_you_mean(word, &known, "not a key of this table");
                self.error("lab::unknown-key", key.span(), &message, &label)
                    .help = Some(format!("{name} accepts {}", list(&known)));
            }
        }
        values.into()
    }

    /// Reads a table in which one key, such as the name of a probe, determines the others.
    fn variant(
        &mut self,
        table: &DeTable<'_>,
        span: Range<usize>,
        shape: Shape<'_>,
        path: &str,
    ) -> Option<Value> {
        let named: Vec<_> = shape
            .variants()
            .filter(|(key, _)| table.contains_key(*key))
            .collect();
        let [(key, variant)] = named[..] else {
            let (name, noun) = (table_name(path), shape.variant_field().unwrap_or("kind"));
            let named: Vec<&str> = named.iter().map(|(key, _)| *key).collect();
            let message = match named.is_empty() {
                true => format!("{name} names no {noun}"),
                false => format!("{name} names more than one {noun}: {}", list(&named)),
            };
            let known: Vec<&str> = shape.variants().map(|(key, _)| key).collect();
            let label = format!("expected exactly one of {}", list(&known));
            self.error(
                shape.rule().unwrap_or("lab::choice"),
                span,
                &message,
                &label,
            );
            return None;
        };
        let mut value = self.table(table, span, variant, path);
        if let Some(field) = shape.variant_field() {
            value[field] = json!({ key: value });
        }
        Some(value)
    }

    fn missing(&mut self, key: &str, span: Range<usize>, field: Shape<'_>, path: &str) {
        let name = if field.is_table() {
            table_name(&format!("{path}/{key}"))
        } else if field.is_table_list() && field.item().example().is_none() {
            table_name(&format!("{path}/{key}/0"))
        } else {
            format!("`{key}`")
        };
        let message = format!("{} has no {name}", table_name(path));
        let label = format!("expected {name}: {}", field.expected());
        self.error("lab::missing-key", span, &message, &label).help = field.doc();
    }

    fn wrong_type(&mut self, item: &Item<'_>, shape: Shape<'_>, path: &str) {
        let has_header = |item: &Item<'_>| {
            let text = self.diagnostics.text().get(item.span());
            item.get_ref().is_table() && text.is_some_and(|text| !text.starts_with('{'))
        };
        let name = table_name(path);
        let (code, message, label) = if shape.is_table_list() && has_header(item) {
            (
                "lab::brackets",
                format!("`{name}` needs double brackets"),
                format!("expected `[{name}]`: there can be several"),
            )
        } else if shape.is_table() && item.get_ref().get(0).is_some_and(has_header) {
            (
                "lab::brackets",
                format!("`[{name}]` needs single brackets"),
                format!("expected `{name}`: there is only one"),
            )
        } else {
            let found = item.get_ref().type_str();
            (
                "lab::wrong-type",
                format!("{} has the wrong type", key_name(path)),
                format!("expected {}, found {found}", shape.expected()),
            )
        };
        self.error(code, item.span(), &message, &label);
    }
}

/// Converts TOML to JSON. Floats and dates, which no key accepts, become null.
fn to_json(item: &Item<'_>) -> Value {
    match item.get_ref() {
        DeValue::String(text) => text.as_ref().into(),
        DeValue::Boolean(flag) => (*flag).into(),
        DeValue::Integer(number) => i64::from_str_radix(number.as_str(), number.radix())
            .ok()
            .into(),
        DeValue::Array(items) => items.iter().map(to_json).collect(),
        DeValue::Table(table) => table
            .iter()
            .map(|(key, value)| (key.get_ref().to_string(), to_json(value)))
            .collect(),
        DeValue::Float(_) | DeValue::Datetime(_) => Value::Null,
    }
}

fn is_index(part: &str) -> bool {
    part.parse::<usize>().is_ok()
}

/// `[[task.check]]` for `/task/0/check/1`.
fn table_name(path: &str) -> String {
    let keys: Vec<&str> = path
        .split('/')
        .skip(1)
        .filter(|part| !is_index(part))
        .collect();
    match path.rsplit_once('/') {
        None => "the file".to_owned(),
        Some((_, last)) if is_index(last) => format!("[[{}]]", keys.join(".")),
        Some(_) => format!("[{}]", keys.join(".")),
    }
}

/// `` `id` in [[task]] `` for `/task/0/id`.
fn key_name(path: &str) -> String {
    let (parent, last) = path.rsplit_once('/').unwrap_or_default();
    match is_index(last) {
        true => format!("an item of {}", key_name(parent)),
        false => format!("`{last}` in {}", table_name(parent)),
    }
}
