//! The plugin `cache`. It also limits the TTLs of responses that it doesn't keep.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;
use simple_dns::{PacketFlag, RCODE};

use super::{BlockSettings, GlobalSettings, OptionalPlugin, require_single_use};
use crate::chain::{Next, Pending, Plugin, Request};
use crate::corefile::{self, Directive, Result, duration, integer};
use crate::{message::Message, name};

const MIN_TTL: u32 = 5;

struct Entry {
    reply: Message,
    stored_at: Instant,
    ttl: u32,
}

/// The positive or the negative responses.
struct Table {
    capacity: usize,
    min_ttl: u32,
    max_ttl: u32,
    /// Zones that aren't cached.
    except: Vec<String>,
    entries: Mutex<HashMap<(String, u16), Entry>>,
}

struct Cache {
    zones: Vec<String>,
    success: Table,
    denial: Table,
    failure_ttl: u32,
    keeps_ttl: bool,
}

fn positive_ttl(text: &str) -> Result<u32> {
    match integer(text)? {
        ttl @ 1.. => Ok(ttl.try_into().unwrap_or(u32::MAX)),
        ttl => Err(format!("cache TTL can not be zero or negative: {ttl}")),
    }
}

pub(crate) fn set_up(
    uses: &[Directive],
    site: &mut BlockSettings,
    _: &mut GlobalSettings,
) -> OptionalPlugin {
    let (ttl, zones) = match &uses[0].args[..] {
        [ttl, zones @ ..] if integer(ttl).is_ok() => (Some(positive_ttl(ttl)?), zones),
        zones => (None, zones),
    };
    let table = |default| Table {
        capacity: 10_000,
        min_ttl: MIN_TTL,
        max_ttl: ttl.unwrap_or(default),
        except: Vec::new(),
        entries: Mutex::default(),
    };
    let mut cache = Cache {
        zones: corefile::zones(zones, &site.zones),
        success: table(3600),
        denial: table(1800),
        failure_ttl: MIN_TTL,
        keeps_ttl: false,
    };
    for option in &uses[0].options {
        let disabled = || corefile::zones(&option.args[1..], &[".".into()]);
        match option.words()[..] {
            ["success", _, ..] => cache.success.set_limits(&option.args)?,
            ["denial", _, ..] => cache.denial.set_limits(&option.args)?,
            ["disable", "success", ..] => cache.success.except = disabled(),
            ["disable", "denial", ..] => cache.denial.except = disabled(),
            ["disable", _, ..] => {
                return Err("cache type for disable must be \"success\" or \"denial\"".into());
            }
            ["servfail", text] => match duration(text)?.as_secs() {
                ttl @ ..=300 => cache.failure_ttl = ttl as u32,
                _ => {
                    return Err("caching SERVFAIL responses over 5 minutes is not permitted".into());
                }
            },
            ["keepttl"] => cache.keeps_ttl = true,
            ["keepttl" | "servfail", ..] => return Err(option.arg_count_error()),
            ["prefetch" | "serve_stale", ..] => return Err(option.unsupported_option()),
            _ => return Err(option.arg_count_error_after(&option.name)),
        }
    }
    require_single_use(uses)?;
    Ok(Some(Arc::new(cache)))
}

impl Table {
    /// Parses `CAPACITY [MAX_TTL [MIN_TTL]]`.
    fn set_limits(&mut self, args: &[String]) -> Result<()> {
        self.capacity = integer(&args[0])?.max(1024) as usize;
        if let Some(text) = args.get(1) {
            self.max_ttl = positive_ttl(text)?;
        }
        if let Some(text) = args.get(2) {
            self.min_ttl = integer(text)?
                .try_into()
                .map_err(|_| format!("cache min TTL can not be negative: {text}"))?;
        }
        Ok(())
    }
}

impl Cache {
    fn get(&self, table: &Table, request: &Request) -> Option<Message> {
        let entries = table.entries.lock();
        let entry = entries.get(&(request.name(), request.query.kind))?;
        let left = entry
            .ttl
            .saturating_sub(entry.stored_at.elapsed().as_secs() as u32);
        // CoreDNS marks cached responses as authoritative.
        let mut reply = request.query.answer(entry.reply.answers.clone());
        reply.flags |= entry.reply.flags & PacketFlag::RECURSION_AVAILABLE;
        reply.rcode = entry.reply.rcode;
        reply.authority.clone_from(&entry.reply.authority);
        reply.additional.clone_from(&entry.reply.additional);
        if !self.keeps_ttl {
            reply.records_mut().for_each(|record| record.ttl = left);
        }
        (left > 0).then_some(reply)
    }

    fn put(&self, request: &Request, reply: &mut Message) {
        let is_failure = matches!(reply.rcode, RCODE::ServerFailure | RCODE::NotImplemented);
        let (table, is_cacheable) = match reply.response_class() {
            "success" => (&self.success, true),
            "denial" => (&self.denial, reply.has_soa()),
            _ => (&self.denial, is_failure),
        };
        let shortest = reply
            .records_mut()
            .map(|record| record.ttl)
            .min()
            .unwrap_or(MIN_TTL);
        let ttl = if is_failure {
            self.failure_ttl
        } else {
            shortest.max(table.min_ttl).min(table.max_ttl)
        };
        reply.records_mut().for_each(|record| record.ttl = ttl);
        let name = request.name();
        if is_cacheable
            && !reply.flags.contains(PacketFlag::TRUNCATION)
            && name::closest_zone(&name, &table.except).is_none()
        {
            let mut entries = table.entries.lock();
            if entries.len() >= table.capacity {
                entries.clear();
            }
            entries.insert(
                (name, request.query.kind),
                Entry {
                    reply: reply.clone(),
                    stored_at: Instant::now(),
                    ttl,
                },
            );
        }
    }
}

impl Plugin for Cache {
    fn serve<'a>(&'a self, request: &'a Request, next: Next<'a>) -> Pending<'a> {
        if name::closest_zone(&request.name(), &self.zones).is_none() {
            return next.serve(request);
        }
        Box::pin(async move {
            if let Some(reply) = self
                .get(&self.success, request)
                .or_else(|| self.get(&self.denial, request))
            {
                return Ok(reply);
            }
            let mut reply = next.serve(request).await?;
            self.put(request, &mut reply);
            Ok(reply)
        })
    }
}
