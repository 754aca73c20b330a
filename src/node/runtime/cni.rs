//! Pod networks through CNI plugins (CNI specification 1.1, sections 2 and 3).

use std::fs;
use std::io;
use std::path::Path;
use std::process::{Output, Stdio};
use std::time::Duration;

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt as _;
use tokio::process::Command;

use crate::config::Config;
use crate::records::Pod;

pub(crate) const NOT_INITIALIZED: &str = "cni plugin not initialized";
const INTERFACE: &str = "eth0";
/// How long a plugin may run. containerd gives it the kubelet's deadline, of two to four minutes.
const PLUGIN_TIMEOUT: Duration = Duration::from_secs(60);

/// The first configuration in the directory, in the form of a list.
pub(crate) fn load(config: &Config) -> Result<Value, String> {
    let dir = &config.cni_conf_dir;
    let files = fs::read_dir(dir)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path());
    let file = files
        .filter(|file| {
            file.extension()
                .is_some_and(|end| end == "conf" || end == "conflist" || end == "json")
        })
        .min()
        .ok_or_else(|| format!("no network config found in {dir}: {NOT_INITIALIZED}"))?;
    let invalid = |reason: String| {
        format!(
            "failed to load CNI config file {}: {reason}: invalid cni config",
            file.display()
        )
    };
    let bytes = fs::read(&file).map_err(|error| invalid(go::errno(&error)))?;
    let mut list: Value =
        serde_json::from_slice(&bytes).map_err(|error| invalid(error.to_string()))?;
    if file.extension().is_some_and(|end| end != "conflist") {
        list = json!({ "name": list["name"], "cniVersion": list["cniVersion"], "plugins": [list] });
    }
    match plugins(&list) {
        [] => Err(invalid("no plugins in list".into())),
        all if all.iter().any(|plugin| !plugin["type"].is_string()) => {
            Err(invalid("missing 'type'".into()))
        }
        _ => Ok(list),
    }
}

fn plugins(list: &Value) -> &[Value] {
    list["plugins"].as_array().map_or(&[], Vec::as_slice)
}

pub(crate) fn parse(json: &str) -> Value {
    serde_json::from_str(json).unwrap_or_default()
}

/// Connects the Pod to its `network`, and returns the result.
pub(crate) fn add(config: &Config, pod: &Pod) -> Result<String, String> {
    let list = parse(&pod.network);
    let mut result = Value::Null;
    for plugin in plugins(&list) {
        result = call(config, pod, "ADD", &input(pod, &list, plugin, &result))
            .map_err(|error| format!("plugin type={} failed (add): {error}", plugin["type"]))?;
    }
    let result = result.to_string();
    if addresses(&result).is_empty() {
        return Err(format!(
            "failed to find network info for sandbox {:?}",
            pod.id
        ));
    }
    Ok(result)
}

/// Undoes [`add`], also a partial one. Calls all plugins even if one fails.
pub(crate) fn delete(config: &Config, pod: &Pod) -> Result<(), String> {
    let (list, result) = (parse(&pod.network), parse(&pod.network_result));
    let mut outcome = Ok(());
    for plugin in plugins(&list).iter().rev() {
        if let Err(error) = call(config, pod, "DEL", &input(pod, &list, plugin, &result)) {
            outcome = Err(format!(
                "plugin type={} failed (delete): {error}",
                plugin["type"]
            ));
        }
    }
    outcome
}

/// The Pod's addresses in a result, IPv4 first.
pub(crate) fn addresses(result: &str) -> Vec<String> {
    let result = parse(result);
    let mut found = Vec::new();
    for ip in result["ips"].as_array().into_iter().flatten() {
        if ip["interface"]
            .as_u64()
            .is_none_or(|index| result["interfaces"][index as usize]["name"] == INTERFACE)
            && let Some((address, _)) = ip["address"].as_str().and_then(|cidr| cidr.split_once('/'))
        {
            found.push(address.to_owned());
        }
    }
    if let Some(index) = found.iter().position(|address| !address.contains(':')) {
        found.swap(0, index);
    }
    found
}

fn input(pod: &Pod, list: &Value, plugin: &Value, previous: &Value) -> Value {
    let mut input = plugin.clone();
    for key in ["name", "cniVersion"] {
        input[key] = list[key].clone();
    }
    if !previous.is_null() {
        input["prevResult"] = previous.clone();
    }
    let mappings = pod
        .config
        .port_mappings
        .iter()
        .filter(|port| port.host_port > 0);
    let mappings: Vec<Value> = mappings
        .map(|port| {
            json!({
                "hostPort": port.host_port,
                "containerPort": port.container_port,
                "protocol": port.protocol().as_str_name().to_lowercase(),
                "hostIP": port.host_ip,
            })
        })
        .collect();
    if plugin["capabilities"]["portMappings"] == true && !mappings.is_empty() {
        input["runtimeConfig"] = json!({ "portMappings": mappings });
    }
    input
}

fn call(config: &Config, pod: &Pod, command: &str, input: &Value) -> Result<Value, String> {
    let (name, dirs) = (
        input["type"].as_str().unwrap_or_default(),
        &config.cni_bin_dirs,
    );
    let program = dirs
        .iter()
        .map(|dir| Path::new(dir).join(name))
        .find(|path| path.is_file() && !name.contains('/'))
        .ok_or_else(|| {
            format!(
                "failed to find plugin {name:?} in path [{}]",
                dirs.join(" ")
            )
        })?;
    let metadata = pod.metadata();
    let arguments = format!(
        "IgnoreUnknown=1;K8S_POD_NAMESPACE={};K8S_POD_NAME={};K8S_POD_INFRA_CONTAINER_ID={};\
         K8S_POD_UID={}",
        metadata.namespace, metadata.name, pod.id, metadata.uid
    );
    // After a reboot, the namespace is gone.
    let netns = Some(pod.netns()).filter(|path| Path::new(path).exists());
    let failed = |error| go::os::path_error("fork/exec", &program, &error);
    let mut plugin = Command::new(&program);
    plugin.envs([
        ("CNI_COMMAND", command),
        ("CNI_CONTAINERID", &pod.id),
        ("CNI_NETNS", &netns.unwrap_or_default()),
        ("CNI_IFNAME", INTERFACE),
        ("CNI_ARGS", &arguments),
        ("CNI_PATH", &dirs.join(":")),
    ]);
    let output = tokio::runtime::Handle::current()
        .block_on(run(plugin, &input.to_string(), PLUGIN_TIMEOUT))
        .map_err(failed)?
        .ok_or("netplugin failed with no error message: signal: killed")?;
    let answer = parse(&String::from_utf8_lossy(&output.stdout));
    match (answer["msg"].as_str(), answer["details"].as_str()) {
        _ if output.status.success() => Ok(answer),
        (Some(message), None | Some("")) => Err(message.to_owned()),
        (Some(message), Some(details)) => Err(format!("{message}; {details}")),
        _ => Err(format!(
            "netplugin failed: {:?}",
            String::from_utf8_lossy(&output.stderr)
        )),
    }
}

/// Runs a plugin to its end; `None` if it took too long and was killed, with its children.
async fn run(mut plugin: Command, input: &str, limit: Duration) -> io::Result<Option<Output>> {
    let mut child = plugin
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .process_group(0)
        .spawn()?;
    let group = child.id();
    let finished = async {
        if let Some(mut stdin) = child.stdin.take() {
            // A plugin may fail without reading.
            let _ = stdin.write_all(input.as_bytes()).await;
        }
        child.wait_with_output().await
    };
    let output = tokio::time::timeout(limit, finished).await.ok();
    if let (None, Some(group)) = (&output, group) {
        let _ = killpg(Pid::from_raw(group as i32), Signal::SIGKILL);
    }
    output.transpose()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_plugin_that_never_reads_or_exits_times_out() {
        let mut plugin = Command::new("sh");
        plugin.args(["-c", "sleep 30 & wait"]);
        let output = run(plugin, &" ".repeat(1 << 20), Duration::from_millis(20)).await;
        assert!(output.expect("it starts").is_none());
    }
}
