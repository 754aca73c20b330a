//! Validation of a container's volume mounts and block devices.

use std::collections::HashSet;

use super::container::Pod;
use super::field::Field;
use super::names::{descending_path, no_backsteps};
use kube_api::object::{at, flag, list, text};

/// Checks `volumeMounts` and `volumeDevices` of a container.
pub(super) fn mounts(container: &Field<'_>, pod: &Pod<'_>) {
    let [device_names, device_paths] =
        ["name", "devicePath"].map(|field| values(container, "volumeDevices", field));
    let mut paths = HashSet::new();
    let all = container.at("volumeMounts");
    for mount in container.items("volumeMounts") {
        let (name, path) = (mount.at("name"), mount.at("mountPath"));
        name.required("");
        if !pod.volumes.contains_key(name.text()) {
            name.not_found("");
        }
        path.required("");
        if !paths.insert(path.text()) {
            path.invalid("must be unique");
        }
        if device_names.contains(name.text()) {
            name.invalid("must not already exist in volumeDevices");
        }
        if device_paths.contains(path.text()) {
            path.invalid("must not already exist as a path in volumeDevices");
        }
        // The reference names the list here, not the mount.
        let under = |field: &str| all.at(field).with_value(mount.at(field).value);
        let (plain, expression) = (under("subPath"), under("subPathExpr"));
        if !plain.is_empty() {
            plain.format(descending_path);
        }
        if !expression.is_empty() {
            if !plain.is_empty() {
                mount
                    .at("subPathExpr")
                    .invalid("subPathExpr and subPath are mutually exclusive");
            }
            expression.format(descending_path);
        }
        propagation(&under("mountPropagation"), container);
        recursive_read_only(&under("recursiveReadOnly"), &mount);
    }
    block_devices(container, pod);
}

/// The values that `field` has in the items of a list.
fn values<'a>(container: &Field<'a>, path: &str, field: &str) -> HashSet<&'a str> {
    list(container.value, path)
        .iter()
        .map(|item| text(item, field))
        .collect()
}

fn propagation(field: &Field<'_>, container: &Field<'_>) {
    field.one_of(&["Bidirectional", "HostToContainer", "None"]);
    if field.text() == "Bidirectional" && !flag(container.value, "securityContext.privileged") {
        field.forbidden(
            "Bidirectional mount propagation is available only to privileged containers",
        );
    }
}

fn recursive_read_only(field: &Field<'_>, mount: &Field<'_>) {
    field.one_of(&["Disabled", "Enabled", "IfPossible"]);
    if matches!(field.text(), "Enabled" | "IfPossible") {
        if !flag(mount.value, "readOnly") {
            field.forbidden("may only be specified when readOnly is true");
        }
        if !matches!(mount.text_at("mountPropagation"), "" | "None") {
            field.forbidden("may only be specified when mountPropagation is None or not specified");
        }
    }
}

fn block_devices(container: &Field<'_>, pod: &Pod<'_>) {
    let [mount_names, mount_paths] =
        ["name", "mountPath"].map(|field| values(container, "volumeMounts", field));
    let (mut names, mut paths) = (HashSet::new(), HashSet::new());
    for device in container.items("volumeDevices") {
        let (name, path) = (device.at("name"), device.at("devicePath"));
        name.required("");
        if !name.is_empty() && !names.insert(name.text()) {
            name.invalid("must be unique");
        }
        match pod.volumes.get(name.text()) {
            None => name.not_found(""),
            Some(volume) => {
                let claims = ["persistentVolumeClaim", "ephemeral"];
                if claims.iter().all(|kind| at(volume, kind).is_null()) {
                    name.invalid("can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode");
                }
            }
        }
        path.required("");
        if paths.contains(path.text()) {
            path.invalid("must be unique");
        }
        if no_backsteps(path.text()).is_empty() {
            paths.insert(path.text());
        } else {
            path.invalid("can not contain backsteps ('..')");
        }
        if mount_names.contains(name.text()) {
            name.invalid("must not already exist in volumeMounts");
        }
        if mount_paths.contains(path.text()) {
            path.invalid("must not already exist as a path in volumeMounts");
        }
    }
}
