//! Command-line flags as `github.com/spf13/pflag` 1.0.5 parses them, with its error messages.
//!
//! Flags and arguments may be mixed. A value is written `--name=value`, `--name value`,
//! `-n=value`, `-n value` or `-nvalue`; shorthands can be combined (`-it`); `--` ends the flags.

mod parse;
#[cfg(test)]
mod tests;
mod value;

use crate::quote;

pub use parse::lookup;
pub use value::{Kind, Value};

/// The flag that every command has.
pub const HELP: Flag = Flag::new("help", Kind::Bool, "false", "show this help").short('h');

/// The definition of a flag.
#[derive(Debug, Clone, Copy)]
pub struct Flag {
    /// The long name, without dashes.
    pub name: &'static str,
    /// The one-letter shorthand.
    pub short: Option<char>,
    /// The type of the value.
    pub kind: Kind,
    /// The default as it would be typed; empty for the type's zero value.
    pub default: &'static str,
    /// The value if the flag is used without one (`NoOptDefVal`). Such a flag never consumes
    /// the next word.
    pub implied: Option<&'static str>,
    /// The description in the help.
    pub help: &'static str,
    /// Whether the command refuses to run without it.
    pub required: bool,
    /// The deprecation notice. A deprecated flag works, but isn't listed.
    pub deprecated: Option<&'static str>,
}

impl Flag {
    /// An optional flag without a shorthand.
    pub const fn new(
        name: &'static str,
        kind: Kind,
        default: &'static str,
        help: &'static str,
    ) -> Self {
        let implied = match kind {
            Kind::Bool => Some("true"),
            _ => None,
        };
        Self {
            name,
            short: None,
            kind,
            default,
            implied,
            help,
            required: false,
            deprecated: None,
        }
    }

    /// Adds a shorthand.
    pub const fn short(mut self, letter: char) -> Self {
        self.short = Some(letter);
        self
    }

    /// Changes the default.
    pub const fn default(mut self, value: &'static str) -> Self {
        self.default = value;
        self
    }

    /// Allows the flag without a value, which then means `value`.
    pub const fn implied(mut self, value: &'static str) -> Self {
        self.implied = Some(value);
        self
    }

    /// Marks the flag as required.
    pub const fn required(mut self) -> Self {
        self.required = true;
        self
    }

    /// Marks the flag as deprecated.
    pub const fn deprecated(mut self, notice: &'static str) -> Self {
        self.deprecated = Some(notice);
        self
    }

    /// The names as messages show them: `-o, --output`.
    pub fn names(&self) -> String {
        match self.short {
            Some(letter) => format!("-{letter}, --{}", self.name),
            None => format!("--{}", self.name),
        }
    }
}

#[derive(Debug, Clone)]
struct Slot {
    flag: Flag,
    /// `None` for the zero value.
    value: Option<Value>,
    inherited: bool,
}

/// A command's flags, their values, and its arguments.
///
/// The getters return the zero value for a flag that the command doesn't have.
#[derive(Debug, Clone, Default)]
pub struct FlagSet {
    /// The words that are neither flags nor their values. They need not be UTF-8.
    pub args: Vec<Vec<u8>>,
    /// The number of arguments before `--`, if it was used.
    pub dash: Option<usize>,
    slots: Vec<Slot>,
    given: Vec<(&'static str, String)>,
    allows_underscores: bool,
}

impl FlagSet {
    /// A set of a command's own flags, [`HELP`], and the flags inherited from its parents. Of
    /// two flags with the same name, the first hides the second.
    pub fn new(own: &[Flag], inherited: &[Flag]) -> Self {
        let mut set = Self::default();
        for (flags, inherited) in [(own, false), (&[HELP], false), (inherited, true)] {
            for &flag in flags {
                if set.slot(flag.name).is_none() {
                    let default = Some(flag.default).filter(|text| !text.is_empty());
                    let value = default.and_then(|text| flag.kind.parse(text.as_bytes()).ok());
                    set.slots.push(Slot {
                        flag,
                        value,
                        inherited,
                    });
                }
            }
        }
        set
    }

    /// Accepts `--dry_run` for `--dry-run`, as Kubernetes' programs do.
    pub fn allow_underscores(mut self) -> Self {
        self.allows_underscores = true;
        self
    }

    /// All flags, the command's own first.
    pub fn flags(&self) -> impl Iterator<Item = &Flag> {
        self.slots.iter().map(|slot| &slot.flag)
    }

    /// The flag with this long name.
    pub fn by_name(&self, name: &str) -> Option<Flag> {
        let slot = if self.allows_underscores {
            self.slot(&name.replace('_', "-"))
        } else {
            self.slot(name)
        };
        slot.map(|slot| slot.flag)
    }

    /// The flag with this shorthand.
    pub fn by_shorthand(&self, letter: char) -> Option<Flag> {
        self.flags()
            .find(|flag| flag.short == Some(letter))
            .copied()
    }

    /// Whether the command itself defines the flag.
    pub fn is_own(&self, name: &str) -> bool {
        self.slot(name).is_some_and(|slot| !slot.inherited)
    }

    /// The name and text of each use of a flag, in order.
    pub fn uses(&self) -> &[(&'static str, String)] {
        &self.given
    }

    /// Whether the flag was set, even if to its default.
    pub fn changed(&self, name: &str) -> bool {
        self.given.iter().any(|(given, _)| *given == name)
    }

    /// The last value of a flag of any kind as it was typed, or else the default.
    pub fn text(&self, name: &str) -> &str {
        match self.given.iter().rfind(|(given, _)| *given == name) {
            Some((_, text)) => text,
            None => self.slot(name).map_or("", |slot| slot.flag.default),
        }
    }

    /// The value as Go prints it; `None` if there is no such flag.
    pub fn shown(&self, name: &str) -> Option<String> {
        let slot = self.slot(name)?;
        let zero = match slot.flag.kind {
            Kind::Bool => "false",
            Kind::Text => "",
            Kind::Int | Kind::Uint | Kind::Level => "0",
            Kind::Duration => "0s",
            Kind::List | Kind::Array => "[]",
        };
        Some(
            slot.value
                .as_ref()
                .map_or(zero.to_owned(), Value::to_string),
        )
    }

    /// The value of a [`Kind::Bool`].
    pub fn boolean(&self, name: &str) -> bool {
        matches!(self.value(name), Some(Value::Bool(true)))
    }

    /// The value of a [`Kind::Int`] or [`Kind::Level`].
    pub fn int(&self, name: &str) -> i64 {
        match self.value(name) {
            Some(Value::Int(value)) => *value,
            _ => 0,
        }
    }

    /// The value of a [`Kind::Uint`].
    pub fn uint(&self, name: &str) -> u64 {
        match self.value(name) {
            Some(Value::Uint(value)) => *value,
            _ => 0,
        }
    }

    /// The value of a [`Kind::Duration`], in nanoseconds.
    pub fn duration(&self, name: &str) -> i64 {
        match self.value(name) {
            Some(Value::Duration(value)) => *value,
            _ => 0,
        }
    }

    /// The value of a [`Kind::List`] or [`Kind::Array`].
    pub fn list(&self, name: &str) -> &[String] {
        match self.value(name) {
            Some(Value::List(value)) => value,
            _ => &[],
        }
    }

    /// Sets a flag as if it were on the command line.
    ///
    /// # Errors
    /// There is no such flag, or the text is not of its kind.
    pub fn set(&mut self, name: &str, text: &[u8]) -> Result<(), String> {
        let changed = self.changed(name);
        let Some(slot) = self.slots.iter_mut().find(|slot| slot.flag.name == name) else {
            return Err(format!("no such flag -{name}"));
        };
        let value = slot.flag.kind.parse(text).map_err(|reason| {
            let (text, names) = (quote(text), quote(&slot.flag.names()));
            format!("invalid argument {text} for {names} flag: {reason}")
        })?;
        match (&mut slot.value, value) {
            // The first use of a list replaces the default; later ones append.
            (Some(Value::List(list)), Value::List(more)) if changed => list.extend(more),
            (old, new) => *old = Some(new),
        }
        self.given
            .push((slot.flag.name, String::from_utf8_lossy(text).into_owned()));
        Ok(())
    }

    /// The arguments as strings, with invalid UTF-8 replaced.
    pub fn text_args(&self) -> Vec<String> {
        self.args
            .iter()
            .map(|arg| String::from_utf8_lossy(arg).into_owned())
            .collect()
    }

    /// A warning for each use of a deprecated flag.
    pub fn deprecation_notices(&self) -> impl Iterator<Item = String> {
        self.given.iter().filter_map(|(name, _)| {
            let notice = self.slot(name)?.flag.deprecated?;
            Some(format!("Flag --{name} has been deprecated, {notice}"))
        })
    }

    fn slot(&self, name: &str) -> Option<&Slot> {
        self.slots.iter().find(|slot| slot.flag.name == name)
    }

    fn value(&self, name: &str) -> Option<&Value> {
        self.slot(name)?.value.as_ref()
    }
}
