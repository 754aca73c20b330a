//! Renders the templates in a file's strings.

use std::{collections::BTreeMap, ops::Range};

use minijinja::{Environment, ErrorKind, UndefinedBehavior};

use crate::diagnostic::Diagnostics;

pub(super) struct Templates {
    engine: Environment<'static>,
    vars: minijinja::Value,
}

impl Templates {
    pub fn new(vars: &BTreeMap<String, String>) -> Self {
        let mut engine = Environment::new();
        // Otherwise release builds don't say which name is undefined.
        engine.set_debug(true);
        engine.set_undefined_behavior(UndefinedBehavior::Strict);
        let pairs = vars
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str()));
        Self {
            engine,
            vars: minijinja::Value::from_pairs(pairs),
        }
    }

    /// Renders the string at `span`. Returns `None` after reporting an error.
    pub fn render(
        &self,
        template: &str,
        span: Range<usize>,
        diagnostics: &mut Diagnostics,
    ) -> Option<String> {
        if !template.contains('{') {
            return Some(template.to_owned());
        }
        let error = match self.engine.render_str(template, self.vars.clone()) {
            Ok(mut text) => {
                // The engine drops a trailing newline.
                if template.ends_with('\n') && !text.ends_with('\n') {
                    text.push('\n');
                }
                return Some(text);
            }
            Err(error) => error,
        };
        let raw = diagnostics.text().get(span.clone()).unwrap_or_default();
        let span = match (raw.find(template), error.range()) {
            (Some(offset), Some(range)) => {
                span.start + offset + range.start..span.start + offset + range.end
            }
            // Escapes shift the positions, so point at the whole string.
            _ => span,
        };
        let message = match error.kind() {
            ErrorKind::UndefinedError => "undefined variable in a template",
            _ => "invalid template",
        };
        let label = error
            .detail()
            .map_or_else(|| error.to_string(), str::to_owned);
        diagnostics.add("lab::template", span, message, label).help =
            Some("variables are declared in [vars]".into());
        None
    }
}
