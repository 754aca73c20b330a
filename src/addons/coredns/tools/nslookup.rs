//! BIND's `nslookup`, without its interactive mode.

use simple_dns::{PacketFlag, RCODE};

use super::{Resolver, UNREACHABLE, canonical_name, without_final_dot};
use crate::message::{Message, rcode_name};
use crate::name;
use crate::record::{A, AAAA, CNAME, MX, NS, PTR, Record, SOA, SRV, TXT};

pub(crate) async fn run(args: &[String]) -> Result<u8, String> {
    let (mut resolver, mut kind) = (Resolver::new("nslookup"), None);
    let (options, operands): (Vec<_>, Vec<_>) = args.iter().partition(|arg| arg.starts_with('-'));
    for option in options {
        match option[1..].split_once('=').unwrap_or((&option[1..], "")) {
            ("type" | "ty" | "querytype" | "query" | "q", text) => {
                kind = Some(resolver.kind(text)?)
            }
            ("port" | "po", text) => resolver.port = resolver.number("port", text)?,
            ("timeout" | "t", text) => resolver.timeout_secs = resolver.number("timeout", text)?,
            ("retry" | "ret", text) => resolver.tries = resolver.number("tries", text)?,
            ("ndots", text) => resolver.ndots = resolver.number("ndots", text)?,
            ("vc", "") => resolver.is_tcp = true,
            ("nosearch", "") => resolver.uses_search = false,
            ("norecurse" | "norec", "") => resolver.flags = PacketFlag::empty(),
            _ => return Err(resolver.unsupported(option)),
        }
    }
    match operands[..] {
        [] => return Err(resolver.unsupported("interactive mode")),
        [_] => {}
        [_, server] => resolver.set_server(server)?,
        _ => return Err("Usage: nslookup [-type=TYPE] NAME [SERVER]".into()),
    }
    if !resolver.is_legal(operands[0]) {
        return Ok(10);
    }
    let status = look_up(&mut resolver, operands[0], kind)
        .await
        .unwrap_or_else(|| {
            println!("{UNREACHABLE}");
            1
        });
    println!();
    Ok(status)
}

/// Returns the exit status; `None` if no server responds.
async fn look_up(resolver: &mut Resolver, name: &str, kind: Option<u16>) -> Option<u8> {
    let (name, first) = match name.parse() {
        Ok(address) => (name::reverse(address), PTR),
        Err(_) => (name.into(), kind.unwrap_or(A)),
    };
    let response = resolver.search(&name, first).await?;
    let reply = &response.message;
    let has_heading = kind.is_some() || first == A;
    if has_heading {
        println!(
            "Server:\t\t{}\nAddress:\t{}#{}\n",
            response.server_name, response.server, resolver.port
        );
    }
    if !print_answers(reply, has_heading) {
        return Some(1);
    }
    let mut is_empty = reply.answers.is_empty();
    let mut name = name;
    if kind.is_none() && first == A {
        name = canonical_name(reply);
        let second = resolver.query(&name, AAAA).await?.message;
        if !print_answers(&second, false) {
            return Some(1);
        }
        is_empty &= second.answers.is_empty();
        name = without_final_dot(&name).into();
    }
    if is_empty {
        println!("*** Can't find {name}: No answer");
    }
    if !reply.flags.contains(PacketFlag::AUTHORITATIVE_ANSWER) && !matches!(first, A | AAAA) {
        println!("\nAuthoritative answers can be found from:");
        reply
            .authority
            .iter()
            .chain(&reply.additional)
            .for_each(print_record);
    }
    Some(0)
}

/// Returns whether the query succeeded.
fn print_answers(reply: &Message, has_heading: bool) -> bool {
    if reply.rcode != RCODE::NoError {
        println!(
            "** server can't find {}: {}",
            without_final_dot(&reply.name),
            rcode_name(reply.rcode)
        );
        return false;
    }
    if has_heading && !reply.flags.contains(PacketFlag::AUTHORITATIVE_ANSWER) {
        println!("Non-authoritative answer:");
    }
    reply.answers.iter().for_each(print_record);
    true
}

fn print_record(record: &Record) {
    let (name, text) = (without_final_dot(&record.name), record.text());
    let label = match record.kind() {
        A | AAAA => return println!("Name:\t{name}\nAddress: {text}"),
        SOA => {
            println!("{name}");
            let labels = [
                "origin",
                "mail addr",
                "serial",
                "refresh",
                "retry",
                "expire",
                "minimum",
            ];
            for (label, value) in labels.iter().zip(text.split(' ')) {
                println!("\t{label} = {}", without_final_dot(value));
            }
            return;
        }
        CNAME => "canonical name",
        MX => "mail exchanger",
        NS => "nameserver",
        PTR => "name",
        SRV => "service",
        TXT => "text",
        other => &format!("rdata_{other}"),
    };
    println!("{name}\t{label} = {text}");
}
