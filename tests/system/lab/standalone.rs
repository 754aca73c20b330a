//! The binary works on its own, with the labs built in.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::support::{Home, LAB, labs, program, run};

/// `kubedrill`, copied alone to an empty folder, which is also where it runs.
fn alone(home: &Home, args: &[&str]) -> Command {
    let folder = home.path().join("empty");
    let copy = folder.join("kubedrill");
    if !copy.exists() {
        fs::create_dir(&folder).expect("a folder");
        crate::support::copy_tree(&program(), &copy);
    }
    let mut command = Command::new(copy);
    command.args(args);
    home.set_up(&mut command);
    command.current_dir(folder).env_remove("KUBEDRILL_LABS");
    command
}

fn names(dir: &Path, of: &str) -> Vec<String> {
    let entries = fs::read_dir(dir).expect("the labs").flatten();
    let found = entries.filter(|entry| entry.path().join(of).is_file());
    found
        .map(|entry| entry.file_name().to_string_lossy().into_owned())
        .collect()
}

#[test]
fn the_program_alone_has_every_lab_and_exam() {
    let home = Home::new();
    let listed = run(&mut alone(&home, &["list", "--format", "json"]), "").expect(0);
    let rows: serde_json::Value = serde_json::from_str(&listed.stdout).expect("JSON");
    let title = |name: &str| {
        let mut rows = rows.as_array().expect("a list").iter();
        let row = rows.find(|row| row["lab"] == name);
        row.unwrap_or_else(|| panic!("{name} is not listed"))["title"].clone()
    };
    let labs = [labs(), labs().join("drills")].map(|dir| names(&dir, "lab.toml"));
    let labs = labs.concat();
    assert!(labs.iter().any(|lab| lab == LAB));
    for name in labs.iter().map(String::as_str).chain(["etcd", "mixed"]) {
        assert!(!title(name).to_string().contains("(errors in"), "{name}");
    }
    // The order of the labs is built in too: each is listed under a heading.
    let shown = run(&mut alone(&home, &["list"]), "").expect(0).stdout;
    assert!(!shown.contains("Others"), "{shown}");
}

#[test]
fn the_program_alone_starts_and_verifies_labs() {
    let home = Home::new();
    let script = fs::read_to_string(labs().join(LAB).join("solutions/etcdctl.sh"));
    let start = ["start", LAB, "--discard"];
    run(&mut alone(&home, &start), &script.expect("a solution")).expect(0);
    let verify = [
        "verify",
        "labs/etcd-health",
        "--only",
        "untouched with sick=controlplane2",
    ];
    let proven = run(&mut alone(&home, &verify), "").expect(0);
    assert!(proven.stdout.contains("1 passed, 0 failed"), "{proven:?}");
}

#[test]
fn labs_nearby_never_replace_built_in_ones() {
    let home = Home::new();
    drop(alone(&home, &[]));
    let own = home.path().join("empty/labs").join(LAB);
    fs::create_dir_all(&own).expect("a folder");
    let bare = home.bare_lab("workers = 0");
    let text = fs::read_to_string(bare.join("lab.toml")).expect("a lab");
    let text = text.replace("\"bare\"", &format!("{LAB:?}"));
    fs::write(own.join("lab.toml"), text).expect("written");
    let listed = run(&mut alone(&home, &["list"]), "").expect(0).stdout;
    let line = |name: &str| {
        let mut lines = listed.lines();
        let line = lines.find(|line| line.split_whitespace().next() == Some(name));
        line.unwrap_or_else(|| panic!("{name}: {listed}"))
    };
    assert!(line(LAB).contains("Back up and restore etcd"), "{listed}");
    assert!(!line("find-etcd").contains("A cluster"), "{listed}");
}
