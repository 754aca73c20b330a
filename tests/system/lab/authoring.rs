//! From an empty directory to a verified lab: `new`, `lint`, `verify --incomplete`.

use std::fs;
use std::path::PathBuf;

use predicates::str::contains;

use crate::support::{Home, run};

fn new_lab(home: &Home) -> PathBuf {
    let dir = home.path().join("labs/first-lab");
    home.command(["new"]).arg(&dir).assert().success();
    dir
}

#[test]
fn a_new_lab_verifies_without_changes() {
    let home = Home::new();
    let dir = new_lab(&home);
    home.command(["lint"]).arg(&dir).assert().success();
    let mut verify = home.kubedrill(["verify", "--incomplete"]);
    let ended = run(verify.arg(&dir), "").expect(0);
    let says = |line: &str| assert!(ended.stdout.contains(line), "{ended:?}");
    says("6 passed, 0 failed");
    says("solutions/create.sh across breaks");
    says("1 of 1 incomplete solutions lose points; 0 skipped as optional");

    let quick = run(home.kubedrill(["verify", "--quick"]).arg(&dir), "").expect(0);
    assert!(quick.stdout.contains("1 passed, 0 failed"), "{quick:?}");

    // Existing files are never overwritten.
    home.command(["new"])
        .arg(&dir)
        .assert()
        .code(2)
        .stderr(contains("already exists"));
    home.command(["new", "labs/No Lab"])
        .assert()
        .code(2)
        .stderr(contains("is not a valid name"));
}

#[test]
fn a_quick_proof_checks_the_grades_before_and_after_the_solution() {
    for (command, reason) in [
        ("true", "in the untouched lab: `extra` should fail"),
        ("false", "`extra` should pass, but failed"),
    ] {
        let home = Home::new();
        let file = new_lab(&home).join("lab.toml");
        let task = format!(
            "\n[[task]]\nid = 'extra'\ntext = 'Nothing.'\npoints = 1\n\
             [[task.check]]\nname = 'constant'\ncommand = '{command}'\n"
        );
        fs::write(&file, fs::read_to_string(&file).expect("a lab") + &task).expect("written");
        let mut verify = home.kubedrill(["verify", "--quick"]);
        let ended = run(verify.arg(home.path().join("labs")), "").expect(1);
        assert!(ended.stderr.contains(reason), "{ended:?}");
    }
}

#[test]
fn ungraded_steps_of_a_solution_are_reported() {
    let home = Home::new();
    let dir = new_lab(&home);
    let solution = dir.join("solutions/create.sh");
    let mut text = fs::read_to_string(&solution).expect("a script");
    text += "kubectl create namespace unasked\n\
             # optional: nobody asked for it\nkubectl create namespace more\n";
    fs::write(&solution, text).expect("written");
    let mut verify = home.kubedrill(["verify", "--incomplete", "--only", "without:"]);
    let ended = run(verify.arg(&dir), "").expect(1);
    let says = |line: &str| assert!(ended.stdout.contains(line), "{ended:?}");
    says("without: kubectl create namespace unasked");
    says("1 of 2 incomplete solutions lose points; 1 skipped as optional");
    says("(nobody asked for it)");
    assert!(
        ended
            .stderr
            .contains("no check fails when this command is left out"),
        "{ended:?}"
    );
}

/// A text in the new lab, its replacement, and the lint rule that must fire.
const FLAWS: &[(&str, &str, &str)] = &[
    (
        "[[solution]]\nscript = \"solutions/create.sh\"\ntitle = \"with kubectl create\"\n",
        "",
        "no-solution",
    ),
    ("says = \"does not exist\"\n", "", "wrong-turn-says-nothing"),
    (
        "says = \"does not exist\"\n",
        "says = \"does not exist\"\nchanges = [{ text = \"not there\" }]\n",
        "lab::change",
    ),
    (
        "says = \"does not exist\"\n",
        "says = \"does not exist\"\nchanges = [{ text = \"\" }]\n",
        "lab::change",
    ),
    (
        "review = \"\"\"\nShown once the lab is solved. Explain why the solution works.\n\"\"\"\n",
        "",
        "no-review",
    ),
    ("{ cost = 20,", "{ cost = 70,", "hint-order"),
    (
        "[vars]\n",
        "[vars]\nforgotten = { word = 5 }\n",
        "unused-variable",
    ),
    ("points = 2\n", "points = \"two\"\n", "lab::wrong-type"),
    (
        "`{{ owner }}`.\n",
        "`{{ owner }}`.\n\n    a block that is wider than the terminals of most people are, and would be broken\n",
        "wide-block",
    ),
    (
        "configmaps-secrets",
        "configmap-secrets",
        "unknown-competency",
    ),
    ("workloads/", "workload/", "unknown-competency"),
];

#[test]
fn lint_names_each_flaw() {
    let home = Home::new();
    for (taken, put, rule) in FLAWS {
        let dir = new_lab(&home);
        let file = dir.join("lab.toml");
        let text = fs::read_to_string(&file).expect("a lab");
        assert!(text.contains(taken), "the new lab lacks {taken:?}");
        fs::write(&file, text.replace(taken, put)).expect("written");
        let ended = run(home.kubedrill(["lint", "--format", "json"]).arg(&dir), "");
        let found: serde_json::Value = serde_json::from_str(&ended.stdout).expect("JSON");
        let rules: Vec<_> = found
            .as_array()
            .expect("a list")
            .iter()
            .map(|one| &one["rule"])
            .collect();
        assert!(
            rules.iter().any(|found| *found == rule),
            "{rule}: {ended:?}"
        );
        assert_ne!(ended.status, 0, "{rule}: {ended:?}");
        fs::remove_dir_all(&dir).expect("removed");
    }
}

#[test]
fn a_copy_of_a_built_in_lab_lints_and_each_wrong_turn_has_its_own_line() {
    let home = Home::new();
    let dir = home.path().join("mine/undo");
    let mut new = home.kubedrill(["new", "--from", "roll-back"]);
    run(new.arg(&dir).env_remove("KUBEDRILL_LABS"), "").expect(0);
    assert_eq!(fs::read_dir(dir.join("..")).expect("it exists").count(), 1);
    home.command(["lint"]).arg(&dir).assert().success();

    fs::write(dir.join("twice.sh"), "true\n").expect("written");
    let text = fs::read_to_string(dir.join("lab.toml")).expect("a lab");
    let wrong = "[[wrong]]\nscript = \"twice.sh\"\nloses = \"undo\"\n";
    fs::write(dir.join("lab.toml"), format!("{text}{wrong}{wrong}")).expect("written");
    let ended = run(home.kubedrill(["lint"]).arg(&dir), "").expect(1);
    for line in [1, 4].map(|offset| text.lines().count() + offset) {
        let warning = format!("lab.toml:{line}: warning: twice.sh has no `says`");
        assert!(ended.stdout.contains(&warning), "{ended:?}");
    }
}

#[test]
fn lint_points_at_a_script_that_bash_refuses() {
    let home = Home::new();
    let dir = new_lab(&home);
    fs::write(dir.join("solutions/create.sh"), "echo a\nfi\n").expect("written");
    let ended = run(home.kubedrill(["lint", "--format", "github"]).arg(&dir), "").expect(2);
    assert!(ended.stdout.starts_with("::error file="), "{ended:?}");
    assert!(
        ended
            .stdout
            .contains("create.sh,line=2,title=script-syntax"),
        "{ended:?}"
    );
    let ended = run(home.kubedrill(["lint", "--format", "sarif"]).arg(&dir), "").expect(2);
    let log: serde_json::Value = serde_json::from_str(&ended.stdout).expect("JSON");
    assert_eq!(log["runs"][0]["results"][0]["ruleId"], "script-syntax");
}

/// The schemas that are printed, a key of each, and where that key is.
const SCHEMAS: &[(&str, &str)] = &[
    ("lab", "/properties/task"),
    ("pack", "/properties/item"),
    ("report", "/properties/earned_hundredths"),
    ("exam", "/properties/competencies"),
    ("grade", "/$defs/Graded/properties/submission"),
];

#[test]
fn schemas_are_printed_and_grades_match_them() {
    let home = Home::new();
    let schema = |what: &str| -> serde_json::Value {
        let ended = run(&mut home.kubedrill(["schema", what]), "").expect(0);
        serde_json::from_str(&ended.stdout).expect("JSON")
    };
    for (what, key) in SCHEMAS {
        let schema = schema(what);
        assert!(schema.pointer(key).is_some(), "{what}: {schema:#}");
    }
    let dir = new_lab(&home);
    let mut start = home.kubedrill(["start", "--discard", "--format", "json"]);
    let ended = run(start.arg(&dir), "").expect(1);
    let grade: serde_json::Value = serde_json::from_str(&ended.stdout).expect("JSON");
    let described = schema("report");
    fits(&grade, &described);
    fits(&grade["tasks"][0], &described["$defs"]["TaskReport"]);
}

/// An object has keys of its schema alone, and all that must be there.
#[track_caller]
fn fits(value: &serde_json::Value, schema: &serde_json::Value) {
    let value = value.as_object().expect("an object");
    for key in value.keys() {
        assert!(schema["properties"].get(key).is_some(), "{key} is unknown");
    }
    let required = schema["required"].as_array().expect("a list");
    assert!(!required.is_empty());
    for key in required {
        let key = key.as_str().expect("a key");
        assert!(value.contains_key(key), "{key} is missing");
    }
}
