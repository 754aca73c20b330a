//! For authors: evidence that a lab grades correctly.

pub mod mutation;
pub mod proof;
