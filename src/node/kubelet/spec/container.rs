//! A container's command, mounts and resources.

use std::{fs, io, os::unix::fs::PermissionsExt, path::Path};

use cri::v1::{self, MountPropagation};
use data_encoding::HEXLOWER;
use kube_api::object::{self, list, text};
use kube_client::Pod;
use serde_json::Value;
use sha2::{Digest, Sha256};

use super::{
    env::{self, Environment, expand},
    pod_labels, sandbox, security, string_map,
};
use crate::{context::Context, downward::quantity, runtime, state, volumes::Volumes};

/// The annotation with the [`hash`] of the spec that a container was created from.
pub(crate) const HASH: &str = "io.kubernetes.container.hash";
const CPU_PERIOD_US: i64 = 100_000;

/// Covers the fields whose change restarts a container.
pub(crate) fn hash(spec: &Value) -> String {
    HEXLOWER.encode(&Sha256::digest(format!("{}{}", spec["name"], spec["image"]))[..4])
}

/// Everything that a run of a container is made from.
pub(crate) struct Inputs<'a> {
    pub context: &'a Context,
    /// With its current status.
    pub pod: &'a Value,
    pub spec: &'a Value,
    pub attempt: u32,
    pub image: &'a v1::Image,
    pub volumes: &'a Volumes,
    /// The ID of the container that `targetContainerName` names.
    pub target: Option<&'a str>,
}

impl Inputs<'_> {
    /// Builds the configuration, and creates the files that it refers to.
    ///
    /// # Errors
    /// The message for `CreateContainerConfigError`.
    pub(crate) async fn config(&self) -> Result<v1::ContainerConfig, String> {
        let Self {
            pod, spec, attempt, ..
        } = *self;
        let name = text(spec, "name");
        if let (Some(target), None) = (spec["targetContainerName"].as_str(), self.target) {
            return Err(format!("unable to find target container {target}"));
        }
        let env = env::resolve(self.context, pod, spec, self.volumes).await?;
        let security_context = Some(security::for_container(
            self.context,
            pod,
            spec,
            self.image,
            self.target,
        )?);
        let words = |field| {
            object::strings(spec, field)
                .map(|word| expand(word, &env))
                .collect()
        };
        let mut labels = pod_labels(pod);
        labels.insert("io.kubernetes.container.name".into(), name.into());
        fs::create_dir_all(self.context.paths.log_dir(pod).join(name)).map_err(|error| {
            format!(
                "create container log directory for container {name} failed: {}",
                go::errno(&error)
            )
        })?;
        Ok(v1::ContainerConfig {
            metadata: Some(v1::ContainerMetadata {
                name: name.into(),
                attempt,
            }),
            image: Some(v1::ImageSpec {
                image: self.image.id.clone(),
                user_specified_image: text(spec, "image").into(),
                ..Default::default()
            }),
            command: words("command"),
            args: words("args"),
            working_dir: text(spec, "workingDir").into(),
            mounts: self.mounts(&env)?,
            envs: env
                .into_iter()
                .map(|(key, value)| v1::KeyValue {
                    key,
                    value: value.into(),
                })
                .collect(),
            labels,
            annotations: self.annotations(),
            log_path: format!("{name}/{attempt}.log"),
            stdin: spec["stdin"] == true,
            stdin_once: spec["stdinOnce"] == true,
            tty: spec["tty"] == true,
            linux: Some(v1::LinuxContainerConfig {
                resources: Some(resources(pod, spec)),
                security_context,
            }),
            ..Default::default()
        })
    }

    fn message_path(&self) -> &str {
        self.spec["terminationMessagePath"]
            .as_str()
            .unwrap_or("/dev/termination-log")
    }

    fn annotations(&self) -> std::collections::BTreeMap<String, String> {
        let policy = self.spec["terminationMessagePolicy"]
            .as_str()
            .unwrap_or("File");
        string_map(&[
            (HASH, &hash(self.spec)),
            (
                "io.kubernetes.container.restartCount",
                &self.attempt.to_string(),
            ),
            (
                "io.kubernetes.container.terminationMessagePath",
                self.message_path(),
            ),
            ("io.kubernetes.container.terminationMessagePolicy", policy),
            (
                runtime::GRACE_PERIOD,
                &Pod(self.pod).grace_seconds().to_string(),
            ),
        ])
    }

    fn mounts(&self, env: &Environment) -> Result<Vec<v1::Mount>, String> {
        let mut mounts = Vec::new();
        for mount in list(self.spec, "volumeMounts") {
            mounts.push(self.volume_mount(mount, env)?);
        }
        let hosts = sandbox::hosts_file(&self.context.config, self.pod);
        let paths = &self.context.paths;
        let message = paths.termination_log(self.pod, text(self.spec, "name"), self.attempt);
        for (target, file, contents, mode) in [
            (
                "/etc/hosts",
                paths.pod_dir(self.pod).join("etc-hosts"),
                hosts.as_str(),
                0o644,
            ),
            (self.message_path(), message, "", 0o666),
        ] {
            if mounts.iter().all(|mount| mount.container_path != target) {
                let host_path = file.display().to_string();
                write(&file, contents, mode)
                    .map_err(|error| format!("open {host_path}: {}", go::errno(&error)))?;
                mounts.push(v1::Mount {
                    container_path: target.into(),
                    host_path,
                    ..Default::default()
                });
            }
        }
        Ok(mounts)
    }

    fn volume_mount(&self, mount: &Value, env: &Environment) -> Result<v1::Mount, String> {
        let (name, container) = (text(mount, "name"), text(self.spec, "name"));
        let volume = self.volumes.get(name).ok_or_else(|| {
            format!("cannot find volume {name:?} to mount into container {container:?}")
        })?;
        let expanded = expand(text(mount, "subPathExpr"), env);
        if let Some((missing, _)) = expanded
            .split_once("$(")
            .and_then(|(_, rest)| rest.split_once(')'))
        {
            return Err(format!("missing value for {missing}"));
        }
        let host_path = match mount["subPath"].as_str().unwrap_or(&expanded) {
            "" => volume.path.clone(),
            _ if !volume.path.exists() => {
                let path = volume.path.display();
                return Err(format!("stat {path}: no such file or directory"));
            }
            below => volume.sub_path(below.as_ref()).ok_or_else(|| {
                format!(
                    "failed to prepare subPath for volumeMount {name:?} of container {container:?}"
                )
            })?,
        };
        let propagation = match text(mount, "mountPropagation") {
            "HostToContainer" => MountPropagation::PropagationHostToContainer,
            "Bidirectional" => MountPropagation::PropagationBidirectional,
            _ => MountPropagation::PropagationPrivate,
        };
        Ok(v1::Mount {
            container_path: Path::new("/")
                .join(text(mount, "mountPath"))
                .display()
                .to_string(),
            host_path: host_path.display().to_string(),
            readonly: volume.read_only || mount["readOnly"] == true,
            recursive_read_only: state::is_recursively_read_only(mount),
            propagation: propagation.into(),
            ..Default::default()
        })
    }
}

fn write(file: &Path, contents: &str, mode: u32) -> io::Result<()> {
    // Running containers share the hosts file, and must not see it truncated.
    if fs::read(file).is_ok_and(|old| old == contents.as_bytes()) {
        return Ok(());
    }
    file.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(file, contents)?;
    fs::set_permissions(file, fs::Permissions::from_mode(mode))
}

/// A container without a limit of its own gets the Pod's.
pub(crate) fn resources(pod: &Value, spec: &Value) -> v1::LinuxContainerResources {
    let limit = |name: &str| {
        [spec, &pod["spec"]]
            .iter()
            .find_map(|owner| quantity(&owner["resources"]["limits"][name]))
    };
    let request_milli =
        quantity(&spec["resources"]["requests"]["cpu"]).map_or(0, |cpu| cpu.milli());
    v1::LinuxContainerResources {
        cpu_period: CPU_PERIOD_US,
        cpu_quota: match limit("cpu").map_or(0, |cpu| cpu.milli()) {
            0 => 0,
            milli => milli.saturating_mul(CPU_PERIOD_US / 1000).max(1000),
        },
        cpu_shares: (request_milli.saturating_mul(1024) / 1000).clamp(2, 262_144),
        memory_limit_in_bytes: limit("memory").map_or(0, |memory| memory.value()),
        ..Default::default()
    }
}
