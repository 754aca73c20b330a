//! Charts that are made from the manifests of add-ons, and so install working ones.

use super::{Chart, Repository};

const INSTALLS: &str = "kubedrill's own add-on";
const NAMESPACE: &str = "namespace: {{ .Release.Namespace }}";
const TAG: &str = ":{{ .Chart.AppVersion }}";

macro_rules! values {
    ($text:literal) => {
        concat!(
            "# This is kubedrill's stand-in for the chart. It has only the values below, and the\n",
            "# names of its objects don't depend on the release.\n\n",
            $text
        )
    };
}

/// The replacement that removes a manifest's Namespace, which is Helm's business.
macro_rules! without_namespace {
    ($name:literal) => {
        (
            concat!(
                "apiVersion: v1\nkind: Namespace\nmetadata: {name: ",
                $name,
                "}\n"
            ),
            "",
        )
    };
}

pub(super) const CERT_MANAGER: Repository = Repository {
    classic: Some("charts.jetstack.io"),
    oci: Some("quay.io/jetstack/charts"),
    charts: &[Chart {
        name: "cert-manager",
        installs: INSTALLS,
        versions: &[("v1.19.1", "v1.19.1"), ("v1.18.2", "v1.18.2")],
        files: &[
            (
                "values.yaml",
                values!(
                    "crds:\n  # Whether to install the CustomResourceDefinitions.\n  enabled: false\n  \
                     # Whether they stay when the release is uninstalled.\n  keep: true\n\n\
                     # The old name of crds.enabled.\ninstallCRDs: false\n"
                ),
            ),
            (
                "templates/crds.yaml",
                concat!(
                    "{{- if or .Values.crds.enabled .Values.installCRDs }}\n",
                    include_str!("../addons/cert-manager-crds.yaml"),
                    "{{- end }}\n"
                ),
            ),
            (
                "templates/controller.yaml",
                include_str!("../addons/cert-manager.yaml"),
            ),
        ],
        words: &[
            without_namespace!("cert-manager"),
            ("namespace: cert-manager", NAMESPACE),
            (
                "namespace=cert-manager",
                "namespace={{ .Release.Namespace }}",
            ),
            (":v1.19.1", TAG),
            (
                ".cert-manager.io\n  labels:",
                ".cert-manager.io\n  {{- if .Values.crds.keep }}\n  \
                 annotations: {helm.sh/resource-policy: keep}\n  {{- end }}\n  labels:",
            ),
        ],
    }],
};

pub(super) const INGRESS_NGINX: Repository = Repository {
    classic: Some("kubernetes.github.io/ingress-nginx"),
    oci: None,
    charts: &[Chart {
        name: "ingress-nginx",
        installs: INSTALLS,
        versions: &[("4.14.0", "1.14.0"), ("4.13.0", "1.13.0")],
        files: &[
            (
                "values.yaml",
                values!(
                    "controller:\n  service:\n    type: LoadBalancer\n    \
                     # By default, the cluster picks them.\n    nodePorts:\n      \
                     http: \"\"\n      https: \"\"\n"
                ),
            ),
            (
                "templates/controller.yaml",
                include_str!("../addons/ingress-nginx.yaml"),
            ),
        ],
        words: &[
            without_namespace!("ingress-nginx"),
            ("namespace: ingress-nginx", NAMESPACE),
            (
                "service=ingress-nginx/",
                "service={{ .Release.Namespace }}/",
            ),
            (":v1.14.0", ":v{{ .Chart.AppVersion }}"),
            (
                "type: LoadBalancer\n  ports",
                "type: {{ .Values.controller.service.type }}\n  ports",
            ),
            (
                ", nodePort: 30080",
                "{{ with .Values.controller.service.nodePorts.http }}, nodePort: {{ . }}{{ end }}",
            ),
            (
                ", nodePort: 30443",
                "{{ with .Values.controller.service.nodePorts.https }}, nodePort: {{ . }}{{ end }}",
            ),
        ],
    }],
};

pub(super) const METRICS_SERVER: Repository = Repository {
    classic: Some("kubernetes-sigs.github.io/metrics-server"),
    oci: None,
    charts: &[Chart {
        name: "metrics-server",
        installs: INSTALLS,
        versions: &[("3.13.0", "0.8.0"), ("3.12.2", "0.7.2")],
        files: &[
            (
                "values.yaml",
                values!("# More arguments, such as --kubelet-insecure-tls.\nargs: []\n"),
            ),
            (
                "templates/server.yaml",
                concat!(
                    include_str!("../addons/metrics-server.yaml"),
                    "        {{- range .Values.args }}\n        - {{ quote . }}\n        {{- end }}\n",
                    include_str!("../addons/metrics-api.yaml")
                ),
            ),
        ],
        words: &[
            // The quotes keep this one from being replaced.
            (
                "auth-reader\n  namespace: kube-system",
                "auth-reader\n  namespace: \"kube-system\"",
            ),
            ("namespace: kube-system", NAMESPACE),
            (":v0.8.0", ":v{{ .Chart.AppVersion }}"),
        ],
    }],
};

pub(super) const NGINX_GATEWAY: Repository = Repository {
    classic: None,
    oci: Some("ghcr.io/nginx/charts"),
    charts: &[Chart {
        name: "nginx-gateway-fabric",
        installs: INSTALLS,
        versions: &[("2.2.0", "2.2.0"), ("2.1.0", "2.1.0")],
        files: &[
            (
                "values.yaml",
                values!("nginxGateway:\n  gatewayClassName: nginx\n"),
            ),
            (
                "templates/controller.yaml",
                include_str!("../addons/nginx-gateway.yaml"),
            ),
        ],
        words: &[
            without_namespace!("nginx-gateway"),
            ("namespace: nginx-gateway", NAMESPACE),
            (
                "service=nginx-gateway/",
                "service={{ .Release.Namespace }}/",
            ),
            (":2.2.0", TAG),
            (
                "{name: nginx}",
                "{name: {{ .Values.nginxGateway.gatewayClassName }} }",
            ),
        ],
    }],
};
