//! Security contexts of Pods and containers.

use std::sync::atomic::{AtomicBool, Ordering};

use super::container::Pod;
use super::field::Field;
use super::internal;
use super::names::descending_path;
use super::os::windows_options;
use kube_api::object::{at, flag};

/// The maximum user or group ID.
const MAX_ID: i64 = i32::MAX as i64;

static ALLOW_PRIVILEGED: AtomicBool = AtomicBool::new(true);

/// Sets whether this process accepts privileged containers (`--allow-privileged`).
pub fn allow_privileged(allow: bool) {
    ALLOW_PRIVILEGED.store(allow, Ordering::Relaxed);
}

pub(super) fn privileged_allowed() -> bool {
    ALLOW_PRIVILEGED.load(Ordering::Relaxed)
}

/// Checks the `securityContext` of a container.
pub(super) fn container(container: &Field<'_>, pod: &Pod<'_>) {
    let context = container.at("securityContext");
    if !context.is_set() {
        return;
    }
    if flag(context.value, "privileged") && !privileged_allowed() {
        context
            .at("privileged")
            .forbidden("disallowed by cluster policy");
    }
    context.at("runAsUser").between(0, MAX_ID);
    context.at("runAsGroup").between(0, MAX_ID);
    let mount = context.at("procMount");
    mount.one_of(&["Default", "Unmasked"]);
    if mount.text() == "Unmasked" && at(pod.spec, "hostUsers").as_bool() != Some(false) {
        mount.invalid("`hostUsers` must be false to use `Unmasked`");
    }
    seccomp(&context.at("seccompProfile"));
    let shown = || internal::json("SecurityContext", context.value);
    if context.at("allowPrivilegeEscalation").value.as_bool() == Some(false) {
        if flag(context.value, "privileged") {
            context.invalid_text(
                &shown(),
                "cannot set `allowPrivilegeEscalation` to false and `privileged` to true",
            );
        }
        for _ in context
            .items("capabilities.add")
            .iter()
            .filter(|capability| capability.text() == "CAP_SYS_ADMIN")
        {
            context.invalid_text(
                &shown(),
                "cannot set `allowPrivilegeEscalation` to false and `capabilities.Add` CAP_SYS_ADMIN",
            );
        }
    }
    windows_options(&context.at("windowsOptions"));
    app_armor(&context.at("appArmorProfile"));
}

/// Checks the `securityContext` of a Pod's spec.
pub(super) fn pod(spec: &Field<'_>) {
    let context = spec.at("securityContext");
    for id in ["fsGroup", "runAsUser", "runAsGroup"] {
        context.at(id).between(0, MAX_ID);
    }
    for group in context.items("supplementalGroups") {
        group.between(0, MAX_ID);
    }
    sysctls(&context, spec);
    context
        .at("fsGroupChangePolicy")
        .one_of(&["Always", "OnRootMismatch"]);
    seccomp(&context.at("seccompProfile"));
    windows_options(&context.at("windowsOptions"));
    app_armor(&context.at("appArmorProfile"));
    context
        .at("supplementalGroupsPolicy")
        .one_of(&["Merge", "Strict"]);
    context
        .at("seLinuxChangePolicy")
        .one_of(&["MountOption", "Recursive"]);
}

fn seccomp(profile: &Field<'_>) {
    if !profile.is_set() {
        return;
    }
    let (kind, local) = (profile.at("type"), profile.at("localhostProfile"));
    if kind.required("type is required when seccompProfile is set") {
        kind.one_of(&["Localhost", "RuntimeDefault", "Unconfined"]);
    }
    match (kind.text(), local.is_set()) {
        ("Localhost", false) => local.missing("must be set when seccomp type is Localhost"),
        ("Localhost", true) => local.format(descending_path),
        (_, true) => local.invalid_text(
            &internal::json("SeccompProfile", profile.value),
            "can only be set when seccomp type is Localhost",
        ),
        _ => {}
    }
}

fn app_armor(profile: &Field<'_>) {
    if !profile.is_set() {
        return;
    }
    let (kind, local) = (profile.at("type"), profile.at("localhostProfile"));
    match kind.text() {
        "Localhost" => {
            let name = local.text();
            if name.trim() != name {
                local.invalid("must not be padded with whitespace");
            } else if name.is_empty() {
                local.missing("must be set when AppArmor type is Localhost");
            }
            local.max_length(4095);
        }
        "RuntimeDefault" | "Unconfined" if local.is_set() => {
            local.invalid("can only be set when AppArmor type is Localhost");
        }
        "RuntimeDefault" | "Unconfined" => {}
        "" => kind.missing("type is required when appArmorProfile is set"),
        _ => kind.unsupported(&["Localhost", "RuntimeDefault", "Unconfined"]),
    }
}

fn sysctls(context: &Field<'_>, spec: &Field<'_>) {
    const PATTERN: &str = "^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$";
    for (sysctl, repeated) in context.items_with_duplicates("sysctls", &["name"]) {
        let name = sysctl.at("name");
        let text = name.text();
        if text.is_empty() {
            name.missing("");
        } else if !is_sysctl(text) {
            name.invalid(&format!(
                "must have at most 253 characters and match regex {PATTERN}"
            ));
        } else if repeated {
            name.duplicate();
        }

        let namespace = text.replace('/', ".");
        if flag(spec.value, "hostNetwork") && namespace.starts_with("net.") {
            name.invalid("may not be specified when 'hostNetwork' is true");
        } else if flag(spec.value, "hostIPC")
            && ["kernel.shm", "kernel.msg", "kernel.sem", "fs.mqueue."]
                .iter()
                .any(|prefix| namespace.starts_with(prefix))
        {
            name.invalid("may not be specified when 'hostIPC' is true");
        }
    }
}

fn is_sysctl(name: &str) -> bool {
    let good = |part: &str| {
        let edge = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
        part.starts_with(edge)
            && part.ends_with(edge)
            && part.chars().all(|c| edge(c) || matches!(c, '-' | '_'))
    };
    name.len() <= 253 && name.split(['.', '/']).all(good)
}
