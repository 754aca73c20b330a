//! One lab, from its start to its grade.
//!
//! A front end makes a [`request`], and hands the running lab to [`interactive`] or [`scripted`].
//! `verify` and `grade` have that done in a child process, through [`isolated`].
//!
//! A start has four stages: [`provision`] lays out the nodes' files, `boot` brings the cluster up,
//! `setup` runs the lab's own steps, and `faults` breaks what the learner must repair.

pub(crate) mod boot;
pub mod control;
pub mod disk;
pub mod downloads;
mod faults;
mod guard;
pub mod host_access;
pub mod inspect;
pub mod interactive;
pub mod isolated;
pub mod limits;
pub(crate) mod node_program;
pub mod provision;
pub mod reboot;
pub mod recovery;
pub mod request;
pub(crate) mod running_lab;
pub mod scripted;
pub(crate) mod setup;
pub(crate) mod socket;
pub mod suspend;
pub mod template;
