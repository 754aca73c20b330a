//! The API server, the controllers and kubectl.

mod apiserver;
mod autoscaling;
mod control_plane;
mod flags;
mod help;
mod kubectl;
mod scheduler;
mod workloads;
