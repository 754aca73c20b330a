//! The manifests of cluster add-ons, which labs install and students download, and Helm's installer.

/// One file of an add-on.
pub struct Manifest {
    /// The add-on's name in `[cluster]`. Every cluster has `kube-proxy` and `coredns`, and only
    /// students install those with other names.
    pub addon: &'static str,
    /// Where its project publishes it, without `https://`. `*` stands for the rest of a path
    /// segment, such as a version. Empty if it can't be downloaded.
    pub urls: &'static [&'static str],
    /// YAML, or a script. kubeadm's two add-ons use the placeholders that [`Manifest::render`] fills in.
    pub text: &'static str,
    /// A shell condition that holds once the add-on works; empty if a finished rollout is enough.
    /// It runs on a control plane, with the nodes' addresses in `$NODE_IPS`.
    pub ready: &'static str,
}

/// What kubeadm's add-ons need to know about their cluster.
pub struct Settings<'a> {
    /// The version of Kubernetes, for kube-proxy's image.
    pub version: &'a str,
    /// The version for CoreDNS's image.
    pub coredns_version: &'a str,
    /// A URL.
    pub api_server: &'a str,
    /// The Pods' address range, as a CIDR; empty if none is configured.
    pub pod_subnet: &'a str,
}

impl Manifest {
    /// The text without placeholders.
    pub fn render(&self, settings: &Settings<'_>) -> String {
        self.text
            .replace("@VERSION@", settings.version)
            .replace("@COREDNS_VERSION@", settings.coredns_version)
            .replace("@API_SERVER@", settings.api_server)
            .replace("@POD_SUBNET@", settings.pod_subnet)
    }
}

/// Calico in `kube-system`. Its operator installs the same objects in another namespace.
pub const CALICO: &str = include_str!("addons/calico.yaml");
/// The operator's CustomResourceDefinitions, which it also applies itself.
pub const TIGERA_CRDS: &str = include_str!("addons/tigera-crds.yaml");

/// All manifests, in the order in which they are installed.
pub const MANIFESTS: &[Manifest] = &[
    // Services
    Manifest {
        addon: "kube-proxy",
        urls: &[],
        text: include_str!("addons/kube-proxy.yaml"),
        ready: r#"for ip in $NODE_IPS; do
            exec 3<>"/dev/tcp/$ip/10256" && printf 'GET /healthz HTTP/1.0\r\n\r\n' >&3 &&
                read -r _ status _ <&3 && [ "$status" = 200 ] || exit
        done"#,
    },
    // DNS
    Manifest {
        addon: "coredns",
        urls: &[],
        text: include_str!("addons/coredns.yaml"),
        ready: "dig +short +timeout=1 +tries=1 @10.96.0.10 kubernetes.default.svc.cluster.local |
            grep -qx 10.96.0.1",
    },
    // Pod networks
    Manifest {
        addon: "calico",
        urls: &[
            "raw.githubusercontent.com/projectcalico/calico/*/manifests/calico.yaml",
            "docs.projectcalico.org/manifests/calico.yaml",
        ],
        text: CALICO,
        ready: "",
    },
    Manifest {
        addon: "tigera-operator",
        urls: &["raw.githubusercontent.com/projectcalico/calico/*/manifests/operator-crds.yaml"],
        text: TIGERA_CRDS,
        ready: "",
    },
    // Before 3.30, the operator's manifest included the definitions.
    Manifest {
        addon: "tigera-operator",
        urls: &[
            "raw.githubusercontent.com/projectcalico/calico/v3.2*/manifests/tigera-operator.yaml",
        ],
        text: concat!(
            include_str!("addons/tigera-crds.yaml"),
            "---\n",
            include_str!("addons/tigera-operator.yaml")
        ),
        ready: "",
    },
    Manifest {
        addon: "tigera-operator",
        urls: &["raw.githubusercontent.com/projectcalico/calico/*/manifests/tigera-operator.yaml"],
        text: include_str!("addons/tigera-operator.yaml"),
        ready: "",
    },
    Manifest {
        addon: "tigera-operator",
        urls: &["raw.githubusercontent.com/projectcalico/calico/*/manifests/custom-resources.yaml"],
        text: include_str!("addons/tigera-installation.yaml"),
        ready: "",
    },
    Manifest {
        addon: "flannel",
        urls: &[
            "github.com/flannel-io/flannel/releases/latest/download/kube-flannel.yml",
            "github.com/flannel-io/flannel/releases/download/*/kube-flannel.yml",
            "raw.githubusercontent.com/flannel-io/flannel/*/Documentation/kube-flannel.yml",
            "raw.githubusercontent.com/coreos/flannel/*/Documentation/kube-flannel.yml",
        ],
        text: include_str!("addons/flannel.yaml"),
        ready: "for ip in $NODE_IPS; do ssh $ip test -f /run/flannel/subnet.env || exit; done",
    },
    // Metrics. As published, metrics-server rejects the kubelets' self-signed certificates.
    Manifest {
        addon: "metrics-server",
        urls: &[],
        text: concat!(
            include_str!("addons/metrics-server.yaml"),
            "        - --kubelet-insecure-tls\n",
            include_str!("addons/metrics-api.yaml")
        ),
        ready: "kubectl top node >/dev/null",
    },
    Manifest {
        addon: "metrics-server-release",
        urls: &[
            "github.com/kubernetes-sigs/metrics-server/releases/latest/download/components.yaml",
            "github.com/kubernetes-sigs/metrics-server/releases/download/*/components.yaml",
        ],
        text: concat!(
            include_str!("addons/metrics-server.yaml"),
            include_str!("addons/metrics-api.yaml")
        ),
        ready: "",
    },
    // Load balancers
    Manifest {
        addon: "load-balancer",
        urls: &[],
        text: include_str!("addons/load-balancer.yaml"),
        ready: "",
    },
    Manifest {
        addon: "metallb",
        urls: &["raw.githubusercontent.com/metallb/metallb/*/config/manifests/metallb-native.yaml"],
        text: include_str!("addons/metallb.yaml"),
        ready: "",
    },
    // Storage
    Manifest {
        addon: "local-path-provisioner",
        urls: &[
            "raw.githubusercontent.com/rancher/local-path-provisioner/*/deploy/local-path-storage.yaml",
        ],
        text: include_str!("addons/local-path.yaml"),
        ready: "",
    },
    // The file ends with the metadata of its StorageClass, which is the default one in a lab.
    Manifest {
        addon: "local-path",
        urls: &[],
        text: concat!(
            include_str!("addons/local-path.yaml"),
            "  annotations: {storageclass.kubernetes.io/is-default-class: 'true'}\n"
        ),
        ready: "",
    },
    // Ingress and Gateway API
    Manifest {
        addon: "ingress-nginx",
        urls: &[
            "raw.githubusercontent.com/kubernetes/ingress-nginx/*/deploy/static/provider/cloud/deploy.yaml",
            "raw.githubusercontent.com/kubernetes/ingress-nginx/*/deploy/static/provider/baremetal/deploy.yaml",
        ],
        text: concat!(
            include_str!("addons/ingress-nginx-rbac.yaml"),
            include_str!("addons/ingress-nginx.yaml")
        ),
        ready: "",
    },
    Manifest {
        addon: "gateway",
        urls: &[
            "github.com/kubernetes-sigs/gateway-api/releases/download/*/standard-install.yaml",
            "github.com/kubernetes-sigs/gateway-api/releases/latest/download/standard-install.yaml",
        ],
        text: include_str!("addons/gateway-api.yaml"),
        ready: "",
    },
    Manifest {
        addon: "gateway",
        urls: &[
            "raw.githubusercontent.com/nginx/nginx-gateway-fabric/*/deploy/default/deploy.yaml",
            "raw.githubusercontent.com/nginxinc/nginx-gateway-fabric/*/deploy/default/deploy.yaml",
        ],
        text: concat!(
            include_str!("addons/nginx-gateway-crds.yaml"),
            "---\n",
            include_str!("addons/nginx-gateway.yaml")
        ),
        ready: "",
    },
    Manifest {
        addon: "nginx-gateway-fabric",
        urls: &[
            "raw.githubusercontent.com/nginx/nginx-gateway-fabric/*/deploy/crds.yaml",
            "raw.githubusercontent.com/nginxinc/nginx-gateway-fabric/*/deploy/crds.yaml",
        ],
        text: include_str!("addons/nginx-gateway-crds.yaml"),
        ready: "",
    },
    // The second file continues the GatewayClass that ends the first.
    Manifest {
        addon: "nginx-gateway-fabric",
        urls: &[
            "raw.githubusercontent.com/nginx/nginx-gateway-fabric/*/deploy/nodeport/deploy.yaml",
            "raw.githubusercontent.com/nginxinc/nginx-gateway-fabric/*/deploy/nodeport/deploy.yaml",
        ],
        text: concat!(
            include_str!("addons/nginx-gateway.yaml"),
            include_str!("addons/nginx-gateway-node-port.yaml")
        ),
        ready: "",
    },
    // Certificates, which only students and setup steps install
    Manifest {
        addon: "cert-manager",
        urls: &[
            "github.com/cert-manager/cert-manager/releases/download/*/cert-manager.crds.yaml",
            "github.com/cert-manager/cert-manager/releases/latest/download/cert-manager.crds.yaml",
        ],
        text: include_str!("addons/cert-manager-crds.yaml"),
        ready: "",
    },
    Manifest {
        addon: "cert-manager",
        urls: &[
            "github.com/cert-manager/cert-manager/releases/download/*/cert-manager.yaml",
            "github.com/cert-manager/cert-manager/releases/latest/download/cert-manager.yaml",
            "github.com/jetstack/cert-manager/releases/download/*/cert-manager.yaml",
        ],
        text: concat!(
            include_str!("addons/cert-manager-crds.yaml"),
            "---\n",
            include_str!("addons/cert-manager.yaml")
        ),
        ready: "",
    },
    // Tools
    Manifest {
        addon: "helm",
        urls: &[
            "raw.githubusercontent.com/helm/helm/*/scripts/get-helm-3",
            "raw.githubusercontent.com/helm/helm/*/scripts/get-helm-4",
        ],
        text: include_str!("addons/get-helm.sh"),
        ready: "",
    },
    // Remote bases for Kustomize, each of which names one of the manifests above
    Manifest {
        addon: "kustomization",
        urls: &[
            "raw.githubusercontent.com/kubernetes-sigs/gateway-api/*/config/crd/kustomization.yaml",
            "raw.githubusercontent.com/nginx/nginx-gateway-fabric/*/config/crd/gateway-api/standard/kustomization.yaml",
            "raw.githubusercontent.com/nginxinc/nginx-gateway-fabric/*/config/crd/gateway-api/standard/kustomization.yaml",
        ],
        text: "resources:\n- https://github.com/kubernetes-sigs/gateway-api/releases/latest/download/standard-install.yaml\n",
        ready: "",
    },
    Manifest {
        addon: "kustomization",
        urls: &[
            "raw.githubusercontent.com/kubernetes-sigs/metrics-server/*/manifests/base/kustomization.yaml",
            "raw.githubusercontent.com/kubernetes-sigs/metrics-server/*/manifests/overlays/release/kustomization.yaml",
        ],
        text: "resources:\n- https://github.com/kubernetes-sigs/metrics-server/releases/latest/download/components.yaml\n",
        ready: "",
    },
    Manifest {
        addon: "kustomization",
        urls: &[
            "raw.githubusercontent.com/rancher/local-path-provisioner/*/deploy/kustomization.yaml",
        ],
        text: "resources:\n- local-path-storage.yaml\n",
        ready: "",
    },
];

/// The manifest at a URL without its scheme.
pub(crate) fn find(url: &str) -> Option<&'static Manifest> {
    let matches = |pattern: &&str| {
        let mut segments = pattern.split('/').zip(url.split('/'));
        pattern.split('/').count() == url.split('/').count()
            && segments.all(|(wanted, given)| match wanted.strip_suffix('*') {
                Some(prefix) => given.len() > prefix.len() && given.starts_with(prefix),
                None => wanted == given,
            })
    };
    MANIFESTS
        .iter()
        .find(|manifest| manifest.urls.iter().any(matches))
}
