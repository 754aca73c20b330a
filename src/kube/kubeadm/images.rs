//! `kubeadm config images list`: the images of a control plane (kubeadm 1.37
//! `app/images/images.go`, `app/constants/constants.go`).

use kube_api::version::{REGISTRY, Version};
use serde_json::json;

use super::format_structured;

/// Parses the value of `--kubernetes-version`.
pub fn parse_version(text: &str) -> Result<Version, String> {
    Version::from_tag(&format!("v{}", text.trim_start_matches('v')))
        .ok_or_else(|| format!("kubedrill has no images for Kubernetes {text}"))
}

/// Lists the images for `--kubernetes-version` in the format `output`; empty means text.
///
/// # Errors
/// The format or the version is unknown.
pub fn list(version: Option<&str>, output: &str) -> Result<String, String> {
    let version = version.map_or(Ok(component::version()), parse_version)?;
    let own = ["apiserver", "controller-manager", "scheduler", "proxy"]
        .map(|part| version.image(&format!("kube-{part}")));
    let release = component::version().release;
    let others = [
        ("coredns/coredns", release.coredns),
        ("pause", release.pause),
        ("etcd", release.etcd),
    ]
    .map(|(name, tag)| format!("{REGISTRY}/{name}:{tag}"));
    let images: Vec<String> = own.into_iter().chain(others).collect();
    if output.is_empty() || output == "text" {
        return Ok(images.join("\n") + "\n");
    }
    let object = json!({
        "apiVersion": "output.kubeadm.k8s.io/v1alpha3",
        "images": images,
        "kind": "Images",
    });
    format_structured(output, &object)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_images_of_the_labs_version_are_listed() {
        let text = list(None, "").unwrap();
        assert_eq!(text.lines().count(), 7);
        assert!(text.starts_with("registry.k8s.io/kube-apiserver:v1.37.2\n"));
        assert!(text.ends_with("\nregistry.k8s.io/etcd:3.7.0-0\n"), "{text}");
        let text = list(Some("v1.36.0"), "text").unwrap();
        assert!(text.contains("kube-proxy:v1.36.0\n"), "{text}");
        assert!(list(None, "json").unwrap().contains("\"kind\": \"Images\""));
        assert!(list(Some("v1.31.0"), "").unwrap_err().contains("v1.31.0"));
        assert!(
            list(None, "table")
                .unwrap_err()
                .contains("invalid output format")
        );
    }
}
