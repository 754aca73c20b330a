//! The `connect` probe. A row of `connect/checks.rows` is the keys of a check, separated by `;`,
//! then `=>`, the verdict, and the beginning of what was found.

use std::fs;

use serde_json::Value;

use crate::support::{Home, run};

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
