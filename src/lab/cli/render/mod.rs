//! Renders tasks, hints and grades as text.

mod grades;
mod hints;
mod paper;
mod tasks;

pub use grades::{Graded, findings, lead_on, report, score};
pub use hints::{hint, next_hint};
pub use paper::{item, paper};
pub use tasks::{Asked, Pace};
