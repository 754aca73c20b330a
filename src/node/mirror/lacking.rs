//! Other downloads of projects whose programs must be kubedrill's own to run on a node.

/// What to tell the user, and the prefixes of URLs without their scheme.
const LACKING: &[(&str, &[&str])] = &[
    (
        "kubedrill has only Calico's calico.yaml, operator-crds.yaml, tigera-operator.yaml and \
         custom-resources.yaml",
        &["raw.githubusercontent.com/projectcalico/calico/"],
    ),
    (
        "kubedrill has only MetalLB's config/manifests/metallb-native.yaml",
        &[
            "raw.githubusercontent.com/metallb/metallb/",
            "metallb.github.io/",
        ],
    ),
    (
        "kubedrill has only NGINX Gateway Fabric's crds.yaml, default/deploy.yaml and \
         nodeport/deploy.yaml",
        &[
            "raw.githubusercontent.com/nginx/nginx-gateway-fabric/",
            "raw.githubusercontent.com/nginxinc/nginx-gateway-fabric/",
        ],
    ),
    (
        "kubedrill has only the .deb files of cri-dockerd's releases",
        &["github.com/Mirantis/cri-dockerd/"],
    ),
];

/// The prefixes of all such URLs.
pub(crate) fn addresses() -> impl Iterator<Item = &'static str> {
    LACKING
        .iter()
        .flat_map(|(_, prefixes)| prefixes.iter().copied())
}

/// Why a URL without its scheme isn't served.
pub(crate) fn reason(url: &str) -> Option<&'static str> {
    let mut rows = LACKING.iter();
    let row = rows.find(|(_, prefixes)| prefixes.iter().any(|prefix| url.starts_with(prefix)));
    Some(row?.0)
}

#[cfg(test)]
mod tests {
    use crate::{Lookup, download, hosts};

    #[test]
    fn well_known_sources_are_served_or_refused_by_name() {
        let raw = |path: &str| format!("raw.githubusercontent.com/{path}");
        #[rustfmt::skip]
        let cases = [
            (raw("nginx/nginx-gateway-fabric/v2.2.0/deploy/crds.yaml"), "kind: NginxProxy"),
            (raw("nginx/nginx-gateway-fabric/v2.2.0/deploy/nodeport/deploy.yaml"), "type: NodePort"),
            (raw("nginx/nginx-gateway-fabric/v2.2.0/deploy/azure/deploy.yaml"), "kubedrill has only"),
            (raw("metallb/metallb/v0.14.9/config/manifests/metallb-native.yaml"), "kind: IPAddressPool"),
            (raw("metallb/metallb/v0.14.9/config/manifests/metallb-frr.yaml"), "kubedrill has only"),
            (raw("helm/helm/main/scripts/get-helm-3"), "#!/bin/sh"),
            ("helm.nginx.com/stable/index.yaml".into(), "kubedrill lacks this chart"),
            ("pkgs.k8s.io/core:/stable:/v1.37/rpm/repodata/repomd.xml".into(), "the lab has only"),
        ];
        for (url, expected) in cases {
            let text = match download(&url) {
                Lookup::Found(asset) => String::from_utf8(asset.bytes).unwrap(),
                Lookup::Refused(reason) => reason,
                other => panic!("{url}: {other:?}"),
            };
            assert!(text.contains(expected), "{url}: {text}");
            assert!(hosts().contains(url.split('/').next().unwrap()), "{url}");
        }
    }
}
