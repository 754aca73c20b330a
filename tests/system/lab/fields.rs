//! Conditions on fields, symptoms, partial credit and multiple choice, in one grade.

use serde_json::{Value, json};

use crate::support::{Home, run};

#[test]
fn a_partly_solved_task_earns_its_share_and_tells_only_the_symptom() {
    const LAB: &str = "tests/system/lab/fields";
    let (home, lab) = (Home::new(), std::path::absolute(LAB).unwrap());
    let mut grade = home.kubedrill(["grade", "--format=json"]);
    let ended = run(grade.arg(&lab).arg(lab.join("submission.sh")), "").expect(1);
    let report: Value = serde_json::from_str(&ended.stdout).expect(&ended.stderr);
    let tasks = &report[0]["report"]["tasks"];
    assert_eq!(tasks[0]["earned_hundredths"], 200, "{tasks}");
    assert_eq!(tasks[1]["earned_hundredths"], 100, "{tasks}");
    let symptom = json!({
        "name": "runs don't overlap",
        "percent": 60,
        "verdict": "failed",
        "found": "Two runs wrote to the same file.",
        "expected": "",
        "location": "",
    });
    assert_eq!(tasks[0]["checks"][2], symptom);
}
