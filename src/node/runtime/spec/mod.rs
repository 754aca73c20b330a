//! Turns a container's CRI configuration and its image into a specification for the sandbox crate.

mod mounts;
mod security;
mod user;

use std::path::{Path, PathBuf};

use cri::v1::*;
use cri::{Result, Status};
use image::Image;
use nix::sys::signal::Signal;
use sandbox::container::{ContainerSpec, Limits, delegated_cgroup};

use crate::images;
use crate::log::Context as _;
use crate::records::{Container, Pod, new_id, now_nanos};
use crate::state::Runtime;

/// The values 1 to 34 of the CRI's enum `Signal`, with aliases resolved. Real-time signals follow.
const SIGNALS: &str = "ABRT ALRM BUS CHLD CHLD CONT FPE HUP ILL INT IO ABRT KILL PIPE IO PROF PWR \
    QUIT SEGV STKFLT STOP SYS TERM TRAP TSTP TTIN TTOU URG USR1 USR2 VTALRM WINCH XCPU XFSZ";
const SIGRTMIN: i32 = 34;
const SIGRTMAX: i32 = 64;

/// The record of a new container. As in containerd, whether it may be privileged depends on
/// `sandbox`, the configuration in the request, and not on the one that the Pod was created with.
pub(crate) fn container(
    runtime: &Runtime,
    pod: &Pod,
    mut config: ContainerConfig,
    sandbox: Option<PodSandboxConfig>,
) -> Result<Container> {
    let image = images::resolve(runtime, config.image.as_ref())?;
    let linux = config.linux.take().unwrap_or_default();
    let context = linux.security_context.unwrap_or_default();
    let sandbox = sandbox.and_then(|sandbox| sandbox.linux?.security_context);
    let allows_privileged = sandbox.is_some_and(|sandbox| sandbox.privileged);
    let spec = generate(
        runtime,
        pod,
        &mut config,
        &context,
        &image,
        allows_privileged,
    )?;
    let groups = spec.confinement.groups.iter();
    let user = LinuxContainerUser {
        uid: spec.uid.into(),
        gid: spec.gid.into(),
        supplemental_groups: groups.map(|gid| i64::from(*gid)).collect(),
    };
    let modes = context.namespace_options.unwrap_or_default();
    Ok(Container {
        pod_id: pod.id.clone(),
        spec_json: serde_json::to_string(&spec).failed_to("save container spec")?,
        stop_signal: stop_signal(config.stop_signal, &image.config.stop_signal)
            .ok_or("invalid signal")
            .failed_to("parse stop signal")?,
        pid_namespace_of: match (modes.pid(), pod.modes().pid()) {
            _ if spec.host_pid => None,
            (NamespaceMode::Target, _) => Some(target(runtime, pod, &modes.target_id)?),
            (NamespaceMode::Pod | NamespaceMode::Node, NamespaceMode::Pod) => Some(pod.id.clone()),
            _ => None,
        },
        requested_image: config.image.clone(),
        status: ContainerStatus {
            id: spec.id,
            metadata: config.metadata,
            created_at: now_nanos(),
            image: Some(ImageSpec {
                image: image.repo_tags.first().unwrap_or(&image.id).clone(),
                ..config.image.unwrap_or_default()
            }),
            image_ref: image.repo_digests.first().unwrap_or(&image.id).clone(),
            image_id: image.id,
            labels: config.labels,
            annotations: config.annotations,
            mounts: config.mounts,
            log_path: spec.log.display().to_string(),
            resources: Some(ContainerResources {
                linux: linux.resources,
            }),
            user: Some(ContainerUser { linux: Some(user) }),
            stop_signal: config.stop_signal,
            ..ContainerStatus::default()
        },
    })
}

fn target(runtime: &Runtime, pod: &Pod, id: &str) -> Result<String> {
    let target = runtime.containers.get(id)?;
    if target.pod_id != pod.id {
        return Err(Status::unknown(format!(
            "invalid target container: container {id:?} does not belong to sandbox {}",
            pod.id
        )));
    }
    Ok(target.id().to_owned())
}

/// Everything but the limits and a shared PID namespace, which are filled in at the start.
fn generate(
    runtime: &Runtime,
    pod: &Pod,
    config: &mut ContainerConfig,
    context: &LinuxContainerSecurityContext,
    image: &Image,
    allows_privileged: bool,
) -> Result<ContainerSpec> {
    let id = new_id()?;
    let what = format!("generate container {id:?} spec");
    if context.privileged && !allows_privileged {
        return Err("no privileged container allowed in sandbox").failed_to(&what);
    }
    if !config.devices.is_empty() || !config.cdi_devices.is_empty() {
        return Err("kubedrill doesn't support devices").failed_to(&what);
    }
    let root = images::root(runtime, image, &runtime.containers.dir(&id))?;
    let user = user::resolve(context, &image.config.user, &root.tree).failed_to(&what)?;
    let unless_privileged = |paths: &[String]| {
        paths
            .iter()
            .filter(|_| !context.privileged)
            .map(PathBuf::from)
            .collect()
    };
    let own_pids = context
        .namespace_options
        .as_ref()
        .is_some_and(|modes| modes.pid() == NamespaceMode::Container);
    let namespaces = runtime.namespaces(pod);
    Ok(ContainerSpec {
        argv: arguments(config, image)
            .ok_or("no command specified")
            .failed_to(&what)?,
        env: environment(pod, config, image, &user.home),
        cwd: Path::new("/").join(if config.working_dir.is_empty() {
            &image.config.working_dir
        } else {
            &config.working_dir
        }),
        binds: mounts::binds(runtime, pod, &mut config.mounts, context.readonly_rootfs)
            .failed_to(&what)?,
        log: match (pod.config.log_directory.as_str(), config.log_path.as_str()) {
            ("", _) | (_, "") => PathBuf::new(),
            (dir, file) => Path::new(dir).join(file.trim_start_matches('/')),
        },
        uid: user.uid,
        gid: user.gid,
        host_pid: pod.modes().pid() == NamespaceMode::Node && !own_pids,
        read_only_root: context.readonly_rootfs,
        image: root,
        pod: namespaces,
        confinement: security::confinement(context, user.groups).failed_to(&what)?,
        masked_paths: unless_privileged(&context.masked_paths),
        read_only_paths: unless_privileged(&context.readonly_paths),
        stdin: config.stdin,
        stdin_once: config.stdin_once,
        tty: config.tty,
        cgroup: delegated_cgroup().map(|parent| parent.join(format!("cri-containerd-{id}.scope"))),
        id,
        ..ContainerSpec::default()
    })
}

fn arguments(config: &ContainerConfig, image: &Image) -> Option<Vec<String>> {
    let parts: [&[String]; 2] = match (&config.command[..], &config.args[..]) {
        ([], []) => [&image.config.entrypoint, &image.config.cmd],
        ([], args) => [&image.config.entrypoint, args],
        (command, args) => [command, args],
    };
    Some(parts.concat()).filter(|argv| !argv.is_empty())
}

fn environment(
    pod: &Pod,
    config: &ContainerConfig,
    image: &Image,
    home: &str,
) -> Vec<(String, String)> {
    let mut env: Vec<(String, String)> = Vec::new();
    let mut set = |name: &str, value: &str| {
        env.retain(|known| known.0 != name);
        env.push((name.to_owned(), value.to_owned()));
    };
    set("HOSTNAME", &pod.hostname());
    set("HOME", home);
    if config.tty {
        set("TERM", "xterm");
    }
    for (name, value) in image
        .config
        .env
        .iter()
        .filter_map(|pair| pair.split_once('='))
    {
        set(name, value);
    }
    for pair in &config.envs {
        set(&pair.key, &String::from_utf8_lossy(&pair.value));
    }
    env
}

fn stop_signal(requested: i32, of_image: &str) -> Option<i32> {
    match requested {
        0 if of_image.is_empty() => parse_signal("TERM"),
        0 => parse_signal(of_image),
        1..35 => parse_signal(SIGNALS.split(' ').nth(requested as usize - 1)?),
        35..=65 => Some(SIGRTMIN + requested - 35),
        _ => None,
    }
}

/// A number, or a name in any case, with or without `SIG`.
fn parse_signal(text: &str) -> Option<i32> {
    let text = text.to_ascii_uppercase();
    let name = text.strip_prefix("SIG").unwrap_or(&text);
    for (prefix, base) in [("RTMIN", SIGRTMIN), ("RTMAX", SIGRTMAX)] {
        if let Some(offset) = name.strip_prefix(prefix) {
            let offset = if offset.is_empty() { "0" } else { offset };
            let number = base.checked_add(offset.parse().ok()?)?;
            return (SIGRTMIN..=SIGRTMAX).contains(&number).then_some(number);
        }
    }
    let number = name.parse().ok().filter(|number| *number != 0);
    number.or_else(|| Some(format!("SIG{name}").parse::<Signal>().ok()? as i32))
}

pub(crate) fn limits(resources: Option<&ContainerResources>) -> Limits {
    let linux = resources
        .and_then(|resources| resources.linux.clone())
        .unwrap_or_default();
    Limits {
        memory_bytes: linux.memory_limit_in_bytes.max(0) as u64,
        cpu_quota_micros: linux.cpu_quota.max(0) as u64,
        cpu_period_micros: linux.cpu_period.max(0) as u64,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The numbers are those of signal(7), and the spellings those of `moby/sys/signal`.
    #[test]
    fn an_image_names_its_stop_signal_in_any_spelling() {
        for (text, expected) in [
            ("", Some(15)),
            ("SIGQUIT", Some(3)),
            ("WINCH", Some(28)),
            ("sigint", Some(2)),
            ("9", Some(9)),
            ("SIGRTMIN", Some(34)),
            ("SIGRTMIN+3", Some(37)),
            ("SIGRTMAX-1", Some(63)),
            ("RTMAX", Some(64)),
            ("SIGRTMIN+31", None),
            ("0", None),
            ("SIGNOTHING", None),
        ] {
            assert_eq!(stop_signal(0, text), expected, "{text:?}");
        }
    }

    #[test]
    fn a_requested_stop_signal_overrides_the_image() {
        for (name, value, expected) in [
            ("SIGABRT", 1, Some(6)),
            ("SIGCLD", 5, Some(17)),
            ("SIGKILL", 13, Some(9)),
            ("SIGTERM", 23, Some(15)),
            ("SIGXFSZ", 34, Some(25)),
            ("SIGRTMIN", 35, Some(34)),
            ("SIGRTMAX", 65, Some(64)),
            ("undefined", 66, None),
        ] {
            assert_eq!(stop_signal(value, "SIGQUIT"), expected, "{name}");
        }
    }
}
