//! Exams with and without a terminal, interrupted and resumed, and `lint` for exam packs.

use std::fs;
use std::path::PathBuf;

use predicates::str::contains;
use serde_json::{Value, json};
use testkit::{ensure, eventually};

use crate::support::{Ended, Home, LAB, Running, labs, rerun_as_an_ordinary_user, run};

/// The solution of a lab made by `new`, if its `owner` is `ada`.
const SOLVE: &str = "kubectl create configmap owner -n team --from-literal=name=ada\n";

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

/// Like [`pack`], but each lab has two machines without a cluster, and is solved by `/root/done`.
fn pack_without_clusters(home: &Home) {
    for (name, competency) in [("one", "workloads/configuration"), ("two", "storage/none")] {
        let dir = home.path().join("labs").join(name);
        fs::create_dir_all(&dir).expect("a directory");
        let text = format!(
            "[lab]\nid = \"{name}\"\ntitle = \"Secret title\"\ncompetencies = [\"{competency}\"]\n\
             [cluster]\ncontrol_planes = 0\nspare = 2\n[[task]]\nid = \"config\"\n\
             text = \"Create the file.\"\n[[task.check]]\nfile = \"/root/done\"\n"
        );
        fs::write(dir.join("lab.toml"), text).expect("written");
    }
    fs::create_dir_all(home.path().join("labs/packs")).expect("a directory");
    fs::write(home.path().join("labs/packs/trial.toml"), PACK).expect("written");
}

#[track_caller]
fn expect_texts(output: &str, texts: &[&str]) {
    for text in texts {
        assert!(output.contains(text), "{text:?}: {output}");
    }
}

/// Changes the terminal as an editor does.
const EDITOR: &str = r"printf '\e[?1049h\e[?25l'; stty raw; echo editing $((6 * 7)); sleep inf";

/// What was printed on the main screen, which must have been restored after [`EDITOR`].
#[track_caller]
fn after_the_editor(ended: &Ended) -> &str {
    let (_, last) = ended.stdout.rsplit_once("\x1b[?1049h").expect("a screen");
    let is_restored = last.starts_with("\x1b[?1049l") && last.contains("\x1b[?25h");
    assert!(is_restored, "{last:?}");
    last
}

/// Types `line` once the terminal shows a prompt that ends with `place`.
#[track_caller]
fn type_at(terminal: &mut Running, place: &str, line: &str) {
    let before = eventually(&format!("a prompt on {place}"), || {
        let output = terminal.output();
        let last = output.lines().last().unwrap_or_default();
        let is_prompt = ["$ ", "# "].map(|sign| last.ends_with(&format!("{place}:~{sign}")));
        ensure(is_prompt.contains(&true), &output).map(|()| output.matches('\n').count())
    });
    terminal.send(&format!("{line}\n"));
    eventually("the end of the line", || {
        let output = terminal.output();
        ensure(output.matches('\n').count() > before, output)
    });
}

#[test]
fn a_scripted_exam_is_graded_by_weight_and_teaches() {
    let home = Home::new();
    pack(&home);
    let script = format!(
        "hostname; type kubectl; task all; flag 1; task\n\
         ssh host01 'k get namespace team -o name; sudo -i whoami; sleep 1000 &>/dev/null &'\n\
         ssh host02 <<'END'\ncat\ntask; check; hint\n{SOLVE}END\n\
         ssh host01 pgrep -c -f '^sleep.1000'; ssh host01 exit 7; echo status $?\n\
         ssh host01\nsudo -i\ncat\necho $USER@$HOSTNAME\nexit\nexit\nhostname\n\
         ssh host03; ssh ada@host01 true\n"
    );
    let values = ["--set", "one.owner=grace", "--set", "two.owner=ada"];
    let ended = exam(&home, &values, &script).expect(1);
    let told = [
        "\nbase\n",
        "kubectl: not found",
        "Task 1 (70 %)  ssh host01\n",
        " 1  host01  70 %  flagged",
        "namespace/team\nroot\n",
        "Task 2 (30 %)  ssh host02\n",
        "not available in an exam",
        "created\n1\nstatus 7\n",
        "root@controlplane\nbase\n",
        "Could not resolve hostname host03",
        "ada@host01: Permission denied",
        "exams/reports/trial.",
    ];
    expect_texts(&ended.stderr, &told);
    let paper = grade(&ended);
    assert_eq!(paper["earned_hundredths"], 3000, "{ended:?}");
    assert_eq!(paper["passed"], false);
    let domains = json!([
        { "domain": "workloads", "weight": 70, "earned_hundredths": 0 },
        { "domain": "storage", "weight": 30, "earned_hundredths": 3000 },
    ]);
    assert_eq!(paper["domains"], domains);
    assert_eq!(paper["tasks"][0]["flagged"], true);
    assert_eq!(paper["tasks"][1]["missing"], json!([]));
    home.await_no_processes();
    assert!(!home.path().join("exams/sessions/trial").exists());

    // The report outlives the exam.
    assert_eq!(
        exam(&home, &["--report"], "").expect(0).stdout,
        ended.stdout
    );
    let details = run(&mut home.kubedrill(["exam", "trial", "--report=1"]), "").expect(0);
    let taught = [
        "Task 1: Keep a value in a ConfigMap",
        "Create a ConfigMap `owner`",
        "What was missing",
        "\nexit 7\n",
        "--from-literal=name=grace",
        "`kubedrill exam trial --retry 1`",
    ];
    expect_texts(&details.stdout, &taught);
    let script = "kubectl create configmap owner -n team --from-literal=name=grace";
    let retried = grade(&exam(&home, &["--retry", "1"], script).expect(0));
    assert_eq!(retried["seed"], paper["seed"]);
    assert_eq!(retried["given"], json!({ "owner": "grace" }));
    assert_eq!(retried["helped"], json!(["config"]));
    // Another run of the lab is neither resumed in its place nor deleted.
    let record = home.sessions().join("one/session.json");
    let text = fs::read_to_string(&record).expect("a run");
    fs::write(&record, text.replace("grace", "alan")).expect("written");
    let refused = exam(&home, &["--retry", "1"], "").expect(2);
    expect_texts(&refused.stderr, &["a run with other values"]);
    let unknown = exam(&home, &["--retry", "3"], "").expect(2);
    expect_texts(&unknown.stderr, &["choose from 1 to 2"]);
}

#[test]
fn nothing_tells_the_candidate_which_labs_the_exam_has() {
    let home = Home::new();
    pack_without_clusters(&home);
    let look =
        "cat /proc/self/mountinfo /etc/profile.d/kubedrill.sh; env; task all; kubedrill help";
    let script = format!(
        "{look}\nssh host02 sudo -i bash -s <<<'{look}; solution; task review; task config'\n"
    );
    let ended = exam(&home, &[], &script).expect(1);
    expect_texts(
        &ended.stderr,
        &["sessions/host02/", "there is no task `config`"],
    );
    for secret in [
        "/two",
        "Secret title",
        "'config'",
        "storage/none",
        "/root/done",
    ] {
        assert!(!ended.stderr.contains(secret), "{secret}: {ended:?}");
    }
    // Reading the tasks has booted nothing.
    assert_eq!(grade(&ended)["items"][0]["report"], Value::Null);
}

#[test]
fn the_host_cannot_reach_an_exam() {
    let home = Home::new();
    pack_without_clusters(&home);
    let mut exam = Running::start(&mut home.kubedrill(["exam", "trial"]));
    exam.send("ssh host01 'echo booted; sleep inf'\n");
    exam.await_text("booted\n");
    for line in ["kubeconfig trial", "forward host01:22", "cp host01:a b"] {
        let refused = run(&mut home.kubedrill(line.split(' ')), "").expect(2);
        expect_texts(&refused.stderr, &["an exam can't be reached"]);
    }
    let grader = home
        .path()
        .join("exams/sessions/trial/sessions/host01/grader");
    assert!(grader.is_dir() && !grader.join("host.sock").exists());
}

#[test]
fn an_interrupted_exam_resumes_with_its_clock_running() {
    let home = Home::new();
    pack_without_clusters(&home);
    let kept = home.path().join("exams/sessions/trial/exam.json");
    let mut first = Running::start(&mut home.kubedrill(["exam", "trial"]));
    first.send(
        "flag 2; echo note >notes; finish --in 1200\n\
         ssh host01 'sudo touch /root/done; echo done; sleep inf'\n",
    );
    first.await_text("done\n");
    let busy = exam(&home, &[], "").expect(2);
    assert!(busy.stderr.contains("is already running"), "{busy:?}");
    first.signal("TERM");
    expect_texts(&first.wait().stderr, &["`kubedrill exam trial` resumes"]);
    home.await_no_processes();

    let listed = run(&mut home.kubedrill(["list"]), "").expect(0);
    let row = listed.stdout.lines().find(|line| line.starts_with("trial"));
    assert!(
        row.is_some_and(|row| row.contains("interrupted")),
        "{listed:?}"
    );
    let overview = run(&mut home.kubedrill([""; 0]), "").expect(0).stdout;
    let (_, left) = overview.split_once("Exam `trial`: ").expect("a line");
    let minutes = left.split(' ').next().and_then(|word| word.parse().ok());
    assert!(matches!(minutes, Some(..=20_u32)), "{overview}");
    // Without a terminal to confirm on, nothing is discarded.
    let refused = exam(&home, &[], "").expect(2);
    expect_texts(&refused.stderr, &["--resume to continue"]);

    let mut second = Running::start(&mut home.kubedrill(["exam", "trial", "--resume"]));
    second.send("cat notes; task; ssh host01 sudo ls /root; echo seen\n");
    second.await_text("seen\n");
    expect_texts(
        &second.output(),
        &["note\n", "30 %  flagged", "done\nseen\n"],
    );
    second.kill();
    home.await_no_processes();

    // The time runs out during the break.
    let text = fs::read_to_string(&kept).expect("the exam");
    let mut state: Value = serde_json::from_str(&text).expect("JSON");
    state["started_at"] = "2020-01-01T00:00:00Z".into();
    fs::write(&kept, state.to_string()).expect("written");
    let ended = exam(&home, &["--resume"], "echo not read\n").expect(0);
    assert!(ended.stderr.contains("Time is up."), "{ended:?}");
    assert!(!ended.stderr.contains("not read\n"), "{ended:?}");
    let paper = grade(&ended);
    assert_eq!(paper["earned_hundredths"], 7000);
    let limit = &state["limit_seconds"];
    assert_eq!(&paper["used_seconds"], limit);
    assert!(!kept.exists());
    let none = exam(&home, &["--resume"], "").expect(2);
    assert!(none.stderr.contains("has not been started"), "{none:?}");
    fs::create_dir_all(kept.with_file_name("")).expect("a directory");
    fs::write(kept.with_file_name(".kubedrill-session"), "").expect("marked");
    fs::write(&kept, "{").expect("written");
    let advice = ["is damaged", "`kubedrill stop trial-damaged-1` deletes"];
    expect_texts(&exam(&home, &["--resume"], "").expect(5).stderr, &advice);
    home.command(["stop", "trial-damaged-1"]).assert().success();
    let mut never = home.kubedrill(["exam", "mixed", "--report"]);
    let never = run(&mut never, "").expect(2);
    assert!(never.stderr.contains("there is no report"), "{never:?}");
}

#[test]
fn control_c_during_the_grading_loses_nothing() {
    let home = Home::new();
    pack_without_clusters(&home);
    // The first time, this check takes until it is interrupted.
    let file = home.path().join("labs/one/lab.toml");
    let check = "[[task.check]]\nname = 'waits'\nseconds = 60\n\
                 command = 'test -e /root/checking || { touch /root/checking; sleep 60; }'\n";
    fs::write(&file, fs::read_to_string(&file).expect("a lab") + check).expect("written");
    let mut sitting = Running::on_a_terminal(&home, &["exam", "trial"]);
    let line = "ssh host01 sudo touch /root/done; finish </dev/null";
    type_at(&mut sitting, "@base", line);
    let host = home.path().join("exams/sessions/trial/sessions/host01");
    let mark = host.join("sandbox/nodes/etcd1/root/root/checking");
    eventually("the check", || ensure(mark.exists(), sitting.output()));
    sitting.send("\u{3}");
    let ended = sitting.wait().expect(130);
    expect_texts(&ended.stdout, &["the exam has ended"]);
    home.await_no_processes();
    let overview = run(&mut home.kubedrill([""; 0]), "").expect(0);
    expect_texts(&overview.stdout, &["has ended, and is not graded yet"]);
    let paper = grade(&exam(&home, &["--resume"], "").expect(0));
    assert_eq!(paper["earned_hundredths"], 7000);
}

#[test]
fn a_signal_restores_the_screen() {
    let home = Home::new();
    pack_without_clusters(&home);
    for (place, arguments) in [("@etcd1", "start one"), ("@base", "exam trial")] {
        let line = format!("echo $$ >pid; exec $KUBEDRILL {arguments}");
        let mut terminal = Running::typed(&home, &line);
        type_at(&mut terminal, place, EDITOR);
        terminal.await_text("editing 42");
        let pid = fs::read_to_string(home.path().join("pid")).expect("written");
        testkit::signal(pid.trim().parse().expect("a number"), "TERM");
        let ended = terminal.wait().expect(143);
        expect_texts(after_the_editor(&ended), &["interrupted; "]);
        home.await_no_processes();
    }
}

#[test]
fn a_shell_is_not_opened_in_a_lab_instead_of_the_exam() {
    let home = Home::new();
    pack_without_clusters(&home);
    let _running = [["exam", "trial"], ["start", "one"]].map(|arguments| {
        let mut running = Running::start(&mut home.kubedrill(arguments));
        running.send("echo open\n");
        running.await_text("open\n");
        running
    });
    let refused = run(&mut home.kubedrill(["shell"]), "").expect(2);
    expect_texts(&refused.stderr, &["name one of trial, one"]);
    let mut shell = home.kubedrill(["shell", "--lab", "trial"]);
    assert_eq!(run(&mut shell, "hostname").expect(0).stdout, "base\n");
}

#[test]
fn the_clock_reaches_every_terminal_and_the_end_restores_them() {
    let home = Home::new();
    pack_without_clusters(&home);
    let mut main = Running::on_a_small_terminal(&home, &["exam", "trial"]);
    type_at(&mut main, "@base", "ssh host01");
    type_at(&mut main, "@etcd1", "ssh etcd2");
    type_at(&mut main, "@etcd2", "stty size; exit");
    type_at(&mut main, "@etcd1", "sudo -i");
    type_at(&mut main, "root@etcd1", "touch done");
    type_at(&mut main, "root@etcd1", EDITOR);
    main.await_text("editing 42");
    expect_texts(&main.output(), &["24 80"]);

    let mut other = Running::on_a_terminal(&home, &["shell"]);
    for minutes in [15, 5] {
        type_at(
            &mut other,
            "@base",
            &format!("finish --in {}", minutes * 60),
        );
        for terminal in [&mut main, &mut other] {
            terminal.await_text(&format!("*** {minutes} minutes left in the exam ***"));
        }
        other.send("\n");
        other.await_text(&format!("[{minutes} min] "));
    }
    type_at(&mut other, "@base", "finish --in 0");
    expect_texts(&other.wait().expect(0).stdout, &["The exam has ended"]);
    let ended = main.wait().expect(0);
    // A terminal that was still raw would lack the carriage return.
    expect_texts(
        after_the_editor(&ended),
        &["Time is up.\r\n", "Passed: 70 of 100 %"],
    );
    home.await_no_processes();

    let paper = grade(&exam(&home, &["--report"], "").expect(0));
    assert_eq!(paper["ending"], "time-up");
    let commands = paper["tasks"][0]["commands"].as_array().expect("a list");
    let typed = commands.iter().map(|one| json!([one["node"], one["text"]]));
    let expected = json!([
        ["etcd1", "ssh etcd2"],
        ["etcd2", "stty size; exit"],
        ["etcd1", "sudo -i"],
        ["etcd1", "touch done"],
        ["etcd1", EDITOR],
    ]);
    assert_eq!(typed.collect::<Value>(), expected);
}

#[test]
fn leaving_and_finishing_need_confirmation() {
    let home = Home::new();
    pack_without_clusters(&home);
    let mut sitting = Running::on_a_terminal(&home, &["exam", "trial"]);
    type_at(&mut sitting, "@base", "flag 2; finish");
    sitting.await_text("1 task is flagged. 2 tasks are not started. End the exam? [y/N]");
    sitting.send("\n");
    sitting.await_text("Nothing was changed.");
    // Other terminals see the exam too.
    let task = run(&mut home.kubedrill(["task", "2"]), "").expect(0);
    expect_texts(&task.stdout, &["(30 %, flagged)  ssh host02"]);
    home.command(["check"])
        .assert()
        .code(2)
        .stderr(contains("graded at the end"));
    type_at(&mut sitting, "@base", "exit");
    sitting.await_text("Take a break?");
    sitting.send("y\n");
    expect_texts(
        &sitting.wait().expect(1).stdout,
        &["`kubedrill exam trial` resumes"],
    );
    home.await_no_processes();

    let mut sitting = Running::on_a_terminal(&home, &["exam", "trial"]);
    sitting.await_text("[R/s]");
    sitting.send("\n");
    type_at(&mut sitting, "@base", "exit");
    sitting.await_text("Take a break?");
    sitting.send("\n");
    type_at(&mut sitting, "@base", "finish");
    sitting.await_text("End the exam? [y/N]");
    sitting.send("y\n");
    let texts = [
        "Not passed: 0 of 100 %, pass mark 66 %",
        "--report` shows it again",
    ];
    expect_texts(&sitting.wait().expect(1).stdout, &texts);
    home.await_no_processes();

    // These commands exist only in exams.
    let mut start = home.kubedrill(["start", "--discard", "one"]);
    let ended = run(&mut start, "flag 1\nnext\n").expect(1);
    expect_texts(
        &ended.stderr,
        &["works only in an exam", "is running a script"],
    );
}

#[test]
fn the_exam_continues_when_a_host_fails_to_start() {
    let home = Home::new();
    pack_without_clusters(&home);
    let broken = home.path().join("labs/one/lab.toml");
    let mut text = fs::read_to_string(&broken).expect("a lab");
    text += "\n[[setup]]\nrun = \"echo the fault; exit 3\"\n";
    fs::write(&broken, text).expect("written");
    let script = "ssh host01 true; echo status $?; ssh host02 sudo touch /root/done";
    let ended = exam(&home, &[], script).expect(3);
    expect_texts(
        &ended.stderr,
        &["host01 could not be started", "status 255"],
    );
    assert!(!ended.stderr.contains("the fault"), "{ended:?}");
    let paper = grade(&ended);
    assert_eq!(paper["earned_hundredths"], 3000);
    expect_texts(&paper["tasks"][0]["failure"].to_string(), &["the fault"]);
    // Only the other task says something about the candidate.
    let listed = run(&mut home.kubedrill(["list", "trial", "--format=json"]), "");
    let counted = &grade(&listed)[0]["attempts"][0]["competencies"];
    let expected =
        json!([{ "competency": "storage/none", "weight": 30, "earned_hundredths": 3000 }]);
    assert_eq!(*counted, expected);
    home.await_no_processes();
}

#[test]
#[ignore = "repeats this module; `.ci/full user` runs it"]
fn tests_pass_as_an_ordinary_user() {
    rerun_as_an_ordinary_user(module_path!(), &[]);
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
    assert_eq!(exams.len(), 6, "{listed:?}");
}
