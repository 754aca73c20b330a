//! Exams with and without a terminal, interrupted and resumed, and `lint` for exam packs.

use std::fs;
use std::path::PathBuf;

use predicates::str::contains;
use serde_json::Value;

use crate::support::{Ended, Home, LAB, Running, labs, run};

/// The solution of a lab made by `new`.
const SOLVE: &str = "kubectl create configmap owner -n team --from-literal=name=$owner\n";

const PACK: &str = r#"[pack]
id = "trial"
title = "A trial"
minutes = 30

[[item]]
lab = "one"
weight = 70
competency = "workloads/configuration"

[[item]]
lab = "two"
tasks = ["config"]
weight = 30
competency = "storage/none"
"#;

/// An exam of two small labs; gives its file.
fn pack(home: &Home) -> PathBuf {
    let shelf = home.path().join("labs");
    for (name, competency) in [("one", "workloads/configuration"), ("two", "storage/none")] {
        let dir = shelf.join(name);
        home.command(["new"]).arg(&dir).assert().success();
        let file = dir.join("lab.toml");
        let text = fs::read_to_string(&file).expect("a lab");
        let (head, rest) = text.split_once("[cluster]").expect("a cluster");
        let head: String = head
            .lines()
            .filter(|line| !line.starts_with("competencies"))
            .map(|line| match line.starts_with("id = ") {
                true => format!("{line}\ncompetencies = [\"{competency}\"]\n"),
                false => format!("{line}\n"),
            })
            .collect();
        fs::write(&file, format!("{head}[cluster]{rest}")).expect("written");
    }
    fs::create_dir_all(shelf.join("packs")).expect("made");
    let file = shelf.join("packs/trial.toml");
    fs::write(&file, PACK).expect("written");
    file
}

fn exam(home: &Home, args: &[&str], script: &str) -> Ended {
    let mut command = home.kubedrill(["exam", "trial", "--format", "json"]);
    run(command.args(args), script)
}

fn grade(ended: &Ended) -> Value {
    serde_json::from_str(&ended.stdout).unwrap_or_else(|error| panic!("{error}: {ended:?}"))
}

#[test]
fn a_scripted_exam_is_graded_by_weight() {
    let home = Home::new();
    pack(&home);
    // The first lab keeps the changes that were made before it was skipped.
    let script = format!(
        "check\nhint config\ntouch /root/mark; skip\necho second $(ls /root)\n{SOLVE}next\n\
         echo first $(ls /root)\nnext\n"
    );
    let ended = exam(&home, &["--seed", "1"], &script).expect(1);
    for line in ["second\n", "first mark\n", "there is no `check` in an exam"] {
        assert!(ended.stderr.contains(line), "{line:?}: {ended:?}");
    }
    let paper = grade(&ended);
    assert_eq!(paper["earned_hundredths"], 3000, "{ended:?}");
    assert_eq!(paper["passed"], false);
    assert_eq!(
        paper["competencies"][0]["competency"],
        "workloads/configuration"
    );
    assert_eq!(
        paper["items"][0]["report"]["tasks"][0]["earned_hundredths"],
        0
    );
    home.await_no_processes();
    assert!(!home.path().join("exams/sessions/trial").exists());
    // The grade outlives the exam.
    assert!(
        ended.stderr.contains("exams/reports/trial.json"),
        "{ended:?}"
    );
    let again = exam(&home, &["--report"], "").expect(0);
    assert_eq!(again.stdout, ended.stdout);

    // Seventy per cent is a pass, and the exam ends with its input.
    let ended = exam(&home, &["--set", "one.owner=ada"], SOLVE).expect(0);
    let paper = grade(&ended);
    assert_eq!(paper["earned_hundredths"], 7000, "{ended:?}");
    assert_eq!(paper["passed"], true);
    assert_eq!(paper["items"][1]["report"], Value::Null);
    home.await_no_processes();
}

#[test]
fn an_interrupted_exam_resumes_with_its_clock_running() {
    let home = Home::new();
    pack(&home);
    let kept = home.path().join("exams/sessions/trial/exam.json");
    let mut first = Running::start(&mut home.kubedrill(["exam", "trial"]));
    first.send(&format!("{SOLVE}next\ntouch /root/mark; echo here\n"));
    first.await_text("here\n");
    let busy = exam(&home, &[], "").expect(2);
    assert!(busy.stderr.contains("is already running"), "{busy:?}");
    first.signal("TERM");
    let ended = first.wait();
    assert!(
        ended.stderr.contains("`kubedrill exam trial` resumes"),
        "{ended:?}"
    );
    home.await_no_processes();

    let listed = run(&mut home.kubedrill(["list"]), "").expect(0);
    let row = listed.stdout.lines().find(|line| line.starts_with("trial"));
    assert!(
        row.is_some_and(|row| row.contains("interrupted")),
        "{listed:?}"
    );
    // Without a terminal to confirm on, nothing is discarded.
    let refused = exam(&home, &[], "").expect(2);
    assert!(
        refused.stderr.contains("--resume to continue"),
        "{refused:?}"
    );
    assert!(kept.exists());

    // As if half an hour had passed but for a moment in which to go on.
    let text = fs::read_to_string(&kept).expect("the exam");
    let mut sitting: Value = serde_json::from_str(&text).expect("JSON");
    let mut late = |started_at: &str| {
        sitting["started_at"] = started_at.into();
        fs::write(&kept, sitting.to_string()).expect("written");
    };
    late("2020-01-01T00:00:00Z");
    let ended = exam(&home, &["--resume"], "echo not read\n").expect(0);
    assert!(ended.stderr.contains("Time is up."), "{ended:?}");
    assert!(!ended.stderr.contains("not read\n"), "{ended:?}");
    let paper = grade(&ended);
    assert_eq!(paper["earned_hundredths"], 7000);
    assert_eq!(paper["used_seconds"], 1800);
    // Labs that the interruption left ungraded are graded now.
    assert!(paper["items"][1]["report"].is_object(), "{ended:?}");
    assert!(!kept.exists());
    let none = exam(&home, &["--resume"], "").expect(2);
    assert!(none.stderr.contains("has not been started"), "{none:?}");
    let mut never = home.kubedrill(["exam", "mixed", "--report"]);
    let never = run(&mut never, "").expect(2);
    assert!(never.stderr.contains("there is no report"), "{never:?}");
}

#[test]
fn open_labs_can_be_listed_and_entered() {
    let home = Home::new();
    pack(&home);
    // From the first to the second, back by name, and not to where one is.
    let script = format!(
        "touch /root/mark; goto 2\ntask\n{SOLVE}goto one\necho first $(ls /root)\ngoto 1\n\
         next\ngoto 1\nskip\nkubectl -n team get configmap owner\nnext\n"
    );
    let ended = exam(&home, &["--seed", "1"], &script).expect(1);
    let overview = [" 70 %  skipped", " 30 %  here"];
    let told = [
        "first mark\n",
        "you are already in that lab",
        "you finished lab 1",
        "no other lab",
    ];
    for line in overview.iter().chain(&told) {
        assert!(ended.stderr.contains(line), "{line:?}: {ended:?}");
    }
    assert!(!ended.stderr.contains("NotFound"), "{ended:?}");
    assert_eq!(grade(&ended)["earned_hundredths"], 3000, "{ended:?}");
}

#[test]
fn exam_commands_navigate_in_a_terminal() {
    let home = Home::new();
    let mut file = pack(&home);
    let path = file.display().to_string();
    let mut sitting = Running::on_a_terminal(&home, &["exam", &path]);
    sitting.await_text("Lab 1 of 2, 70 % of the exam. 30 minutes left.");
    sitting.await_text("root@");
    sitting.send("finish\n");
    sitting.await_text("1 lab was not started, 30 minutes are left. End the exam? [y/N]");
    sitting.send("kubectl get pods\n");
    sitting.await_text("Please answer n (no) or y (yes).");
    sitting.send("\n");
    sitting.await_text("Nothing was changed.");
    sitting.send("next\n");
    sitting.await_text("for good");
    sitting.send("y\n");
    sitting.await_text("Lab 2 of 2");
    sitting.await_text("  70 %  done");
    let more = run(&mut home.kubedrill(["shell"]), "hostname; ls /root").expect(0);
    assert!(more.stdout.starts_with("controlplane\n"), "{more:?}");
    // The student can come back after leaving the shell.
    sitting.send("exit\n");
    sitting.await_text("resumes this lab");
    assert_eq!(sitting.wait().status, 1);
    home.await_no_processes();
    let mut sitting = Running::on_a_terminal(&home, &["exam", &path]);
    sitting.await_text("[R/s]");
    sitting.send("\n");
    sitting.await_text("Lab 2 of 2");
    // This is the only open lab, so there is no prompt.
    sitting.send("finish\n");
    sitting.await_text("Not passed: 0 of 100 %, pass mark 66 %");
    let ended = sitting.wait();
    assert_eq!(ended.status, 1);
    assert!(
        ended.stdout.contains("--report` shows it again"),
        "{ended:?}"
    );
    home.await_no_processes();

    // These commands exist only in exams.
    assert!(file.pop() && file.pop());
    let mut start = home.kubedrill(["start", "--discard"]);
    let ended = run(start.arg(file.join("one")), "skip\nnext\n").expect(1);
    assert!(ended.stderr.contains("works only in an exam"), "{ended:?}");
    assert!(ended.stderr.contains("is running a script"), "{ended:?}");
}

#[test]
fn the_exam_continues_when_a_lab_fails_to_start() {
    let home = Home::new();
    let file = pack(&home);
    let broken = home.path().join("labs/one/lab.toml");
    let mut text = fs::read_to_string(&broken).expect("a lab");
    text += "\n[[setup]]\nrun = \"exit 3\"\n";
    fs::write(&broken, text).expect("written");
    let path = file.display().to_string();
    let mut sitting = Running::on_a_terminal(&home, &["exam", &path]);
    sitting.await_text("go to [a]nother lab, or [f]inish the exam? [A/f]");
    sitting.send("a\n");
    sitting.await_text("Lab 2 of 2");
    sitting.await_text("root@");
    // Other terminals see the exam too.
    home.command(["check"])
        .assert()
        .code(2)
        .stderr(contains("graded at the end"));
    sitting.send("next\n");
    sitting.await_text("for good");
    sitting.send("y\n");
    sitting.await_text("[t]ry again, or [f]inish the exam? [T/f]");
    sitting.send("f\n");
    sitting.await_text("Not passed: 0 of 100 %, pass mark 66 %");
    assert_eq!(sitting.wait().status, 1);
    home.await_no_processes();
}

#[test]
fn kubedrill_on_a_node_runs_lab_commands_and_refers_others_to_the_host() {
    let home = Home::new();
    let script = "kubedrill task | head -1; kubedrill hint | head -1; kubedrill chek; echo $?\n\
                  kubedrill list; kubedrill --help\n\
                  kubedrill check --format json >/opt/grade; echo graded $?\n\
                  grep -c earned_hundredths /opt/grade\n\
                  /usr/local/lib/kubedrill/kubedrill etcdctl version | head -1\n\
                  . /etc/profile.d/kubedrill.sh; grep -q \"TASKS='workload \" /etc/profile.d/kubedrill.sh\n\
                  echo hints $?\n";
    let mut start = home.kubedrill(["start", LAB, "--discard"]);
    let ended = run(&mut start, script).expect(1);
    for text in [
        "Back up and restore etcd",
        "`hint TASK` shows the next hint",
        "\n2\n",
        "This is a node of the lab. Here you can use `task`, `hint`, `solution`, `check` and `next`",
        "graded 1\n",
        "etcdctl version: 3.5",
        "hints 0\n",
    ] {
        assert!(ended.stdout.contains(text), "{text:?}: {ended:?}");
    }
    for text in [
        "`kubedrill chek` is not available here; did you mean `check`?",
        "`kubedrill list` is not available here\n",
        "in another terminal on your own machine",
    ] {
        assert!(ended.stderr.contains(text), "{text:?}: {ended:?}");
    }
}

/// A text in the pack, its replacement, and the lint rule that must fire.
const FLAWS: &[(&str, &str, &str)] = &[
    ("weight = 30", "weight = 20", "lab::weights"),
    ("weight = 30\n", "", "lab::missing-key"),
    ("lab = \"two\"", "lab = \"too\"", "lab::unknown-lab"),
    ("lab = \"two\"", "lab = \"one\"", "lab::duplicate-id"),
    ("\"config\"", "\"confog\"", "lab::unknown-task"),
    ("storage/none", "storages/none", "lab::competency"),
    ("storage/none", "storage/other", "lab::competency"),
    ("id = \"trial\"", "id = \"other\"", "lab::id"),
    ("minutes = 30", "minutes = 0", "lab::out-of-range"),
    ("minutes", "hours", "lab::unknown-key"),
    ("[pack]", "[pack", "lab::syntax"),
];

#[test]
fn lint_names_each_flaw_of_a_pack() {
    let home = Home::new();
    let file = pack(&home);
    home.command(["lint"]).arg(&file).assert().success();
    for (taken, put, rule) in FLAWS {
        assert!(PACK.contains(taken), "the pack lacks {taken:?}");
        fs::write(&file, PACK.replace(taken, put)).expect("written");
        let mut lint = home.kubedrill(["lint", "--format", "json"]);
        let ended = run(lint.arg(&file), "").expect(2);
        let found: Value = serde_json::from_str(&ended.stdout).expect("JSON");
        let rules = found.as_array().expect("a list").iter();
        let mut rules = rules.map(|one| &one["rule"]);
        assert!(rules.any(|found| found == rule), "{rule}: {ended:?}");
        home.command(["exam", "trial"])
            .assert()
            .code(2)
            .stderr(contains(*rule));
    }
}

#[test]
fn a_pack_verifies() {
    let home = Home::new();
    let file = pack(&home);
    let ended = run(home.kubedrill(["verify"]).arg(&file), "").expect(0);
    assert!(ended.stdout.contains("2 passed, 0 failed"), "{ended:?}");
    // An unsolvable lab is detected.
    let solution = home.path().join("labs/two/solutions/create.sh");
    fs::write(solution, "true\n").expect("written");
    let ended = run(home.kubedrill(["verify"]).arg(&file), "").expect(1);
    assert!(ended.stderr.contains("`two` earned 0 of 30 %"), "{ended:?}");
}

#[test]
fn built_in_packs_match_their_labs() {
    let home = Home::new();
    let packs = labs().join("packs");
    home.command(["lint"]).arg(&packs).assert().success();
    let shelf = home.path().join("labs");
    fs::create_dir(&shelf).expect("made");
    home.command(["new"])
        .arg(shelf.join("one"))
        .assert()
        .success();
    fs::write(shelf.join("order.toml"), "[[group]]\nlab = []\n").expect("written");
    home.command(["lint"])
        .arg(&shelf)
        .assert()
        .code(2)
        .stdout(contains("order.toml"));
    fs::remove_dir_all(&shelf).expect("removed");
    let listed = run(&mut home.kubedrill(["list", "--format", "json"]), "").expect(0);
    let rows: Value = serde_json::from_str(&listed.stdout).expect("JSON");
    let exams = rows.as_array().expect("a list").iter();
    let exams: Vec<_> = exams.filter(|row| row["kind"] == "exam").collect();
    assert_eq!(exams.len(), 4, "{listed:?}");
}
