//! The lab format: its types, its reader and its errors.
//!
//! Probes and scoring belong in `grade`, and whatever runs a lab in `engine`.
#![forbid(unsafe_code)]

mod cluster;
pub mod copy;
pub mod curriculum;
pub mod defaults;
pub mod diagnostic;
pub mod docs;
pub mod fault;
pub mod free;
pub mod kube_names;
pub mod layout;
pub mod model;
mod name;
pub mod order;
mod outside;
pub mod pack;
mod parse;
pub mod playground;
mod precheck;
mod read;
pub mod reference;
pub mod schema;
mod scripts;
mod selectors;
mod setup;
mod shipped;
mod shown;
pub mod standard;
pub mod state_file;
mod summary;
mod syntax;
mod table;
mod task_rules;
pub mod template;
mod until;
mod vars;

pub use cluster::Cluster;
pub use diagnostic::LoadError;
pub use model::Lab;
pub use name::{InvalidName, Name};
pub use order::Order;
pub use pack::Pack;
pub use parse::{Format, ProbeSyntax};
pub use scripts::task_marker;
pub use setup::VERIFIER;
pub use summary::{Summaries, Summary};
pub use table::Table;
