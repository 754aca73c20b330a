//! The API server, the controllers and kubectl.

pub mod apiserver;
pub mod control_plane;
pub mod controllers;
pub mod flags;
pub mod kubectl;
pub mod panics;
pub mod streams;
pub mod workloads;
