//! What the kubelet logs, checks and creates on its machine before it runs Pods.

use std::{fs, os::unix::fs::DirBuilderExt as _};

use component::log;
use kube_api::object;
use sandbox::disk;

use crate::config::resources::{Machine, Resources};
use crate::config::{Config, Flags};
use crate::paths::Paths;

/// The checkpoints of the CPU and memory managers, which have nothing to remember without a policy.
const CHECKPOINTS: [(&str, &str); 2] = [
    (
        "cpu_manager_state",
        r#"{"policyName":"none","defaultCpuSet":"","checksum":1353318690}"#,
    ),
    (
        "memory_manager_state",
        r#"{"policyName":"None","machineState":{},"checksum":4236770233}"#,
    ),
];

/// Reads the settings, and logs them and the version.
///
/// # Errors
/// The real kubelet's message.
pub(crate) fn configure(flags: &Flags) -> Result<Config, String> {
    for notice in flags.deprecation_notices() {
        eprintln!("{notice}");
    }
    let config = Config::from_flags(flags, &component::hostname())?;
    log::set_verbosity(object::int(&config.settings, "logging.verbosity").unwrap_or(0));
    let document = go::yaml::to_string(&config.document());
    let fields = [("config", document.as_str())];
    log::info_s("server.go", "Effective KubeletConfiguration", &fields);
    for (name, value) in flags.typed().iter().filter(|_| log::is_enabled(1)) {
        log::info("flags.go", &format!("FLAG: --{name}={}", go::quote(value)));
    }
    log::starting("server.go", "Kubelet version", "kubeletVersion");
    Ok(config)
}

/// Checks for swap, creates the kubelet's directories, and finds what the node has to offer.
///
/// # Errors
/// The real kubelet's message.
pub(crate) fn prepare(config: &Config, paths: &Paths) -> Result<Resources, String> {
    let swaps = fs::read_to_string(paths.root.join("proc/swaps")).unwrap_or_default();
    // The first line is a heading.
    if swaps.trim().lines().count() > 1 {
        let fields = [("/proc/swaps contents", swaps.as_str())];
        log::info_s("swap_util.go", "Swap is on", &fields);
        if config.fails_with_swap {
            return Err(
                "running with swap on is not supported, please disable swap or set \
                --fail-swap-on flag to false"
                    .into(),
            );
        }
    }
    create_files(paths)?;
    let separate = disk::separate_file_system(&paths.root, &paths.kubelet);
    let disk_bytes = separate.map_or_else(|| disk::size_bytes(&paths.root), |fs| fs.bytes.total);
    let machine = Machine::with_disk(disk_bytes);
    Resources::new(&machine, &config.reservations, &config.eviction).inspect_err(|error| {
        let message = "Failed to start ContainerManager";
        log::error_s("kubelet.go", message, &[("err", error)]);
    })
}

fn create_files(paths: &Paths) -> Result<(), String> {
    let own = [
        "pods",
        "plugins",
        "plugins_registry",
        "pod-resources",
        "device-plugins",
    ];
    let own = own.map(|name| (paths.kubelet.join(name), 0o750));
    let others = [
        (paths.kubelet.join("checkpoints"), 0o700),
        (paths.pod_logs.clone(), 0o750),
        (paths.log_links(), 0o755),
    ];
    for (dir, mode) in own.into_iter().chain(others) {
        let parents = dir.parent().map_or(Ok(()), fs::create_dir_all);
        let created = parents.and_then(|()| {
            fs::DirBuilder::new()
                .recursive(true)
                .mode(mode)
                .create(&dir)
        });
        created.map_err(|error| format!("mkdir {}: {}", dir.display(), go::errno(&error)))?;
    }
    for (name, contents) in CHECKPOINTS {
        // Nothing depends on them, so a full disk must not stop the kubelet here.
        let _ = fs::write(paths.kubelet.join(name), contents);
    }
    Ok(())
}
