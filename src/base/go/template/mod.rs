//! Go's templates (`text/template`), as far as `kubectl -o go-template` has use for them:
//! all but templates that define and call each other.
//!
//! Reference: Go 1.23, `text/template`; `cli-runtime/pkg/printers/template.go` of
//! Kubernetes 1.32 for `exists` and `base64decode`.

mod eval;
mod functions;
mod parse;
#[cfg(test)]
mod tests;

use serde_json::Value;
use thiserror::Error;

/// A template that does not parse or cannot be evaluated, in Go's words.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("template: output:{0}")]
pub struct TemplateError(String);

/// A parsed template.
#[derive(Debug, Clone)]
pub struct Template {
    nodes: Vec<parse::Node>,
}

impl Template {
    /// Parses a template such as `{{range .items}}{{.metadata.name}}{{end}}`.
    ///
    /// # Errors
    /// The text is no template.
    pub fn parse(text: &str) -> Result<Self, TemplateError> {
        let nodes = parse::parse(text)?;
        Ok(Self { nodes })
    }

    /// Adds to `out` what the template makes of the value, as far as it comes. Fields that
    /// are missing are `<no value>`, or an error unless `lenient`.
    ///
    /// # Errors
    /// A part cannot be evaluated.
    pub fn render(
        &self,
        value: &Value,
        lenient: bool,
        out: &mut String,
    ) -> Result<(), TemplateError> {
        eval::run(&self.nodes, value, lenient, out)
    }
}
