//! The plugin `flannel`, which configures another plugin with the subnet that flanneld has written.

use std::{fs, path::Path};

use kube_api::object::{set_default, text};
use serde_json::{Value, json};

use super::{Call, delegate};
use crate::flanneld::SUBNET_FILE;

/// Each container's delegated configuration is kept here, because a DEL must work without flanneld.
const DATA_DIR: &str = "/var/lib/cni/flannel";

pub(super) fn run(call: &Call) -> Result<Value, String> {
    let saved = Path::new(DATA_DIR).join(&call.container_id);
    let failed = |error| go::os::path_error("open", &saved, &error);
    if call.is_add {
        let config = delegate_config(&call.config)?;
        fs::create_dir_all(DATA_DIR)
            .and_then(|()| fs::write(&saved, config.to_string()))
            .map_err(failed)?;
        return delegate(text(&config, "type"), &config);
    }
    if let Ok(config) = serde_json::from_slice::<Value>(&fs::read(&saved).unwrap_or_default()) {
        delegate(text(&config, "type"), &config)?;
        fs::remove_file(&saved).map_err(failed)?;
    }
    Ok(Value::Null)
}

fn delegate_config(own: &Value) -> Result<Value, String> {
    let path = own["subnetFile"].as_str().unwrap_or(SUBNET_FILE);
    let failed = |why: String| {
        format!(
            "failed to load flannel 'subnet.env' file: {why}. Check the flannel pod log for this node."
        )
    };
    let variables = fs::read_to_string(path)
        .map_err(|error| failed(format!("open {path}: {}", go::errno(&error))))?;
    let subnet = variables
        .lines()
        .find_map(|line| network::nft::parse_cidr(line.strip_prefix("FLANNEL_SUBNET=")?))
        .ok_or_else(|| failed(format!("{path} is missing FLANNEL_SUBNET")))?;
    let mut config = Value::Object(own["delegate"].as_object().cloned().unwrap_or_default());
    // The real default is `bridge`, where Services would need the module br_netfilter.
    set_default(&mut config, "type", "ptp".into());
    for key in ["name", "cniVersion"] {
        config[key] = own[key].clone();
    }
    config["ipam"] = json!({"type": "host-local", "subnet": subnet.to_string(), "routes": [{"dst": "0.0.0.0/0"}]});
    Ok(config)
}
