//! Security contexts and namespaces.

use cri::v1::{self, NamespaceMode, ProfileType};
use kube_api::object;
use serde_json::Value;

use super::strings;
use crate::{context::Context, state};

const MASKED_PATHS: &str = "/proc/asound /proc/acpi /proc/interrupts /proc/kcore /proc/keys \
    /proc/latency_stats /proc/timer_list /proc/timer_stats /proc/sched_debug /proc/scsi \
    /sys/firmware /sys/devices/virtual/powercap";
const READ_ONLY_PATHS: &str = "/proc/bus /proc/fs /proc/irq /proc/sys /proc/sysrq-trigger";

/// `target` is the ID of the container whose PID namespace an ephemeral container joins.
fn namespaces(pod: &Value, target: Option<&str>) -> Option<v1::NamespaceOption> {
    let spec = &pod["spec"];
    let mode = |field: &str, otherwise| {
        if spec[field] == true {
            NamespaceMode::Node
        } else {
            otherwise
        }
    };
    let pid = match target {
        Some(_) => NamespaceMode::Target,
        None if spec["shareProcessNamespace"] == true => NamespaceMode::Pod,
        None => NamespaceMode::Container,
    };
    Some(v1::NamespaceOption {
        network: mode("hostNetwork", NamespaceMode::Pod).into(),
        ipc: mode("hostIPC", NamespaceMode::Pod).into(),
        pid: mode("hostPID", pid).into(),
        target_id: target.unwrap_or_default().into(),
        userns_options: (spec["hostUsers"] == false).then_some(v1::UserNamespace {
            mode: NamespaceMode::Pod.into(),
        }),
    })
}

pub(crate) fn for_sandbox(pod: &Value) -> v1::LinuxSandboxSecurityContext {
    v1::LinuxSandboxSecurityContext {
        namespace_options: namespaces(pod, None),
        privileged: state::specs(pod)
            .iter()
            .any(|(_, spec)| object::flag(spec, "securityContext.privileged")),
        ..Default::default()
    }
}

/// # Errors
/// The container would violate `runAsNonRoot`.
pub(crate) fn for_container(
    context: &Context,
    pod: &Value,
    spec: &Value,
    image: &v1::Image,
    target: Option<&str>,
) -> Result<v1::LinuxContainerSecurityContext, String> {
    let (own, shared) = (&spec["securityContext"], &pod["spec"]["securityContext"]);
    let effective = |field: &str| own.get(field).unwrap_or(&shared[field]);
    let id = |field: &str| {
        effective(field)
            .as_i64()
            .map(|value| v1::Int64Value { value })
    };
    if *effective("runAsNonRoot") == true
        && let Some(why) = root_violation(effective("runAsUser").as_i64(), image)
    {
        return Err(format!(
            "{why} (pod: {:?}, container: {})",
            state::full_name(pod),
            object::text(spec, "name")
        ));
    }
    let user = id("runAsUser")
        .or(image.uid)
        .or(image.username.is_empty().then(Default::default));
    let paths = |paths: &str| {
        paths
            .split(' ')
            .filter(|_| own["procMount"] != "Unmasked")
            .map(str::to_owned)
            .collect()
    };
    let groups = [&shared["fsGroup"]]
        .into_iter()
        .chain(object::list(shared, "supplementalGroups"));
    let groups_policy = v1::SupplementalGroupsPolicy::from_str_name(object::text(
        shared,
        "supplementalGroupsPolicy",
    ));
    Ok(v1::LinuxContainerSecurityContext {
        capabilities: Some(v1::Capability {
            add_capabilities: strings(own, "capabilities.add"),
            drop_capabilities: strings(own, "capabilities.drop"),
        }),
        privileged: own["privileged"] == true,
        namespace_options: namespaces(pod, target),
        run_as_user: user,
        run_as_username: if user.is_none() {
            image.username.clone()
        } else {
            String::new()
        },
        run_as_group: id("runAsGroup"),
        readonly_rootfs: own["readOnlyRootFilesystem"] == true,
        supplemental_groups: groups.filter_map(Value::as_i64).collect(),
        supplemental_groups_policy: groups_policy.unwrap_or_default().into(),
        no_new_privs: own["allowPrivilegeEscalation"] == false,
        masked_paths: paths(MASKED_PATHS),
        readonly_paths: paths(READ_ONLY_PATHS),
        seccomp: seccomp(context, effective("seccompProfile")),
        apparmor: profile(effective("appArmorProfile"), ""),
    })
}

fn seccomp(context: &Context, chosen: &Value) -> Option<v1::SecurityProfile> {
    if chosen.is_null() && context.config.has_seccomp_default {
        return profile(&serde_json::json!({"type": "RuntimeDefault"}), "");
    }
    let dir = context.paths.kubelet.join("seccomp/");
    profile(chosen, &dir.to_string_lossy())
}

fn root_violation(user: Option<i64>, image: &v1::Image) -> Option<String> {
    match (
        user,
        image.uid.map_or(0, |uid| uid.value),
        image.username.as_str(),
    ) {
        (Some(0), ..) => Some("container's runAsUser breaks non-root policy".into()),
        (None, 0, "") => Some("container has runAsNonRoot and image will run as root".into()),
        (None, 0, name) => Some(format!(
            "container has runAsNonRoot and image has non-numeric user ({name}), cannot verify user is non-root"
        )),
        _ => None,
    }
}

fn profile(profile: &Value, prefix: &str) -> Option<v1::SecurityProfile> {
    Some(v1::SecurityProfile {
        profile_type: ProfileType::from_str_name(object::text(profile, "type"))?.into(),
        localhost_ref: profile["localhostProfile"]
            .as_str()
            .map(|name| format!("{prefix}{name}"))
            .unwrap_or_default(),
    })
}
