//! Whole scenarios, imported and loaded.

use std::{fs, os::unix::fs::symlink};

use lab_format::Lab;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{Error, Imported, Kind, index, killercoda};

fn scenario(details: &Value, files: &[(&str, &[u8])]) -> TempDir {
    let backend = json!({"imageid": "kubernetes-kubeadm-2nodes"});
    let index = json!({"title": "A {{ title }}", "backend": backend, "details": details});
    let (root, index) = (TempDir::new().unwrap(), index.to_string());
    for (name, bytes) in [("index.json", index.as_bytes())].iter().chain(files) {
        let path = root.path().join("in").join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, bytes).unwrap();
    }
    root
}

fn try_import(root: &TempDir) -> Result<Imported, Error> {
    killercoda(&root.path().join("in"), Some(&root.path().join("out")))
}

fn import(root: &TempDir) -> (Imported, Lab) {
    let imported = try_import(root).unwrap();
    (imported, grade::load(&root.path().join("out"), 0).unwrap())
}

fn notes(imported: &Imported, kind: Kind) -> Vec<String> {
    let notes = imported.notes.iter().filter(|note| note.kind == kind);
    notes.map(ToString::to_string).collect()
}

#[test]
fn text_is_never_a_template_or_toml() {
    for text in [
        "{{ a }} {% b %} {# c #} {{{{%",
        "a\n'''\n[lab] \\ \"",
        "a\nb'",
    ] {
        let details = json!({"steps": [{"text": "a.md"}]});
        let (_, lab) = import(&scenario(&details, &[("a.md", text.as_bytes())]));
        assert_eq!(lab.title, "A {{ title }}");
        assert_eq!(lab.tasks[0].text.trim_end(), format!("Step 1\n\n{text}"));
    }
}

#[test]
fn steps_without_a_verifier_earn_nothing() {
    let (graded, empty) = (json!({"verify": "v.sh"}), json!({"verify": "empty.sh"}));
    let files: [(&str, &[u8]); 2] = [
        ("v.sh", b"test -e {{a}}"),
        ("empty.sh", b"#!/bin/sh\necho done\nexit 0"),
    ];
    let details = json!({"steps": [{}, graded, graded, empty]});
    let (imported, lab) = import(&scenario(&details, &files));
    assert_eq!(notes(&imported, Kind::Ungraded).len(), 2);
    assert_eq!(
        Vec::from_iter(lab.tasks.iter().map(|task| &task.id)),
        ["step2", "step3"]
    );
    assert!(lab.tasks[1].text.contains("Step 4 (not graded)"));
    assert_eq!(
        grade::script_of(&lab.tasks[0].checks[0]),
        Some("test -e {{a}}")
    );

    let (imported, lab) = import(&scenario(&json!({"steps": [{}, empty]}), &files));
    assert_eq!((imported.tasks, imported.graded_tasks), (2, 0));
    assert!(
        grade::script_of(&lab.tasks[0].checks[0])
            .unwrap()
            .ends_with("; false")
    );
}

#[test]
fn a_verifier_that_only_prints_is_left_out() {
    for (script, graded_tasks) in [
        ("#!/bin/bash\nset -euo pipefail\necho", 0),
        ("printf 'a; b'\necho \"c & d\"\nexit 0 # ok", 0),
        ("\u{feff}#!/bin/sh\nsleep 1", 0),
        ("echo \"a\" | grep \"b\"", 1),
        ("echo a; exit 1", 1),
        ("exit 1", 1),
    ] {
        let details = json!({"steps": [{"verify": "v.sh"}]});
        let (imported, _) = import(&scenario(&details, &[("v.sh", script.as_bytes())]));
        assert_eq!(imported.graded_tasks, graded_tasks, "{script}");
    }
}

#[test]
fn assets_keep_their_bytes_and_count_towards_the_hash() {
    let bytes = b"\xff\0{{ a }}\r\n";
    let details = json!({"assets": {
        "host01": [{"file": "*", "target": "~/"}, {"file": "a", "target": "/", "chmod": "+x; id"}],
        "host02": [{"file": "**/*.json", "target": "/srv"}],
        "host03": [],
    }});
    let root = scenario(&details, &[("assets/a", bytes), ("assets/b/c.json", bytes)]);
    let (imported, lab) = import(&root);
    let copies = lab
        .setup
        .iter()
        .map(|step| format!("{}:{}", step.node, step.to));
    assert_eq!(
        Vec::from_iter(copies),
        ["controlplane:/root/a", "node01:/srv/b/c.json"]
    );
    assert!(lab.setup.iter().all(|step| step.contents == bytes));
    assert_eq!(notes(&imported, Kind::File).len(), 2);
    fs::write(lab.dir.join("scenario/assets/a"), "other").unwrap();
    assert_ne!(grade::load(&lab.dir, 0).unwrap().sha256, lab.sha256);
}

#[test]
fn nothing_outside_the_scenario_is_read() {
    let details = json!({
        "intro": {"text": "../secret", "background": "/etc/passwd", "foreground": "huge"},
        "steps": [{"text": "link", "verify": "up/secret", "new\nline": 1}],
        "assets": {"host01": [{"file": "**", "target": "/"}]},
    });
    let root = scenario(
        &details,
        &[("../secret", b"hidden"), ("huge", &vec![b'a'; 2 << 20])],
    );
    for (link, target) in [("link", "../secret"), ("up", ".."), ("assets", "..")] {
        symlink(target, root.path().join("in").join(link)).unwrap();
    }
    let (imported, lab) = import(&root);
    assert_eq!(notes(&imported, Kind::File).len(), 6, "{imported:?}");
    let unknown = r"index.json: `details.steps[].new\nline` is left out";
    assert_eq!(notes(&imported, Kind::Field), [unknown]);
    assert_eq!(fs::read_dir(&lab.dir).unwrap().count(), 1);
    assert!(
        !fs::read_to_string(lab.dir.join("lab.toml"))
            .unwrap()
            .contains("hidden")
    );
}

#[test]
fn a_failed_import_leaves_nothing_and_replaces_nothing() {
    let entries = |root: &TempDir| fs::read_dir(root.path()).unwrap().count();
    let steps = json!({"steps": [{"text": "a.md"}, {"text": "a.md"}]});
    for (file, bytes, reason) in [
        ("index.json", &b"{\n  ]"[..], "at line 2 column 3"),
        (
            "index.json",
            br#"{"title": "", "backend": {"imageid": "vax"}}"#,
            "`vax` is not",
        ),
        ("a.md", &vec![b'a'; 200 << 10], "larger than 256 KiB"),
    ] {
        let root = scenario(&steps, &[(file, bytes)]);
        let error = try_import(&root).unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
        assert_eq!(entries(&root), 1);
    }
    let root = scenario(&steps, &[]);
    fs::create_dir(root.path().join("out")).unwrap();
    assert!(matches!(try_import(&root), Err(Error::Exists(_))));
    assert_eq!(entries(&root), 2);
}

#[test]
fn a_solution_script_is_preferred_to_code_blocks() {
    let details = json!({"steps": [{"text": "1/a.md"}, {"text": "2/a.md"}]});
    let text = b"<details><summary>Solution</summary>\n```bash\n# task: x\nk get ns\n```";
    let files: [(&str, &[u8]); 3] = [("1/a.md", text), ("2/a.md", text), ("2/solution.sh", b"id")];
    let (_, lab) = import(&scenario(&details, &files));
    let script = "k() { kubectl \"$@\"; }\n\n# task: step1\nk get ns\n# task: step2\n(\nid\n)\n";
    assert_eq!(lab.solutions[0].text, script);
}

#[test]
fn a_lab_is_named_after_its_scenario_if_possible() {
    for (dir, name) in [
        ("/missing/01_My Pods", "01-my-pods"),
        ("/missing/课程", "scenario"),
        ("/missing/packs", "scenario"),
    ] {
        assert_eq!(crate::name_for(dir.as_ref()), name);
    }
}

#[test]
fn times_become_minutes() {
    for (time, minutes) in [
        ("10-15 minutes", Some(15)),
        ("1 hour 30 min", Some(90)),
        ("1.5h", Some(90)),
        ("20", Some(20)),
        ("2 days", None),
        ("soon", None),
    ] {
        assert_eq!(index::minutes(time), minutes, "{time}");
    }
}
