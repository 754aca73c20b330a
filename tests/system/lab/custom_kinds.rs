//! The `object` probe on custom kinds.

use serde_json::Value;

use crate::support::{Home, run};

#[test]
fn custom_objects_are_graded() {
    const LAB: &str = "tests/system/lab/custom-kinds";
    let (home, lab) = (Home::new(), std::path::absolute(LAB).unwrap());
    let mut grade = home.kubedrill(["grade", "--format=json"]);
    let ended = run(grade.arg(&lab).arg(lab.join("submission.sh")), "");
    let report: Value = serde_json::from_str(&ended.stdout).expect(&ended.stderr);
    let checks = report[0]["report"]["tasks"][0]["checks"]
        .as_array()
        .expect(&ended.stdout);
    let verdicts = Vec::from_iter(checks.iter().filter_map(|check| check["verdict"].as_str()));
    assert_eq!(
        verdicts,
        ["passed", "passed", "failed", "failed", "failed"],
        "{}",
        ended.stdout
    );
}
