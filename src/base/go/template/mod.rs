//! Go's `text/template`, for `kubectl -o go-template`. Everything is supported except defining and
//! calling named templates.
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

/// A template that does not parse or cannot be evaluated, with Go's wording.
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
    /// The template has a syntax error.
    pub fn parse(text: &str) -> Result<Self, TemplateError> {
        let nodes = parse::parse(text)?;
        Ok(Self { nodes })
    }

    /// Renders the template into `out`, which keeps any partial output on error. Missing fields
    /// print `<no value>` if `lenient`, and are errors otherwise.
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
