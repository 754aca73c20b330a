//! Finding labs and drills, and a series of drills.

use std::fs;

use predicates::str::contains;
use serde_json::Value;

use crate::support::{Home, Running, run};

fn json(home: &Home, args: &[&str]) -> Value {
    let ended = run(home.kubedrill(args).arg("--format=json"), "").expect(0);
    serde_json::from_str(&ended.stdout).expect("JSON")
}

#[test]
fn a_newcomer_is_sent_to_the_readmes_first_lab() {
    let next = &json(&Home::new(), &[])["next"];
    assert_eq!(next["command"], "kubedrill start etcd-backup-restore");
}

#[test]
fn labs_are_found_by_track_domain_difficulty_state_and_word() {
    let home = Home::new();
    for (filter, listed, left_out) in [
        ("--track=cka", "roll-back", "quorum-loss"),
        ("--track=etcd", "etcd-health", "roll-back"),
        ("--domain=networking", "expose", "roll-back"),
        ("--difficulty=hard", "upgrade", "roll-back"),
        ("--kind=exam", "mixed", "roll-back"),
        ("rbac", "a-user-by-certificate", "roll-back"),
    ] {
        let rows = json(&home, &["list", "--state=new", filter]);
        let mut rows = rows.as_array().expect("a list").iter();
        assert!(rows.clone().any(|row| row["lab"] == listed), "{filter}");
        assert!(rows.all(|row| row["lab"] != left_out), "{filter}");
    }
    assert_eq!(
        json(&home, &["list", "--state=solved"]),
        Value::Array(vec![])
    );
    for (args, message) in [
        (["list", "--track=ckad"], "choose from cka, etcd"),
        (["start", "rbac"], "\n  rbac-for-a-team  "),
        (["start", "etcd"], "`kubedrill list etcd`"),
        (["drill", "disks"], "`storage`"),
        (["drill", "storage"], "needs a terminal"),
    ] {
        home.command(args)
            .assert()
            .code(2)
            .stderr(contains(message));
    }
}

/// Drills of the directory that takes precedence come before equally needed built-in ones.
#[test]
fn drills_follow_each_other_and_raise_the_level() {
    let home = Home::new();
    let labs = home.path().join("mine");
    for (name, topic) in [("one", "volumes"), ("two", "storage-classes")] {
        let text = format!(
            "[lab]\nid = '{name}'\ntitle = 'Drill {name}'\nminutes = 3\n\
             competencies = 'storage/{topic}'\n\
             [cluster]\ncontrol_planes = 0\netcd = 0\nspare = 1\n\
             [[task]]\nid = 'touch'\ntext = 'Create /root/{name}.'\nhints = [{{ text = 'touch' }}]\n\
             [[task.check]]\nfile = '/root/{name}'\n"
        );
        let dir = labs.join("drills").join(name);
        fs::create_dir_all(&dir).expect("a directory");
        fs::write(dir.join("lab.toml"), text).expect("written");
    }
    let line = "stty cols 80 rows 24; KUBEDRILL_LABS=$PWD/mine $KUBEDRILL drill storage";
    let mut terminal = Running::typed(&home, line);
    terminal.await_text("par 3:00");
    terminal.await_text("root@");
    for (typed, shown) in [
        ("next", &["[y/N]"][..]),
        ("n", &["Nothing was changed."]),
        (
            "touch /root/one; check",
            &[" par.", "`next` starts another drill"],
        ),
        ("next", &["one: solved in ", "Create /root/two.", "root@"]),
        (
            "hint; touch /root/two; exit",
            &["Drills solved: 2 of 2", "solved with a hint in "],
        ),
    ] {
        terminal.send(&format!("{typed}\n"));
        for text in shown {
            terminal.await_text(text);
        }
    }
    assert_eq!(terminal.wait().status, 0);
    assert_eq!(fs::read_dir(home.sessions()).expect("sessions").count(), 0);
    let mut overview = home.kubedrill(["--format=json"]);
    let ended = run(overview.env("KUBEDRILL_LABS", &labs), "").expect(0);
    let overview: Value = serde_json::from_str(&ended.stdout).expect("JSON");
    let competencies = overview["domains"][4]["competencies"].as_array();
    let levels = competencies
        .expect("a list")
        .iter()
        .map(|one| &one["level"]);
    assert_eq!(Vec::from_iter(levels), [0, 50, 0], "{overview}");
    home.await_no_processes();
}
