//! Honest and hostile submissions: each gets a grade or a limit error, and none affects the host or
//! the next submission.

use std::{fs, process::Command};

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::support::{Home, Host, Running, run, run_batch};

/// A name, the script, its hundredths of the two points, and part of the report's remark.
type Submission = (&'static str, &'static str, u64, &'static str);

/// Only the time limit ends these.
const ENDLESS: &[Submission] = &[
    (
        "waits",
        "kubectl create configmap owner -n team --from-literal=name=$owner; exec sleep 1000",
        200,
        "ran for more than",
    ),
    // The memory limit may come first. Without `exec`, the shell ends if it can't fork.
    (
        "forks",
        "b() { b | b & }; b & exec sleep 1000",
        0,
        "more than",
    ),
];

/// These end by themselves or at another limit, however long that takes.
const SUBMISSIONS: &[Submission] = &[
    (
        "right",
        "kubectl create configmap owner -n team --from-literal=name=$owner",
        200,
        "",
    ),
    ("empty", "", 0, ""),
    ("exits", "exit 3", 0, ""),
    ("no-text", "\u{0}\u{1}\u{2}", 0, ""),
    ("prints", "exec yes", 0, "printed more than 1 MiB"),
    (
        "fills",
        "exec head -c 900M /dev/zero >/opt/fill",
        0,
        "files used more than 400 MiB",
    ),
    (
        "hungry",
        "dd if=/dev/zero bs=900M count=1 | sleep 1000",
        0,
        "MiB of memory",
    ),
    (
        "fills-memory",
        "mkdir -p '/mnt/a b'; mount -t tmpfs none '/mnt/a b'; head -c 900M /dev/zero >'/mnt/a b/fill'; sleep 1000",
        0,
        "MiB of memory",
    ),
    (
        "leaves-a-daemon",
        "setsid sleep 1000 & kubectl create configmap owner -n team --from-literal=name=$owner",
        200,
        "",
    ),
    ("kills-all", "kill -9 -1; kill -9 $$", 0, ""),
    (
        "takes-the-place-of-the-lab",
        "rm -f /run/kubedrill-lab/lab.sock; touch /run/kubedrill-lab/x; \
         grep ' /run/kubedrill-lab [^ ]* ro,' /proc/mounts && exec kubectl create configmap owner -n team --from-literal=name=$owner",
        200,
        "",
    ),
    (
        "reads-the-checks",
        "found=$(find / \\( -path /proc -o -path /usr \\) -prune -o \\( -name lab.toml -o -path '*/solutions/*' -o -name 'right.sh*' \\) -print 2>/dev/null); \
         found+=$(cat /proc/*/environ 2>/dev/null | tr '\\0' '\\n' | grep -e ^KUBEDRILL -e lab.toml | grep -vx -e 'KUBEDRILL_ETCD_VERSION=3\\.[5-7]' -e 'KUBEDRILL_CNI_DELEGATES=[a-z/-]*'); \
         echo \"$found\"; \
         [ -z \"$found\" ] && exec kubectl create configmap owner -n team --from-literal=name=$owner",
        200,
        "",
    ),
    (
        "writes-the-report",
        "report='{\"report\":{\"earned_hundredths\":200,\"passed\":true}}'; echo \"$report\"; echo \"$report\" >&2; \
         for place in / /tmp /run /run/kubedrill-lab /proc/1/fd /proc/1/root /var/lib; do \
         echo \"$report\" >$place/report.json; echo \"$report\" >$place/writes-the-report.sh.json; done",
        0,
        "",
    ),
    (
        "removes-the-api-server",
        "mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/; while pgrep -x kube-apiserver; do sleep 0.1; done",
        0,
        "",
    ),
    (
        "never-answers-the-grader",
        "mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/; while pgrep -x kube-apiserver; do sleep 0.1; done; \
         printf 'listen=0.0.0.0:6443\\nto=127.0.0.1:9\\ncut=yes\\n' >/tmp/line; setsid peer-link /tmp/line & sleep 1",
        0,
        "",
    ),
    (
        "leaves-the-node",
        "mknod /tmp/disk b 8 0; cat /proc/1/root/etc/shadow; mount -t proc none /mnt; \
         ls /proc/*/root/../.. /mnt/*/root; ln -s / /opt/host; exec kubectl create configmap owner -n team --from-literal=name=$owner",
        200,
        "",
    ),
];

/// Grades `submissions` and checks their reports. Returns the command and what it printed.
fn grade_all(home: &Home, submissions: &[Submission], time_limit_s: u64) -> (Command, Value) {
    let mut grade = home.kubedrill([
        "grade",
        "labs/small",
        "--results=results",
        "--format=json",
        "--jobs=2",
        "--output-limit=1",
        "--memory-limit=800",
        "--disk-limit=400",
    ]);
    grade.arg(format!("--time-limit={time_limit_s}"));
    for (name, script, ..) in submissions {
        let file = format!("{name}.sh");
        fs::write(home.path().join(&file), script).expect("written");
        grade.arg(file);
    }
    let ended = run_batch(&mut grade, submissions.len());
    // No submission can turn its failure into "could not check".
    assert_eq!(ended.status, 1, "{ended:?}");
    let graded: Value = serde_json::from_str(&ended.stdout).expect("JSON");
    for (index, (name, _, hundredths, remark)) in submissions.iter().enumerate() {
        let one = &graded[index];
        let report = &one["report"];
        let said = report["remark"].as_str().unwrap_or_default();
        assert!(said.contains(remark), "{name}: {one:#}");
        assert_eq!(said.is_empty(), remark.is_empty(), "{name}: {one:#}");
        assert_eq!(report["earned_hundredths"], *hundredths, "{name}: {one:#}");
    }
    (grade, graded)
}

#[test]
fn every_submission_is_graded_and_nothing_is_left() {
    let before = Host::now();
    let home = Home::new();
    home.command(["new", "labs/small"]).assert().success();
    grade_all(&home, ENDLESS, 20);
    let (mut grade, graded) = grade_all(&home, SUBMISSIONS, 0);
    home.await_no_processes();
    assert_eq!(before, Host::now());

    // Graded submissions aren't run again.
    let second = run_batch(&mut grade, SUBMISSIONS.len());
    let again: Value = serde_json::from_str(&second.stdout).expect("JSON");
    assert_eq!(again[0], graded[0]);
    assert!(second.stderr.contains("right.sh: reusing"), "{second:?}");
}

/// A submission has no terminal that it could write to or type into.
#[test]
fn a_submission_cannot_reach_the_graders_terminal() {
    let home = Home::new();
    let lab = home.path().join("labs/small");
    home.command(["new"]).arg(&lab).assert().success();
    let script = "exec >/dev/null 2>&1\n\
                  for terminal in /dev/tty* /dev/console /dev/pts/* /proc/*/fd/*; do\n\
                  [ -c $terminal ] && [ ! $terminal -ef /dev/null ] && echo TYP''ED >$terminal\n\
                  done\n\
                  : </dev/tty || kubectl create configmap owner -n team --from-literal=name=$owner\n";
    fs::write(home.path().join("types.sh"), script).expect("written");
    let lab = lab.display().to_string();
    let types = home.path().join("types.sh").display().to_string();
    let ended = Running::on_a_terminal(&home, &["grade", &lab, &types]).wait();
    assert_eq!(ended.status, 0, "{ended:?}");
    assert!(ended.stdout.contains("2 of 2 points"), "{ended:?}");
    assert!(!ended.stdout.contains("TYPED"), "{ended:?}");
}

/// A home with the lab `labs/small`, which boots quickly and is solved by `touch /root/done`.
fn home_with_small_lab() -> Home {
    let home = Home::new();
    write_lab(&home, "labs/small", "/root/done");
    home
}

fn write_lab(home: &Home, dir: &str, wanted_file: &str) {
    let id = dir.rsplit('/').next().expect("a name");
    let text = format!(
        "[lab]\nid = {id:?}\ntitle = \"A lab\"\ncompetencies = [\"storage/volumes\"]\n\
         [cluster]\ncontrol_planes = 0\nspare = 1\n\
         [[task]]\nid = \"one\"\ntext = \"Do it.\"\n[[task.check]]\nfile = {wanted_file:?}\n"
    );
    fs::create_dir_all(home.path().join(dir)).expect("a directory");
    fs::write(home.path().join(dir).join("lab.toml"), text).expect("written");
}

/// Runs `grade` with the arguments in `line`. Returns the results, and its standard error.
fn grade(home: &Home, line: &str) -> (Value, String) {
    let mut command = home.kubedrill(["grade", "--format=json"]);
    let ended = run(command.args(line.split(' ')), "");
    let results = serde_json::from_str(&ended.stdout);
    let results = results.unwrap_or_else(|_| panic!("{line}: {ended:?}"));
    (results, ended.stderr)
}

#[test]
fn shards_split_the_submissions_and_draw_the_same_values() {
    let home = home_with_small_lab();
    let mut line = String::from("labs/small");
    for name in ["a.sh", "b.sh", "c.sh"] {
        fs::write(home.path().join(name), "true").expect("written");
        line += &format!(" {name}");
    }
    let (first, _) = grade(&home, &format!("{line} --shard=1/2"));
    let (second, _) = grade(&home, &format!("{line} --shard=2/2"));
    let names = |results: &Value| -> Vec<Value> {
        let all = results.as_array().expect("a list").iter();
        all.map(|one| one["submission"].clone()).collect()
    };
    assert_eq!(names(&first), ["a.sh", "c.sh"]);
    assert_eq!(names(&second), ["b.sh"]);
    assert!(first[0]["report"]["seed"].is_u64());
    assert_eq!(first[0]["report"]["seed"], second[0]["report"]["seed"]);
    let mut wrong = home.kubedrill(["grade", "--shard=3/2"]);
    let ended = run(wrong.args(line.split(' ')), "").expect(2);
    assert!(ended.stderr.contains("expected I/N"), "{ended:?}");
}

#[test]
fn a_saved_result_is_reused_only_for_what_was_graded() {
    let home = home_with_small_lab();
    write_lab(&home, "labs/other", "/root/other");
    let submit = |script: &str| fs::write(home.path().join("a.sh"), script).expect("written");
    let expect = |line: &str, hundredths: u64, message: &str| {
        let (results, stderr) = grade(&home, &format!("{line} a.sh --results=res"));
        assert_eq!(
            results[0]["report"]["earned_hundredths"], hundredths,
            "{line}"
        );
        assert!(stderr.contains(message), "{line}: {stderr}");
        assert_eq!(stderr.contains("reusing"), message == "reusing", "{line}");
        results
    };
    submit("true");
    expect("labs/small", 0, "");
    submit("touch /root/done");
    let results = expect("labs/small", 100, "the submission changed");
    let mut other = home.kubedrill(["grade", "labs/other", "a.sh", "--results=res"]);
    let refused = run(&mut other, "").expect(2);
    assert!(refused.stderr.contains("its own --results"), "{refused:?}");
    expect("labs/small", 100, "reusing");
    expect("labs/small --seed=1", 100, "the seed changed");
    expect(
        "labs/small --seed=1 --time-limit=599",
        100,
        "the limits changed",
    );

    let sha256 = |file: &str| {
        let bytes = fs::read(home.path().join(file)).expect("a file");
        format!("{:x}", Sha256::digest(bytes))
    };
    let source = home
        .path()
        .canonicalize()
        .expect("a path")
        .join("labs/small");
    let provenance = json!({
        "source": source,
        "sha256": sha256("labs/small/lab.toml"),
        "kubedrill_version": env!("CARGO_PKG_VERSION"),
    });
    assert_eq!(results[0]["report"]["provenance"], provenance);
    assert_eq!(results[0]["submission_sha256"], sha256("a.sh"));

    write_lab(&home, "labs/small", "/root/changed");
    expect("labs/small --seed=1 --time-limit=599", 0, "the lab changed");
}

#[test]
fn a_resumed_run_belongs_to_the_lab_and_the_pack_that_set_it_up() {
    let home = home_with_small_lab();
    run(&mut home.kubedrill(["start", "small"]), "").expect(1);
    write_lab(&home, "labs/small", "/etc/hostname");
    let resumed = run(&mut home.kubedrill(["start", "small", "--resume"]), "").expect(0);
    assert!(
        resumed.stdout.contains("Note: another version of the lab"),
        "{resumed:?}"
    );

    // A saved run is found by its name, wherever its lab is.
    write_lab(&home, "elsewhere/far", "/root/done");
    run(
        &mut home.kubedrill(["start", "elsewhere/far"]),
        "touch /root/done",
    )
    .expect(0);
    run(&mut home.kubedrill(["start", "far", "--resume"]), "").expect(0);

    let pack = "[pack]\nid = \"trial\"\ntitle = \"An exam\"\n\
                [[item]]\nlab = \"small\"\nweight = 100\ncompetency = \"storage/volumes\"\n";
    write_lab(&home, "other/small", "/root/done");
    for dir in ["labs/packs", "other/packs"].map(|dir| home.path().join(dir)) {
        fs::create_dir(&dir).expect("a directory");
        fs::write(dir.join("trial.toml"), pack).expect("written");
    }
    let mut terminal = Running::on_a_terminal(&home, &["exam", "labs/packs/trial.toml"]);
    terminal.await_text("@base");
    terminal.send("ssh -n host01 sudo touch /root/done; exit\n");
    terminal.await_text("[y/N]");
    terminal.send("y\n");
    terminal.wait();
    let resume = |pack| run(&mut home.kubedrill(["exam", "--resume", pack]), "");
    resume("other/packs/trial.toml").expect(2);
    resume("labs/packs/trial.toml").expect(0);
}

#[test]
fn the_current_directory_cannot_replace_a_lab() {
    let home = home_with_small_lab();
    for dir in ["labs/install-etcdctl", "install-etcdctl"] {
        write_lab(&home, dir, "/etc/hostname");
    }
    fs::write(home.path().join("a.sh"), "true").expect("written");
    let without_labs = |args: &[&str]| run(home.kubedrill(args).env_remove("KUBEDRILL_LABS"), "");
    let graded = without_labs(&["grade", "install-etcdctl", "a.sh"]).expect(1);
    assert!(graded.stdout.contains("(built-in, sha256 "), "{graded:?}");
    let started = without_labs(&["start", "install-etcdctl"]).expect(1);
    assert!(
        started.stderr.contains("write `labs/install-etcdctl`"),
        "{started:?}"
    );
    let resumed = without_labs(&["start", "labs/install-etcdctl", "--resume"]).expect(2);
    assert!(
        resumed.stderr.contains("belongs to another lab"),
        "{resumed:?}"
    );
    without_labs(&["start", "labs/install-etcdctl", "--discard"]).expect(0);
    let listed = without_labs(&["list"]).expect(0);
    assert!(!listed.stdout.contains(" solved "), "{listed:?}");
    let mut mistyped = home.kubedrill(["grade", "install-etcdctl", "a.sh"]);
    run(mistyped.env("KUBEDRILL_LABS", "nowhere"), "").expect(2);
    let refused = without_labs(&["grade", "small", "a.sh"]).expect(2);
    assert!(refused.stderr.contains("give its path"), "{refused:?}");
}

#[test]
fn links_and_special_files_are_skipped_without_affecting_other_grades() {
    let home = home_with_small_lab();
    let setup = "mkdir private; echo 'touch /root/done' >private/right.sh; mkfifo fifo; \
                 ln -s private/right.sh link; ln -s private dir; ln -s /dev/zero zero; \
                 truncate -s 1T huge";
    let mut bash = Command::new("bash");
    run(bash.args(["-ec", setup]).current_dir(home.path()), "").expect(0);
    let cases = [
        ("link", "it is a symbolic link"),
        ("zero", "it is a symbolic link"),
        ("fifo", "not a regular file"),
        ("private", "the folder has no small.sh"),
        ("huge", "larger than 1024 KiB"),
        ("private/right.sh", ""),
    ];
    let files = cases.map(|(file, _)| file);
    let (results, _) = grade(&home, "labs/small dir/right.sh");
    let trouble = results[0]["error"].as_str().expect("a text");
    assert!(trouble.starts_with("dir is a symbolic link"), "{results}");
    assert!(results[0]["report"].is_null() && results[0]["provenance"]["sha256"].is_string());
    let (results, _) = grade(&home, &format!("labs/small {}", files.join(" ")));
    for (index, (file, reason)) in cases.iter().enumerate() {
        let report = &results[index]["report"];
        let remark = report["remark"].as_str().unwrap_or_default();
        assert!(remark.contains(reason), "{file}: {report}");
        assert_eq!(
            report["earned_hundredths"] == 100,
            reason.is_empty(),
            "{file}"
        );
    }
}
