//! Turns a Corefile into servers.

use std::collections::BTreeMap;

use crate::chain::Server;
use crate::corefile::{self, Block, Corefile, PLUGINS, Result};
use crate::plugins::{self, BlockSettings, GlobalSettings};

pub(crate) fn build(file: &Corefile, default_port: i64) -> Result<(Vec<Server>, GlobalSettings)> {
    let sites = file
        .blocks
        .iter()
        .map(|block| block_settings(block, default_port));
    let mut sites = sites
        .collect::<Result<Vec<_>>>()
        .map_err(|error| format!("error inspecting server blocks: {error}"))?;
    let mut shared = GlobalSettings::default();
    for plugin in PLUGINS.split(' ') {
        for (block, site) in file.blocks.iter().zip(&mut sites) {
            let uses = file.directives(block, plugin);
            plugins::set_up(plugin, &uses, site, &mut shared)
                .map_err(|error| format!("plugin/{plugin}: {error}"))?;
        }
    }
    let mut servers = BTreeMap::<String, BTreeMap<_, _>>::new();
    for site in sites {
        for (zone, port) in site.zones.iter().zip(&site.ports) {
            for host in site.hosts() {
                let address = format!("{host}:{port}");
                let zones = servers.entry(address.clone()).or_default();
                if zones.insert(zone.clone(), site.chain.clone()).is_some() {
                    return Err(format!(
                        "cannot serve dns://{} - it is already defined",
                        describe(zone, &address)
                    ));
                }
            }
        }
    }
    Ok((
        servers
            .into_iter()
            .map(|(address, zones)| Server { address, zones })
            .collect(),
        shared,
    ))
}

fn block_settings(block: &Block, default_port: i64) -> Result<BlockSettings> {
    let mut site = BlockSettings::default();
    for key in &block.keys {
        let (zones, port) = corefile::parse_key(key)?;
        site.zones.extend(zones);
        site.ports
            .resize(site.zones.len(), port.unwrap_or(default_port));
    }
    Ok(site)
}

/// `ZONE:PORT`, or `ZONE:PORT on IP`.
pub(crate) fn describe(zone: &str, address: &str) -> String {
    match address.split_once(':') {
        Some((host, port)) if !host.is_empty() => format!("{zone}:{port} on {host}"),
        _ => format!("{zone}{address}"),
    }
}
