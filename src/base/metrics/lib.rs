//! Metrics in Prometheus' text format: a global registry of counters, gauges and histograms, a
//! writer for values that are computed on request, and the process's own resource usage.
#![forbid(unsafe_code)]

mod process;
mod registry;
mod text;

pub use process::Process;
pub use registry::{
    Cell, Histogram, counter, exponential_buckets, gauge, histogram, render, set_seconds,
};
pub use text::{Kind, TextWriter};
