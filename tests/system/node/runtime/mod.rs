//! `containerd` on a node, through the CRI. Each test boots a node and runs itself again inside.

mod built_references;
mod containers;
mod images;
mod lifecycle;
mod node;
mod streams;
