//! The control plane, kubeadm and kubectl on running nodes.

mod controllers;
mod kubeadm;
mod panics;
mod programs;
mod second_scheduler;
mod streams;
