//! The life cycle of Pod sandboxes.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use cri::v1::ContainerEventType::*;
use cri::v1::*;
use cri::{Result, Status};
use sandbox::container::{Confinement, ContainerSpec, PodNamespaces, highest_id};
use serde_json::json;

use crate::config::RUNC;
use crate::log::{self, Context as _};
use crate::records::{Pod, has_labels, new_id, now_nanos};
use crate::state::Runtime;
use crate::{cni, containers, images};

pub(crate) fn run(runtime: &Runtime, request: RunPodSandboxRequest) -> Result<Id> {
    let id = new_id()?;
    let mut pod = Pod {
        id: id.clone(),
        config: request.config.unwrap_or_default(),
        handler: request.runtime_handler,
        created_at: now_nanos(),
        ..Pod::default()
    };
    let name = pod.name();
    let _guards = (runtime.lock(&name), runtime.lock(&id));
    validate(runtime, &pod)?;
    if let Err(error) = set_up(runtime, &mut pod) {
        if let Err(error) = tear_down(runtime, pod).and_then(|()| runtime.pods.delete(&id)) {
            log::error(error.message());
        }
        return Err(error);
    }
    log::info(&format!(
        "RunPodSandbox for {name} returns sandbox id {id:?}"
    ));
    runtime.publish(&id, &id, ContainerCreatedEvent);
    runtime.publish(&id, &id, ContainerStartedEvent);
    Ok(Id { id })
}

fn validate(runtime: &Runtime, pod: &Pod) -> Result<()> {
    if pod.config.metadata.is_none() {
        return Err(Status::unknown("sandbox config must include metadata"));
    }
    if let Some(other) = runtime
        .pods
        .list()
        .iter()
        .find(|other| other.config.metadata == pod.config.metadata)
    {
        let name = pod.name();
        return Err(format!("name {name:?} is reserved for {:?}", other.id))
            .failed_to(&format!("reserve sandbox name {name:?}"));
    }
    if pod
        .modes()
        .userns_options
        .is_some_and(|users| users.mode() != NamespaceMode::Node)
    {
        return Err(Status::unknown(
            "kubedrill doesn't support user namespaces for Pods",
        ));
    }
    let handler = if pod.handler.is_empty() {
        &runtime.config.default_runtime
    } else {
        &pod.handler
    };
    match runtime.config.runtimes.get(handler) {
        Some(kind) if kind == RUNC => Ok(()),
        Some(kind) => Err(format!("runtime {kind:?} binary not installed")).failed_to("start shim"),
        None => Err(Status::unknown(format!(
            "unable to get OCI runtime for sandbox {:?}: no runtime for {handler:?} is configured",
            pod.id
        ))),
    }
}

fn set_up(runtime: &Runtime, pod: &mut Pod) -> Result<()> {
    let namespaces = runtime.namespaces(pod);
    let sysctls = sysctls(runtime, pod, &namespaces).failed_to("create containerd task")?;
    let pause = images::sandbox_image(runtime)?;
    let networking = format!("setup network for sandbox {:?}", pod.id);
    if namespaces.network.is_some() {
        pod.network = cni::load(&runtime.config)
            .or(Err(cni::NOT_INITIALIZED))
            .failed_to(&networking)?
            .to_string();
    }
    // Recorded first, so that everything below can be undone after a crash.
    runtime.pods.put(&pod.id, pod.clone())?;
    let hostname = pod.hostname();
    write_files(runtime, pod, &hostname).failed_to("setup sandbox files")?;
    namespaces
        .create(&hostname)
        .failed_to("create sandbox namespaces")?;
    if namespaces.network.is_some() {
        pod.network_result = cni::add(&runtime.config, pod).failed_to(&networking)?;
    }
    namespaces
        .set_sysctls(&sysctls)
        .failed_to("create containerd task")?;
    if pod.modes().pid() == NamespaceMode::Pod {
        // A PID namespace is the only kind that needs a process.
        let spec = ContainerSpec {
            id: pod.id.clone(),
            argv: [&pause.config.entrypoint[..], &pause.config.cmd].concat(),
            uid: highest_id(),
            gid: highest_id(),
            pod: namespaces,
            image: images::root(runtime, &pause, &runtime.pods.dir(&pod.id))?,
            confinement: Confinement {
                no_new_privs: true,
                one_user: highest_id() == 0,
                ..Confinement::default()
            },
            read_only_root: true,
            ..ContainerSpec::default()
        };
        runtime
            .tasks
            .start(&spec)
            .failed_to("create containerd task")?;
    }
    pod.is_up = true;
    runtime.pods.put(&pod.id, pod.clone())
}

/// The Pod's kernel parameters, as paths below `/proc/sys`. Those of the node are refused.
fn sysctls(
    runtime: &Runtime,
    pod: &Pod,
    namespaces: &PodNamespaces,
) -> Result<Vec<(String, String)>, String> {
    let mut all = Vec::new();
    let mut set = |path: &str, value: &str| all.push((path.to_owned(), value.to_owned()));
    let has_network = namespaces.network.is_some();
    if has_network && runtime.config.unprivileged_ports {
        set("net/ipv4/ip_unprivileged_port_start", "0");
    }
    if has_network && runtime.config.unprivileged_icmp {
        set("net/ipv4/ping_group_range", &format!("0 {}", highest_id()));
    }
    for (name, value) in pod.config.linux.iter().flat_map(|linux| &linux.sysctls) {
        let path = name.replace('.', "/");
        let is_ipc = ["kernel/shm", "kernel/msg", "kernel/sem", "fs/mqueue/"]
            .iter()
            .any(|prefix| path.starts_with(prefix));
        let is_network = path.starts_with("net/") || path == "kernel/domainname";
        if !(is_ipc && !namespaces.host_ipc || is_network && has_network) {
            return Err(format!(
                "sysctl {name:?} is not in a separate kernel namespace"
            ));
        }
        set(&path, value);
    }
    Ok(all)
}

/// Writes the files that are mounted in each container's `/etc`.
fn write_files(runtime: &Runtime, pod: &Pod, hostname: &str) -> std::io::Result<()> {
    let of_node = |path| fs::read_to_string(path).unwrap_or_default();
    let resolver = pod.config.dns_config.as_ref().map_or_else(
        || of_node("/etc/resolv.conf"),
        |dns| {
            let mut lines = vec![("search", dns.searches.join(" "))];
            lines.extend(
                dns.servers
                    .iter()
                    .map(|server| ("nameserver", server.clone())),
            );
            lines.push(("options", dns.options.join(" ")));
            lines.retain(|(_, value)| !value.is_empty());
            lines
                .iter()
                .map(|(key, value)| format!("{key} {value}\n"))
                .collect()
        },
    );
    for (name, text) in [
        ("hostname", format!("{hostname}\n")),
        ("hosts", of_node("/etc/hosts")),
        ("resolv.conf", resolver),
    ] {
        let path = runtime.pods.dir(&pod.id).join(name);
        fs::write(&path, text)?;
        fs::set_permissions(path, fs::Permissions::from_mode(0o644))?;
    }
    Ok(())
}

/// Kills the Pod's processes, and releases its network and namespaces. The caller holds the lock.
fn tear_down(runtime: &Runtime, mut pod: Pod) -> Result<()> {
    let id = pod.id.clone();
    for container in runtime.containers_of(&id) {
        containers::kill(runtime, &container)?;
    }
    runtime
        .tasks
        .remove(&id)
        .failed_to("stop sandbox container")?;
    if std::mem::take(&mut pod.is_up) {
        runtime.pods.update(&id, pod.clone());
        runtime.publish(&id, &id, ContainerStoppedEvent);
    }
    let deleted = cni::delete(&runtime.config, &pod);
    // A configuration that never worked must not make the sandbox impossible to remove.
    if !pod.network_result.is_empty() {
        deleted.failed_to(&format!("destroy network for sandbox {id:?}"))?;
    }
    runtime
        .namespaces(&pod)
        .remove()
        .failed_to("remove sandbox namespaces")?;
    if !pod.network.is_empty() {
        pod.network.clear();
        pod.network_result.clear();
        runtime.pods.update(&id, pod);
    }
    Ok(())
}

pub(crate) fn stop(runtime: &Runtime, request: Id) -> Result<()> {
    let (_guard, pod) = runtime.lock_pod(&request.id)?;
    tear_down(runtime, pod)
}

pub(crate) fn remove(runtime: &Runtime, request: Id) -> Result<()> {
    let (_guard, pod) = runtime.lock_pod(&request.id)?;
    let id = pod.id.clone();
    tear_down(runtime, pod)?;
    for container in runtime.containers_of(&id) {
        containers::delete(runtime, &container)?;
    }
    runtime.pods.delete(&id)?;
    runtime.publish(&id, &id, ContainerDeletedEvent);
    images::prune(runtime)
}

pub(crate) fn status(
    runtime: &Runtime,
    request: InspectRequest,
) -> Result<PodSandboxStatusResponse> {
    let pod = runtime.pods.get(&request.id)?;
    let mut info = BTreeMap::new();
    if request.verbose {
        let network = runtime.namespaces(&pod).network;
        let namespaces = network.map(|path| json!([{ "type": "network", "path": path }]));
        let details = json!({
            "pid": runtime.pid(&pod.id).unwrap_or(0),
            "image": runtime.config.sandbox_image,
            "runtimeType": RUNC,
            "runtimeSpec": { "linux": { "namespaces": namespaces } },
            "cniResult": cni::parse(&pod.network_result),
        });
        info.insert("info".to_owned(), details.to_string());
    }
    Ok(PodSandboxStatusResponse {
        status: Some(runtime.pod_status(&pod)),
        info,
        containers_statuses: runtime.container_statuses(&pod.id),
        timestamp: now_nanos(),
    })
}

pub(crate) fn list(
    runtime: &Runtime,
    request: ListPodSandboxRequest,
) -> Result<ListPodSandboxResponse> {
    let filter = request.filter.unwrap_or_default();
    let mut items = Vec::new();
    for pod in runtime.pods.list() {
        if pod.id.starts_with(&filter.id) && has_labels(&pod.config.labels, &filter.label_selector)
        {
            items.push(PodSandbox {
                id: pod.id.clone(),
                metadata: pod.config.metadata.clone(),
                state: runtime.pod_state(&pod),
                created_at: pod.created_at,
                labels: pod.config.labels.clone(),
                annotations: pod.config.annotations.clone(),
                runtime_handler: pod.handler.clone(),
            });
        }
    }
    items.retain(|pod| filter.state.is_none_or(|wanted| wanted.state == pod.state));
    Ok(ListPodSandboxResponse { items })
}
