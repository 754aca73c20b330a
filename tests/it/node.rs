//! Nodes: the sandbox, systemd, their tools, images, the container runtime and the kubelet.

pub mod commands;
pub mod container_escapes;
pub mod image_commands;
pub mod image_hostile;
pub mod image_programs;
pub mod kubelet;
pub mod runtime;
pub mod sandbox;
pub mod systemd;
pub mod tools;
pub mod users;
