//! The controllers behind quotas and token Secrets, with their own service accounts.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use testkit::wait_until;

use crate::support::control_plane::ControlPlane;

fn run(cluster: &ControlPlane, line: &str) -> String {
    cluster.ok("k1.37", &line.split(' ').collect::<Vec<_>>())
}

fn expect(cluster: &ControlPlane, line: &str, text: &str) {
    wait_until(&format!("{line}: {text}"), || {
        run(cluster, line).contains(text)
    });
}

#[test]
fn controllers_count_quotas_and_fill_token_secrets() {
    let cluster = &ControlPlane::start();
    let used = |text| expect(cluster, "get quota q -o jsonpath={.status.used}", text);
    run(cluster, "run first --image=nginx");
    run(
        cluster,
        "create quota q --hard=pods=2,count/deployments.apps=3",
    );
    used(r#"{"count/deployments.apps":"0","pods":"1"}"#);
    run(cluster, "create deploy web --image=nginx --replicas=2");
    expect(
        cluster,
        "get rs -o json",
        "exceeded quota: q, requested: pods=1, used: pods=2, limited: pods=2",
    );
    // Retries don't rewrite the status.
    let failure = || run(cluster, "get rs -o jsonpath={.items[0].status.conditions}");
    wait_until("a stable condition", || {
        let first = failure();
        first.contains("exceeded quota") && (0..20).all(|_| failure() == first)
    });
    run(cluster, "delete pod first");
    expect(cluster, "get deploy web", "2/2");
    run(cluster, "delete deploy web");
    used(r#"{"count/deployments.apps":"0","pods":"0"}"#);

    // A controller gets over the loss of its account.
    run(cluster, "delete sa -n kube-system resourcequota-controller");
    run(
        cluster,
        r#"patch quota q -p {"spec":{"hard":{"pods":null,"secrets":"5"}}}"#,
    );
    used(r#"{"count/deployments.apps":"0","secrets":"0"}"#);

    run(cluster, "create sa robot");
    let secret = "apiVersion: v1\nkind: Secret\ntype: kubernetes.io/service-account-token\n\
        metadata: {name: s, annotations: {kubernetes.io/service-account.name: robot}}";
    run(
        cluster,
        &format!("create -f {}", cluster.write("secret.yaml", secret)),
    );
    expect(cluster, "get secret s -o jsonpath={.data}", "ca.crt");
    let token = STANDARD
        .decode(run(cluster, "get secret s -o jsonpath={.data.token}"))
        .expect("base64");
    let review = format!(
        "apiVersion: authentication.k8s.io/v1\nkind: TokenReview\nspec: {{token: {}}}",
        String::from_utf8_lossy(&token)
    );
    let review = format!(
        "create --validate=false -o json -f {}",
        cluster.write("review.yaml", &review)
    );
    expect(cluster, &review, "system:serviceaccount:default:robot");
    run(cluster, "delete sa robot");
    expect(cluster, &review, "Token has been invalidated");
}
