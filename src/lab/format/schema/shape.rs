//! Typed access to a derived schema, for the reader and the reference page.

use std::ops::RangeInclusive;

use serde_json::{Value, json};

use crate::{diagnostic::list, name};

/// The types of value in the format.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Type {
    Boolean,
    Integer,
    String,
    /// One of a fixed set of strings.
    Choice,
    List,
    /// A table with fixed keys.
    Table,
    /// A table in which one key selects a variant.
    Variants,
    /// A table whose keys the author chooses. Its values are not templates.
    Map,
}

/// The schema of one value.
#[derive(Clone, Copy)]
pub(crate) struct Shape<'a>(pub &'a Value);

impl<'a> Shape<'a> {
    fn array(self, key: &str) -> &'a [Value] {
        self.0[key].as_array().map_or(&[], Vec::as_slice)
    }

    pub(crate) fn kind(self) -> Type {
        let name = self.array("type").first().unwrap_or(&self.0["type"]);
        match name.as_str().unwrap_or_default() {
            "boolean" => Type::Boolean,
            "integer" => Type::Integer,
            "string" if self.0["anyOf"].is_array() => Type::Choice,
            "string" => Type::String,
            "array" => Type::List,
            _ if self.0["oneOf"].is_array() => Type::Variants,
            _ if self.0["properties"].is_object() => Type::Table,
            _ => Type::Map,
        }
    }

    pub(crate) fn is_table(self) -> bool {
        matches!(self.kind(), Type::Table | Type::Variants | Type::Map)
    }

    pub(crate) fn is_table_list(self) -> bool {
        self.kind() == Type::List && self.item().is_table()
    }

    /// Whether a list, a table or an integer can also be written as a string.
    pub(crate) fn accepts_string(self) -> bool {
        self.array("type").iter().any(|name| name == "string")
    }

    pub(crate) fn range(self) -> RangeInclusive<i64> {
        let bound = |key: &str| self.0[key].as_i64();
        bound("minimum").unwrap_or(i64::MIN)..=bound("maximum").unwrap_or(i64::MAX)
    }

    /// The schema of a list's items.
    pub(crate) fn item(self) -> Self {
        Self(&self.0["items"])
    }

    /// The length limit of a string, in characters.
    pub(crate) fn max_chars(self) -> Option<u64> {
        self.0["maxLength"].as_u64()
    }

    /// Whether a string is a [`crate::Name`]. Names are not templates.
    pub(crate) fn is_name(self) -> bool {
        self.rule() == Some(name::RULE)
    }

    pub(crate) fn requires_items(self) -> bool {
        self.0["minItems"].as_u64() > Some(0)
    }

    fn required(self) -> impl Iterator<Item = &'a str> {
        self.array("required").iter().filter_map(Value::as_str)
    }

    pub(crate) fn requires(self, key: &str) -> bool {
        self.required().any(|required| required == key)
    }

    /// A table's keys: the required ones as declared, then the others alphabetically.
    pub(crate) fn keys(self) -> Vec<&'a str> {
        let all = self.0["properties"].as_object().into_iter().flatten();
        let optional = all
            .map(|(key, _)| key.as_str())
            .filter(|key| !self.requires(key));
        self.required().chain(optional).collect()
    }

    pub(crate) fn field(self, key: &str) -> Self {
        Self(&self.0["properties"][key])
    }

    /// The values of a [`Type::Choice`].
    pub(crate) fn choices(self) -> impl Iterator<Item = (&'a str, Self)> {
        let all = self.array("anyOf").iter();
        all.filter_map(|choice| Some((choice["const"].as_str()?, Self(choice))))
    }

    /// The variants of a [`Type::Variants`], each with the key that selects it.
    pub(crate) fn variants(self) -> impl Iterator<Item = (&'a str, Self)> {
        self.array("oneOf").iter().filter_map(|variant| {
            let key = variant.get("title").unwrap_or(&variant["required"][0]);
            Some((key.as_str()?, Self(variant)))
        })
    }

    /// The struct field that receives the variant. `None` if the type itself is the enum.
    pub(crate) fn variant_field(self) -> Option<&'a str> {
        self.0["x-variant-field"].as_str()
    }

    pub(crate) fn rule(self) -> Option<&'a str> {
        self.0["x-rule"].as_str()
    }

    pub(crate) fn example(self) -> Option<&'a str> {
        self.0["x-example"].as_str()
    }

    /// The doc comment, on one line.
    pub(crate) fn doc(self) -> Option<String> {
        let words = self.0["description"].as_str()?.split_whitespace();
        Some(words.collect::<Vec<_>>().join(" "))
    }

    /// Completes "expected …" in an error message.
    pub(crate) fn expected(self) -> String {
        if let Some(example) = self.example() {
            return example.to_owned();
        }
        match self.kind() {
            Type::Boolean => "true or false".into(),
            Type::Integer => "an integer".into(),
            Type::String => "a string".into(),
            Type::Choice => {
                let words: Vec<&str> = self.choices().map(|(word, _)| word).collect();
                format!("one of {}", list(&words))
            }
            Type::List if self.accepts_string() => "a list of strings".into(),
            Type::List => match self.item().example() {
                Some(example) => format!("a list of tables, as in [{example}]"),
                None if self.is_table_list() => "a list of tables".into(),
                None => "a list".into(),
            },
            Type::Table if self.required().next().is_some() => {
                format!(
                    "a table with {}",
                    list(&self.required().collect::<Vec<_>>())
                )
            }
            Type::Table | Type::Variants | Type::Map => "a table".into(),
        }
    }

    /// A value that deserializes, to stand in for a missing or invalid one.
    pub(crate) fn placeholder(self) -> Value {
        match self.kind() {
            Type::Boolean => false.into(),
            Type::Integer => (*self.range().start()).max(0).into(),
            Type::String if self.is_name() => "unnamed".into(),
            Type::String => "".into(),
            Type::Choice => self.0["anyOf"][0]["const"].clone(),
            Type::List => json!([]),
            Type::Variants => Self(&self.0["oneOf"][0]).placeholder(),
            Type::Table | Type::Map => self
                .required()
                .map(|key| (key, self.field(key).placeholder()))
                .collect(),
        }
    }
}
