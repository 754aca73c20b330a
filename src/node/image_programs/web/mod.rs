//! HTTP/1.1 for the web servers, curl and wget.
//!
//! `net::http` answers as Go does. These programs need their own spelling and order of headers,
//! their own error pages for bad requests, and a thread of their own to change users in.

pub(crate) mod client;
pub(crate) mod files;
mod message;
mod server;

pub(crate) use message::{Headers, Request, Response, escape_path, http_date, normalize, reason};
pub(crate) use server::{Server, Site, Stream, tls_config};
