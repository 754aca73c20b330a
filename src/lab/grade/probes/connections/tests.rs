//! Right and wrong policies for a small cluster.

use serde_json::{Value, json};

use super::{
    ConnectionsProbe,
    endpoints::Objects,
    party::{Party, PortRange},
};

fn yaml(text: &str) -> Value {
    go::yaml::parse_one(text).unwrap()
}

/// What `check` finds if the namespace `shop` has a policy with this spec.
fn found(check: &str, spec: &str) -> String {
    let namespaces = ["shop", "kube-system"].map(
        |name| json!({"metadata": {"name": name, "labels": {"kubernetes.io/metadata.name": name}}}),
    );
    let pods = [
        ("shop", "web", 2),
        ("shop", "db", 3),
        ("kube-system", "dns", 4),
    ];
    let pods = pods.map(|(namespace, app, octet)| {
        json!({
            "metadata": {"namespace": namespace, "name": app, "labels": {"app": app, "own": app}},
            "spec": {"nodeName": "n", "containers": [{"ports": [{"name": app, "containerPort": 80}]}]},
            "status": {"podIP": format!("10.244.0.{octet}")},
        })
    });
    let objects = Objects {
        policies: vec![json!({"metadata": {"namespace": "shop"}, "spec": yaml(spec)})],
        namespaces: namespaces.into(),
        pods: pods.into(),
        machines: [("n".into(), [192, 168, 10, 160].into())].into(),
        ..Objects::default()
    };
    let probe: ConnectionsProbe = serde_json::from_value(yaml(check)).unwrap();
    let violation = probe.matrix().unwrap().violation(&objects);
    violation.map(|(found, _)| found).unwrap_or_default()
}

/// Each row changes the `right` spec, and has the start of what is then found.
fn assert_changes(check: &str, right: &str, rows: &[(&str, &str, &str)]) {
    assert_eq!(found(check, right), "");
    for (text, becomes, expected) in rows {
        assert!(right.contains(text), "{text}");
        let found = found(check, &right.replace(text, becomes));
        let agrees = found.starts_with(expected) && found.is_empty() == expected.is_empty();
        assert!(agrees, "{becomes}: {found}");
    }
}

#[test]
fn ingress_is_compared_for_all_clients_and_ports() {
    let check = "{connections: ingress, of: [shop/app=db], \
                 exactly: [{from: [shop/app=web], ports: ['80']}], may: [{ports: [90-99/udp]}]}";
    let right = "{policyTypes: [Ingress], podSelector: {matchLabels: {app: db}}, \
                 ingress: [{from: [{podSelector: {matchLabels: {app: web}}}], ports: [{port: 80}]}]}";
    let on = |port| format!("the Pod shop/web can reach the Pod shop/db on {port}");
    let (web, blocked) = ("{matchLabels: {app: web}}", "the Pod shop/web can't reach");
    let rows = [
        ("80", "db", ""),
        ("app: web", "own: web", ""),
        ("80}", "80}, {port: 90, endPort: 99, protocol: UDP}", ""),
        (
            "from: [",
            "from: [{namespaceSelector: {matchLabels: {team: any}}}, ",
            "a new Pod without labels in a new namespace can",
        ),
        ("80", "web", blocked),
        ("80", "80, protocol: UDP", blocked),
        ("80", "80, endPort: 81", &on("TCP port 81")),
        (
            "80}",
            "80}, {port: 90, endPort: 100, protocol: UDP}",
            &on("UDP port 100"),
        ),
        ("80}", "80}, {protocol: SCTP}", &on("SCTP port 1")),
        ("[{port: 80}]", "[]", "the Pod shop/web can reach"),
        ("[Ingress]", "[]", "the Pod shop/web can reach"),
        (
            "app: db",
            "own: db",
            "the Pod shop/web can reach a new Pod with app=db",
        ),
        (web, "{}", "the Pod shop/db can reach"),
        (
            "from: [{",
            "from: [{namespaceSelector: {}, ",
            "a new Pod with app=web in kube-system can reach",
        ),
        (
            web,
            "{matchExpressions: [{key: app, operator: In, values: [web, spy]}]}",
            "a new Pod with app=spy in shop can reach",
        ),
        (
            "from: [",
            "from: [{ipBlock: {cidr: 172.16.0.0/12}}, ",
            "the address 172.16.0.0 can reach",
        ),
    ];
    assert_changes(check, right, &rows);
}

#[test]
fn egress_includes_future_pods_and_the_outside() {
    let check = "{connections: egress, of: [shop], \
                 exactly: [{to: [kube-system/app=dns], ports: ['53', 53/udp]}]}";
    let right = "{policyTypes: [Egress], podSelector: {}, egress: [{to: [{namespaceSelector: \
                 {matchLabels: {kubernetes.io/metadata.name: kube-system}}, \
                 podSelector: {matchLabels: {app: dns}}}], ports: [{port: 53, protocol: UDP}, {port: 53}]}]}";
    let to = |cidr| format!("to: [{{ipBlock: {{cidr: {cidr}}}}}, ");
    let rows = [
        ("to: [", &*to("10.96.0.10/32"), ""),
        (
            ", {port: 53}",
            "",
            "the Pod shop/web can't reach the Pod kube-system/dns on TCP port 53",
        ),
        (
            "podSelector: {},",
            "podSelector: {matchExpressions: [{key: app, operator: Exists}]},",
            "a new Pod without labels in shop can reach",
        ),
        (
            "to: [",
            &to("192.168.10.0/24"),
            "the Pod shop/web can reach the machine n",
        ),
        (
            "to: [",
            &to("0.0.0.0/0, except: [10.0.0.0/8, 192.168.0.0/16]"),
            "the Pod shop/web can reach the address 203.",
        ),
    ];
    assert_changes(check, right, &rows);
    assert_eq!(
        found(&check.replace("[shop]", "[gone]"), right),
        "no namespace gone"
    );
}

#[test]
fn malformed_parties_and_ports_are_refused() {
    for text in ["a", "*", "a/x.io/b=c,d=e", "10.0.0.1", "10.0.0.0/8"] {
        assert!(Party::parse(text).is_some(), "{text}");
    }
    for text in ["", "app=web", "a/b", "a/b!=c", "a/b==c", "10.0.0.0/33"] {
        assert!(Party::parse(text).is_none(), "{text}");
    }
    for text in ["", "0", "http", "65536", "2-1", "1/icmp"] {
        assert!(PortRange::parse(text).is_none(), "{text}");
    }
}
