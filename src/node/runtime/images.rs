//! The image service, on top of the node's image store.

use std::collections::BTreeMap;
use std::path::Path;

use cri::v1::*;
use cri::{Code, Result, Status};
use image::{ErrorKind, Image, Sources, Store};
use sandbox::{Sites, container::ImageRoot};
use serde_json::json;

use crate::log::Context as _;
use crate::records::now_nanos;
use crate::state::Runtime;

/// Where a node may have other image stores mounted: the lab's, and the user's.
const SHARED_STORES: [&str; 2] = ["/run/kubedrill/lab-images", "/run/kubedrill/images"];

fn to_status(error: image::Error) -> Status {
    let code = if matches!(error.kind, ErrorKind::NotFound) {
        Code::NotFound
    } else {
        Code::Unknown
    };
    Status::new(code, error.to_string())
}

fn name(spec: Option<&ImageSpec>) -> &str {
    spec.map_or("", |spec| &spec.image)
}

fn sources(runtime: &Runtime, credentials: Option<(String, String)>) -> Sources {
    Sources {
        shared: (SHARED_STORES.into_iter())
            .filter(|path| Path::new(path).exists())
            .map(Store::new)
            .collect(),
        // A mirror has the real images.
        recipes: runtime.config.mirror.is_none(),
        // Nodes have no other way out than the lab's mirror.
        registries: Path::new(Sites::DIR).join(Sites::SOCKET).exists(),
        prefers_registries: Path::new(Sites::DIR).join(Sites::PREFER_REAL).exists(),
        mirror: runtime.config.mirror.clone(),
        credentials,
    }
}

/// An image that must have been pulled.
pub(crate) fn resolve(runtime: &Runtime, spec: Option<&ImageSpec>) -> Result<Image> {
    let found = runtime.images.find(name(spec)).map_err(to_status)?;
    found.ok_or_else(|| {
        Status::not_found(format!(
            "failed to resolve image {:?}: not found",
            name(spec)
        ))
    })
}

/// The pause image, pulled if necessary.
pub(crate) fn sandbox_image(runtime: &Runtime) -> Result<Image> {
    let name = &runtime.config.sandbox_image;
    let sources = Sources {
        recipes: true,
        ..sources(runtime, None)
    };
    let found = runtime.images.find(name).transpose();
    found
        .unwrap_or_else(|| runtime.images.pull(name, &sources))
        .failed_to(&format!("get sandbox image {name:?}"))
}

/// A root file system that keeps its changes in the directory of a record.
pub(crate) fn root(runtime: &Runtime, image: &Image, dir: &Path) -> Result<ImageRoot> {
    Ok(ImageRoot {
        tree: runtime.images.unpack(image).map_err(to_status)?,
        changes: dir.join("snapshot"),
        with_node_programs: image.is_recipe,
    })
}

/// Deletes the files of removed images that no container uses any more. A pause process doesn't
/// count, since it opens no files once it runs.
pub(crate) fn prune(runtime: &Runtime) -> Result<()> {
    let _trees = runtime.trees.write();
    let mut in_use = Vec::new();
    for container in runtime.containers.list() {
        in_use.push(container.status.image_id.clone());
        in_use.extend(
            container
                .status
                .mounts
                .iter()
                .filter_map(|mount| Some(mount.image.as_ref()?.image_ref.clone())),
        );
    }
    runtime.images.prune_trees(&in_use).map_err(to_status)
}

fn describe(runtime: &Runtime, image: Image) -> cri::v1::Image {
    let user = image.config.user.split(':').next().unwrap_or_default();
    let uid = user.parse().ok().map(|value| Int64Value { value });
    cri::v1::Image {
        pinned: image
            .repo_tags
            .contains(&image::full_name(&runtime.config.sandbox_image)),
        id: image.id,
        repo_tags: image.repo_tags,
        repo_digests: image.repo_digests,
        size: image.size_bytes,
        username: if uid.is_some() { "" } else { user }.to_owned(),
        uid,
        spec: None,
    }
}

/// Like containerd, ignores the request's filter.
pub(crate) fn list(runtime: &Runtime, _: Empty) -> Result<ListImagesResponse> {
    let images = runtime.images.list().map_err(to_status)?;
    Ok(ListImagesResponse {
        images: images
            .into_iter()
            .map(|image| describe(runtime, image))
            .collect(),
    })
}

pub(crate) fn status(
    runtime: &Runtime,
    request: ImageStatusRequest,
) -> Result<ImageStatusResponse> {
    let image = runtime
        .images
        .find(name(request.image.as_ref()))
        .map_err(to_status)?;
    let mut info = BTreeMap::new();
    if let Some(image) = image.as_ref().filter(|_| request.verbose) {
        let mut details = json!({ "imageSpec": image.spec });
        if let Some(limitation) = &image.limitation {
            details["limitation"] = json!(limitation);
        }
        info.insert("info".to_owned(), details.to_string());
    }
    Ok(ImageStatusResponse {
        image: image.map(|image| describe(runtime, image)),
        info,
    })
}

fn credentials(auth: AuthConfig) -> Option<(String, String)> {
    if !auth.username.is_empty() {
        return Some((auth.username, auth.password));
    }
    let pair = String::from_utf8(go::base64::decode(auth.auth).ok()?).ok()?;
    let (user, password) = pair.split_once(':')?;
    Some((user.to_owned(), password.to_owned()))
}

pub(crate) fn pull(runtime: &Runtime, request: PullImageRequest) -> Result<Id> {
    let sources = sources(runtime, request.auth.and_then(credentials));
    let image = runtime
        .images
        .pull(name(request.image.as_ref()), &sources)
        .map_err(to_status)?;
    runtime.images.unpack(&image).map_err(to_status)?;
    Ok(Id { id: image.id })
}

pub(crate) fn remove(runtime: &Runtime, request: RemoveImageRequest) -> Result<()> {
    runtime
        .images
        .remove(name(request.image.as_ref()))
        .map_err(to_status)?;
    prune(runtime)
}

pub(crate) fn fs_info(runtime: &Runtime, _: Empty) -> Result<ImageFsInfoResponse> {
    Ok(ImageFsInfoResponse {
        image_filesystems: vec![fs_usage(runtime, runtime.images.usage())],
        container_filesystems: Vec::new(),
    })
}

pub(crate) fn fs_usage(runtime: &Runtime, (bytes, inodes): (u64, u64)) -> FilesystemUsage {
    FilesystemUsage {
        timestamp: now_nanos(),
        fs_id: Some(FilesystemIdentifier {
            mountpoint: runtime.config.root.display().to_string(),
        }),
        used_bytes: Some(UInt64Value { value: bytes }),
        inodes_used: Some(UInt64Value { value: inodes }),
    }
}
