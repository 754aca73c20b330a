//! The programs in the built-in images: small stand-ins for nginx, Apache, Redis, BusyBox's network
//! tools and others. Each refuses by name what it doesn't implement.
//!
//! They use blocking sockets and a thread per connection, which is cheap to compile and to start.
#![forbid(unsafe_code)]

mod agnhost;
mod busybox;
mod databases;
mod demos;
mod download;
mod getopt;
mod httpd;
mod netcat;
mod nginx;
mod ping;
mod process;
mod redis;
mod stress;
mod web;

use crate::process::Outcome;

/// Takes the arguments without the program's name.
type Program = fn(&[String]) -> Outcome;

fn find(name: &str) -> Option<Program> {
    Some(match name {
        "agnhost" => agnhost::run,
        "busybox" => busybox::run,
        "curl" => download::curl::run,
        "echoserver" => demos::echoserver,
        "hello-app" => demos::hello_app,
        "hpa-example" => demos::hpa_example,
        "http-echo" => demos::http_echo,
        "httpd" => httpd::run,
        "mariadb-admin" | "mysqladmin" => databases::mysqladmin,
        "mariadbd" => |args| databases::mysqld("mariadbd", args),
        "mysqld" => |args| databases::mysqld("mysqld", args),
        "nc" | "netcat" => netcat::run,
        "nginx" => nginx::run,
        "pause" => process::pause,
        "pg_isready" => databases::pg_isready,
        "ping" => |args| ping::run(args, false),
        "postgres" => databases::postgres,
        "redis-cli" => redis::cli::run,
        "redis-server" => redis::run,
        "stress" => stress::run,
        "wget" => download::wget::run,
        _ => return None,
    })
}

/// Whether [`run`] knows this program.
pub fn exists(name: &str) -> bool {
    find(name).is_some()
}

/// Runs the program `name`, which has no directory.
pub fn run(name: &str, args: &[String]) -> Outcome {
    find(name).map_or(Ok(127), |program| program(args))
}
