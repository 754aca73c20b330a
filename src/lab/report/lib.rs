//! Merges the saved results of a class into a gradebook, and renders it.
//!
//! [`read`] is the only function that touches files. [`merge`] and the renderers are pure, so the
//! same results always give the same bytes.
#![forbid(unsafe_code)]

mod failures;
mod files;
mod gradebook;
mod merge;
mod problem;
pub mod render;
mod statistics;
#[cfg(test)]
mod tests;

pub use files::{Files, read};
pub use gradebook::{Gradebook, Hundredths, LabGrade, Score, Status, Student};
pub use merge::merge;
pub use problem::{Problem, ProblemKind};
