//! hostPath volumes: type checks and bind mounts.

use std::{fs, io, path::Path};

use kube_api::object;
use sandbox::container::Bind;
use serde_json::Value;

/// A container's bind mounts. Creates missing paths if the volume's `type` allows it.
///
/// # Errors
/// The event message for a volume that fails its type check or isn't a hostPath.
pub fn binds(pod: &Value, container: &Value) -> Result<Vec<Bind>, String> {
    let mut binds = Vec::new();
    for mount in object::list(container, "volumeMounts") {
        let name = object::text(mount, "name");
        let Some(volume) = object::list(pod, "spec.volumes")
            .iter()
            .find(|volume| object::text(volume, "name") == name)
        else {
            return Err(format!(
                "volumeMounts name {name:?} does not match any volume of the pod"
            ));
        };
        if volume.get("hostPath").is_none() {
            return Err(format!(
                "MountVolume.SetUp failed for volume \"{name}\" : only hostPath volumes can be \
                 mounted into containers that are not simulated"
            ));
        }
        let path = object::text(volume, "hostPath.path");
        check(path, object::text(volume, "hostPath.type")).map_err(|reason| {
            format!("MountVolume.SetUp failed for volume \"{name}\" : {reason}")
        })?;
        let sub_path = object::text(mount, "subPath");
        binds.push(Bind {
            // Joining an empty path would append a slash, which is invalid for a file.
            host_path: match sub_path {
                "" => path.into(),
                below => Path::new(path).join(below),
            },
            mount_path: object::text(mount, "mountPath").into(),
            read_only: object::flag(mount, "readOnly"),
            ..Bind::default()
        });
    }
    Ok(binds)
}

/// Kubernetes 1.32 `pkg/volume/hostpath/host_path.go`.
fn check(path: &str, kind: &str) -> Result<(), String> {
    let found = fs::metadata(path);
    let failed = |what: &str| format!("hostPath type check failed: {path} is not {what}");
    match kind {
        // No type check, but a bind mount needs a source, so runtimes create a directory.
        "" if found.is_err() => make(fs::create_dir_all(path), path),
        "" => Ok(()),
        "DirectoryOrCreate" if found.is_err() => make(fs::create_dir_all(path), path),
        "FileOrCreate" if found.is_err() => {
            let file = fs::OpenOptions::new().create(true).append(true).open(path);
            make(file.map(drop), path)
        }
        "Directory" | "DirectoryOrCreate" => match found {
            Ok(metadata) if metadata.is_dir() => Ok(()),
            _ => Err(failed("a directory")),
        },
        "File" | "FileOrCreate" => match found {
            Ok(metadata) if metadata.is_file() => Ok(()),
            _ => Err(failed("a file")),
        },
        "Socket" | "CharDevice" | "BlockDevice" => match found {
            Ok(_) => Ok(()),
            Err(_) => Err(failed(&format!("a {kind}"))),
        },
        other => Err(format!("{other} is an invalid volume type")),
    }
}

fn make(result: io::Result<()>, path: &str) -> Result<(), String> {
    result.map_err(|error| format!("{path}: {error}"))
}
