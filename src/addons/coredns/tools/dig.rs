//! `dig`. Unlike in BIND's, options apply to all of a command's queries.

use data_encoding::HEXLOWER;
use simple_dns::{PacketFlag, RCODE};

use super::{COOKIE, Resolver, Response, UNREACHABLE, VERSION};
use crate::message::{Message, rcode_name};
use crate::name;
use crate::record::{self, Record, type_name};

const USAGE: &str = "\
Usage: dig [@SERVER] [-p PORT] [-t TYPE] [-x ADDRESS] [NAME [TYPE]]... [+[no]OPTION]...
Output: +short +all +cmd +comments +question +answer +authority +additional +stats +ttlid +class
Query:  +search +showsearch +ndots=N +tcp +ignore +recurse +edns +cookie +bufsize=N
        +timeout=SECONDS +tries=N +retry=N";

const PARTS: [&str; 7] = [
    "cmd",
    "comments",
    "question",
    "answer",
    "authority",
    "additional",
    "stats",
];
/// The other `+` options. All can be abbreviated.
const OPTIONS: &str = "all bufsize class cookie edns ignore ndots recurse retry search short \
    showsearch tcp timeout tries ttlid vc";
const UDP_SIZE_BYTES: u16 = 1232;
const NO_REPLY: u8 = 9;
const BAD_NAME: u8 = 10;

struct Dig {
    resolver: Resolver,
    queries: Vec<(String, Option<u16>)>,
    default_kind: Option<u16>,
    /// Parts and columns that aren't printed.
    hidden: Vec<&'static str>,
    is_short: bool,
    shows_search: bool,
    /// Whether `+cmd` was in effect at the first name. A failure then prints the banner anyway.
    has_banner: bool,
}

pub(crate) async fn run(args: &[String]) -> Result<u8, String> {
    match args.first().map(String::as_str) {
        Some("-h") => println!("{USAGE}"),
        Some("-v") => eprintln!("DiG {VERSION}"),
        _ => return Ok(Dig::parse(args)?.run(args).await),
    }
    Ok(0)
}

impl Dig {
    fn parse(args: &[String]) -> Result<Self, String> {
        let mut resolver = Resolver::new("dig");
        (resolver.uses_search, resolver.udp_size_bytes) = (false, Some(UDP_SIZE_BYTES));
        resolver.flags |= PacketFlag::AUTHENTIC_DATA;
        let mut dig = Self {
            resolver,
            queries: Vec::new(),
            default_kind: None,
            hidden: Vec::new(),
            is_short: false,
            shows_search: false,
            has_banner: true,
        };
        let mut args = args.iter().map(String::as_str);
        while let Some(arg) = args.next() {
            if let Some(server) = arg.strip_prefix('@') {
                dig.resolver.set_server(server)?;
            } else if arg.starts_with('+') {
                dig.set(arg)?;
                if dig.queries.is_empty() {
                    dig.has_banner = dig.shows("cmd");
                }
            } else if let Some((flag @ ("-p" | "-q" | "-t" | "-x"), attached)) =
                arg.split_at_checked(2)
            {
                let value = if attached.is_empty() {
                    args.next()
                } else {
                    Some(attached)
                };
                let value = value.ok_or(format!("Invalid option: {flag}\n{USAGE}"))?;
                match flag {
                    "-p" => dig.resolver.port = dig.resolver.number("port number", value)?,
                    "-q" => dig.queries.push((value.into(), None)),
                    "-t" => dig.set_kind(dig.resolver.kind(value)?),
                    _ => {
                        let address = value
                            .parse()
                            .map_err(|_| format!("Invalid IP address {value}"))?;
                        dig.queries
                            .push((name::reverse(address), Some(record::PTR)));
                    }
                }
            } else if let Some(kind) = record::parse_type(arg) {
                dig.set_kind(kind);
            } else {
                match arg.to_lowercase().as_str() {
                    "in" | "-4" => {}
                    other if other.starts_with('-') || matches!(other, "ch" | "chaos") => {
                        return Err(dig.resolver.unsupported(arg));
                    }
                    _ => dig.queries.push((arg.into(), None)),
                }
            }
        }
        if dig.queries.is_empty() {
            dig.queries
                .push((".".into(), dig.default_kind.or(Some(record::NS))));
        }
        dig.resolver.prints_comments = dig.shows("comments");
        Ok(dig)
    }

    fn set_kind(&mut self, kind: u16) {
        *self
            .queries
            .last_mut()
            .map_or(&mut self.default_kind, |query| &mut query.1) = Some(kind);
    }

    fn set(&mut self, arg: &str) -> Result<(), String> {
        let (word, value) = arg[1..].split_once('=').unwrap_or((&arg[1..], ""));
        let (is_on, word) = word
            .strip_prefix("no")
            .map_or((true, word), |word| (false, word));
        let resolver = &mut self.resolver;
        let matching = PARTS
            .into_iter()
            .chain(OPTIONS.split(' '))
            .filter(|option| option.starts_with(word));
        let [option] = matching.collect::<Vec<_>>()[..] else {
            return Err(format!("{}\n{USAGE}", resolver.unsupported(arg)));
        };
        let number = resolver.number(option, value);
        match option {
            "bufsize" => resolver.udp_size_bytes = Some(number?),
            "cookie" => resolver.sends_cookie = is_on,
            "edns" => resolver.udp_size_bytes = is_on.then_some(UDP_SIZE_BYTES),
            "ignore" => resolver.ignores_truncation = is_on,
            "ndots" => resolver.ndots = number?,
            "recurse" => resolver.flags.set(PacketFlag::RECURSION_DESIRED, is_on),
            "retry" => resolver.tries = number?.saturating_add(1),
            "search" => resolver.uses_search = is_on,
            "showsearch" => (resolver.uses_search, self.shows_search) = (is_on, is_on),
            "tcp" | "vc" => resolver.is_tcp = is_on,
            "timeout" => resolver.timeout_secs = number?,
            "tries" => resolver.tries = number?,
            "all" => self.show(&PARTS, is_on),
            "short" => {
                self.is_short = is_on;
                self.show(&PARTS, !is_on);
                self.show(&["answer"], true);
            }
            part => self.show(&[part], is_on),
        }
        Ok(())
    }

    fn show(&mut self, parts: &[&'static str], is_on: bool) {
        self.hidden.retain(|part| !parts.contains(part));
        if !is_on {
            self.hidden.extend(parts);
        }
    }

    fn shows(&self, part: &str) -> bool {
        !self.hidden.contains(&part)
    }

    async fn run(mut self, args: &[String]) -> u8 {
        let command: String = args.iter().map(|arg| format!(" {arg}")).collect();
        let found = match self.resolver.servers.len() {
            _ if self.resolver.server_name.is_none() => String::new(),
            1 => "; (1 server found)\n".into(),
            count => format!("; ({count} servers found)\n"),
        };
        let banner =
            format!("\n; <<>> DiG {VERSION} <<>>{command}\n{found};; global options: +cmd\n");
        let mut banner = self.has_banner.then_some(banner);
        for (name, kind) in self.queries.clone() {
            if !self.resolver.is_legal(&name) {
                return BAD_NAME;
            }
            for candidate in self.resolver.candidates(&name) {
                let Some(response) = self
                    .resolver
                    .query(&candidate, kind.or(self.default_kind).unwrap_or(record::A))
                    .await
                else {
                    println!(
                        "{}{UNREACHABLE}",
                        banner
                            .filter(|_| !self.resolver.failed_to_connect)
                            .unwrap_or_default()
                    );
                    return NO_REPLY;
                };
                let is_final = response.message.rcode != RCODE::NameError || candidate == name;
                if is_final || self.shows_search {
                    if self.shows("cmd") {
                        print!("{}", banner.as_deref().unwrap_or_default());
                    }
                    self.print(&response);
                }
                if is_final {
                    banner = None;
                    break;
                }
            }
        }
        0
    }

    fn print(&self, response: &Response) {
        let reply = &response.message;
        if self.shows("comments") {
            print_header(reply);
        }
        let lines = |records: &[Record]| records.iter().map(|record| self.line(record)).collect();
        let question = columns(
            &reply.name,
            &[(32, "IN".into()), (40, type_name(reply.kind))],
        );
        for (part, lines) in [
            ("question", vec![format!(";{question}")]),
            ("answer", lines(&reply.answers)),
            ("authority", lines(&reply.authority)),
            ("additional", lines(&reply.additional)),
        ] {
            match (
                self.shows(part) && !lines.is_empty(),
                self.shows("comments"),
            ) {
                (false, _) => {}
                (true, true) => println!(
                    ";; {} SECTION:\n{}\n",
                    part.to_uppercase(),
                    lines.join("\n")
                ),
                (true, false) => println!("{}", lines.join("\n")),
            }
        }
        if self.shows("stats") {
            let protocol = if response.is_tcp { "TCP" } else { "UDP" };
            println!(";; Query time: {} msec", response.took.as_millis());
            println!(
                ";; SERVER: {}#{}({}) ({protocol})",
                response.server, self.resolver.port, response.server_name
            );
            println!(
                ";; WHEN: {}",
                jiff::Timestamp::now().strftime("%a %b %d %T UTC %Y")
            );
            println!(";; MSG SIZE  rcvd: {}\n", reply.size_bytes);
        }
    }

    fn line(&self, record: &Record) -> String {
        if self.is_short {
            return record.text();
        }
        let fields = [
            ("ttlid", record.ttl.to_string()),
            ("class", "IN".into()),
            ("type", type_name(record.kind())),
            ("data", record.text()),
        ];
        let shown = fields
            .into_iter()
            .filter(|(part, _)| self.shows(part))
            .map(|(_, text)| text);
        columns(
            &record.name,
            &[24, 32, 40, 48].into_iter().zip(shown).collect::<Vec<_>>(),
        )
    }
}

/// Starts each field at its column, or as soon after it as possible, with tabs wherever they fit.
fn columns(first: &str, fields: &[(usize, String)]) -> String {
    let (mut line, mut column) = (first.to_owned(), first.len());
    for (start, text) in fields {
        let start = (column + 1).max(*start);
        match start / 8 - column / 8 {
            0 => line.push(' '),
            tabs => line += &"\t".repeat(tabs),
        }
        line += text;
        column = start + text.len();
    }
    line
}

fn print_header(reply: &Message) {
    println!(";; Got answer:");
    if name::is_in_zone(&name::normalize(&reply.name), "local.") {
        println!(";; WARNING: .local is reserved for Multicast DNS");
        println!(";; You are currently testing what happens when an mDNS query is leaked to DNS");
    }
    println!(
        ";; ->>HEADER<<- opcode: QUERY, status: {}, id: {}",
        rcode_name(reply.rcode),
        reply.id
    );
    let flags = reply.flag_names();
    println!(
        ";; flags: {}; QUERY: 1, ANSWER: {}, AUTHORITY: {}, ADDITIONAL: {}",
        flags.join(" "),
        reply.answers.len(),
        reply.authority.len(),
        reply.additional.len() + usize::from(reply.edns.is_some())
    );
    if flags.contains(&"rd") && !flags.contains(&"ra") {
        println!(";; WARNING: recursion requested but not available");
    }
    println!();
    if let Some(edns) = &reply.edns {
        println!(
            ";; OPT PSEUDOSECTION:\n; EDNS: version: 0, flags:; udp: {}",
            edns.udp_packet_size
        );
        for cookie in edns.opt_codes.iter().filter(|option| option.code == COOKIE) {
            let hex = HEXLOWER.encode(&cookie.data);
            println!(
                "; COOKIE: {hex}{}",
                if cookie.data.len() == 8 {
                    " (echoed)"
                } else {
                    ""
                }
            );
        }
    }
}
