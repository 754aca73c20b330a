//! Saved work outlasts damaged files, upgrades, a full disk and later runs.

use std::path::Path;
use std::process::Command;
use std::{env, fs};

use serde_json::Value;

use crate::support::{Ended, Home, program, run};

/// Writes the lab `note`, which is solved by `/root/work`, the exam `trial`, and a class.
const COURSE: &str = r#"
mkdir -p labs/note labs/packs class late
cat >labs/note/lab.toml <<END
lab = { id = "note", title = "A note", competencies = ["storage/volumes"] }
cluster = { control_planes = 0, spare = 1 }
setup = [{ copy = "motd", to = "/root/motd" }]
task = [{ id = "work", text = "Write it.", check = [{ file = "/root/work" }] }]
END
echo welcome >labs/note/motd
cat >labs/packs/trial.toml <<END
pack = { id = "trial", title = "A trial", minutes = 600 }
item = [{ lab = "note", weight = 100 }]
END
echo "$work" | tee class/ada.sh class/bob.sh >late/cy.sh
"#;

/// What every script can use. `leave_exam COMMAND [FLAG…]` begins the exam, runs a command on `base`, and
/// takes a break.
const PRELUDE: &str = r#"
work='echo precious >/root/work'
kubedrill() { "$KUBEDRILL" "$@"; }
leave_exam() {
  coproc { exec "$KUBEDRILL" exam trial "${@:2}" <<<"$1; echo worked; sleep inf"; }
  local pid=$COPROC_PID
  grep -q worked <&${COPROC[0]}
  kill $pid
  wait $pid || [ $? = 143 ]
}
"#;

const SAVE_LAB: &str = r#"kubedrill start note --seed 4711 <<<"$work""#;
const FINISH_EXAM: &str = r#"kubedrill exam trial --seed 4711 <<<"ssh host01 '$work'""#;
const LEAVE_EXAM: &str = r#"leave_exam "ssh host01 '$work'""#;
const GRADE_CLASS: &str = "kubedrill grade labs/note --class class --results results";

/// Each damages the file `$f`.
const DAMAGES: [&str; 4] = [
    ": >$f",
    "truncate -s $(($(stat -c %s $f) / 2)) $f",
    r"printf '\0\377\0' | dd of=$f bs=1 seek=40 conv=notrunc status=none",
    "rm $f",
];

/// A directory with [`COURSE`], and kubedrill's home in `state`. Scripts see it as `/mnt`, so saved paths
/// are the same on every machine. They run as root of a user namespace, and can copy a node's files.
struct Account(Home);

impl Account {
    fn after(steps: &[&str]) -> Self {
        let account = Self(Home::new());
        account.ok(&(COURSE.to_owned() + &steps.join("\n")));
        account
    }

    #[track_caller]
    fn run(&self, script: &str) -> Ended {
        let mut command = Command::new("unshare");
        command.args(["--map-root-user", "--mount", "bash", "-ec"]);
        command.arg(format!("mount --bind . /mnt; cd /mnt; {PRELUDE}{script}"));
        self.0.set_up(command.env("KUBEDRILL", program()));
        command.env("KUBEDRILL_HOME", "/mnt/state");
        let ended = run(command.env_remove("KUBEDRILL_LABS"), "");
        assert!(ended.status <= 5, "{script}: {ended:?}");
        ended
    }

    #[track_caller]
    fn ok(&self, script: &str) -> String {
        self.run(script).expect(0).stdout
    }

    #[track_caller]
    fn json(&self, line: &str) -> Value {
        let ended = self.run(&format!("kubedrill {line} --format json"));
        serde_json::from_str(&ended.stdout).unwrap_or_else(|_| panic!("{line}: {ended:?}"))
    }

    /// Damages each file below `dirs`, apart from the nodes' own, in each way. After each, it calls
    /// `check` with the file's path, and then restores `top`.
    fn for_each_damage(&self, top: &str, dirs: &str, check: impl Fn(&str)) {
        let find = format!("cp -a {top} intact; find {dirs} -name nodes -prune -o -type f -print");
        let files = self.ok(&find);
        assert!(files.contains(".json"), "{files}");
        for (file, damage) in files
            .lines()
            .flat_map(|file| DAMAGES.map(|one| (file, one)))
        {
            println!("f={file}; {damage}");
            let script = format!(
                "rm -rf {top}; cp -a intact {top}; f={file}; {damage}; cmp -s $f intact/${{f#*/}} || echo changed"
            );
            if self.ok(&script) == "changed\n" {
                check(file);
            }
        }
    }

    /// The learner's file must be on a node in `dir`.
    #[track_caller]
    fn expect_work_in(&self, dir: &str) {
        let found = self.ok(&format!("find {dir} -path '*/root/root/work' | xargs cat"));
        assert_eq!(found, "precious\n", "{dir}");
    }

    /// Runs a command that reads the damaged `file`. If that moves a session aside, checks it and the
    /// message, and returns its new directory.
    #[track_caller]
    fn moves_aside(&self, line: &str, file: &str) -> Result<String, Ended> {
        let ended = self.run(&format!("kubedrill {line}"));
        let moved = self.ok("ls -d state/damaged/sessions/* || true");
        let Some(moved) = moved.lines().next() else {
            return Err(ended);
        };
        let said = format!("{ended:?}");
        assert!(
            said.contains(file) && said.contains(moved),
            "{line}: {said}"
        );
        self.expect_work_in(moved);
        Ok(moved.to_owned())
    }

    /// After any damage in `session`, `resume` either gives full marks, or keeps the work and says
    /// where. If it moves the session aside, the `others` must do so too.
    fn expect_work_to_survive(&self, session: &str, readers: &str, resume: &str, others: &[&str]) {
        self.for_each_damage("state", session, |file| {
            self.ok(&format!("for line in {readers}; do kubedrill $line || [ $? -le 5 ]; done; cp -a state broken"));
            match self.moves_aside(resume, file) {
                // Without its marker, a directory is not kubedrill's to change.
                Err(ended) if ended.status != 0 => {
                    assert!(file.ends_with(".kubedrill-session"), "{ended:?}");
                    self.expect_work_in(session);
                }
                Err(_) => {}
                Ok(_) => {
                    for line in others {
                        self.ok("rm -rf state; cp -a broken state");
                        self.moves_aside(line, file).expect(line);
                    }
                }
            }
            self.ok("rm -rf broken");
        });
    }
}

impl Drop for Account {
    fn drop(&mut self) {
        // An overlay's work directory has no permissions.
        let _ = Command::new("chmod")
            .args(["-R", "u+rwX"])
            .arg(self.0.path())
            .output();
    }
}

#[test]
fn no_damage_costs_the_work_in_a_lab() {
    Account::after(&[SAVE_LAB]).expect_work_to_survive(
        "state/sessions/note",
        "list {check,shell,disk}' note'",
        "start note --resume",
        &["start note", "start note --again", "stop note"],
    );
}

#[test]
fn no_damage_costs_the_work_in_an_exam() {
    Account::after(&[LEAVE_EXAM]).expect_work_to_survive(
        "state/exams/sessions/trial",
        "list 'disk trial'",
        "exam trial --resume <<<'ssh host01 true'",
        &["exam trial --again", "stop trial"],
    );
}

#[test]
fn no_damage_costs_earlier_results() {
    let account = Account::after(&[SAVE_LAB, "kubedrill stop note", FINISH_EXAM]);
    account.for_each_damage("state", "state/progress state/exams/reports", |file| {
        assert_eq!(account.json("exam trial --report")["seed"], 4711);
        let damaged = fs::read(account.0.path().join(file)).ok();
        let (name, line) = match file.contains("trial") {
            true => ("trial", "kubedrill exam trial --seed 1"),
            false => ("note", "kubedrill start note --seed 1"),
        };
        let said = account.run(line).expect(1).stderr;
        if damaged.is_some() && file.contains(".json") {
            let kept = format!("{file}.damaged-1");
            assert!(said.contains(&kept), "{said}");
            assert_eq!(fs::read(account.0.path().join(kept)).ok(), damaged);
        }
        let listed = account.json("list");
        let mut rows = listed.as_array().expect("rows").iter();
        let attempts = &rows.find(|row| row["lab"] == name).expect(name)["attempts"];
        assert_eq!([&attempts[0]["seed"], &attempts[1]["seed"]], [4711, 1]);
    });
}

#[test]
fn no_damage_costs_the_grades_of_a_class() {
    let account = Account::after(&[GRADE_CLASS]);
    let report = "kubedrill report results --format csv";
    let intact = account.ok(report);
    account.for_each_damage("results", "results", |file| {
        account.run(report).expect(3);
        let damaged = fs::read(account.0.path().join(file)).ok();
        let (said, kept) = (
            account.run(GRADE_CLASS).expect(0).stderr,
            format!("{file}.damaged-1"),
        );
        assert_eq!(said.contains(&kept), damaged.is_some(), "{said}");
        assert_eq!(fs::read(account.0.path().join(kept)).ok(), damaged);
        assert_eq!(account.ok(report), intact);
    });
}

#[test]
fn state_from_a_newer_version_is_left_unchanged() {
    let account = Account::after(&[SAVE_LAB, FINISH_EXAM, LEAVE_EXAM, GRADE_CLASS]);
    let files = "find state results -name nodes -prune -o -name '*.json' -print | sort | xargs";
    account.ok(&format!(
        r#"{files} sed -i 's/"format_version": [0-9]*/"format_version": 99/'"#
    ));
    let before = account.ok(&format!("{files} cksum"));
    let lines = [
        "list",
        "start note",
        "exam trial --resume",
        "exam trial --report",
        "report results",
    ];
    for line in lines
        .map(|line| format!("kubedrill {line}"))
        .iter()
        .chain([&GRADE_CLASS.to_owned()])
    {
        let said = account.run(line).stderr;
        assert!(said.contains("newer"), "{line}: {said}");
    }
    assert_eq!(account.ok(&format!("{files} cksum")), before);

    account
        .moves_aside("stop note", "session.json")
        .expect("moved");
    let left = account.ok("kubedrill stop note-damaged-1; ls state/damaged/sessions");
    assert_eq!(left, "");
}

#[test]
fn state_saved_by_8f4176f9_still_loads() {
    let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/files/saved-state.tar.gz");
    if let (false, Ok(earlier)) = (archive.exists(), env::var("KUBEDRILL_TEST_EARLIER")) {
        // Most files of a node come from the host. A node without them gets them at its next boot.
        let pack = format!(
            "find state results -type f \\( ! -path '*/nodes/*' -o -path '*/root/root/work' \\) | tar -czf {archive:?} -T -"
        );
        let program = format!("KUBEDRILL={earlier:?}");
        Account::after(&[
            &program,
            SAVE_LAB,
            FINISH_EXAM,
            LEAVE_EXAM,
            GRADE_CLASS,
            &pack,
        ]);
    }
    let account = Account::after(&[]);
    fs::copy(archive, account.0.path().join("saved.tar.gz")).expect("the archive");
    let listed = account
        .run("umask 022; tar -xf saved.tar.gz; kubedrill list --format json")
        .expect(0);
    assert_eq!(listed.stderr, "");
    // The saved lab, and the attempts at it and at the exam.
    assert_eq!(listed.stdout.matches("\"seed\": 4711").count(), 3);
    assert_eq!(account.json("exam trial --report")["seed"], 4711);
    account.ok(&format!("kubedrill report results; {GRADE_CLASS}"));
    assert_eq!(account.ok("find state results -maxdepth 1 -perm /077"), "");
    // The upgrade has changed the lab too.
    account.ok("echo '# new' >>labs/note/lab.toml; kubedrill start note --resume; kubedrill exam trial --resume");
}

#[test]
fn an_exam_keeps_the_labs_that_it_began_with() {
    let edit = "sed -i s,/root/work,/root/other, labs/note/lab.toml";
    for change in [edit, "rm -r labs"] {
        // The host has booted before the change, or boots after it.
        for before in [LEAVE_EXAM, "leave_exam true"] {
            let account = Account::after(&[before, change]);
            let report = account.json(r#"exam trial --resume <<<"ssh host01 'cat motd && $work'""#);
            assert_eq!(report["earned_hundredths"], 10_000, "{change}: {report}");
            assert_eq!(
                report["items"][0]["report"]["provenance"]["source"],
                "/mnt/labs/note"
            );
            assert_eq!(report["tasks"][0]["retry"]["dir"], "/mnt/labs/note");
        }
    }
}

#[test]
fn packs_with_one_name_keep_their_own_reports_and_attempts() {
    let account = Account::after(&[FINISH_EXAM, "cp -r labs other"]);
    let other = "exam other/packs/trial.toml";
    account
        .run(&format!("kubedrill {other} --report"))
        .expect(2);
    let taken = account
        .run(&format!("kubedrill {other} --seed 1"))
        .expect(1);
    assert!(
        taken
            .stderr
            .contains("exam /mnt/other/packs/trial.toml --report"),
        "{taken:?}"
    );
    for (exam, seed) in [
        ("exam trial", 4711),
        ("exam labs/packs/trial.toml", 4711),
        (other, 1),
    ] {
        assert_eq!(account.json(&format!("{exam} --report"))["seed"], seed);
    }
    let refused = account
        .run(&format!("{LEAVE_EXAM}; kubedrill {other} --resume"))
        .expect(2);
    assert!(refused.stderr.contains("another pack"), "{refused:?}");
}

#[test]
fn a_run_that_filled_the_disk_is_recovered() {
    let bytes = "cat /dev/zero >/root/filler";
    for (verb, name, shell, node) in [
        ("start", "note", "bash -c", "etcd1"),
        ("exam", "trial", "ssh host01", "host01/etcd1"),
    ] {
        let ended = Account::after(&[]).run(&format!(
            r#"mkdir state; mount -t tmpfs -o size=40m tmpfs state
            kubedrill {verb} {name} <<<"{shell} '$work; ln -s /mnt out; {bytes}'" >&2 || echo $?
            kubedrill {verb} {name} --resume || echo $?
            kubedrill disk {name} | awk '{{ print $3 }}'
            kubedrill disk {name} --delete {node}:/root/out/state || echo $?
            kubedrill disk {name} --delete {node}:/root/filler
            kubedrill {verb} {name} --resume >&2"#
        ));
        let ended = ended.expect(0);
        assert_eq!(
            ended.stdout,
            format!("4\n4\n{node}:/root/filler\n2\n"),
            "{ended:?}"
        );
        let named = format!("{node}:/root/filler takes the most");
        assert_eq!(ended.stderr.matches(&named).count(), 2, "{ended:?}");
    }
}

#[test]
fn a_cluster_comes_back_after_a_full_disk() {
    Account::after(&[r#"mkdir state; mount -t tmpfs -o size=300m tmpfs state
        sed -i 's/control_planes = 0, spare = 1/workers = 0/' labs/note/lab.toml
        kubedrill start note <<<'kubectl create configmap mine; cat /dev/zero >filler' || [ $? = 4 ]
        kubedrill disk note --delete controlplane:/root/filler
        kubedrill start note --resume <<<"eventually 'kubectl get configmap mine' && $work""#]);
}

#[test]
fn an_exam_whose_host_cannot_resume_is_kept() {
    let account = Account::after(&[
        "cp /bin/true tool",
        &format!("{LEAVE_EXAM} --etcdctl ./tool"),
    ]);
    account
        .run("rm tool; kubedrill exam trial --resume")
        .expect(2);
    account.ok("cp /bin/true tool; kubedrill exam trial --resume");
}

#[test]
fn a_late_student_is_added_to_the_class() {
    let shards = format!("{GRADE_CLASS} --shard 1/2; {GRADE_CLASS} --shard 2/2");
    for earlier in [GRADE_CLASS, &shards] {
        let account = Account::after(&[earlier]);
        let late = "kubedrill grade labs/note late/cy.sh --results results";
        let students = || {
            let csv = account.ok("kubedrill report results --format csv");
            String::from_iter(
                csv.lines()
                    .skip(1)
                    .filter_map(|row| row.split_inclusive(',').next()),
            )
        };
        for refused in [
            &format!("{late} --seed 5"),
            "kubedrill grade labs/packs/trial.toml late/cy.sh --results results",
        ] {
            account.run(refused).expect(2);
            assert_eq!(students(), "ada,bob,");
        }
        for line in [late, late, GRADE_CLASS, "rm late/cy.sh", GRADE_CLASS] {
            account.ok(line);
            assert_eq!(students(), "ada,bob,cy,", "{line}");
        }
        account.run(&format!("{GRADE_CLASS} --seed 5")).expect(2);
        account.ok(&format!("rm results/note.cy.json; {GRADE_CLASS}"));
        assert_eq!(students(), "ada,bob,");
    }
}
