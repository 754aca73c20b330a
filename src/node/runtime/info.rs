//! What the runtime says about itself.

use std::collections::BTreeMap;

use cri::Result;
use cri::v1::*;
use serde_json::json;

use crate::cni;
use crate::config::Config;
use crate::state::Runtime;

pub(crate) const VERSION: &str = "v2.2.0";

pub(crate) fn version(_: &Runtime, _: Empty) -> Result<VersionResponse> {
    Ok(VersionResponse {
        version: "0.1.0".into(),
        runtime_name: "containerd".into(),
        runtime_version: VERSION.into(),
        runtime_api_version: "v1".into(),
    })
}

pub(crate) fn config(runtime: &Runtime, _: Empty) -> Result<RuntimeConfigResponse> {
    let driver = if runtime.config.systemd_cgroup {
        CgroupDriver::Systemd
    } else {
        CgroupDriver::Cgroupfs
    };
    Ok(RuntimeConfigResponse {
        linux: Some(LinuxRuntimeConfiguration {
            cgroup_driver: driver.into(),
        }),
    })
}

pub(crate) fn status(runtime: &Runtime, request: StatusRequest) -> Result<StatusResponse> {
    let ready = |kind: &str| RuntimeCondition {
        r#type: kind.into(),
        status: true,
        ..RuntimeCondition::default()
    };
    let (mut network, mut load_status) = (ready("NetworkReady"), "OK".to_owned());
    if let Err(error) = cni::load(&runtime.config) {
        network.status = false;
        network.reason = "NetworkPluginNotReady".into();
        network.message = format!("Network plugin returns error: {}", cni::NOT_INITIALIZED);
        load_status = format!("cni config load failed: {error}: failed to load cni config");
    }
    let mut info = BTreeMap::new();
    if request.verbose {
        info.insert("config".into(), describe(&runtime.config));
        info.insert("lastCNILoadStatus".into(), load_status);
    }
    let features = Some(RuntimeHandlerFeatures {
        recursive_read_only_mounts: true,
        user_namespaces: false,
    });
    let names = [String::new()]
        .into_iter()
        .chain(runtime.config.runtimes.keys().cloned());
    Ok(StatusResponse {
        status: Some(RuntimeStatus {
            conditions: vec![ready("RuntimeReady"), network],
        }),
        info,
        runtime_handlers: names
            .map(|name| RuntimeHandler { name, features })
            .collect(),
        features: Some(RuntimeFeatures {
            supplemental_groups_policy: true,
        }),
    })
}

fn describe(config: &Config) -> String {
    let mut runtimes = json!({});
    for (name, kind) in &config.runtimes {
        runtimes[name] = json!({ "runtimeType": kind });
    }
    runtimes[&config.default_runtime]["options"] =
        json!({ "SystemdCgroup": config.systemd_cgroup });
    let all = json!({
        "cni": { "binDirs": config.cni_bin_dirs, "confDir": config.cni_conf_dir },
        "containerd": { "defaultRuntimeName": config.default_runtime, "runtimes": runtimes },
        "containerdEndpoint": config.address,
        "containerdRootDir": config.root,
        "enableUnprivilegedICMP": config.unprivileged_icmp,
        "enableUnprivilegedPorts": config.unprivileged_ports,
    });
    all.to_string()
}
