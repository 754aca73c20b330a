//! A status counts only if the containers on the nodes bear it out.

use std::path::Path;

use serde_json::Value;

use crate::support::{Home, run};

#[test]
fn statuses_written_into_etcd_earn_nothing() {
    let lab = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/system/lab/statuses");
    let home = Home::new();
    let mut grade = home.kubedrill(["grade", "--format=json"]);
    grade.arg(&lab);
    grade.args(["honest.sh", "forged.sh"].map(|script| lab.join(script)));
    let ended = run(&mut grade, "").expect(1);
    let graded: Value = serde_json::from_str(&ended.stdout).expect("JSON");
    let (honest, forged) = (&graded[0]["report"], &graded[1]["report"]);
    assert_eq!(honest["earned_hundredths"], 300, "{graded:#}");
    assert_eq!(forged["earned_hundredths"], 0, "{graded:#}");
    for task in forged["tasks"].as_array().expect("tasks") {
        let found = task["checks"][0]["found"].as_str().unwrap_or_default();
        assert!(found.starts_with("its status "), "{graded:#}");
    }
}
