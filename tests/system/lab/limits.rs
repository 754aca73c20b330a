//! The memory and disk limits hold wherever a submission puts its data, and honest ones keep their
//! points. The submissions are in `limits/rows.txt`.

use std::{fs, os::unix::fs::chown, path::PathBuf, process::Command};

use serde_json::Value;
use testkit::{ensure, eventually};

use crate::support::{
    Home, Running, copy_tree, is_root, program, rerun_as_an_ordinary_user, run, run_batch,
};

const V1_ROOT: &str = "/sys/fs/cgroup/memory";
const LIMITS: [&str; 2] = ["--memory-limit=64", "--disk-limit=64"];

/// Its setup leaves a daemon with the step's streams. A submission can make its check wait.
const LAB: &str = r#"
[lab]
id = "small"
title = "A lab"
competencies = ["storage/volumes"]
[cluster]
control_planes = 0
spare = 1
[[setup]]
run = "exec 7<&0; sleep 1000 & echo $! >/root/daemon; echo hello | tee /dev/stderr >/root/copied"
[[task]]
id = "one"
text = "Do it."
[[task.check]]
name = "it is done"
command = "touch /root/grading; [ ! -e /root/slow ] || sleep 1000; test -e /root/done"
seconds = 60
"#;

fn home_with_lab() -> Home {
    let home = Home::new();
    fs::create_dir_all(home.path().join("labs/small")).expect("a directory");
    fs::write(home.path().join("labs/small/lab.toml"), LAB).expect("written");
    home
}

/// Part of the remark for a row; `None` if the row isn't run.
fn remark_for(result: &str, has_cgroup: bool) -> Option<&'static str> {
    match (result, has_cgroup) {
        ("passes", _) => Some(""),
        ("memory", _) | ("hidden-memory" | "kernel", true) => Some("more than 64 MiB of memory"),
        ("disk", false) => Some("files used more than 64 MiB"),
        ("hidden" | "hidden-memory", false) => Some("the limits could not be checked for"),
        ("kernel", false) | ("disk" | "hidden", true) => None,
        _ => panic!("unknown result {result}"),
    }
}

fn grade_rows(home: &Home, mut grade: Command, has_cgroup: bool) {
    grade
        .args(["labs/small", "--format=json", "--jobs=6"])
        .args(LIMITS);
    grade.envs((!has_cgroup).then_some(("KUBEDRILL_CGROUPS", "off")));
    let mut rows = Vec::new();
    let lines = include_str!("limits/rows.txt").lines();
    for line in lines.filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (result, rest) = line.split_once(' ').expect("a result");
        let (name, script) = rest.split_once(' ').expect("a name");
        if let Some(remark) = remark_for(result, has_cgroup) {
            let text = format!("{}{script}\n", include_str!("limits/functions.sh"));
            fs::write(home.path().join(format!("{name}.sh")), text).expect("written");
            grade.arg(format!("{name}.sh"));
            rows.push((name, remark));
        }
    }
    let ended = run_batch(&mut grade, rows.len()).expect(1);
    let graded: Value = serde_json::from_str(&ended.stdout).expect("JSON");
    let mut wrong = String::new();
    for (index, (name, remark)) in rows.into_iter().enumerate() {
        let (report, output) = (&graded[index]["report"], &graded[index]["output"]);
        let said = report["remark"].as_str().unwrap_or_default();
        let hundredths = if remark.is_empty() { 100 } else { 0 };
        if !said.contains(remark) || report["earned_hundredths"] != hundredths {
            wrong += &format!("{name}: {said:?}, {output}\n");
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
}

#[test]
fn measuring_finds_what_is_hidden() {
    let home = home_with_lab();
    grade_rows(&home, home.kubedrill(["grade"]), false);
}

/// Starts a lab with limits. Returns it with its cgroup's directory, if it has one.
fn start(home: &Home) -> (Running, Option<PathBuf>) {
    let mut start = home.kubedrill(["start", "labs/small", "--discard"]);
    let mut lab = Running::start(start.args(LIMITS).env("KUBEDRILL_LOG", "debug"));
    lab.await_text("measured the nodes");
    let output = lab.output();
    let dir = output
        .split('"')
        .find(|text| text.starts_with("/sys/fs/cgroup/"));
    (lab, dir.map(PathBuf::from))
}

#[test]
fn a_cgroup_limits_memory_and_is_removed() {
    let home = home_with_lab();
    let (mut lab, cgroup) = start(&home);
    let Some(cgroup) = cgroup else {
        let is_writable = nix::unistd::access(V1_ROOT, nix::unistd::AccessFlags::W_OK).is_ok();
        assert!(!is_writable, "{}", lab.output());
        return;
    };
    assert!(cgroup.exists());
    lab.kill();
    eventually("the cgroup's removal", || {
        ensure(!cgroup.exists(), "it exists")
    });
    home.await_no_processes();
    // With cgroup v1, this is left if all of kubedrill's processes are killed at once.
    let abandoned = cgroup.with_file_name(format!("kubedrill-{}-0", lab.pid()));
    if cgroup.starts_with(V1_ROOT) {
        fs::create_dir(&abandoned).expect("a cgroup");
    }
    grade_rows(&home, home.kubedrill(["grade"]), true);
    assert!(!abandoned.exists());
}

#[test]
fn limits_apply_to_the_labs_of_an_exam() {
    let home = home_with_lab();
    let pack = "[pack]\nid = \"trial\"\ntitle = \"An exam\"\n\
                [[item]]\nlab = \"small\"\nweight = 100\ncompetency = \"storage/volumes\"\n";
    let script = "touch done; mount -t ramfs r /opt; head -c 96M /dev/zero >/opt/f";
    for (dir, name, text) in [
        ("labs/packs", "trial.toml", pack),
        ("ada", "small.sh", script),
    ] {
        fs::create_dir(home.path().join(dir)).expect("a directory");
        fs::write(home.path().join(dir).join(name), text).expect("written");
    }
    let mut grade = home.kubedrill(["grade", "labs/packs/trial.toml", "ada", "--format=json"]);
    let ended = run(grade.args(LIMITS), "").expect(1);
    assert!(ended.stdout.contains("64 MiB of memory"), "{ended:?}");
}

#[test]
fn a_lab_that_is_over_the_limit_by_itself_is_not_the_students_fault() {
    let home = home_with_lab();
    let lab = LAB.replace("exec 7<&0", "fallocate -l 96M /root/f");
    fs::write(home.path().join("labs/small/lab.toml"), lab).expect("written");
    let ended = run(home.kubedrill(["start", "labs/small"]).args(LIMITS), "").expect(2);
    assert!(ended.stderr.contains("before the script"), "{ended:?}");
}

#[test]
#[ignore = "slow: runs the module again, and the rows with a range of IDs too"]
fn tests_pass_as_an_ordinary_user() {
    rerun_as_an_ordinary_user(module_path!(), &[]);
    if !is_root() {
        return;
    }
    let home = home_with_lab();
    copy_tree(&program(), &home.path().join("kubedrill"));
    chown(home.path(), Some(65534), None).expect("a new owner");
    // The range exists only in this mount namespace.
    let script = "echo 65534:200000:65536 >range; command -v newuidmap >&2
        mount --bind range /etc/subuid; mount --bind range /etc/subgid
        exec setpriv --reuid=65534 --regid=65534 --clear-groups ./kubedrill grade \"$@\"";
    let mut grade = Command::new("unshare");
    home.set_up(grade.args(["--mount", "sh", "-ec", script, "sh"]));
    grade.env_remove("KUBEDRILL_LABS");
    grade_rows(&home, grade, false);
}
