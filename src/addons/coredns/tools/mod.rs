//! BIND's lookup tools, and the retries and search list that they share.

pub(crate) mod dig;
pub(crate) mod host;
pub(crate) mod nslookup;

use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};
use std::time::{Duration, Instant};

use simple_dns::rdata::{OPT, OPTCode};
use simple_dns::{PacketFlag, RCODE};

use crate::exchange::exchange;
use crate::message::Message;
use crate::{name, record};

const VERSION: &str = "9.18-kubedrill";
const UNREACHABLE: &str = ";; no servers could be reached";
/// The EDNS option of RFC 7873.
const COOKIE: u16 = 10;

struct Resolver {
    program: &'static str,
    /// The server's name, if the command line has one.
    server_name: Option<String>,
    servers: Vec<IpAddr>,
    port: u16,
    search: Vec<String>,
    uses_search: bool,
    ndots: u16,
    timeout_secs: u16,
    tries: u16,
    is_tcp: bool,
    ignores_truncation: bool,
    flags: PacketFlag,
    /// `None` turns EDNS off.
    udp_size_bytes: Option<u16>,
    sends_cookie: bool,
    prints_comments: bool,
    /// Whether the last failure was to open a connection, which is reported differently.
    failed_to_connect: bool,
}

struct Response {
    message: Message,
    server: IpAddr,
    /// As the user gave it.
    server_name: String,
    is_tcp: bool,
    took: Duration,
}

impl Resolver {
    fn new(program: &'static str) -> Self {
        let text = std::fs::read_to_string("/etc/resolv.conf").unwrap_or_default();
        let options = name::resolver_lines(&text, "options").concat();
        let option = |prefix| {
            options
                .iter()
                .rev()
                .find_map(|word| word.strip_prefix(prefix)?.parse().ok())
        };
        let search = name::resolver_lines(&text, "search")
            .pop()
            .unwrap_or_default();
        Self {
            program,
            server_name: None,
            servers: net::dns::Resolver::from_file()
                .servers
                .iter()
                .map(SocketAddr::ip)
                .collect(),
            port: 53,
            search: search.into_iter().map(String::from).collect(),
            uses_search: true,
            ndots: option("ndots:").unwrap_or(1),
            timeout_secs: option("timeout:").unwrap_or(5),
            tries: option("attempts:").unwrap_or(3),
            is_tcp: false,
            ignores_truncation: false,
            flags: PacketFlag::RECURSION_DESIRED,
            udp_size_bytes: None,
            sends_cookie: true,
            prints_comments: true,
            failed_to_connect: false,
        }
    }

    fn unsupported(&self, what: &str) -> String {
        format!(
            "{0}: {what} is not supported by kubedrill's built-in {0}",
            self.program
        )
    }

    fn number(&self, what: &str, text: &str) -> Result<u16, String> {
        text.parse().map_err(|_| {
            format!(
                "{}: invalid {what} '{text}': not a valid number",
                self.program
            )
        })
    }

    fn kind(&self, text: &str) -> Result<u16, String> {
        record::parse_type(text).ok_or_else(|| self.unsupported(&format!("the type '{text}'")))
    }

    /// Reports a name that can't be sent.
    fn is_legal(&self, name: &str) -> bool {
        name::syntax_error(name)
            .inspect(|why| eprintln!("{}: '{name}' is not a legal name ({why})", self.program))
            .is_none()
    }

    fn set_server(&mut self, name: &str) -> Result<(), String> {
        let found = (name, 0).to_socket_addrs().map_err(|error| {
            // The standard library keeps only the text of getaddrinfo's code, here `EAI_AGAIN`.
            let why = if error.to_string().contains("Temporary") {
                "failure"
            } else {
                "not found"
            };
            format!("{}: couldn't get address for '{name}': {why}", self.program)
        })?;
        self.servers = found.map(|address| address.ip()).collect();
        self.server_name = Some(name.into());
        Ok(())
    }

    /// The names to try, in order.
    fn candidates(&self, name: &str) -> Vec<String> {
        let is_relative = self.uses_search
            && !name.ends_with('.')
            && name.matches('.').count() < self.ndots.into();
        let longer = self
            .search
            .iter()
            .filter(|_| is_relative)
            .map(|domain| format!("{name}.{domain}"));
        longer
            .filter(|name| name::syntax_error(name).is_none())
            .chain([name.into()])
            .collect()
    }

    /// Goes through the search list until a name exists. `None` if no server responds.
    async fn search(&mut self, name: &str, kind: u16) -> Option<Response> {
        let mut last = None;
        for name in self.candidates(name) {
            if last.insert(self.query(&name, kind).await?).message.rcode != RCODE::NameError {
                break;
            }
        }
        last
    }

    async fn query(&mut self, name: &str, kind: u16) -> Option<Response> {
        let mut query = Message::query(name, kind);
        query.flags = self.flags;
        query.edns = self.udp_size_bytes.map(|udp_packet_size| {
            let cookie = OPTCode {
                code: COOKIE,
                data: component::random::<8>().to_vec().into(),
            };
            OPT {
                opt_codes: Vec::from_iter(self.sends_cookie.then_some(cookie)),
                udp_packet_size,
                version: 0,
            }
        });
        for (index, server) in self.servers.clone().into_iter().enumerate() {
            let Some(response) = self.query_server(server, name, &query).await else {
                continue;
            };
            let is_last = index + 1 == self.servers.len();
            let Some(complaint) = self.rejection_reason(&response.message) else {
                return Some(response);
            };
            println!(
                ";; Got {complaint} from {server}{}",
                if is_last { "" } else { ", trying next server" }
            );
            if is_last {
                return Some(response);
            }
        }
        None
    }

    /// Why `nslookup` would prefer another server's response.
    fn rejection_reason(&self, reply: &Message) -> Option<&'static str> {
        let lacks_recursion = self.flags.contains(PacketFlag::RECURSION_DESIRED)
            && !reply.flags.contains(PacketFlag::RECURSION_AVAILABLE);
        match reply.rcode {
            _ if self.program != "nslookup" => None,
            RCODE::ServerFailure => Some("SERVFAIL reply"),
            _ => {
                (lacks_recursion && self.server_name.is_none()).then_some("recursion not available")
            }
        }
    }

    async fn query_server(
        &mut self,
        server: IpAddr,
        name: &str,
        query: &Message,
    ) -> Option<Response> {
        let (port, timeout) = (
            self.port,
            Duration::from_secs(self.timeout_secs.max(1).into()),
        );
        let (mut is_tcp, mut tries) = (self.is_tcp || query.kind == record::ANY, self.tries.max(1));
        while tries > 0 {
            let began = Instant::now();
            let error = match exchange((server, port).into(), query, is_tcp, timeout).await {
                Ok(message)
                    if message.flags.contains(PacketFlag::TRUNCATION)
                        && !is_tcp
                        && !self.ignores_truncation =>
                {
                    if self.prints_comments {
                        println!(";; Truncated, retrying in TCP mode.");
                    }
                    is_tcp = true;
                    continue;
                }
                Ok(message) => {
                    let server_name = self.server_name.clone().unwrap_or(server.to_string());
                    return Some(Response {
                        message,
                        server,
                        server_name,
                        is_tcp,
                        took: began.elapsed(),
                    });
                }
                Err(error) => error,
            };
            tries -= 1;
            let why = match error.cause.kind() {
                ErrorKind::UnexpectedEof => "end of file".into(),
                kind => kind.to_string(),
            };
            self.failed_to_connect = error.local.is_none();
            if self.failed_to_connect {
                let what = if is_tcp {
                    "Connection to"
                } else {
                    "UDP setup with"
                };
                println!(";; {what} {server}#{port}({server}) for {name} failed: {why}.");
                if tries > 0 {
                    println!("{UNREACHABLE}");
                }
            } else {
                println!(";; communications error to {server}#{port}: {why}");
            }
        }
        None
    }
}

/// A name without its final dot, unless it is the root.
fn without_final_dot(name: &str) -> &str {
    name.strip_suffix('.')
        .filter(|rest| !rest.is_empty())
        .unwrap_or(name)
}

/// The name at the end of a response's aliases.
fn canonical_name(reply: &Message) -> String {
    let alias = reply
        .answers
        .iter()
        .rfind(|record| record.kind() == record::CNAME);
    alias.map_or_else(|| reply.name.clone(), record::Record::text)
}
