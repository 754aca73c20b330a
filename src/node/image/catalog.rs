//! Which images and tags exist, as far as that can be known without a registry.

use kube_api::image::{is_control_plane, repository};
use kube_api::version::{REGISTRY, Version};

use crate::error::Error;
use crate::reference::full_name;

fn tag(image: &str) -> &str {
    let last = image.rsplit('/').next().unwrap_or(image);
    last.split_once(':').map_or("latest", |(_, tag)| tag)
}

/// The version of a Kubernetes component's image; `None` if its tag is not a known version.
pub fn kubernetes_version(image: &str) -> Option<Version> {
    Version::from_tag(tag(image))
}

/// The minor release of an etcd image; `None` for other images, and for tags before 3.5.
pub fn etcd_version(image: &str) -> Option<etcd_version::Minor> {
    etcd_version::Minor::from_version(tag(image)).filter(|_| repository(image) == "etcd")
}

/// The words that tags consist of, each with or without a version after it.
const VARIANTS: &str = "v alpha alpine amd apache arm beta bionic bookworm bullseye buster centos cli \
    community current debian debug dind edge eol flannel focal fpm glibc jammy jdk jessie jre latest linux lts \
    main mainline management master minimal musl noble nonroot openjdk oracle otel perl php r rc \
    resolute rolling sid slim stable stretch temurin testing trixie ubi ubuntu uclibc unstable xenial";

/// The major and minor number that `text` starts with, as far as it has them.
fn numbers(text: &str) -> Vec<u64> {
    let version = text.split('-').next().unwrap_or_default();
    version
        .split('.')
        .take(2)
        .map_while(|number| number.parse().ok())
        .collect()
}

/// Whether an image would be one of Docker Hub's official ones, such as `nginx`.
fn is_official(image: &str) -> bool {
    full_name(image).starts_with("docker.io/library/")
}

/// The newest version of an official image, empty if any is accepted; `None` if it doesn't exist.
fn newest(image: &str) -> Option<&'static str> {
    include_str!("official.txt").lines().find_map(|line| {
        let (name, version) = line.split_once(' ').unwrap_or((line, ""));
        (name == repository(image)).then_some(version)
    })
}

/// Whether the tags of an image follow the rules that [`exists`] knows. Others may have any tag.
pub fn covers(image: &str) -> bool {
    is_official(image) || image.starts_with(REGISTRY) || is_control_plane(image)
}

/// Whether a pull would succeed. There is no registry to ask, so this goes by the table of versions,
/// the list of official images, and the form of the tag.
pub fn exists(image: &str) -> bool {
    let (name, tag) = (repository(image), tag(image));
    let is_upstream = image.starts_with(&format!("{REGISTRY}/{name}"));
    if is_official(image) && newest(image).is_none() {
        return false;
    }
    if image.contains('@') {
        return true;
    }
    if name.starts_with("kube-") && (is_upstream || is_control_plane(image)) {
        let is_component = is_control_plane(image) || name == "kube-proxy";
        return is_upstream && is_component && kubernetes_version(image).is_some();
    }
    let is_plausible = tag.split('-').all(|part| {
        let word = part
            .split(|c: char| c.is_ascii_digit())
            .next()
            .unwrap_or_default();
        word.is_empty() || VARIANTS.split(' ').any(|variant| variant == word)
    });
    let version = numbers(tag.trim_start_matches('v'));
    if is_upstream && name == "etcd" {
        return is_plausible && matches!(version[..], [3, ..=7]);
    }
    let limit = newest(image).filter(|limit| is_official(image) && !limit.is_empty());
    is_plausible && limit.is_none_or(|limit| version <= numbers(limit))
}

/// containerd's error for pulling an image that doesn't exist.
pub fn not_found_error(image: &str) -> Error {
    let name = full_name(image);
    let cause = if is_official(image) && newest(image).is_none() {
        Error::denied("server message: insufficient_scope")
    } else {
        Error::not_found(&name)
    };
    cause.resolving(&name).pulling(&name)
}
