//! What a student sees on a small terminal, and which results survive deleting the lab.

use std::fs;

use predicates::str::contains;
use serde_json::Value;

use crate::support::{Home, Running, run};

const SOLVE: &str = "kubectl create configmap owner -n team --from-literal=name=$owner\n";

/// The JSON output of `verb`.
fn json(home: &Home, verb: &[&str]) -> Value {
    let mut command = home.kubedrill(verb);
    let ended = run(command.args(["--format", "json"]), "").expect(0);
    serde_json::from_str(&ended.stdout).expect("JSON")
}

/// The best result of the lab `small` in `list`.
fn best(home: &Home) -> Value {
    let rows = json(home, &["list"]);
    let mut rows = rows.as_array().expect("a list").iter();
    let row = rows.find(|row| row["lab"] == "small");
    row.map_or(Value::Null, |row| row["best"].clone())
}

#[test]
fn the_best_result_outlives_the_lab() {
    let home = Home::new();
    let lab = home.path().join("labs/small");
    home.command(["new"]).arg(&lab).assert().success();
    assert_eq!(best(&home), Value::Null);
    let start = |flag: &str, script: &str, status: i32| {
        let mut start = home.kubedrill(["start", "small", flag]);
        run(&mut start, script).expect(status)
    };
    start("--again", "", 1);
    assert_eq!(best(&home)["solved"], false);
    start("--again", SOLVE, 0);
    // The best result survives a worse run, and the removal of the lab's files.
    start("--again", "", 1);
    let known = best(&home);
    assert_eq!(known["solved"], true, "{known}");
    assert_eq!(known["earned_hundredths"], 200, "{known}");
    home.command(["stop", "small"])
        .assert()
        .success()
        .stderr(contains("Your best result is kept: solved."));
    assert_eq!(best(&home), known);
    assert!(!home.sessions().join("small").exists());
    let listed = run(&mut home.kubedrill(["list"]), "").expect(0);
    let row = listed
        .stdout
        .lines()
        .find(|line| line.starts_with("small "));
    assert!(
        row.is_some_and(|row| row.contains(" solved ")),
        "{listed:?}"
    );
    // Where one stands, for people and for machines.
    let standing = json(&home, &[]);
    assert_eq!(standing["labs"]["solved"], 1, "{standing}");
    assert_eq!(standing["next"]["command"], "kubedrill start roll-back");
    let told = run(&mut home.kubedrill([""; 0]), "").expect(0);
    let entries = std::fs::read_dir(crate::support::labs()).unwrap().flatten();
    let built_in = entries.filter(|entry| entry.path().join("lab.toml").exists());
    let headline = format!("Solved: 1 of {} labs, 0 of ", built_in.count() + 1);
    assert!(told.stdout.contains(&headline), "{told:?}");
    home.await_no_processes();
}

#[test]
fn a_small_terminal_shows_the_task_and_the_result() {
    let home = Home::new();
    let lab = home.path().join("labs/small");
    home.command(["new"]).arg(&lab).assert().success();
    let mut terminal =
        Running::on_a_small_terminal(&home, &["start", "small", "--set", "owner=ada"]);
    terminal.await_text("about 5 minutes");
    terminal.await_text("`check` grades");
    terminal.await_text("root@");
    terminal.send("check\n");
    terminal.await_text(" 1  config  0 of 2  not yet");
    terminal.await_text("Not yet: 0 of 2 points");
    terminal.await_text("`check TASK` shows one task in full, `hint config` gives a hint.");
    terminal.send("check 1; task config; task confg\n");
    // The whole task, and not the summary's line.
    terminal.await_text("(0 of 2)");
    terminal.await_text("there is no task `confg`; did you mean `config`?");
    terminal.send("task review\n");
    terminal.await_text("the review is available once `check` shows");
    // Tab completes a task's id.
    terminal.send("hint con\t\n");
    terminal.await_text("Hint 1 of 3 for config");
    terminal.send(&SOLVE.replace("$owner", "ada"));
    terminal.send("check\n");
    terminal.await_text("in the first minute");
    terminal.await_text("Solved: 2 of 2 points");
    terminal.send("exit\n");
    let ended = terminal.wait();
    assert_eq!(ended.status, 0, "{ended:?}");
    // On the host, a single argument names a task or a lab.
    home.command(["check", "config"])
        .assert()
        .code(2)
        .stderr(contains("no lab is running"));
    home.command(["check", "small"])
        .assert()
        .code(2)
        .stderr(contains("the lab `small` is not running"));
    home.await_no_processes();
}

#[test]
fn a_hanging_setup_is_stopped_and_named() {
    let home = Home::new();
    let lab = home.path().join("labs/small");
    home.command(["new"]).arg(&lab).assert().success();
    let file = lab.join("lab.toml");
    let text = fs::read_to_string(&file).expect("a lab");
    let endless = "[[setup]]\nseconds = 1\nrun = \"echo waiting; sleep 1000 & wait\"\n\n[[task]]\n";
    fs::write(&file, text.replacen("[[task]]\n", endless, 1)).expect("written");
    let mut verify = home.kubedrill(["verify", "--only", "untouched"]);
    let ended = run(verify.arg(&lab), "").expect(1);
    let words = "step 2 of 2 of the lab's setup timed out on controlplane after 1 s";
    assert!(ended.stderr.contains(words), "{ended:?}");
    assert!(ended.stderr.contains("waiting\n"), "{ended:?}");
    home.await_no_processes();
}

#[test]
fn scripts_may_have_windows_line_endings() {
    let home = Home::new();
    let lab = home.path().join("labs/small");
    home.command(["new"]).arg(&lab).assert().success();
    let script = home.path().join("windows.sh");
    let text = format!(
        "if true\r\nthen echo done\r\nfi\r\n{}",
        SOLVE.replace('\n', "\r\n")
    );
    fs::write(&script, text).expect("written");
    let mut grade = home.kubedrill(["grade", "labs/small", "--format", "json"]);
    let ended = run(grade.arg(&script), "").expect(0);
    let graded: Value = serde_json::from_str(&ended.stdout).expect("JSON");
    let output = graded[0]["output"].as_str().expect("a text");
    assert!(
        output.contains("Windows line endings") && output.contains("\ndone\n"),
        "{output}"
    );
    home.await_no_processes();
}
