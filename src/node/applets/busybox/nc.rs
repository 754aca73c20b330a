//! `nc` for TCP, with the options that the official image has and Debian's build lacks (`-z`, `-v`).

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::os::fd::OwnedFd;
use std::{process::Command, thread, time::Duration};

use crate::getopt::Options;
use crate::process::{self, Outcome, strerror};

const USAGE: &str = "Usage: nc [-vz] [-w SEC] HOST PORT, or nc -l [-k] -p PORT [-e PROG...]";

pub fn run(args: &[String]) -> Outcome {
    let mut parts = args.splitn(2, |arg| arg == "-e");
    let options = Options::parse("nc", "l k n v z p= s= w=", parts.next().unwrap_or_default())?;
    let program = parts.next().unwrap_or_default();
    let fail = |error: io::Error| format!("nc: {}", strerror(&error));
    if options.has("l") {
        options.get("p").ok_or(USAGE)?;
        let listener = TcpListener::bind((
            options.get("s").unwrap_or("0.0.0.0"),
            options.number("p", 0)?,
        ));
        let listener = listener.map_err(|error| format!("nc: bind: {}", strerror(&error)))?;
        let is_persistent = !program.is_empty() && (options.has("k") || options.all("l").len() > 1);
        loop {
            let (stream, program) = (listener.accept().map_err(fail)?.0, program.to_vec());
            if !is_persistent {
                drop(listener);
                return talk(stream, &program).map_err(fail);
            }
            thread::spawn(move || {
                talk(stream, &program).map_err(|error| eprintln!("{}", fail(error)))
            });
        }
    }
    let (host, port) = match &options.operands[..] {
        [host, port] => (
            host,
            port.parse().map_err(|_| format!("nc: bad port '{port}'"))?,
        ),
        [host] if host.contains(':') => (host, 0),
        _ => return Err(USAGE.into()),
    };
    let address = process::resolve(host, port).ok_or(format!("nc: bad address '{host}'"))?;
    let connected = match options.number("w", 0)? {
        0 => TcpStream::connect(address),
        seconds => process::connect(address, Duration::from_secs(seconds.into())),
    };
    match &connected {
        _ if !options.has("v") => {}
        Ok(_) => eprintln!("{host} ({address}) open"),
        Err(error) if process::is_timeout(error) => {
            eprintln!("nc: {host} ({address}): Connection timed out")
        }
        Err(error) => eprintln!("nc: {host} ({address}): {}", strerror(error)),
    }
    match connected {
        Ok(stream) if !options.has("z") => talk(stream, program).map_err(fail),
        other => Ok(other.is_err().into()),
    }
}

/// Connects the socket to a program, or else to the standard streams.
fn talk(mut stream: TcpStream, program: &[String]) -> io::Result<u8> {
    let mut writer = stream.try_clone()?;
    if let [name, args @ ..] = program {
        let status = Command::new(name)
            .args(args)
            .stdin(OwnedFd::from(stream))
            .stdout(OwnedFd::from(writer))
            .status()?;
        return Ok(status.code().unwrap_or(1) as u8);
    }
    let sender = thread::spawn(move || {
        let _ = pump(&mut io::stdin(), &mut writer);
        writer.shutdown(Shutdown::Write)
    });
    // A peer that has finished sending may still be waiting for our input.
    if pump(&mut stream, &mut io::stdout()).is_ok() && !io::IsTerminal::is_terminal(&io::stdin()) {
        let _ = sender.join();
    }
    Ok(0)
}

fn pump(from: &mut dyn Read, to: &mut dyn Write) -> io::Result<()> {
    let mut buffer = [0; 8192];
    while let count @ 1.. = from.read(&mut buffer)? {
        to.write_all(&buffer[..count])?;
        to.flush()?;
    }
    Ok(())
}
