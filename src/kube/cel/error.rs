//! Why evaluation fails.

use std::collections::BTreeMap;
use std::sync::Arc;

/// A request to authorize: its `verb`, and its `path` or `group`, `resource` and so on. It has a
/// `serviceAccount` if it isn't about the request's user.
pub type Question = BTreeMap<String, Arc<str>>;

/// Why an expression has no value.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// An error such as a missing key.
    #[error("{0}")]
    Failed(Arc<str>),
    /// A function or operator doesn't take values of these types.
    #[error("no such overload")]
    NoOverload,
    /// The expression costs too much.
    #[error("operation cancelled: actual cost limit exceeded")]
    CallLimit,
    /// All expressions together cost too much.
    #[error(
        "validation failed due to running out of cost budget, no further validation rules will be run"
    )]
    Budget,
    /// It needs an authorization decision. Pass that to `Evaluator::answer`, and evaluate it again.
    #[error("the authorizer was not asked")]
    Ask(Question),
}

impl Error {
    /// Whether it ends the evaluation, even beside an operand that decides `&&` or `||`.
    pub(crate) fn is_fatal(&self) -> bool {
        !matches!(self, Error::Failed(_) | Error::NoOverload)
    }
}

pub(crate) fn fail<T>(message: impl AsRef<str>) -> Result<T, Error> {
    // Messages quote values, and end up in responses.
    Err(Error::Failed(format!("{:.4096}", message.as_ref()).into()))
}
