//! A container's bind mounts: volumes, image volumes, and the Pod's files in `/etc`.

use std::fs;
use std::path::{Path, PathBuf};

use cri::v1::{Mount, MountPropagation};
use sandbox::container::{Bind, Propagation};

use crate::images;
use crate::records::Pod;
use crate::state::Runtime;

/// The binds, parents first. Also fills in the image ID of each image volume.
pub(crate) fn binds(
    runtime: &Runtime,
    pod: &Pod,
    mounts: &mut [Mount],
    read_only_root: bool,
) -> Result<Vec<Bind>, String> {
    let mut binds = Vec::from(["hostname", "hosts", "resolv.conf"].map(|name| Bind {
        host_path: runtime.pods.dir(&pod.id).join(name),
        mount_path: Path::new("/etc").join(name),
        read_only: read_only_root,
        ..Bind::default()
    }));
    for mount in mounts {
        let propagation = match mount.propagation() {
            MountPropagation::PropagationPrivate => Propagation::Private,
            MountPropagation::PropagationHostToContainer => Propagation::Slave,
            MountPropagation::PropagationBidirectional => Propagation::Shared,
        };
        if mount.recursive_read_only && !mount.readonly {
            return Err("recursive read-only mount conflicts with RW mount".to_owned());
        }
        if mount.recursive_read_only && propagation != Propagation::Private {
            return Err("recursive read-only mount needs private propagation".to_owned());
        }
        let mount_path = Path::new("/").join(&mount.container_path);
        binds.retain(|bind| bind.mount_path != mount_path);
        binds.push(Bind {
            host_path: source(runtime, mount)?,
            mount_path,
            read_only: mount.readonly,
            recursive_read_only: mount.recursive_read_only,
            propagation,
        });
    }
    binds.sort_by_key(|bind| bind.mount_path.components().count());
    Ok(binds)
}

fn source(runtime: &Runtime, mount: &mut Mount) -> Result<PathBuf, String> {
    let resolve = |path: &Path| {
        fs::canonicalize(path).map_err(|error| go::os::path_error("lstat", path, &error))
    };
    let Some(wanted) = mount.image.as_mut().filter(|spec| !spec.image.is_empty()) else {
        let path = Path::new(&mount.host_path);
        if !path.exists() {
            fs::create_dir_all(path).map_err(|error| go::os::path_error("mkdir", path, &error))?;
        }
        return resolve(path);
    };
    if !mount.readonly {
        return Err("readonly must be true while mount image".to_owned());
    }
    let image =
        images::resolve(runtime, Some(wanted)).map_err(|error| error.message().to_owned())?;
    let tree = resolve(
        &runtime
            .images
            .unpack(&image)
            .map_err(|error| error.to_string())?,
    )?;
    wanted.image_ref = image.id;
    let path = resolve(&tree.join(&mount.image_sub_path))?;
    if !path.starts_with(tree) {
        return Err(format!(
            "subpath {:?} escapes from the image",
            mount.image_sub_path
        ));
    }
    Ok(path)
}
