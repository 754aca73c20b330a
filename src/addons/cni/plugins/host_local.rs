//! The plugin `host-local`: one file per address, which names its owner. The files have the
//! reference plugin's format, so either can replace the other while Pods are running.

use std::{
    fs,
    io::{self, Write as _},
    net::Ipv4Addr,
    path::Path,
};

use ipnet::IpAdd as _;
use kube_api::object::text;
use network::nft::parse_cidr;
use serde_json::{Value, json};

use super::Call;

pub(super) fn run(call: &Call) -> Result<Value, String> {
    let ipam = &call.config["ipam"];
    let dir = Path::new(ipam["dataDir"].as_str().unwrap_or("/var/lib/cni/networks"))
        .join(text(&call.config, "name"));
    let failed = |error| go::os::path_error("open", &dir, &error);
    fs::create_dir_all(&dir).map_err(failed)?;
    let owner = format!("{}\r\n{}", call.container_id, call.interface);
    if !call.is_add {
        return release(&dir, &owner).map(|()| Value::Null).map_err(failed);
    }
    let range = Range::parse(if ipam["subnet"].is_null() {
        &ipam["ranges"][0][0]
    } else {
        ipam
    })?;
    let address = range
        .reserve(&dir, &owner)
        .map_err(failed)?
        .ok_or_else(|| {
            format!(
                "failed to allocate for range 0: no IP addresses available in range set: {}-{}",
                range.first, range.last
            )
        })?;
    Ok(json!({
        "cniVersion": call.config["cniVersion"],
        "ips": [{"version": "4", "address": format!("{address}/{}", range.prefix), "gateway": range.gateway}],
        "routes": ipam["routes"],
    }))
}

struct Range {
    first: Ipv4Addr,
    last: Ipv4Addr,
    gateway: Ipv4Addr,
    prefix: u8,
}

impl Range {
    fn parse(range: &Value) -> Result<Self, String> {
        let cidr = range["subnet"].as_str().ok_or("no IP ranges specified")?;
        let subnet = parse_cidr(cidr).ok_or_else(|| format!("invalid CIDR address: {cidr}"))?;
        if subnet.prefix_len() > 30 {
            return Err(format!(
                "invalid range set 0: Network {cidr} too small to allocate from"
            ));
        }
        let address = |key: &str, default: u32| match range[key].as_str() {
            None => Ok(subnet.network().saturating_add(default)),
            Some(given) => given
                .parse::<Ipv4Addr>()
                .ok()
                .filter(|address| subnet.contains(address))
                .ok_or_else(|| format!("invalid range set 0: {key} {given} not in network {cidr}")),
        };
        Ok(Self {
            first: address("rangeStart", 1)?,
            last: address("rangeEnd", subnet.hostmask().to_bits() - 1)?,
            gateway: address("gateway", 1)?,
            prefix: subnet.prefix_len(),
        })
    }

    /// Takes the next free address after the last one taken, so that addresses aren't reused soon.
    fn reserve(&self, dir: &Path, owner: &str) -> io::Result<Option<Ipv4Addr>> {
        let cursor = dir.join("last_reserved_ip.0");
        let lock = fs::File::create(dir.join("lock"))?;
        lock.lock()?;
        let previous = fs::read_to_string(&cursor)
            .ok()
            .and_then(|text| text.parse().ok());
        let previous = previous
            .filter(|address| (self.first..=self.last).contains(address))
            .unwrap_or(self.last);
        // Pods of an earlier network may still be using addresses from the same range.
        let routed = route_destinations()?;
        for address in (previous..=self.last).skip(1).chain(self.first..=previous) {
            let path = dir.join(address.to_string());
            if address != self.gateway && !routed.contains(&address) && !path.exists() {
                fs::File::create_new(path)?.write_all(owner.as_bytes())?;
                fs::write(cursor, address.to_string())?;
                return Ok(Some(address));
            }
        }
        Ok(None)
    }
}

fn route_destinations() -> io::Result<Vec<Ipv4Addr>> {
    let table = fs::read_to_string("/proc/self/net/route")?;
    let numbers = table
        .lines()
        .filter_map(|line| u32::from_str_radix(line.split('\t').nth(1)?, 16).ok());
    Ok(numbers.map(|number| number.to_ne_bytes().into()).collect())
}

fn release(dir: &Path, owner: &str) -> io::Result<()> {
    for entry in fs::read_dir(dir)?.flatten() {
        if fs::read_to_string(entry.path()).is_ok_and(|found| found == owner) {
            fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The defaults are those in the reference plugin's documentation.
    #[test]
    fn a_range_leaves_out_the_network_and_broadcast_addresses() {
        #[rustfmt::skip]
        let table = [
            (json!({"subnet": "10.1.2.0/24"}), Some("10.1.2.1-10.1.2.254 via 10.1.2.1")),
            (json!({"subnet": "10.1.2.4/30"}), Some("10.1.2.5-10.1.2.6 via 10.1.2.5")),
            (json!({"subnet": "10.10.0.0/16", "rangeStart": "10.10.1.20", "rangeEnd": "10.10.3.50",
                "gateway": "10.10.0.254"}), Some("10.10.1.20-10.10.3.50 via 10.10.0.254")),
            (json!({"subnet": "10.1.2.0/31"}), None),
            (json!({"subnet": "10.1.2.0/24", "rangeEnd": "10.1.3.1"}), None),
            (json!({"subnet": "10.1.2.0"}), None),
            (json!({}), None),
        ];
        for (config, expected) in table {
            let range = Range::parse(&config).ok();
            let found =
                range.map(|range| format!("{}-{} via {}", range.first, range.last, range.gateway));
            assert_eq!(found.as_deref(), expected, "{config}");
        }
    }
}
