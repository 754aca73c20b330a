//! The lab engine: a lab's life cycle, faults, exams, proofs, submissions and a learner's progress.
//!
//! It returns data and reports [`Event`]s. It never prints and never parses arguments, so that any
//! front end can use it. Probes and scoring belong in `grade`, and the format in `lab_format`.
#![forbid(unsafe_code)]

pub mod bench;
mod bootstrap;
pub mod breaks;
mod cache;
pub mod catalog;
pub mod control;
pub mod disk;
pub mod error;
mod event;
mod eventually;
pub mod exam;
mod exam_state;
mod faults;
pub mod guard;
pub mod host;
pub mod host_access;
pub mod inspect;
pub mod isolated_run;
pub mod lab_tools;
pub mod limits;
pub mod mutation;
mod node_program;
pub mod progress;
pub mod proof;
pub mod provision;
pub mod readiness;
pub mod reboot;
pub mod recovery;
mod running_lab;
pub mod script;
pub mod script_shell;
pub mod session;
mod socket;
mod startup;
pub mod state;
pub mod submissions;
pub mod template;
pub mod tools;
pub mod view;
pub mod walkthrough;

pub use error::Error;
pub use event::{Event, NodeChange, OnEvent, StartStep};
pub use running_lab::RunningLab;
