//! The API client: requests, watches, informers, work queues, events, leader election, and typed
//! views of Pods and Nodes.

#![forbid(unsafe_code)]

mod client;
mod config;
mod error;
mod events;
mod informer;
pub mod leader;
mod lines;
mod objects;
mod queue;
mod views;
mod watch;

pub use client::{APPLY_PATCH, Client, JSON_PATCH, MERGE_PATCH, STRATEGIC_PATCH};
pub use config::Config;
pub use error::{Error, Result};
pub use events::{EventSink, Recorder};
pub use informer::Informer;
pub use lines::Lines;
pub use queue::{Queue, work};
pub use views::{ConditionStatus, Node, Phase, Pod, RestartPolicy};
pub use watch::Change;
