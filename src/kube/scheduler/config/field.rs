//! Reads a configuration file strictly, with errors that name the field.

use std::fmt::Display;
use std::ops::RangeInclusive;

use serde_json::Value;

pub(crate) type Result<T> = std::result::Result<T, String>;

/// A value and its path. A missing one is null.
pub(crate) struct Field<'a> {
    pub value: &'a Value,
    path: String,
}

impl<'a> Field<'a> {
    pub(crate) fn root(value: &'a Value) -> Self {
        let path = String::new();
        Self { value, path }
    }

    pub(crate) fn at(&self, name: &str) -> Self {
        let separator = if self.path.is_empty() { "" } else { "." };
        Self {
            value: &self.value[name],
            path: format!("{}{separator}{name}", self.path),
        }
    }

    pub(crate) fn is_set(&self) -> bool {
        !self.value.is_null()
    }

    /// The fields of an object that has no others.
    pub(crate) fn fields<const N: usize>(&self, names: [&str; N]) -> Result<[Self; N]> {
        self.allow(&names)?;
        Ok(names.map(|name| self.at(name)))
    }

    /// Checks that this is an object without other fields.
    pub(crate) fn allow(&self, names: &[&str]) -> Result<()> {
        let map = self.typed(self.value.as_object(), "an object")?;
        let mut keys = map.into_iter().flat_map(|map| map.keys());
        match keys.find(|key| !names.contains(&key.as_str())) {
            Some(key) => Err(format!(
                "strict decoding error: unknown field {:?}",
                self.at(key).path
            )),
            None => Ok(()),
        }
    }

    pub(crate) fn items(&self) -> Result<Vec<Self>> {
        let items = self.typed(self.value.as_array(), "a list")?;
        let items = items.into_iter().flatten().enumerate();
        let field = |(index, value)| Self {
            value,
            path: format!("{}[{index}]", self.path),
        };
        Ok(items.map(field).collect())
    }

    pub(crate) fn text(&self) -> Result<&'a str> {
        Ok(self.typed(self.value.as_str(), "a string")?.unwrap_or(""))
    }

    pub(crate) fn strings(&self) -> Result<Vec<String>> {
        let items = self.items()?;
        items.iter().map(|item| Ok(item.text()?.into())).collect()
    }

    /// A string from a list. A missing one is empty.
    pub(crate) fn one_of(&self, choices: &[&str]) -> Result<&'a str> {
        let text = self.text()?;
        if choices.contains(&text) {
            return Ok(text);
        }
        let named = choices.iter().filter(|choice| !choice.is_empty());
        let named = Vec::from_iter(named.map(go::quote)).join(", ");
        Err(format!(
            "{}: Unsupported value: {text:?}: supported values: {named}",
            self.path
        ))
    }

    pub(crate) fn boolean(&self, default: bool) -> Result<bool> {
        Ok((self.typed(self.value.as_bool(), "true or false")?).unwrap_or(default))
    }

    pub(crate) fn number(&self, default: i64, range: RangeInclusive<i64>) -> Result<i64> {
        let number = (self.typed(self.value.as_i64(), "an integer")?).unwrap_or(default);
        if !range.contains(&number) {
            let (low, high) = range.into_inner();
            return Err(self.invalid(format!("not in valid range [{low}, {high}]")));
        }
        Ok(number)
    }

    fn typed<T>(&self, found: Option<T>, expected: &str) -> Result<Option<T>> {
        match found {
            None if self.is_set() => Err(self.invalid(format!("must be {expected}"))),
            _ => Ok(found),
        }
    }

    pub(crate) fn invalid(&self, why: impl Display) -> String {
        format!("{}: Invalid value: {}: {why}", self.path, self.value)
    }

    pub(crate) fn duplicate(&self) -> String {
        format!("{}: Duplicate value: {}", self.path, self.value)
    }

    pub(crate) fn required(&self) -> String {
        format!("{}: Required value", self.path)
    }

    pub(crate) fn not_supported(&self, why: impl Display) -> String {
        format!("{} is not supported: {why}", self.path)
    }
}
