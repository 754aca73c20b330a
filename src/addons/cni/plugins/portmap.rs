//! The plugin `portmap`, which forwards host ports. Each Pod that has any gets its own table.

use std::net::{Ipv4Addr, SocketAddrV4};

use kube_api::object::{list, text};
use network::nft::{Chain, Field, Hook, Installer, Protocol, Statement, Table, Verdict};
use serde_json::Value;

use super::{Call, address};

pub(super) fn run(call: &Call) -> Result<Value, String> {
    let mappings = list(&call.config, "runtimeConfig.portMappings");
    let name: &str = format!("cni_hostport_{:.12}", call.container_id).leak();
    let failed = |error| {
        format!(
            "unable to update the nftables table {name}: {}",
            go::errno(&error)
        )
    };
    if !call.is_add {
        if !mappings.is_empty() {
            Installer::new()
                .and_then(|installer| installer.delete(name))
                .map_err(failed)?;
        }
        return Ok(Value::Null);
    }
    let result = &call.config["prevResult"];
    let pod = address(result).ok_or("must be called as chained plugin")?;
    if !mappings.is_empty() {
        let table = Table {
            name,
            chains: chains(mappings, pod)?,
            ..Table::default()
        };
        Installer::new()
            .and_then(|mut installer| installer.apply(table))
            .map_err(failed)?;
        // Lets connections to localhost leave through the Pod's link.
        let link = text(&result["interfaces"][0], "name");
        std::fs::write(
            format!("/proc/sys/net/ipv4/conf/{link}/route_localnet"),
            "1",
        )
        .map_err(|error| format!("unable to enable route_localnet: {}", go::errno(&error)))?;
    }
    Ok(result.clone())
}

fn chains(mappings: &[Value], pod: Ipv4Addr) -> Result<Vec<Chain>, String> {
    let mut ports = Chain::new("hostports");
    for mapping in mappings {
        let port = |key: &str| {
            let number = mapping[key]
                .as_u64()
                .and_then(|number| u16::try_from(number).ok());
            number.ok_or_else(|| format!("invalid {key}: {}", mapping[key]))
        };
        let mut rule = match text(mapping, "hostIP") {
            "" | "0.0.0.0" => vec![],
            host => match host.parse::<Ipv4Addr>() {
                Ok(host) => vec![Statement::InCidr(Field::Destination, host.into())],
                // Pods have no IPv6 address to forward to.
                Err(_) => continue,
            },
        };
        rule.extend([
            Statement::Protocol(Protocol::from_api(
                &text(mapping, "protocol").to_uppercase(),
            )),
            Statement::Ports(port("hostPort")?, port("hostPort")?),
            Statement::Dnat(vec![SocketAddrV4::new(pod, port("containerPort")?)]),
        ]);
        ports.rule(rule);
    }
    // The Pod would answer these two sources without going through the node.
    let mut masquerading = Chain::nat("masquerading", Hook::Postrouting, 100);
    for source in [pod, Ipv4Addr::LOCALHOST] {
        masquerading.rule(vec![
            Statement::InCidr(Field::Source, source.into()),
            Statement::InCidr(Field::Destination, pod.into()),
            Statement::Masquerade,
        ]);
    }
    let [prerouting, output] =
        [("prerouting", Hook::Prerouting), ("output", Hook::Output)].map(|(name, hook)| {
            let mut chain = Chain::nat(name, hook, -100);
            chain.rule(vec![
                Statement::IsLocal(Field::Destination),
                Statement::Verdict(Verdict::Jump(ports.name.clone())),
            ]);
            chain
        });
    Ok(vec![ports, prerouting, output, masquerading])
}
