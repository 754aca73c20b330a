//! The plugins' side of the CNI exec protocol (CNI specification 1.0, sections 2 and 4).

mod calico;
mod flannel;
mod host_local;
mod portmap;
mod ptp;

use std::{
    env,
    ffi::OsString,
    io::{self, Write as _},
    process::{Command, ExitCode, Stdio},
};

use serde_json::{Value, json};

const VERSIONS: [&str; 4] = ["0.3.0", "0.3.1", "0.4.0", "1.0.0"];

/// Runs the plugin named by `args[0]`.
pub fn run_plugin(args: Vec<OsString>) -> ExitCode {
    let name = args[0].to_string_lossy();
    let Ok(command) = env::var("CNI_COMMAND") else {
        if name == "calico" && args.last().is_some_and(|word| word == "sync") {
            return crate::agent::exit_code(crate::felix::sync());
        }
        eprintln!(
            "CNI {name} plugin\nCNI protocol versions supported: {}",
            VERSIONS.join(", ")
        );
        return ExitCode::SUCCESS;
    };
    match run(&name, &command) {
        Ok(Value::Null) => {}
        Ok(result) => println!("{result}"),
        Err(message) => {
            println!("{}", json!({"code": 999, "msg": message}));
            return ExitCode::FAILURE;
        }
    }
    ExitCode::SUCCESS
}

/// An ADD or a DEL. A plugin answers it with its result, which is null for a DEL.
struct Call {
    is_add: bool,
    container_id: String,
    interface: String,
    /// An object with a valid `name` and `cniVersion`.
    config: Value,
}

fn run(plugin: &str, command: &str) -> Result<Value, String> {
    match command {
        "VERSION" => {
            return Ok(json!({"cniVersion": VERSIONS.last(), "supportedVersions": VERSIONS}));
        }
        "ADD" | "DEL" => {}
        other => return Err(format!("kubedrill does not support CNI_COMMAND {other}")),
    }
    let call = Call {
        is_add: command == "ADD",
        container_id: variable("CNI_CONTAINERID")?,
        interface: variable("CNI_IFNAME")?,
        config: read_config()?,
    };
    if !is_valid_name(&call.container_id) {
        return Err("invalid characters in containerID".into());
    }
    match plugin {
        "calico" => calico::run(call),
        "flannel" => flannel::run(&call),
        "host-local" => host_local::run(&call),
        "portmap" => portmap::run(&call),
        _ => ptp::run(&call, format!("veth{:.8}", call.container_id)),
    }
}

fn read_config() -> Result<Value, String> {
    let input = io::read_to_string(io::stdin())
        .map_err(|error| format!("error reading from stdin: {error}"))?;
    let config: Value = serde_json::from_str(&input)
        .map_err(|error| format!("error unmarshall network config: {error}"))?;
    if !is_valid_name(config["name"].as_str().ok_or("missing network name")?) {
        return Err("invalid characters found in network name".into());
    }
    let version = &config["cniVersion"];
    if VERSIONS.iter().all(|known| version != known) {
        return Err(format!(
            "incompatible CNI versions; config is {version}, plugin supports {VERSIONS:?}"
        ));
    }
    Ok(config)
}

fn is_valid_name(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c))
}

fn variable(name: &str) -> Result<String, String> {
    env::var(name)
        .ok()
        .filter(|value| !value.is_empty())
        .ok_or_else(|| format!("required env variables [{name}] missing"))
}

/// Passes the current call on to another plugin in `CNI_PATH`.
fn delegate(plugin: &str, config: &Value) -> Result<Value, String> {
    let dirs = variable("CNI_PATH")?;
    let program = env::split_paths(&dirs)
        .map(|dir| dir.join(plugin))
        .find(|path| path.is_file() && !plugin.contains('/'))
        .ok_or_else(|| {
            format!(
                "failed to find plugin {plugin:?} in path [{}]",
                dirs.replace(':', " ")
            )
        })?;
    // A configuration that names a plugin as its own delegate would fork without end.
    const CALLERS: &str = "KUBEDRILL_CNI_DELEGATES";
    let callers = env::var(CALLERS).unwrap_or_default();
    if callers.split('/').any(|caller| caller == plugin) {
        return Err(format!("plugin {plugin:?} delegates to itself"));
    }
    let failed = |error| go::os::path_error("fork/exec", &program, &error);
    let mut child = Command::new(&program)
        .env(CALLERS, format!("{callers}/{plugin}"))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .map_err(failed)?;
    if let Some(mut stdin) = child.stdin.take() {
        // A plugin may fail without reading.
        let _ = stdin.write_all(config.to_string().as_bytes());
    }
    let output = child.wait_with_output().map_err(failed)?;
    let result: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    match result["msg"].as_str() {
        _ if output.status.success() => Ok(result),
        Some(message) => Err(message.to_owned()),
        None => Err(format!(
            "netplugin failed with no error message: {}",
            output.status
        )),
    }
}

/// The Pod's address in a plugin's result.
fn address(result: &Value) -> Option<std::net::Ipv4Addr> {
    let cidr = result["ips"][0]["address"].as_str()?;
    Some(cidr.parse::<ipnet::Ipv4Net>().ok()?.addr())
}
