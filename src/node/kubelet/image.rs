//! Which images run for real, which are simulated and which can't be pulled.

pub use kube_api::image::repository;
use kube_api::image::runs;
use kube_api::version::{REGISTRY, Version};

use crate::state::full_image;

/// What the kubelet does with an image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Image {
    /// The image's program is an applet of this name; the command runs for real.
    Real,
    /// The container is reported as running, but has no process.
    Simulated,
    /// The name is invalid (InvalidImageName), for this reason.
    Malformed(String),
    /// The pull fails (ErrImagePull) with the message from [`pull_error`].
    Missing,
}

/// The applets in the PATH of a container with this image.
pub fn applets(image: &str) -> Vec<String> {
    let own = repository(image);
    let mut applets = vec![own.to_owned()];
    if own == "etcd" {
        applets.extend(["etcdctl".to_owned(), "etcdutl".to_owned()]);
    }
    applets
}

fn tag(image: &str) -> &str {
    let last = image.rsplit('/').next().unwrap_or(image);
    last.split_once(':').map_or("latest", |(_, tag)| tag)
}

/// The version of a Kubernetes component's image; `None` if its tag is not a known version.
pub fn kubernetes_version(image: &str) -> Option<Version> {
    Version::from_tag(tag(image))
}

/// The release line of an etcd image; `None` for other images, and for tags before 3.5.
pub fn etcd_line(image: &str) -> Option<etcd_line::Line> {
    etcd_line::Line::of(tag(image)).filter(|_| repository(image) == "etcd")
}

/// The words that tags consist of, each with or without a version after it.
const VARIANTS: &str = "v alpha alpine amd apache arm beta bionic bookworm bullseye buster centos cli \
    community current debian debug dind edge eol focal fpm glibc jammy jdk jessie jre latest linux lts \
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
    full_image(image).starts_with("docker.io/library/")
}

/// The newest version of an official image, empty if any is accepted; `None` if it doesn't exist.
fn newest(image: &str) -> Option<&'static str> {
    include_str!("images.txt").lines().find_map(|line| {
        let (name, version) = line.split_once(' ').unwrap_or((line, ""));
        (name == repository(image)).then_some(version)
    })
}

/// Whether a pull would succeed. There is no registry to ask, so this goes by the table of versions,
/// the list of official images, and the form of the tag.
fn exists(image: &str) -> bool {
    let (name, tag) = (repository(image), tag(image));
    let is_upstream = image.starts_with(&format!("{REGISTRY}/{name}"));
    if is_official(image) && newest(image).is_none() {
        return false;
    }
    if image.contains('@') {
        return true;
    }
    if name.starts_with("kube-") && (is_upstream || runs(image)) {
        let is_component = runs(image) || name == "kube-proxy";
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

/// Classifies an image.
pub fn classify(image: &str) -> Image {
    match kube_api::image::problem(image) {
        Some(why) => Image::Malformed(why),
        None if !exists(image) => Image::Missing,
        None if runs(image) => Image::Real,
        None => Image::Simulated,
    }
}

/// containerd's error for an image that doesn't exist.
pub fn pull_error(image: &str) -> String {
    let full = full_image(image);
    let failed =
        format!("failed to pull and unpack image {full:?}: failed to resolve reference {full:?}");
    if is_official(image) && newest(image).is_none() {
        return format!(
            "{failed}: pull access denied, repository does not exist or may require authorization: \
             server message: insufficient_scope: authorization failed"
        );
    }
    format!("rpc error: code = NotFound desc = {failed}: {full}: not found")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn images_are_told_apart() {
        for (image, expected) in [
            ("registry.k8s.io/etcd:3.5.16-0", Image::Real),
            ("registry.k8s.io/kube-apiserver:v1.37.0", Image::Real),
            (
                "registry.k8s.io/kube-scheduler:v0.0.0-broken",
                Image::Missing,
            ),
            ("registry.k8s.io/kube-scheduler:v1.37.99", Image::Missing),
            ("registry.k8s.io/kube-schedulerr:v1.37.0", Image::Missing),
            ("registry.k8s.io/etcd:latest", Image::Missing),
            ("ngnix", Image::Missing),
            ("nginx:1.999", Image::Missing),
            ("nginx:alpinee", Image::Missing),
            ("debian:bookworm", Image::Simulated),
            ("wordpress:php8.2-apache", Image::Simulated),
            ("nginx:1.7.9", Image::Simulated),
            ("curlimages/curl:8.5.0", Image::Simulated),
            ("nginx", Image::Simulated),
            ("nginx:1.27-alpine", Image::Simulated),
            ("busybox:stable", Image::Simulated),
            ("nginx:doesnotexist", Image::Missing),
            ("nginx:latset", Image::Missing),
            (
                "Nginx",
                Image::Malformed(
                    "invalid reference format: repository name (library/Nginx) must be lowercase"
                        .into(),
                ),
            ),
        ] {
            assert_eq!(classify(image), expected, "{image}");
        }
    }
}
