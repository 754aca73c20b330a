//! Database servers that start, pass the usual probes and stop, but run no SQL. They say so in
//! their log, and to every client in its own protocol.

use std::io::{self, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::{env, sync::Arc, time::Duration};

use crate::getopt::Options;
use crate::process::{self, Outcome, Signals, now, strerror, unsupported};

const TIMEOUT: Duration = Duration::from_secs(3);
/// MySQL's `ER_NOT_SUPPORTED_YET`.
const MYSQL_UNSUPPORTED: u16 = 1235;
/// The start of PostgreSQL's requests for TLS and GSSAPI: their length, and the version 1234.
const ENCRYPTION_REQUEST: [u8; 6] = [0, 0, 0, 8, 4, 210];

/// The last value of an option with any of these spellings.
fn setting<'a>(args: &'a [String], names: &[&str]) -> Option<&'a str> {
    let words: Vec<_> = args.iter().flat_map(|arg| arg.splitn(2, '=')).collect();
    words
        .windows(2)
        .rfind(|pair| names.contains(&pair[0]))
        .map(|pair| pair[1])
}

/// Prints the version if the arguments ask for it. The image's `variable` holds it.
fn shows_version(args: &[String], start: &str, variable: &str) -> bool {
    let asks = args.iter().any(|arg| arg == "--version" || arg == "-V");
    if asks {
        let version = env::var(variable).unwrap_or_default();
        println!("{start} {version} (built into kubedrill)");
    }
    asks
}

fn serve(
    name: &'static str,
    address: &str,
    ready: &str,
    refuse: fn(TcpStream, &str) -> io::Result<()>,
) -> Outcome {
    let signals = Signals::block(&[]);
    let listener = TcpListener::bind(address.replace('*', "0.0.0.0"));
    let listener = listener
        .map_err(|error| format!("{name}: could not bind {address}: {}", strerror(&error)))?;
    let refusal = unsupported(name, "SQL");
    eprintln!(
        "{} {refusal}; it ignores init scripts and all settings but its address",
        now("%F %T")
    );
    process::accept(
        listener,
        Arc::new(move |stream| drop(refuse(stream, &refusal))),
    );
    eprintln!("{} {ready}", now("%F %T"));
    signals.next();
    eprintln!("{} {name}: Shutdown complete", now("%F %T"));
    Ok(0)
}

pub(crate) fn mysqld(name: &'static str, args: &[String]) -> Outcome {
    let variable = format!("{}_VERSION", name[..name.len() - 1].to_uppercase());
    if shows_version(args, &format!("{name}  Ver"), &variable) {
        return Ok(0);
    }
    let port = setting(args, &["--port", "-P"]).unwrap_or("3306");
    let address = format!(
        "{}:{port}",
        setting(args, &["--bind-address"]).unwrap_or("*")
    );
    serve(
        name,
        &address,
        &format!("{name}: ready for connections. port: {port}"),
        |mut stream, why| {
            let packet = [
                &[0xff][..],
                &MYSQL_UNSUPPORTED.to_le_bytes(),
                why.as_bytes(),
            ]
            .concat();
            stream.write_all(&[&(packet.len() as u32).to_le_bytes()[..], &packet].concat())
        },
    )
}

fn postgres_port() -> String {
    env::var("PGPORT").unwrap_or("5432".into())
}

pub(crate) fn postgres(args: &[String]) -> Outcome {
    if shows_version(args, "postgres (PostgreSQL)", "PG_VERSION") {
        return Ok(0);
    }
    let host = setting(args, &["-h", "listen_addresses"]).unwrap_or("*");
    let address = format!(
        "{host}:{}",
        setting(args, &["-p", "--port", "port"]).unwrap_or(&postgres_port())
    );
    serve(
        "postgres",
        &address,
        "LOG:  database system is ready to accept connections",
        |mut stream, why| {
            stream.set_read_timeout(Some(TIMEOUT))?;
            let mut startup = [0; 1024];
            while stream.read(&mut startup)? == 8 && startup.starts_with(&ENCRYPTION_REQUEST) {
                stream.write_all(b"N")?;
            }
            let fields = format!("SFATAL\0C0A000\0M{why}\0\0");
            stream.write_all(
                &[
                    &b"E"[..],
                    &(fields.len() as u32 + 4).to_be_bytes(),
                    fields.as_bytes(),
                ]
                .concat(),
            )
        },
    )
}

fn accepts(host: &str, port: &str) -> bool {
    process::resolve(&format!("{host}:{port}"), 0)
        .is_some_and(|address| process::connect(address, TIMEOUT).is_ok())
}

pub(crate) fn mysqladmin(args: &[String]) -> Outcome {
    let options = Options::parse(
        "mysqladmin",
        "h|host= P|port= u|user= p|password? s|silent",
        args,
    )?;
    let host = options.get("h").unwrap_or("localhost");
    if options.operands != ["ping"] {
        return Err(unsupported(
            "mysqladmin",
            &format!("'{}'", options.operands.join(" ")),
        ));
    } else if !accepts(host, options.get("P").unwrap_or("3306")) {
        return Err(format!("mysqladmin: connect to server at '{host}' failed"));
    }
    println!("mysqld is alive");
    Ok(0)
}

pub(crate) fn pg_isready(args: &[String]) -> Outcome {
    let options = Options::parse(
        "pg_isready",
        "h|host= p|port= U|username= d|dbname= t|timeout= q|quiet",
        args,
    )?;
    let (host, port) = (
        options.get("h"),
        options.get("p").map_or_else(postgres_port, String::from),
    );
    let (status, state) = if accepts(host.unwrap_or("127.0.0.1"), &port) {
        (0, "accepting connections")
    } else {
        (2, "no response")
    };
    if !options.has("q") {
        println!("{}:{port} - {state}", host.unwrap_or("/var/run/postgresql"));
    }
    Ok(status)
}
