//! The simulated machine under `server::tests::sim`: a scheduler, a disk and planted bugs.

pub(crate) mod bugs;
pub(crate) mod disk;
pub(crate) mod executor;

pub(crate) use bugs::Bug;
