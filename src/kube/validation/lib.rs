//! Object validation, with the same field paths, messages and order as Kubernetes (apimachinery's
//! `validation` and `pkg/apis/*/validation`, 1.37).

#![forbid(unsafe_code)]

mod rules;

pub use rules::*;
