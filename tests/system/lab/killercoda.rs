//! `import killercoda`, from a scenario to a verified lab.

use std::fs;

use serde_json::Value;

use crate::support::{Home, run};

#[test]
fn an_imported_scenario_is_graded_by_its_own_scripts() {
    let scenario = std::path::absolute("tests/system/lab/killercoda").unwrap();
    let home = Home::new();
    let lab = home.path().join("labs/bakery");
    let import = || {
        let mut command = home.kubedrill(["import", "killercoda", "--format=json", "--output"]);
        run(command.arg(&lab).arg(&scenario), "")
    };
    let imported: Value = serde_json::from_str(&import().expect(0).stdout).unwrap();
    let notes = imported["notes"].as_array().unwrap();
    let kinds: Vec<&Value> = notes.iter().map(|note| &note["kind"]).collect();
    assert_eq!(kinds, ["setup", "grading", "grading", "solution", "field"]);
    for file in ["background.sh", "verify.sh", "assets/count"] {
        let copy = fs::read(lab.join("scenario").join(file)).unwrap();
        assert_eq!(copy, fs::read(scenario.join(file)).unwrap(), "{file}");
    }
    assert!(import().expect(2).stderr.contains("already exists"));

    let script = "check >/tmp/untouched; cat /tmp/untouched\n".to_owned()
        + &fs::read_to_string(lab.join("solutions/scenario.sh")).unwrap();
    let ended = run(home.kubedrill(["start", "--discard"]).arg(&lab), &script).expect(0);
    let output = ended.stdout + &ended.stderr;
    for text in ["0 of 2 points", "there is no bread", "2 of 2 points"] {
        assert!(output.contains(text), "{text}: {output}");
    }
    assert!(!output.contains("[31m"), "{output}");
}
