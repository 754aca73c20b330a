//! The lab engine: a lab's life cycle, faults, exams, proofs, submissions and a learner's progress.
//!
//! It returns data and reports [`Event`]s. It never prints and never parses arguments, so that any
//! front end can use it. Probes and scoring belong in `grade`, and the format in `lab_format`.
//!
//! A folder uses only those before it in this list: [`state`], [`host`], [`script`], [`course`],
//! [`run`], [`exam`], [`authoring`] and [`class`].
#![forbid(unsafe_code)]

pub mod authoring;
pub mod class;
pub mod course;
pub mod error;
mod event;
pub mod exam;
pub mod host;
pub mod run;
pub mod script;
pub mod state;

pub use error::Error;
pub use event::{Event, NodeChange, OnEvent, ScriptEnd, StartStep};
pub use run::running_lab::RunningLab;
