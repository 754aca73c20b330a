//! Nodes: the sandbox, systemd, their tools, images, the container runtime and the kubelet.

mod commands;
mod container_escapes;
mod image_commands;
mod image_hostile;
mod image_programs;
mod kernel;
mod kubeadm;
mod kubelet;
mod metrics;
mod packages;
mod runtime;
mod sandbox;
mod storage;
mod system;
mod systemd;
mod tools;
mod users;
