//! The plugin `forward`. It has no health checks: a server that keeps failing is tried last.

use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::time::Duration;
use std::{fs, io};

use simple_dns::{PacketFlag, RCODE};
use tokio::sync::Semaphore;

use super::{BlockSettings, GlobalSettings, OptionalPlugin};
use crate::chain::{Failure, Next, Pending, Plugin, Request};
use crate::corefile::{self, Directive, Result, duration, integer};
use crate::exchange::{self, exchange};
use crate::{message::Message, name};

const TIMEOUT: Duration = Duration::from_secs(2);
/// The limit without `max_concurrent`. It ends a forwarding loop before memory runs out.
const MAX_CONCURRENT: usize = 10_000;
const OPTIONS: &str =
    "except expire force_tcp health_check max_concurrent max_fails policy prefer_udp";
const REFUSED_OPTIONS: &str = "doh_method failfast_all_unhealthy_upstreams failover max_age \
    max_connect_attempts max_idle_conns next next_on_nodata read_timeout resolver source_address \
    tls tls_servername";

enum Policy {
    Random,
    RoundRobin(AtomicUsize),
    Sequential,
}

struct Route {
    zone: String,
    except: Vec<String>,
    /// Each with the number of its consecutive failures.
    servers: Vec<(SocketAddr, AtomicU64)>,
    policy: Policy,
    forces_tcp: bool,
    prefers_udp: bool,
    /// 0 means no limit.
    max_fails: u64,
    max_concurrent: usize,
    slots: Semaphore,
}

struct Forward(Vec<Route>);

pub(crate) fn set_up(
    uses: &[Directive],
    _: &mut BlockSettings,
    _: &mut GlobalSettings,
) -> OptionalPlugin {
    Ok(Some(Arc::new(Forward(
        uses.iter().map(Route::parse).collect::<Result<_>>()?,
    ))))
}

/// Resolves an address, the path of a `resolv.conf`, or a host name.
fn servers(target: &str) -> Result<Vec<SocketAddr>> {
    let target = target.strip_prefix("dns://").unwrap_or(target);
    if let (Some(scheme), _) = go::url::split_scheme(target) {
        return Err(corefile::unsupported(&format!("{scheme}://")));
    } else if let Ok(ip) = target.parse::<IpAddr>() {
        return Ok(vec![(ip, 53).into()]);
    } else if let Ok(text) = fs::read_to_string(target) {
        return Ok(name::servers(&text)
            .into_iter()
            .map(|ip| (ip, 53).into())
            .collect());
    }
    let (host, port) = target.rsplit_once(':').unwrap_or((target, "53"));
    if name::syntax_error(host).is_some() {
        return Err(format!(
            "not an IP address, file, or valid domain: {}",
            go::quote(target)
        ));
    }
    format!("{host}:{port}")
        .to_socket_addrs()
        .map(Iterator::collect)
        .map_err(|_| {
            // Go doesn't ask a server for what can't be a host name.
            let is_asked = !host.contains('/') && host.contains(char::is_alphabetic);
            let server =
                is_asked.then(|| format!(" on {}", net::dns::Resolver::from_file().servers[0]));
            format!(
                "failed to resolve {}: lookup {host}{}: no such host",
                go::quote(host),
                server.unwrap_or_default()
            )
        })
}

impl Route {
    fn parse(directive: &Directive) -> Result<Self> {
        let [zone, _, ..] = &directive.args[..] else {
            return Err(directive.arg_count_error());
        };
        let mut route = Self {
            zone: corefile::parse_key(zone)
                .map_err(|_| format!("unable to normalize '{zone}'"))?
                .0
                .remove(0),
            except: Vec::new(),
            servers: Vec::new(),
            policy: Policy::Random,
            forces_tcp: false,
            prefers_udp: false,
            max_fails: 2,
            max_concurrent: MAX_CONCURRENT,
            slots: Semaphore::new(0),
        };
        directive
            .options
            .iter()
            .try_for_each(|option| route.set_option(option))?;
        route.slots.add_permits(route.max_concurrent);
        for target in &directive.args[1..] {
            route.servers.extend(
                servers(target)?
                    .into_iter()
                    .map(|server| (server, 0.into())),
            );
        }
        if route.servers.is_empty() {
            return Err("no valid upstream addresses found".into());
        }
        Ok(route)
    }

    fn set_option(&mut self, option: &Directive) -> Result<()> {
        let words = match option.words()[..] {
            [name, value, "}"] => vec![name, value],
            ref words => words.to_vec(),
        };
        match words[..] {
            ["except", _, ..] => self.except.extend(option.zones_or_root()),
            ["force_tcp"] => self.forces_tcp = true,
            ["prefer_udp"] => self.prefers_udp = true,
            ["policy", "random"] => self.policy = Policy::Random,
            ["policy", "round_robin"] => self.policy = Policy::RoundRobin(1.into()),
            ["policy", "sequential"] => self.policy = Policy::Sequential,
            ["policy", other] => return Err(option.error(&format!("unknown policy '{other}'"))),
            ["max_fails", text] => {
                self.max_fails = go::strconv::parse_uint(text.as_bytes(), 10, 32)
                    .map_err(|error| error.to_string())?
            }
            ["max_concurrent", text] => match integer(text)? {
                0 => {}
                limit @ 1.. => self.max_concurrent = MAX_CONCURRENT.min(limit as usize),
                limit => return Err(format!("max_concurrent can't be negative: {limit}")),
            },
            [name @ "expire", text] | [name @ "health_check", text, ..] => {
                duration(text)?;
                let setting = serde_json::json!({"forward": {name: text}});
                for warning in kube_api::ignored::setting_warnings("coredns", &setting) {
                    println!("[WARNING] plugin/forward: {warning}");
                }
            }
            _ => return Err(option.option_error(OPTIONS, REFUSED_OPTIONS)),
        }
        Ok(())
    }

    async fn query_upstream(&self, request: &Request) -> std::result::Result<Message, Failure> {
        let _slot = self.slots.try_acquire().map_err(|_| Failure {
            rcode: RCODE::Refused,
            error: Some(format!(
                "concurrent queries exceeded maximum {}",
                self.max_concurrent
            )),
        })?;
        let first = match &self.policy {
            Policy::Random => usize::from_ne_bytes(component::random()),
            Policy::RoundRobin(turn) => turn.fetch_add(1, Relaxed),
            Policy::Sequential => 0,
        };
        let mut servers: Vec<_> = self.servers.iter().collect();
        servers.rotate_left(first % self.servers.len());
        servers
            .sort_by_key(|(_, fails)| self.max_fails > 0 && fails.load(Relaxed) > self.max_fails);
        let mut last_error = String::new();
        for (server, fails) in servers {
            let mut is_tcp = self.forces_tcp || request.is_tcp && !self.prefers_udp;
            let mut outcome = exchange(*server, &request.query, is_tcp, TIMEOUT).await;
            if self.prefers_udp
                && outcome
                    .as_ref()
                    .is_ok_and(|reply| reply.flags.contains(PacketFlag::TRUNCATION))
            {
                is_tcp = true;
                outcome = exchange(*server, &request.query, is_tcp, TIMEOUT).await;
            }
            match outcome {
                Ok(reply) => {
                    fails.store(0, Relaxed);
                    return Ok(reply);
                }
                Err(error) => last_error = describe_error(&error, *server, is_tcp),
            }
            fails.fetch_add(1, Relaxed);
        }
        Err(last_error.into())
    }
}

/// An error as Go's `net` package words it.
fn describe_error(error: &exchange::Error, server: SocketAddr, is_tcp: bool) -> String {
    let protocol = if is_tcp { "tcp" } else { "udp" };
    let (operation, call) = match error.local {
        Some(local) => (format!("read {protocol} {local}->{server}"), "read"),
        None => (format!("dial {protocol} {server}"), "connect"),
    };
    match error.cause.kind() {
        io::ErrorKind::TimedOut => format!("{operation}: i/o timeout"),
        io::ErrorKind::UnexpectedEof => "EOF".into(),
        _ => format!("{operation}: {call}: {}", go::errno(&error.cause)),
    }
}

impl Plugin for Forward {
    fn serve<'a>(&'a self, request: &'a Request, next: Next<'a>) -> Pending<'a> {
        let name = request.name();
        let applies = |route: &&Route| {
            name == route.zone
                || name::is_in_zone(&name, &route.zone)
                    && name::closest_zone(&name, &route.except).is_none()
        };
        match self.0.iter().find(applies) {
            Some(route) => Box::pin(route.query_upstream(request)),
            None => next.serve(request),
        }
    }
}
