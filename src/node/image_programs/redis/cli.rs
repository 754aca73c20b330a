//! `redis-cli`.

use std::io::{self, BufReader, IsTerminal as _, Write as _};
use std::net::TcpStream;

use super::resp::{Frame, text};
use crate::getopt::{Options, split_words};
use crate::process::{self, Outcome, strerror};

pub(crate) fn run(args: &[String]) -> Outcome {
    if args == ["--version"] || args == ["-v"] {
        println!("redis-cli {} (built into kubedrill)", super::version());
        return Ok(0);
    }
    let options = Options::parse(
        "redis-cli",
        "+h= p= a|pass= raw no-raw no-auth-warning",
        args,
    )?;
    let (host, port) = (
        options.get("h").unwrap_or("127.0.0.1"),
        options.number("p", 6379)?,
    );
    if options.has("a") && !options.has("no-auth-warning") {
        eprintln!(
            "Warning: Using a password with '-a' or '-u' option on the command line interface may not be safe."
        );
    }
    let fail = |why: &str| format!("Could not connect to Redis at {host}:{port}: {why}");
    let address = process::resolve(host, port).ok_or_else(|| fail("Name or service not known"))?;
    let mut stream =
        BufReader::new(TcpStream::connect(address).map_err(|error| fail(&strerror(&error)))?);
    let mut call = |words: &[String]| {
        stream
            .get_mut()
            .write_all(&Frame::command(words).encode())
            .and_then(|()| Frame::read(&mut stream))
    };
    if let Some(password) = options
        .get("a")
        .map(String::from)
        .or(std::env::var("REDISCLI_AUTH").ok())
        && let Ok(Frame::Error(why)) = call(&["AUTH".into(), password])
    {
        eprintln!("AUTH failed: {why}");
    }
    let is_raw = options.has("raw") || !(options.has("no-raw") || io::stdout().is_terminal());
    let mut execute = |words: &[String]| {
        match call(words) {
            Ok(reply) => println!(
                "{}",
                show(&reply, is_raw || words[0].eq_ignore_ascii_case("info"))
            ),
            Err(_) if words[0].eq_ignore_ascii_case("shutdown") => {}
            Err(_) => return Err("Error: Server closed the connection".to_owned()),
        }
        Ok(0)
    };
    if !options.operands.is_empty() {
        return execute(&options.operands);
    }
    loop {
        if io::stdin().is_terminal() {
            eprint!("{host}:{port}> ");
        }
        let Some(Ok(line)) = io::stdin().lines().next() else {
            return Ok(0);
        };
        match line.trim().to_lowercase().as_str() {
            "" => {}
            "exit" | "quit" => return Ok(0),
            _ => _ = execute(&split_words(&line))?,
        }
    }
}

fn show(reply: &Frame, is_raw: bool) -> String {
    match (reply, is_raw) {
        (Frame::Status(text), _) => text.clone(),
        (Frame::Error(text), true) => format!("{text}\n"),
        (Frame::Error(text), false) => format!("(error) {text}"),
        (Frame::Integer(number), true) => number.to_string(),
        (Frame::Integer(number), false) => format!("(integer) {number}"),
        (Frame::Bulk(bytes), true) => text(bytes),
        (Frame::Bulk(bytes), false) => format!("\"{}\"", bytes.escape_ascii()).replace("\\'", "'"),
        (Frame::Nil, true) => String::new(),
        (Frame::Nil, false) => "(nil)".into(),
        (Frame::Array(items), false) if items.is_empty() => "(empty array)".into(),
        (Frame::Array(items), _) => {
            let width = items.len().to_string().len();
            let label = |number| {
                if is_raw {
                    String::new()
                } else {
                    format!("{number:width$}) ")
                }
            };
            let lines: Vec<_> = (1..)
                .zip(items)
                .map(|(number, item)| label(number) + &show(item, is_raw))
                .collect();
            lines.join("\n")
        }
    }
}
