//! Address allocation like the plugin `host-local`: one file per address, holding its owner's ID.

use std::{
    fs,
    io::{self, Write},
    net::Ipv4Addr,
    path::{Path, PathBuf},
};

use sandbox::Subnet;
use serde_json::Value;

pub struct Pool {
    dir: PathBuf,
    subnet: Subnet,
}

impl Pool {
    /// Reads the `ipam` section of a network configuration.
    pub fn open(config: &Value) -> Result<Self, String> {
        let ipam = &config["ipam"];
        if ipam["type"] != "host-local" {
            return Err(format!(
                "failed to find plugin {}: kubedrill has only \"host-local\"",
                ipam["type"]
            ));
        }
        let cidr = ipam["subnet"]
            .as_str()
            .or(ipam["ranges"][0][0]["subnet"].as_str())
            .ok_or("no IP ranges specified")?;
        let subnet = match cidr
            .split_once('/')
            .map(|(address, prefix)| (address.parse(), prefix.parse()))
        {
            Some((Ok(address), Ok(prefix @ 1..=30))) => Subnet { address, prefix },
            _ => return Err(format!("invalid CIDR address: {cidr}")),
        };
        let name = config["name"].as_str().ok_or("missing network name")?;
        let dir = Path::new(ipam["dataDir"].as_str().unwrap_or("/var/lib/cni/networks")).join(name);
        let pool = Self { dir, subnet };
        fs::create_dir_all(&pool.dir).map_err(|error| pool.failed(error))?;
        Ok(pool)
    }

    fn failed(&self, error: io::Error) -> String {
        format!("{}: {error}", self.dir.display())
    }

    pub fn gateway(&self) -> Ipv4Addr {
        self.subnet.gateway()
    }

    /// Takes the next free address after the last one taken, so that addresses aren't reused soon.
    pub fn reserve(&self, id: &str) -> Result<Ipv4Addr, String> {
        let (first, last) = (
            self.subnet.host(2),
            self.subnet.host((u32::MAX >> self.subnet.prefix) - 1),
        );
        let cursor = self.dir.join("last_reserved_ip.0");
        let previous = fs::read_to_string(&cursor)
            .ok()
            .and_then(|text| text.parse().ok())
            .unwrap_or(last)
            .clamp(first, last);
        for address in (previous..=last).skip(1).chain(first..=previous) {
            // Exclusive creation settles races between concurrent calls.
            match fs::File::create_new(self.dir.join(address.to_string()))
                .and_then(|mut file| file.write_all(id.as_bytes()))
            {
                Ok(()) => {
                    return fs::write(cursor, address.to_string())
                        .map(|()| address)
                        .map_err(|error| self.failed(error));
                }
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                Err(error) => return Err(self.failed(error)),
            }
        }
        Err(format!(
            "failed to allocate for range 0: no IP addresses available in range set: {}-{last}",
            self.gateway()
        ))
    }

    pub fn release(&self, id: &str) -> Result<(), String> {
        for entry in fs::read_dir(&self.dir)
            .map_err(|error| self.failed(error))?
            .flatten()
        {
            if fs::read_to_string(entry.path()).is_ok_and(|owner| owner == id) {
                fs::remove_file(entry.path()).map_err(|error| self.failed(error))?;
            }
        }
        Ok(())
    }
}
