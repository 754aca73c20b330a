//! Which images run for real, which are simulated and which can't be pulled.

pub use kube_api::image::repository;
use kube_api::image::runs;

use ::image::catalog::exists;
pub use ::image::catalog::{etcd_line, kubernetes_version};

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

/// Classifies an image.
pub fn classify(image: &str) -> Image {
    match kube_api::image::problem(image) {
        Some(why) => Image::Malformed(why),
        None if !exists(image) => Image::Missing,
        None if runs(image) => Image::Real,
        None => Image::Simulated,
    }
}

/// containerd's error for an image that doesn't exist, as a CRI client reports it.
pub fn pull_error(image: &str) -> String {
    let error = ::image::catalog::missing(image);
    match error.kind {
        ::image::ErrorKind::NotFound => format!("rpc error: code = NotFound desc = {error}"),
        _ => error.to_string(),
    }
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
