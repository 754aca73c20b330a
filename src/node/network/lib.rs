//! The Pod network. So far this is the CNI plugin `ptp` (CNI specification 1.0), which gives each
//! Pod a routed veth pair.
#![forbid(unsafe_code)]

mod ipam;

use std::{env, ffi::OsString, process::ExitCode};

use sandbox::container::PodLink;
use serde_json::{Value, json};

use ipam::Pool;

const VERSIONS: [&str; 4] = ["0.3.0", "0.3.1", "0.4.0", "1.0.0"];

/// The applet `ptp`. It takes no arguments.
pub fn run_ptp(_: Vec<OsString>) -> ExitCode {
    let Ok(command) = env::var("CNI_COMMAND") else {
        eprintln!(
            "CNI ptp plugin\nCNI protocol versions supported: {}",
            VERSIONS.join(", ")
        );
        return ExitCode::SUCCESS;
    };
    match run(&command) {
        Ok(Value::Null) => {}
        Ok(result) => println!("{result}"),
        Err(message) => {
            println!("{}", json!({"code": 999, "msg": message}));
            return ExitCode::FAILURE;
        }
    }
    ExitCode::SUCCESS
}

fn variable(name: &str) -> Result<String, String> {
    env::var(name)
        .ok()
        .filter(|value| !value.is_empty())
        .ok_or_else(|| format!("required env variables [{name}] missing"))
}

fn run(command: &str) -> Result<Value, String> {
    if command == "VERSION" {
        return Ok(json!({"cniVersion": VERSIONS.last(), "supportedVersions": VERSIONS}));
    }
    let input = std::io::read_to_string(std::io::stdin())
        .map_err(|error| format!("error reading from stdin: {error}"))?;
    let config: Value = serde_json::from_str(&input)
        .map_err(|error| format!("error unmarshall network config: {error}"))?;
    let version = &config["cniVersion"];
    if VERSIONS.iter().all(|known| version != known) {
        return Err(format!(
            "incompatible CNI versions; config is {version}, plugin supports {VERSIONS:?}"
        ));
    }
    let (id, pool) = (variable("CNI_CONTAINERID")?, Pool::open(&config)?);
    let link = PodLink(format!("veth{id:.8}"));
    match command {
        "ADD" => {
            let (netns, interface) = (variable("CNI_NETNS")?, variable("CNI_IFNAME")?);
            let (address, gateway) = (pool.reserve(&id)?, pool.gateway());
            link.create(netns.as_ref(), &interface, address, gateway)
                .map_err(|error| error.to_string())?;
            Ok(json!({
                "cniVersion": version,
                "interfaces": [{"name": link.0}, {"name": interface, "sandbox": netns}],
                "ips": [{"version": "4", "interface": 1, "address": format!("{address}/32"), "gateway": gateway}],
                "routes": [{"dst": "0.0.0.0/0"}],
            }))
        }
        "DEL" => {
            link.remove().map_err(|error| error.to_string())?;
            pool.release(&id).map(|()| Value::Null)
        }
        other => Err(format!("kubedrill does not support CNI_COMMAND {other}")),
    }
}
