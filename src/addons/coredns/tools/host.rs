//! `host`.

use simple_dns::RCODE;

use super::{Resolver, UNREACHABLE, canonical_name, without_final_dot};
use crate::message::rcode_name;
use crate::name;
use crate::record::{A, AAAA, CNAME, MX, NS, PTR, Record, TXT, type_name};

const USAGE: &str = "Usage: host [-T] [-p PORT] [-t TYPE] [-W SECONDS] NAME [SERVER]";

pub(crate) async fn run(args: &[String]) -> Result<u8, String> {
    let (mut resolver, mut kind, mut operands) = (Resolver::new("host"), None, Vec::new());
    (resolver.tries, resolver.prints_comments) = (2, false);
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        let mut value = || args.next().ok_or(USAGE);
        match arg.as_str() {
            "-T" => resolver.is_tcp = true,
            "-p" => resolver.port = resolver.number("port", value()?)?,
            "-t" => kind = Some(resolver.kind(value()?)?),
            "-W" => resolver.timeout_secs = resolver.number("timeout", value()?)?,
            _ if arg.starts_with('-') => return Err(resolver.unsupported(arg)),
            _ => operands.push(arg),
        }
    }
    let name = operands.first().ok_or(USAGE)?;
    if let Some(server) = operands.get(1) {
        resolver.set_server(server)?;
    }
    if !resolver.is_legal(name) {
        return Ok(10);
    }
    let (name, kinds) = match name.parse() {
        Ok(address) => (name::reverse(address), vec![PTR]),
        Err(_) => (
            name.to_string(),
            kind.map_or(vec![A, AAAA, MX], |kind| vec![kind]),
        ),
    };
    Ok(look_up(&mut resolver, name, &kinds).await)
}

async fn look_up(resolver: &mut Resolver, mut name: String, kinds: &[u16]) -> u8 {
    let mut status = 0;
    for &kind in kinds {
        let Some(response) = resolver.search(&name, kind).await else {
            println!("{UNREACHABLE}");
            return 1;
        };
        let (reply, is_first) = (&response.message, kind == kinds[0]);
        if is_first && resolver.server_name.is_some() {
            println!(
                "Using domain server:\nName: {}\nAddress: {}#{}\nAliases: \n",
                response.server_name, response.server, resolver.port
            );
        }
        if reply.rcode != RCODE::NoError {
            let shown = if is_first && reply.rcode == RCODE::NameError {
                &name
            } else {
                without_final_dot(&reply.name)
            };
            println!(
                "Host {shown} not found: {}({})",
                reply.rcode as u16,
                rcode_name(reply.rcode)
            );
            status = 1;
            if is_first {
                break;
            }
        } else if reply.answers.is_empty() && kinds.len() == 1 {
            println!(
                "{} has no {} record",
                without_final_dot(&reply.name),
                type_name(kind)
            );
        }
        reply.answers.iter().for_each(print_record);
        name = canonical_name(reply);
    }
    status
}

fn print_record(record: &Record) {
    let phrase = match record.kind() {
        A => "has address",
        AAAA => "has IPv6 address",
        CNAME => "is an alias for",
        MX => "mail is handled by",
        NS => "name server",
        PTR => "domain name pointer",
        TXT => "descriptive text",
        other => &format!("has {} record", type_name(other)),
    };
    println!(
        "{} {phrase} {}",
        without_final_dot(&record.name),
        record.text()
    );
}
