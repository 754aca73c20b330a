//! Kubernetes' streaming protocols for exec, attach and port-forward, over SPDY and WebSocket.
//!
//! [`Link`] and [`spdy::Session`] work for clients and servers. [`command`] and [`port_forward`]
//! are the server's side of the protocols above them, and [`client`] is the other side.
//! Nothing here knows about containers.

#![forbid(unsafe_code)]

pub mod client;
pub mod command;
mod link;
pub mod port_forward;
pub mod reader;
pub mod spdy;
mod upgrade;

pub use link::{Link, Reader, Role, Writer, copy_and_shut_down};
pub use upgrade::{is_websocket, refuse};
