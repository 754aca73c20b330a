//! The Common Expression Language as Kubernetes uses it: in the rules of CustomResourceDefinitions,
//! in admission policies and in match conditions.
//!
//! The `cel` crate parses. It has no type checker, and its evaluator has no limit on time or
//! memory, so those two are here, with Kubernetes' libraries and messages.

#![forbid(unsafe_code)]

pub mod admission;
mod check;
mod error;
mod eval;
pub mod rules;
mod syntax;
mod types;
mod value;

pub use error::{Error, Question};
pub use eval::Evaluator;
pub use syntax::REQUEST_RESOURCE;
pub use value::Value;

/// Checks an expression whose `variables` can have any type. The error lists its problems.
pub fn compile(source: &str, variables: &[&str]) -> Result<(), String> {
    let declare = |scope: check::Declarations, name: &&str| scope.with(name, types::Type::Dyn);
    check::check(source, &variables.iter().fold(Default::default(), declare)).map(drop)
}

/// The result of a `messageExpression` as a message; `None` if it isn't fit to be one.
pub fn message(result: &Value) -> Option<String> {
    const MAX_BYTES: usize = 5 * 1024;
    let text = result.as_str()?.trim();
    (!text.is_empty() && text.len() <= MAX_BYTES && !text.contains('\n')).then(|| text.to_owned())
}

#[cfg(test)]
mod tests;
