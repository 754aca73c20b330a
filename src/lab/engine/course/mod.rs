//! For learners: what there is to do, what they may see of it, and how far they have come.

pub mod catalog;
pub mod progress;
pub mod readiness;
pub mod view;
pub mod walkthrough;
