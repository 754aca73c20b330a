//! The `connect` probe. A row of `connect/checks.rows` is the keys of a check, separated by `;`,
//! then `=>`, the verdict, and the beginning of what was found.

use std::fs;

use serde_json::Value;

use crate::support::{Home, SHELL_WAITS, run};

#[test]
fn connect_reports_what_a_client_sees() {
    let rows = include_str!("connect/checks.rows").lines();
    let rows = rows.filter(|row| !row.is_empty() && !row.starts_with('#'));
    let rows: Vec<_> = rows.map(|row| row.split_once(" => ").expect(row)).collect();
    let mut lab = include_str!("connect/lab.toml").to_owned();
    for name in ["a", "b"] {
        let pair = rcgen::generate_simple_self_signed([name.to_owned()]).unwrap();
        let pem = pair.cert.pem() + &pair.signing_key.serialize_pem();
        lab = lab.replace(&format!("@{name}@"), &pem);
    }
    for (keys, _) in &rows {
        lab += &format!("[[task.check]]\n{}\n", keys.replace("; ", "\n"));
    }
    let home = Home::new();
    let (dir, submission) = (home.path().join("connect"), home.path().join("nothing.sh"));
    fs::create_dir(&dir).unwrap();
    fs::write(dir.join("lab.toml"), lab).unwrap();
    fs::write(&submission, "true\n").unwrap();
    let mut grade = home.kubedrill(["grade", "--format=json"]);
    let ended = run(grade.arg(dir).arg(submission), "");
    let report: Value = serde_json::from_str(&ended.stdout).expect(&ended.stderr);
    let checks = report
        .pointer("/0/report/tasks/0/checks")
        .and_then(Value::as_array);
    let checks = checks.expect(&ended.stdout);
    assert_eq!(checks.len(), rows.len());
    let mut wrong = String::new();
    for ((keys, expected), check) in rows.iter().zip(checks) {
        let text = |key: &str| check[key].as_str().unwrap_or_default();
        if !format!("{} {}{}", text("verdict"), text("found"), text("reason")).starts_with(expected)
        {
            wrong += &format!("{keys} => {expected}\n    {check}\n");
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
}

#[test]
fn a_service_that_was_just_broken_does_not_pass_on_its_old_rules() {
    let home = Home::new();
    let dir = home.path().join("web");
    fs::create_dir(&dir).unwrap();
    let lab = "[lab]\nid = 'web'\ntitle = 'Web'\n[cluster]\nnetwork = 'ptp'\nworkers = 0\n\
               [[task]]\nid = 'web'\ntext = 'Serve.'\n\
               [[task.check]]\nconnect = 'http://web'\nto_service = 'web'\n";
    fs::write(dir.join("lab.toml"), lab).unwrap();
    // The controller and kube-proxy lag behind, one after the other, until grading has begun.
    let script = r#"
        kubectl run web --image=nginx --overrides='{"spec": {"nodeName": "controlplane"}}'
        kubectl expose pod web --port=80
        until_ok 'curl -fsm 1 $(kubectl get service web -o jsonpath={.spec.clusterIP})' && echo served
        lagging=$(pgrep -f '^[^ ]*kube-(controller-manager|proxy)')
        kill -STOP $lagging && echo stopped $(wc -w <<<$lagging)
        kubectl patch service web -p 'spec: {selector: {run: other}}'
        setsid sh -c 'for pid; do sleep 1; kill -CONT $pid; done' sh $lagging &>/dev/null </dev/null &
    "#;
    let mut start = home.kubedrill(["start", "--discard"]);
    let ended = run(start.arg(dir), &format!("{SHELL_WAITS}{script}")).expect(1);
    for text in ["served\nstopped 2\n", "refused"] {
        assert!(ended.stdout.contains(text), "{ended:?}");
    }
}
