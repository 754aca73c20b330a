//! The grader: defines the probes, runs them and turns their outcomes into a report.
//!
//! Probes run in a separate process in the lab's network (see [`run_worker`]), which reads the nodes'
//! files from outside. A check fails if the state of the cluster keeps it from looking. Only the
//! grader's own trouble makes it neither pass nor fail.
//!
//! Grading never changes the cluster. Only after a break is etcd's leadership handed back.
#![forbid(unsafe_code)]

pub mod exam_report;
mod format;
#[cfg(test)]
mod format_tests;
pub mod inspect;
mod keyspace;
mod live;
mod logs;
mod member;
mod messages;
mod node;
mod observer;
mod overlay;
#[cfg(test)]
mod pack_tests;
mod probe;
mod probes;
pub mod programs;
mod request;
mod retry_budget;
mod run;
pub mod runner;
mod shell;
mod slow_host;
mod state;
mod substitutes;
pub mod suspend;
pub mod topology;
pub mod verdict;
mod worker;

pub use exam_report::ExamReport;
pub use format::{FORMAT, load, load_assignment, load_pack, load_with};
pub use probes::{command::script_of, connect::sends_traffic};
pub use request::Baseline;
pub use runner::{
    GradeError, grade, limit_exceeded, record_baseline, rejected, snapshot, sources_of,
    was_not_checked,
};
pub use shell::quote;
pub use substitutes::Substitutes;
pub use verdict::{Outcome, Provenance, Report, TaskReport};
pub use worker::{limit_resources, run as run_worker};
