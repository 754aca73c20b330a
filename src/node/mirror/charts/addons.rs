//! Charts that are made from the manifests of add-ons, and so install working ones.

use super::{Chart, Repository};

pub(super) const DESCRIPTION: &str =
    "kubedrill's stand-in for this chart. It installs kubedrill's own add-on.";
const NAMESPACE: &str = "namespace: {{ .Release.Namespace }}";
const TAG: &str = ":{{ .Chart.AppVersion }}";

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

/// The metadata of a Pod template, with the values under `$values`. `$labels` is a YAML map.
macro_rules! pod_metadata {
    ($values:literal, $labels:literal) => {
        concat!(
            "    metadata:\n      labels: {{ merge (fromYaml \"",
            $labels,
            "\") ",
            $values,
            ".podLabels | toJson }}\n      annotations: {{ toJson ",
            $values,
            ".podAnnotations }}\n"
        )
    };
}

/// The fields of a Pod's spec that choose its node, with the values under `$values`.
macro_rules! placement {
    ($values:literal) => {
        concat!(
            "      {{- include \"chart.placement\" ",
            $values,
            " | trim | nindent 6 }}\n"
        )
    };
}

pub(super) const CERT_MANAGER: Repository = Repository {
    classic: Some("charts.jetstack.io"),
    oci: Some("quay.io/jetstack/charts"),
    charts: &[Chart {
        name: "cert-manager",
        description: DESCRIPTION,
        notes: "",
        versions: &[("v1.19.1", "v1.19.1"), ("v1.18.2", "v1.18.2")],
        files: &[
            ("values.yaml", include_str!("cert-manager/values.yaml")),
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
                concat!(
                    include_str!("../addons/cert-manager.yaml"),
                    "          resources: {{ toJson .Values.resources }}\n",
                    placement!(".Values")
                ),
            ),
        ],
        words: &[
            without_namespace!("cert-manager"),
            ("namespace: cert-manager", NAMESPACE),
            (
                "namespace=cert-manager",
                "namespace={{ .Values.clusterResourceNamespace | default .Release.Namespace }}",
            ),
            (":v1.19.1", TAG),
            (
                ".cert-manager.io\n  labels:",
                ".cert-manager.io\n  {{- if .Values.crds.keep }}\n  \
                 annotations: {helm.sh/resource-policy: keep}\n  {{- end }}\n  labels:",
            ),
            (
                "  template:\n",
                "  replicas: {{ .Values.replicaCount }}\n  template:\n",
            ),
            (
                "    metadata:\n      labels: {app: cert-manager, app.kubernetes.io/name: cert-manager, \
                 app.kubernetes.io/instance: cert-manager}\n",
                pod_metadata!(
                    ".Values",
                    "{app: cert-manager, app.kubernetes.io/name: cert-manager, \
                     app.kubernetes.io/instance: cert-manager}"
                ),
            ),
        ],
    }],
};

pub(super) const INGRESS_NGINX: Repository = Repository {
    classic: Some("kubernetes.github.io/ingress-nginx"),
    oci: None,
    charts: &[Chart {
        name: "ingress-nginx",
        description: DESCRIPTION,
        notes: "",
        versions: &[("4.14.0", "1.14.0"), ("4.13.0", "1.13.0")],
        files: &[
            ("values.yaml", include_str!("ingress-nginx/values.yaml")),
            (
                "templates/class.yaml",
                include_str!("ingress-nginx/templates/class.yaml"),
            ),
            (
                "templates/controller.yaml",
                include_str!("ingress-nginx/templates/controller.yaml"),
            ),
            (
                "templates/rbac.yaml",
                include_str!("../addons/ingress-nginx-rbac.yaml"),
            ),
            (
                "templates/service.yaml",
                include_str!("ingress-nginx/templates/service.yaml"),
            ),
        ],
        words: &[
            without_namespace!("ingress-nginx"),
            ("namespace: ingress-nginx", NAMESPACE),
            (
                "name: ingress-nginx",
                "name: {{ include \"chart.fullname\" . }}",
            ),
        ],
    }],
};

pub(super) const METRICS_SERVER: Repository = Repository {
    classic: Some("kubernetes-sigs.github.io/metrics-server"),
    oci: None,
    charts: &[Chart {
        name: "metrics-server",
        description: DESCRIPTION,
        notes: "",
        versions: &[("3.13.0", "0.8.0"), ("3.12.2", "0.7.2")],
        files: &[
            ("values.yaml", include_str!("metrics-server/values.yaml")),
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
            (
                "  template:\n",
                "  replicas: {{ .Values.replicas }}\n  template:\n",
            ),
            (
                "    metadata:\n      labels:\n        k8s-app: metrics-server\n",
                pod_metadata!(".Values", "{k8s-app: metrics-server}"),
            ),
            (
                "      nodeSelector:\n        kubernetes.io/os: linux\n",
                placement!(".Values"),
            ),
            (
                "resources:\n          requests: {cpu: 100m, memory: 200Mi}",
                "resources: {{ toJson .Values.resources }}",
            ),
        ],
    }],
};

pub(super) const NGINX_GATEWAY: Repository = Repository {
    classic: None,
    oci: Some("ghcr.io/nginx/charts"),
    charts: &[Chart {
        name: "nginx-gateway-fabric",
        description: DESCRIPTION,
        notes: "",
        versions: &[("2.2.0", "2.2.0"), ("2.1.0", "2.1.0")],
        files: &[
            ("values.yaml", include_str!("nginx-gateway/values.yaml")),
            (
                "crds/nginxproxies.yaml",
                include_str!("../addons/nginx-gateway-crds.yaml"),
            ),
            (
                "templates/controller.yaml",
                concat!(
                    include_str!("../addons/nginx-gateway.yaml"),
                    include_str!("../addons/nginx-gateway-node-port.yaml"),
                    "      nodePorts: {{ toJson (default list .Values.nginx.service.nodePorts) }}\n"
                ),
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
            ("type: NodePort", "type: {{ .Values.nginx.service.type }}"),
            (
                "  template:\n",
                "  replicas: {{ .Values.nginxGateway.replicas }}\n  template:\n",
            ),
            (
                "    metadata: {labels: *labels}\n",
                pod_metadata!(
                    ".Values.nginxGateway",
                    "{app.kubernetes.io/name: nginx-gateway, app.kubernetes.io/instance: nginx-gateway}"
                ),
            ),
            (
                "      # For labs without a worker.\n      \
                 tolerations: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}]\n",
                placement!(".Values.nginxGateway"),
            ),
            (
                "        readinessProbe:\n",
                "        resources: {{ toJson .Values.nginxGateway.resources }}\n        readinessProbe:\n",
            ),
        ],
    }],
};
