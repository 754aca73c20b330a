//! Three versions of upstream kubectl, and Helm 3 and 4, work with our API server.

use std::process::Command;

use testkit::reference;

use super::{DATA, Session, server_with_files};
use crate::support::side::Side;

/// A command line, its exit status, and a part of its output. Our kubectl runs those with `get`.
type Step = (&'static str, i32, &'static str);

#[rustfmt::skip]
const KUBECTL: &[Step] = &[
    ("apply --server-side -f web.yaml", 0, "deployment.apps/app serverside-applied"),
    ("diff --server-side -f web.yaml", 0, ""),
    ("diff -f web2.yaml", 1, "+  replicas: 2"),
    ("apply --server-side --field-manager=b -f web2.yaml", 1, "Apply failed with 2 conflicts"),
    ("apply --server-side --field-manager=b -f web2.yaml --force-conflicts", 0, "serverside-applied"),
    ("autoscale deployment app --max=4 --cpu-percent=60", 0, "autoscaled"),
    ("get deploy,hpa -o jsonpath={..image},{..averageUtilization}", 0, "nginx:2,60"),
];

const STATE: &str = "get sts db -o jsonpath={.spec.replicas},{..image},{..storage}";

#[rustfmt::skip]
const HELM: &[Step] = &[
    ("install db chart", 0, "STATUS: deployed"),
    (STATE, 0, "1,redis:7,1Gi"),
    ("upgrade db chart --set replicas=3,tag=8", 0, "REVISION: 2"),
    (STATE, 0, "3,redis:8,1Gi"),
    ("upgrade db chart --set size=2Gi", 1, "StatefulSet.apps \"db\" is invalid"),
    ("rollback db 1", 0, "Rollback was a success"),
    (STATE, 0, "1,redis:7,1Gi"),
    ("uninstall db", 0, "uninstalled"),
    ("get sts,svc,secret", 0, "No resources found"),
];

/// Runs the steps in a namespace of their own.
fn follow(server: &Session, program: &str, steps: &[Step]) {
    let namespace = program.replace(['.', '/'], "-");
    server.raw(Side::Ours, &format!("create ns {namespace}"), None);
    for (step, status, expected) in steps {
        let line = format!("{step} -n {namespace}");
        let (out, err, code) = if step.starts_with("get ") {
            server.raw(Side::Ours, &line, None)
        } else {
            server.output(Command::new(reference(program)), &line, None)
        };
        let text = out + &err;
        assert!(
            code == Some(*status) && text.contains(expected),
            "{program} {step}: {code:?}\n{text}"
        );
    }
}

#[test]
#[ignore = "needs upstream kubectl"]
fn kubectl_applies_diffs_and_autoscales() {
    let server = server_with_files();
    for program in ["k1.20/kubectl", "k1.32/kubectl", "k1.37/kubectl"] {
        follow(&server, program, KUBECTL);
    }
}

#[test]
#[ignore = "needs Helm"]
fn helm_installs_upgrades_rolls_back_and_uninstalls() {
    let server = Session::start();
    let chart = std::path::absolute(DATA).expect("a path").join("chart");
    std::os::unix::fs::symlink(chart, server.dir().join("chart")).expect("a link");
    for program in ["helm3/helm", "helm4/helm"] {
        follow(&server, program, HELM);
    }
}
