//! Helm 3 and 4 render the charts that labs serve.

use std::{fs, process::Command};

use testkit::reference;

use crate::support::run;

const BITNAMI: &str = "charts.bitnami.com/bitnami/nginx-22.3.0.tgz";
const INGRESS: &str = "kubernetes.github.io/ingress-nginx/ingress-nginx-4.14.0.tgz";
const GATEWAY: &str = "ghcr.io/v2/nginx/charts/nginx-gateway-fabric";

/// A chart, values that it knows, and parts of its manifests.
#[rustfmt::skip]
const CASES: &[(&str, &str, &[&str])] = &[
    (BITNAMI, "ingress.enabled=true,ingress.tls=true,ingress.annotations.a=b",
        &["kind: Ingress", "secretName: \"nginx.local-tls\"", " a: b"]),
    (BITNAMI, "autoscaling.enabled=true,autoscaling.targetCPU=60,pdb.create=true,nodeSelector.a=b",
        &["averageUtilization: 60", "cpu: 100m", "maxUnavailable: 1", " a: b"]),
    (INGRESS, "controller.replicaCount=2,controller.ingressClassResource.default=true",
        &["replicas: 2", "is-default-class", "name: it-ingress-nginx-controller"]),
    (INGRESS, "controller.kind=DaemonSet,controller.hostPort.enabled=true,controller.service.nodePorts.http=30001",
        &["kind: DaemonSet", "hostPort: 443", "nodePort: 30001"]),
    (GATEWAY, "nginx.service.type=NodePort,nginx.service.nodePorts[0].port=30001,nginxGateway.replicas=2",
        &["type: NodePort", "{\"port\":30001}", "replicas: 2"]),
    ("charts.jetstack.io/cert-manager-v1.19.1.tgz", "crds.enabled=true,replicaCount=2,podLabels.a=b,nodeSelector.c=d",
        &["kind: CustomResourceDefinition", "replicas: 2", "\"a\":\"b\"", " c: d"]),
    ("kubernetes-sigs.github.io/metrics-server/metrics-server-3.13.0.tgz", "args={--v=2},replicas=2,resources.limits.cpu=1",
        &["- \"--v=2\"", "replicas: 2", "\"limits\":{\"cpu\":1}"]),
    ("argoproj.github.io/argo-helm/argo-cd-9.1.0.tgz", "server.service.type=NodePort,server.service.nodePortHttp=30001",
        &["nodePort: 30001"]),
];

/// Downloads a chart's archive, or version 2.2.0 from a registry.
fn download(url: &str) -> Vec<u8> {
    let get = |url: &str| match mirror::download(url) {
        mirror::Lookup::Found(asset) => asset.bytes,
        other => panic!("{url}: {other:?}"),
    };
    if url.ends_with(".tgz") {
        return get(url);
    }
    let manifest = get(&format!("{url}/manifests/2.2.0"));
    let manifest: serde_json::Value = serde_json::from_slice(&manifest).unwrap();
    let digest = manifest["layers"][0]["digest"].as_str().unwrap();
    get(&format!("{url}/blobs/{digest}"))
}

#[test]
#[ignore = "needs Helm"]
fn values_have_an_effect_or_give_a_warning() {
    let dir = tempfile::tempdir().unwrap();
    let archive = dir.path().join("chart.tgz");
    for program in ["helm3/helm", "helm4/helm"] {
        let template = |url: &str, values: &str| {
            fs::write(&archive, download(url)).unwrap();
            let mut helm = Command::new(reference(program));
            helm.args(["template", "it", "--set", values]).arg(&archive);
            run(&mut helm, "")
        };
        for (url, values, parts) in CASES {
            let values = format!("{values},server.typo=1,unknown.deep.key=2");
            let text = template(url, &values).expect(0).stdout;
            let warnings = Vec::from_iter(text.lines().filter(|line| line.contains("WARNING")));
            let expected = ["server.typo", "unknown.deep.key"]
                .map(|path| format!("# WARNING: The value {path} has no effect in kubedrill."));
            assert_eq!(warnings, expected, "{program} {url}");
            for part in *parts {
                assert!(text.contains(part), "{program} {url}: {part}\n{text}");
            }
        }
        let refused = template("helm.nginx.com/stable/nginx-ingress-2.3.0.tgz", "a=b").expect(1);
        assert!(refused.stderr.contains("kubedrill lacks"), "{refused:?}");
    }
}
