//! The plugin `hosts`: answers from a hosts file and from the lines of its own block.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use simple_dns::RCODE;

use super::{BlockSettings, GlobalSettings, OptionalPlugin, require_single_use};
use crate::chain::{Next, Pending, Plugin, Request};
use crate::corefile::{self, Directive, Result, duration, integer};
use crate::name;
use crate::record::{A, AAAA, PTR, Record};

type Entries = Vec<(String, IpAddr)>;

struct Hosts {
    path: String,
    zones: Vec<String>,
    fallthrough: Vec<String>,
    inline: String,
    ttl: u32,
    has_reverse: bool,
    /// Zero means that the file is read only once.
    reload_period: Duration,
    loaded: Mutex<(Instant, Entries)>,
}

pub(crate) fn set_up(
    uses: &[Directive],
    site: &mut BlockSettings,
    _: &mut GlobalSettings,
) -> OptionalPlugin {
    let (path, zones) = uses[0]
        .args
        .split_first()
        .map_or(("/etc/hosts", &[][..]), |(path, zones)| (path, zones));
    if !std::path::Path::new(path).exists() {
        println!("[WARNING] plugin/hosts: File does not exist: {path}");
    }
    let mut hosts = Hosts {
        path: path.into(),
        zones: corefile::zones(zones, &site.zones),
        fallthrough: Vec::new(),
        inline: String::new(),
        ttl: 3600,
        has_reverse: true,
        reload_period: Duration::from_secs(5),
        loaded: Mutex::new((Instant::now(), Vec::new())),
    };
    for option in &uses[0].options {
        hosts
            .set_option(option)
            .map_err(|error| option.error(&error))?;
    }
    require_single_use(uses)?;
    hosts.loaded.get_mut().1 = hosts.load();
    Ok(Some(Arc::new(hosts)))
}

impl Hosts {
    fn set_option(&mut self, option: &Directive) -> Result<()> {
        match option.words()[..] {
            ["fallthrough", ..] => self.fallthrough = option.zones_or_root(),
            ["no_reverse", ..] => self.has_reverse = false,
            ["ttl"] => return Err("ttl needs a time in second".into()),
            ["ttl", text, ..] => match integer(text).or(Err("ttl needs a number of second"))? {
                ttl @ 1..=65535 => self.ttl = ttl as u32,
                _ => return Err("ttl provided is invalid".into()),
            },
            ["reload", text] => {
                self.reload_period =
                    duration(text).map_err(|_| format!("invalid duration for reload '{text}'"))?
            }
            ["reload", ..] => {
                return Err("reload needs a duration (zero seconds to disable)".into());
            }
            ref words if self.fallthrough.is_empty() => self.inline += &(words.join(" ") + "\n"),
            _ => return Err(format!("unknown property '{}'", option.name)),
        }
        Ok(())
    }

    fn load(&self) -> Entries {
        let (file, mut entries) = (
            std::fs::read_to_string(&self.path).unwrap_or_default(),
            Vec::new(),
        );
        for line in file.lines().chain(self.inline.lines()) {
            let mut words = line
                .split('#')
                .next()
                .unwrap_or_default()
                .split_whitespace();
            if let Some(Ok(address)) = words.next().map(str::parse) {
                entries.extend(words.map(|host| (name::normalize(host), address)));
            }
        }
        entries.retain(|(host, _)| name::closest_zone(host, &self.zones).is_some());
        entries
    }

    /// The pointers of a name if `kind` is PTR, and otherwise its addresses of both families.
    fn records(&self, name: &str, kind: u16) -> Vec<Record> {
        let mut loaded = self.loaded.lock();
        if !self.reload_period.is_zero() && loaded.0.elapsed() >= self.reload_period {
            *loaded = (Instant::now(), self.load());
        }
        let entries = || loaded.1.iter();
        if kind == PTR {
            let wanted = name::from_reverse(name).filter(|_| self.has_reverse);
            let found =
                entries().filter(|(host, ip)| Some(*ip) == wanted && !host.starts_with('*'));
            return found
                .filter_map(|(host, _)| Record::new(name, self.ttl, PTR, host))
                .collect();
        }
        let wanted = match name.split_once('.') {
            Some((_, parent)) if entries().all(|(host, _)| host != name) => format!("*.{parent}"),
            _ => name.into(),
        };
        entries()
            .filter(|(host, _)| *host == wanted)
            .map(|(_, ip)| Record::address(name, self.ttl, *ip))
            .collect()
    }
}

impl Plugin for Hosts {
    fn serve<'a>(&'a self, request: &'a Request, next: Next<'a>) -> Pending<'a> {
        Box::pin(async move {
            let (name, kind) = (request.name(), request.query.kind);
            let mut records = self.records(&name, kind);
            let may_pass = name::closest_zone(&name, &self.zones).is_none()
                || name::closest_zone(&name, &self.fallthrough).is_some();
            let passes = match kind {
                PTR => records.is_empty(),
                A | AAAA => records.is_empty() && may_pass,
                _ => may_pass,
            };
            if passes {
                return next.serve(request).await;
            } else if records.is_empty() {
                return Err(RCODE::ServerFailure.into());
            }
            records.retain(|record| record.kind() == kind);
            Ok(request.query.answer(records))
        })
    }
}
