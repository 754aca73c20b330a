//! `reuse_setup`: runs that boot copies of a lab that was set up once.

use std::{
    collections::BTreeSet,
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::Command,
};

use nix::sys::statfs::{OVERLAYFS_SUPER_MAGIC, statfs};
use serde_json::Value;
use testkit::{ensure, eventually};

use crate::support::{Home, Running, rerun_as_an_ordinary_user, run};

/// Its setup leaves a random token, which tells whether two runs share a setup.
const LAB: &str = r#"
[lab]
id = "shared"
title = "A lab"
reuse_setup = true

[cluster]
system_addons = false

[[setup]]
run = '''
set -e
cp /proc/sys/kernel/random/uuid /usr/local/share/token
echo whole >/root/damaged
kubectl create deploy web --image=nginx
'''
until = { object = "deploy/web", condition = "Available" }

[[fault]]
text = "whole"
file = "/root/damaged"
becomes = "broken"

[[task]]
id = "own"
text = "Create the ConfigMap `own`."

[[task.check]]
name = "the ConfigMap exists"
command = "kubectl get configmap own"
"#;

/// Prints the token, and solves the lab only if nothing differs from a fresh one.
const SUBMISSION: &str = r#"set -ex
grep broken /root/damaged
mkdir /root/mine
[ "$(kubectl get pods -o jsonpath='{..restartCount} {..ready}')" = '0 true' ]
kubectl exec deploy/web -- curl -sf -o /dev/null localhost
kubectl create configmap own
set +x; cat /usr/local/share/token"#;

/// Writes the lab, and returns an empty directory for `TMPDIR`.
fn prepare(home: &Home, lab: &str) -> PathBuf {
    let (dir, temporary) = (home.path().join("shared"), home.path().join("tmp"));
    for dir in [&dir, &temporary] {
        fs::create_dir(dir).expect("a directory");
        fs::set_permissions(dir, fs::Permissions::from_mode(0o755)).expect("open it");
    }
    fs::write(dir.join("lab.toml"), lab).expect("the lab is written");
    temporary
}

/// On overlayfs, every run starts from scratch.
fn can_copy(home: &Home) -> bool {
    statfs(home.path()).expect("statfs").filesystem_type() != OVERLAYFS_SUPER_MAGIC
}

fn grade_four(home: &Home, script: &str) -> Command {
    let mut grade = home.kubedrill(["grade", "./shared", "--format=json", "--jobs=2"]);
    for name in ["a", "b", "c", "d"] {
        fs::write(home.path().join(name), script).expect("written");
        grade.arg(name);
    }
    grade
        .args(["--time-limit=0"])
        .env("TMPDIR", home.path().join("tmp"));
    grade
}

/// The different last lines of the submissions' output.
fn tokens(stdout: &str) -> BTreeSet<String> {
    let graded: Vec<Value> = serde_json::from_str(stdout).expect("JSON");
    let token = |one: &Value| Some(one["output"].as_str()?.lines().last()?.to_owned());
    graded
        .iter()
        .map(|one| token(one).expect("output"))
        .collect()
}

#[track_caller]
fn await_empty(dir: &Path) {
    eventually("the template to be removed", || {
        let left: Vec<_> = fs::read_dir(dir).expect("a directory").collect();
        ensure(left.is_empty(), format!("{left:?}"))
    });
}

#[test]
fn submissions_share_the_setup_and_nothing_else() {
    let home = Home::new();
    let temporary = prepare(&home, LAB);
    let ended = run(&mut grade_four(&home, SUBMISSION), "").expect(0);
    let expected = if can_copy(&home) { 1 } else { 4 };
    assert_eq!(tokens(&ended.stdout).len(), expected, "{ended:?}");
    assert_eq!(fs::read_dir(temporary).expect("a directory").count(), 0);
}

/// The same lab on one machine without Kubernetes, which is much cheaper.
fn without_kubernetes() -> String {
    let lines = LAB.lines().filter(|line| !line.contains("deploy"));
    let lab = lines.collect::<Vec<_>>().join("\n");
    lab.replace("system_addons = false", "control_planes = 0\nspare = 1")
        .replace("kubectl get configmap own", "true")
}

#[test]
fn a_lab_is_copied_only_if_it_allows_that() {
    let home = Home::new();
    prepare(
        &home,
        &without_kubernetes().replace("reuse_setup = true", ""),
    );
    let ended = run(&mut grade_four(&home, "cat /usr/local/share/token"), "").expect(0);
    assert_eq!(tokens(&ended.stdout).len(), 4, "{ended:?}");
}

#[test]
fn a_template_is_removed_when_its_owner_is_killed() {
    let home = Home::new();
    let temporary = prepare(&home, &without_kubernetes());
    let mut grade = Running::start(&mut grade_four(&home, "touch /root/began; sleep infinity"));
    eventually("two submissions to run", || {
        let homes = fs::read_dir(&temporary).expect("a directory").flatten();
        let began = "sessions/shared/sandbox/nodes/etcd1/root/root/began";
        let running = homes.filter(|home| home.path().join(began).exists());
        ensure(running.count() == 2, grade.output())
    });
    grade.kill();
    await_empty(&temporary);
    home.await_no_processes();
}

#[test]
fn later_resets_boot_a_copy() {
    let home = Home::new();
    let temporary = prepare(&home, &without_kubernetes());
    let terminal = &mut Running::typed(&home, "TMPDIR=$PWD/tmp exec \"$KUBEDRILL\" start ./shared");
    let (mut starts, mut previous) = (0, String::new());
    let await_start = |terminal: &Running, count| {
        eventually("the shell", || {
            let output = terminal.output();
            let last = output.split("Ready after").nth(count).unwrap_or_default();
            ensure(last.contains("root@etcd1"), &output)
        });
    };
    // The template is prepared in the background, so it may take several resets.
    eventually("two runs with one setup", || {
        starts += 1;
        await_start(terminal, starts);
        let script =
            "mkdir /root/mine && grep -q broken /root/damaged && cat /usr/local/share/token";
        let token = run(&mut home.kubedrill(["shell"]), script).expect(0).stdout;
        run(&mut home.kubedrill(["reset", "shared"]), "").expect(0);
        let is_copy = token == std::mem::replace(&mut previous, token.clone());
        ensure(is_copy || !can_copy(&home) && starts > 2, token)
    });
    await_start(terminal, starts + 1);

    // Someone cleans the temporary directory: the next reset starts from scratch.
    for dir in fs::read_dir(&temporary).expect("a directory").flatten() {
        let _ = fs::remove_file(dir.path().join("sessions/shared/session.json"));
    }
    run(&mut home.kubedrill(["reset", "shared"]), "").expect(0);
    await_start(terminal, starts + 2);
    terminal.send("exit\n");
    await_empty(&temporary);
}

#[test]
#[ignore = "repeats this module; `.ci/full user` runs it"]
fn tests_pass_as_an_ordinary_user() {
    rerun_as_an_ordinary_user(module_path!(), &[]);
}
