//! The admission flags and the AdmissionConfiguration file.

use std::path::Path;

use go::quote;
use kube_api::flags::Flags;
use kube_api::object::{list, text};
use serde_json::{Value, json};

use super::chain::{PLUGINS, UNSUPPORTED, log_loaded};
use super::{image_policy, pod_security};
use crate::app::Admission;
use crate::config_file::{self, aggregate};

/// Fails on unknown plugins and invalid configurations.
pub(crate) fn configure(flags: &Flags) -> Result<Admission, String> {
    let enabled = enabled(flags)?;
    let configs = match flags.get("admission-control-config-file") {
        Some(path) => {
            read(path, &enabled).map_err(|e| format!("failed to apply admission: {e}"))?
        }
        None => Value::Null,
    };
    let failed = |name: &str, why: &str| {
        format!("failed to apply admission: couldn't init admission plugin \"{name}\": {why}")
    };
    let image_policy = enabled
        .contains(&"ImagePolicyWebhook")
        .then(|| image_policy::connect(&configs["ImagePolicyWebhook"]));
    let image_policy = image_policy
        .transpose()
        .map_err(|e| failed("ImagePolicyWebhook", &e))?;
    pod_security::check_config(&configs["PodSecurity"])
        .map_err(|e| format!("failed to apply admission: {e}"))?;
    for name in [
        "ResourceQuota",
        "MutatingAdmissionWebhook",
        "ValidatingAdmissionWebhook",
    ] {
        if !configs[name].is_null() {
            return Err(failed(
                name,
                "kubedrill does not implement its configuration",
            ));
        }
    }
    log_loaded(&enabled);
    Ok(Admission {
        enabled,
        configs,
        image_policy,
        not_ready_seconds: flags.number("default-not-ready-toleration-seconds", 300),
        unreachable_seconds: flags.number("default-unreachable-toleration-seconds", 300),
        charging: tokio::sync::Mutex::new(()),
    })
}

fn enabled(flags: &Flags) -> Result<Vec<&'static str>, String> {
    let [on, off] =
        ["enable-admission-plugins", "disable-admission-plugins"].map(|flag| flags.all(flag));
    let mut errors = Vec::new();
    for (verb, names) in [("enable", &on), ("disable", &off)] {
        for name in names
            .iter()
            .filter(|name| PLUGINS.iter().all(|plugin| plugin.name != *name))
        {
            let problem = match UNSUPPORTED.contains(&name.as_str()) {
                true if verb == "disable" => continue,
                true => "not implemented by kubedrill",
                false => "unknown",
            };
            errors.push(format!(
                "{verb}-admission-plugins plugin {} is {problem}",
                quote(name)
            ));
        }
    }
    let mut both = on.clone();
    both.retain(|name| off.contains(name));
    both.sort();
    if !both.is_empty() {
        errors.push(format!(
            "[{}] in enable-admission-plugins and disable-admission-plugins overlapped",
            both.join(" ")
        ));
    }
    aggregate(&errors)?;
    let has = |names: &[String], name: &str| names.iter().any(|listed| listed == name);
    let chosen = PLUGINS
        .iter()
        .filter(|plugin| (plugin.by_default || has(&on, plugin.name)) && !has(&off, plugin.name));
    Ok(chosen.map(|plugin| plugin.name).collect())
}

/// The configurations of the enabled plugins, by name.
fn read(path: &str, enabled: &[&str]) -> Result<Value, String> {
    let unreadable = |e| format!("failed to read plugin config: {e}");
    let source = config_file::read(path).map_err(|e| {
        unreadable(format!(
            "unable to read admission control configuration from {} [{e}]",
            quote(path)
        ))
    })?;
    let file = config_file::parse(&source).map_err(unreadable)?;
    // Two plugins are older than AdmissionConfiguration, and can use the file directly.
    if file["imagePolicy"].is_object() || file["podNodeSelectorPluginConfig"].is_object() {
        return Ok(json!({"ImagePolicyWebhook": file, "PodNodeSelector": file}));
    }
    config_file::check_type(
        &file,
        "AdmissionConfiguration",
        &["apiserver.config.k8s.io/v1", "apiserver.k8s.io/v1alpha1"],
    )
    .map_err(unreadable)?;
    let mut configs = json!({});
    for plugin in list(&file, "plugins")
        .iter()
        .filter(|plugin| enabled.contains(&text(plugin, "name")))
    {
        configs[text(plugin, "name")] = match (&plugin["configuration"], text(plugin, "path")) {
            (Value::Null, own) if !own.is_empty() => config_file::parse(&config_file::read(
                &Path::new(path).with_file_name(own).to_string_lossy(),
            )?)?,
            (inline, _) => inline.clone(),
        };
    }
    Ok(configs)
}
