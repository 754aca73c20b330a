//! Downloads from servers that aren't trusted, on behalf of clients that aren't either. All functions
//! block.
#![forbid(unsafe_code)]

mod address;
pub mod cache;
mod client;
pub mod registry;

pub use address::PublicAddresses;
pub use client::{Client, Reach, Response, bytes, is_loopback, parse_url, received_bytes};

fn fail<T>(message: impl Into<String>) -> std::io::Result<T> {
    Err(std::io::Error::other(message.into()))
}

#[cfg(test)]
mod cache_tests;
