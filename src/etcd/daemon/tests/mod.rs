//! Tests that run members as processes.

mod crash;
mod interop;
mod process;
