//! Container images: a [`Store`] in OCI layout, filled from registries, archives, another store or
//! the built-in recipes, and unpacked to one flattened tree per image.
//!
//! All functions block; async callers need `spawn_blocking`. Any number of threads and processes
//! may share a store, and may be killed at any time.
#![forbid(unsafe_code)]

mod archive;
pub mod catalog;
mod error;
mod files;
mod import;
mod layer;
mod oci;
mod pull;
mod recipe;
mod reference;
mod registry;
mod store;
mod trees;
mod zstd;

pub use archive::SizeBudget;
pub use error::{Error, ErrorKind, Result};
pub use layer::LimitedReader;
pub use oci::{Config, Image};
pub use pull::Sources;
pub use recipe::{PROGRAM, recipes};
pub use reference::{full_name, original_name};
pub use store::Store;

#[cfg(test)]
mod tests;
