//! CoreDNS's plugins. To add one, write its [`Setup`] function and list it in [`find`].

mod cache;
mod forward;
mod hosts;
mod kubernetes;
mod loadbalance;
mod logging;
mod loops;
pub(crate) mod monitoring;
mod rewrite;
mod template;

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use crate::chain::{NamedPlugin, Plugin};
use crate::corefile::{Directive, Result, duration};
use crate::listen::Task;

/// The settings of one server block.
#[derive(Default)]
pub(crate) struct BlockSettings {
    /// Never empty.
    pub zones: Vec<String>,
    /// The port of each zone.
    pub ports: Vec<i64>,
    /// Empty means all addresses.
    addresses: Vec<Ipv4Addr>,
    pub chain: Vec<NamedPlugin>,
}

impl BlockSettings {
    /// The hosts to listen on, at least one. An empty host means all addresses.
    pub(crate) fn hosts(&self) -> Vec<String> {
        match &self.addresses[..] {
            [] => vec![String::new()],
            addresses => addresses.iter().map(Ipv4Addr::to_string).collect(),
        }
    }
}

/// The settings that apply to the whole process.
#[derive(Default)]
pub(crate) struct GlobalSettings {
    pub reload_period: Option<Duration>,
    pub lameduck: Duration,
    /// The address and the path of each HTTP endpoint.
    pages: BTreeSet<(String, &'static str)>,
    pub clusters: Vec<Arc<kubernetes::Cluster>>,
    /// Started before the servers listen.
    pub watches: Vec<Task>,
    /// Started once they do.
    pub self_checks: Vec<Task>,
}

/// What a plugin adds to the chain, if anything.
type OptionalPlugin = Result<Option<Arc<dyn Plugin>>>;

/// Takes all uses of a plugin in a server block; there is at least one.
type Setup = fn(&[Directive], &mut BlockSettings, &mut GlobalSettings) -> OptionalPlugin;

pub(crate) fn find(name: &str) -> Option<Setup> {
    Some(match name {
        "bind" => bind,
        "cache" => cache::set_up,
        "errors" => logging::errors,
        "forward" => forward::set_up,
        "health" => monitoring::health,
        "hosts" => hosts::set_up,
        "kubernetes" => kubernetes::set_up,
        "loadbalance" => loadbalance::set_up,
        "log" => logging::log,
        "loop" => loops::set_up,
        "prometheus" => monitoring::prometheus,
        "ready" => monitoring::ready,
        "reload" => reload,
        "rewrite" => rewrite::set_up,
        "template" => template::set_up,
        _ => return None,
    })
}

pub(crate) fn set_up(
    name: &'static str,
    uses: &[Directive],
    site: &mut BlockSettings,
    shared: &mut GlobalSettings,
) -> Result<()> {
    let Some(first) = uses.first() else {
        return Ok(());
    };
    let plugin = find(name).ok_or_else(|| first.unsupported_option())?(uses, site, shared)?;
    site.chain.extend(plugin.map(|plugin| (name, plugin)));
    Ok(())
}

/// Call this after parsing the first use, whose errors take precedence.
fn require_single_use(uses: &[Directive]) -> Result<()> {
    match uses.len() {
        1 => Ok(()),
        _ => Err("this plugin can only be used once per Server Block".into()),
    }
}

/// The IPv4 addresses of this machine, each with its interface.
fn interfaces() -> Vec<(String, Ipv4Addr)> {
    let all = nix::ifaddrs::getifaddrs().into_iter().flatten();
    all.filter_map(|one| Some((one.interface_name, one.address?.as_sockaddr_in()?.ip())))
        .collect()
}

fn bind(uses: &[Directive], site: &mut BlockSettings, _: &mut GlobalSettings) -> OptionalPlugin {
    for directive in uses {
        if directive.args.is_empty() {
            return Err("at least one address or interface name is expected".into());
        }
        if let Some(option) = directive.options.first() {
            return Err(option.option_error("", "except"));
        }
        for arg in &directive.args {
            let own = interfaces().into_iter().filter(|(name, _)| name == arg);
            let found: Vec<_> = own.map(|(_, ip)| ip).chain(arg.parse().ok()).collect();
            if arg.parse::<std::net::Ipv6Addr>().is_ok() {
                return Err(crate::corefile::unsupported("IPv6"));
            } else if found.is_empty() {
                return Err(format!(
                    "not a valid IP address or interface name: {}",
                    go::quote(arg)
                ));
            }
            site.addresses.extend(found);
        }
    }
    Ok(None)
}

fn reload(
    uses: &[Directive],
    _: &mut BlockSettings,
    shared: &mut GlobalSettings,
) -> OptionalPlugin {
    // This is also our default, so that nobody has to wait for CoreDNS's 30 seconds.
    const MIN_INTERVAL: Duration = Duration::from_secs(2);
    let args = &uses[0].args;
    if args.len() > 2 {
        return Err(uses[0].arg_count_error());
    }
    let period = args
        .first()
        .map_or(Ok(MIN_INTERVAL), |text| duration(text))?;
    if period < MIN_INTERVAL {
        return Err("interval value must be greater or equal to 2s".into());
    }
    let jitter = args
        .get(1)
        .map_or(Ok(Duration::ZERO), |text| duration(text))?;
    if !jitter.is_zero() && jitter.as_secs() == 0 {
        return Err("jitter value must be 0 or greater or equal to 1s".into());
    }
    shared.reload_period = Some(period);
    Ok(None)
}
