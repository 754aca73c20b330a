//! Volumes that are paths on the node: `hostPath`, and claims of `hostPath` and `local` volumes.

use std::{
    fs,
    os::unix::fs::FileTypeExt,
    path::{Path, PathBuf},
};

use kube_api::object::{self, text};
use kube_api::resources::{NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES};
use kube_api::volumes::{claim_name, is_usable_on};
use serde_json::Value;

use super::{Volume, files, fs_group, set_up_failed};
use crate::context::Context;

/// Checks the path against its `type`, and creates it if that says so. Without a type, a missing
/// path is left to the runtime.
pub(crate) fn host_path(source: &Value) -> Result<PathBuf, String> {
    let (path, kind) = (text(source, "path"), text(source, "type"));
    let failed = |call: &str, error| format!("{call} {path}: {}", go::errno(&error));
    match kind {
        _ if Path::new(path).exists() => {}
        "DirectoryOrCreate" => fs::create_dir_all(path).map_err(|error| failed("mkdir", error))?,
        "FileOrCreate" => fs::write(path, "").map_err(|error| failed("open", error))?,
        _ => {}
    }
    let (noun, matches): (_, fn(&fs::FileType) -> bool) = match kind {
        "" => return Ok(path.into()),
        "Directory" | "DirectoryOrCreate" => ("directory", fs::FileType::is_dir),
        "File" | "FileOrCreate" => ("file", fs::FileType::is_file),
        "Socket" => ("socket file", FileTypeExt::is_socket),
        "CharDevice" => ("character device", FileTypeExt::is_char_device),
        "BlockDevice" => ("block device", FileTypeExt::is_block_device),
        other => return Err(format!("{other} is an invalid volume type")),
    };
    match fs::metadata(path) {
        Ok(found) if matches(&found.file_type()) => Ok(path.into()),
        _ => Err(format!(
            "hostPath type check failed: {path} is not a {noun}"
        )),
    }
}

/// Sets up a `persistentVolumeClaim` or `ephemeral` volume.
pub(crate) async fn claim(context: &Context, pod: &Value, spec: &Value) -> Result<Volume, String> {
    let (own, namespace) = (text(spec, "name"), object::namespace(pod));
    let claim = &claim_name(pod, spec).unwrap_or_default();
    let volume = bound_volume(context, namespace, claim).await.map_err(|why| {
        format!(
            "Unable to attach or mount volumes: unmounted volumes=[{own}], unattached volumes=[], failed to \
             process volumes=[{own}]: error processing PVC {namespace}/{claim}: {why}"
        )
    })?;
    let (name, source) = (object::name(&volume), &volume["spec"]);
    if source["nodeAffinity"].is_object() {
        let failed =
            |why| format!("MountVolume.NodeAffinity check failed for volume {name:?} : {why}");
        let node = context.client.get(&NODES, "", &context.config.node).await;
        if !is_usable_on(&volume, &node.map_err(|error| failed(error.to_string()))?) {
            return Err(failed("no matching NodeSelectorTerms".into()));
        }
    }
    let path = match source["local"]["path"].as_str() {
        _ if source["volumeMode"] == "Block" => {
            Err("kubedrill does not support block volumes".into())
        }
        Some(path) if !Path::new(path).exists() => {
            return Err(format!(
                "MountVolume.NewMounter initialization failed for volume {name:?} : path {path:?} does not exist"
            ));
        }
        Some(path) => files::set_group(path.as_ref(), fs_group(pod), 0o660)
            .map(|()| path.into())
            .map_err(|error| go::errno(&error)),
        None if source["hostPath"].is_object() => host_path(&source["hostPath"]),
        None => Err("kubedrill supports only hostPath and local PersistentVolumes".into()),
    };
    Ok(Volume {
        path: path.map_err(|why| set_up_failed(name, &why))?,
        read_only: object::flag(spec, "persistentVolumeClaim.readOnly"),
    })
}

async fn bound_volume(context: &Context, namespace: &str, claim: &str) -> Result<Value, String> {
    let client = &context.client;
    let claim = client
        .get(&PERSISTENT_VOLUME_CLAIMS, namespace, claim)
        .await;
    let claim = claim.map_err(|error| format!("failed to fetch PVC from API server: {error}"))?;
    if text(&claim, "status.phase") != "Bound" {
        return Err("PVC is not bound".into());
    }
    let name = text(&claim, "spec.volumeName");
    let volume = client.get(&PERSISTENT_VOLUMES, "", name).await;
    volume.map_err(|error| format!("failed to fetch PV {name} from API server: {error}"))
}
