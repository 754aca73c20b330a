//! The grader: defines the probes, runs them and turns their outcomes into a report.
//!
//! Probes run in a separate process in the lab's network (see [`inside()`]), which reads the nodes'
//! files from outside. A check that could not be made says so, and never counts as failed.
//!
//! This crate never changes the cluster.
#![forbid(unsafe_code)]

pub mod assignment;
pub mod exam;
mod format;
#[cfg(test)]
mod format_tests;
mod inside;
mod keyspace;
mod live;
mod logs;
mod member;
mod node;
mod overlay;
pub mod paper;
mod patience;
mod probe;
mod probes;
mod run;
pub mod verdict;

pub use assignment::{Assignment, Facts};
pub use exam::{GradeError, grade, lost, record_facts, rejected};
pub use format::{FORMAT, load, load_pack, load_with};
pub use inside::inside;
pub use paper::Paper;
pub use probes::command::script_of;
pub use verdict::{Outcome, Provenance, Report, TaskReport};
