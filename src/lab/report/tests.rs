use std::{collections::BTreeMap, fs, os::unix::fs::symlink};

use engine::{
    class::{Assignment, AssignmentKind, Class, Graded, LabEntry, Manifest, Shard, StudentEntry},
    run::limits::Limits,
};
use grade::{Outcome, Provenance, Report, TaskReport, verdict::CheckReport};
use serde_json::{Value, json};

use crate::{Files, Gradebook, ProblemKind, Status, failures, merge, read, render};

const CLASS: [(&str, u32); 3] = [("ada", 2), ("bob", 1), ("cy", 0)];

/// A lab with the task `easy` for 1 point, and `hard` for 2, of which `passed` of two checks pass.
fn graded(student: &str, lab: &str, passed: u32) -> Graded {
    let space = format!("{student}-space");
    let half = |number: u32| CheckReport {
        cost: String::new(),
        name: format!("part {number} is in {space}"),
        percent: Some(50),
        outcome: match number <= passed {
            true => Outcome::passed(""),
            false => Outcome::failed("here", format!("only {student}-1 in {space}"), "more"),
        },
    };
    let easy = vec![CheckReport::new("a check", Outcome::passed(""))];
    let provenance = Provenance {
        source: "built-in".into(),
        sha256: "1ab".into(),
        kubedrill_version: "9.9".into(),
    };
    let given = BTreeMap::from([("ns".to_owned(), space.clone())]);
    let report = Report {
        lab: lab.into(),
        title: "Lab".into(),
        seed: 1,
        provenance: provenance.clone(),
        given: given.clone(),
        points: 3,
        earned_hundredths: 100 + passed * 100,
        tasks: vec![
            TaskReport::new("easy", 1, 0, easy),
            TaskReport::new("hard", 2, 0, vec![half(1), half(2)]),
        ],
        remark: String::new(),
        helped: Vec::new(),
    };
    Graded {
        student: student.into(),
        submission: format!("class/{student}.sh"),
        submission_sha256: "5e".into(),
        lab: lab.into(),
        seed: 1,
        given,
        provenance,
        limits: Limits::default(),
        programs: BTreeMap::new(),
        seconds: 1.0,
        report: Some(report),
        error: String::new(),
        output: String::new(),
    }
}

fn ungraded(student: &str) -> Graded {
    Graded {
        report: None,
        error: "it didn't boot".into(),
        ..graded(student, "lab", 0)
    }
}

fn entry(student: &str, lab: &str, weight: u32) -> LabEntry {
    LabEntry {
        lab: lab.into(),
        sha256: "1ab".into(),
        seed: 1,
        given: graded(student, lab, 0).given,
        submission_sha256: "5e".into(),
        weight,
        tasks: vec!["easy".into(), "hard".into()],
        result: format!("{lab}.json"),
    }
}

/// The files of a class that was graded in `count` shards.
fn files(class: &[(&str, u32)], count: usize) -> Files {
    let mut files = Files::default();
    for index in 1..=count {
        let mut students = Vec::new();
        for (name, passed) in class.iter().skip(index - 1).step_by(count) {
            let path = format!("{index}-of-{count}/{name}.json");
            files.results.push((path, graded(name, "lab", *passed)));
            students.push(StudentEntry {
                student: (*name).into(),
                submission: format!("{count}/{name}.sh"),
                ignored_files: Vec::new(),
                labs: vec![entry(name, "lab", 100)],
            });
        }
        let manifest = Manifest {
            assignment: Assignment {
                kind: AssignmentKind::Lab,
                id: "lab".into(),
                title: "A lab".into(),
                sha256: "1ab".into(),
                pass_percent: None,
            },
            kubedrill_version: "9.9".into(),
            values_sha256: "7a".into(),
            shard: Shard { index, count },
            class: Class {
                size: class.len(),
                sha256: "c1".into(),
            },
            students,
        };
        files.manifests.push((manifest.shard.file_name(), manifest));
    }
    files
}

/// Ada and Bob have drawn different labs.
fn pack() -> Files {
    let mut files = files(&CLASS[..2], 2);
    for ((_, manifest), (name, lab)) in files.manifests.iter_mut().zip([("ada", "b"), ("bob", "a")])
    {
        manifest.assignment.kind = AssignmentKind::Pack;
        manifest.assignment.pass_percent = Some(60);
        manifest.students[0].labs = vec![entry(name, "lab", 70), entry(name, lab, 30)];
        files.results.push((lab.into(), graded(name, lab, 0)));
    }
    files
}

fn kinds(book: &Gradebook) -> Vec<ProblemKind> {
    let mut kinds = Vec::from_iter(book.problems.iter().map(|problem| problem.kind));
    kinds.dedup();
    kinds
}

#[test]
fn the_csv_does_not_depend_on_the_shards() {
    for count in [1, 2, 5] {
        let mut files = files(&CLASS, count);
        files.results.reverse();
        let book = merge(files);
        assert_eq!(book.problems, []);
        assert_eq!(
            render::csv(&book),
            "student,status,points,max_points,percent,easy (1),hard (2)\n\
             ada,graded,3,3,100,1,2\n\
             bob,graded,2,3,66.66,1,1\n\
             cy,graded,1,3,33.33,1,0\n"
        );
    }
}

#[test]
fn a_doubtful_result_is_named_and_gives_no_score() {
    use ProblemKind as Kind;
    type Change = fn(&mut Files);
    fn add(files: &mut Files, graded: Graded) {
        files.results.push(("0/copy.json".into(), graded));
    }
    fn inconclusive(files: &mut Files) {
        let report = files.results[0].1.report.as_mut().unwrap();
        report.tasks[0].checks[0].outcome = Outcome::error("there", "no answer");
    }
    fn handed_in_again(files: &mut Files) {
        let mut manifest = files.manifests[0].1.clone();
        manifest.students[0].labs[0].submission_sha256 = "new".into();
        files.manifests.push(("again".into(), manifest));
    }
    let other_version = (Status::OtherVersion, &[Kind::OtherVersion][..]);
    let no_grade = (Status::NoGrade, &[Kind::NoGrade][..]);
    let conflict = (Status::Conflict, &[Kind::Conflict][..]);
    let duplicate = (Status::Graded, &[Kind::Duplicate][..]);
    let cases: [(Change, (Status, &[Kind])); 17] = [
        (
            |f| drop(f.results.remove(0)),
            (Status::Missing, &[Kind::MissingResult]),
        ),
        (
            |f| drop(f.manifests.remove(0)),
            (Status::Unlisted, &[Kind::MissingShard, Kind::Unlisted]),
        ),
        (|f| f.results[0].1 = ungraded("ada"), no_grade),
        (inconclusive, no_grade),
        (|f| add(f, graded("ada", "lab", 2)), duplicate),
        (|f| add(f, ungraded("ada")), duplicate),
        (|f| add(f, graded("ada", "lab", 1)), conflict),
        (handed_in_again, conflict),
        (|f| f.results[0].1.provenance.sha256.clear(), other_version),
        (
            |f| f.results[0].1.provenance.kubedrill_version.clear(),
            other_version,
        ),
        (|f| f.results[0].1.submission_sha256.clear(), other_version),
        (|f| f.results[0].1.seed = 2, other_version),
        (|f| f.results[0].1.given.clear(), other_version),
        (|f| f.manifests[0].1.values_sha256.clear(), other_version),
        (
            |f| f.manifests[0].1.assignment.sha256 = "fff".into(),
            other_version,
        ),
        (
            |f| f.manifests[0].1.students[0].labs[0].sha256 = "fff".into(),
            other_version,
        ),
        (
            |f| f.results[0].1.limits.time_limit = 9,
            (Status::Graded, &[Kind::OtherSettings]),
        ),
    ];
    for (at, (change, (status, problems))) in cases.into_iter().enumerate() {
        let mut files = files(&CLASS, 3);
        change(&mut files);
        let book = merge(files);
        let statuses = Vec::from_iter(book.students.iter().map(|one| one.status));
        assert_eq!(statuses, [status, Status::Graded, Status::Graded], "{at}");
        assert_eq!(kinds(&book), problems, "{at}");
        let is_graded = status == Status::Graded;
        assert_eq!(book.is_complete(), is_graded, "{at}");
        let empty = format!("\nada,{status},,,,,\n");
        assert_eq!(render::csv(&book).contains(&empty), !is_graded, "{at}");
        let errors = render::junit(&book).unwrap().contains("<error");
        assert_eq!(errors, !is_graded, "{at}");
        render::html(&book).unwrap();
        let results = render::gradescope(&book.only("ada")).unwrap();
        assert_eq!(results.contains("\"score\""), is_graded, "{at}");
    }
}

#[test]
fn missing_shards_and_other_classes_are_named() {
    let mut lost = files(&CLASS, 3);
    lost.manifests.remove(1);
    lost.results.remove(1);
    let book = merge(lost);
    assert_eq!(book.unknown_students, 1);
    assert_eq!(
        book.problems[0].message,
        "shard 2/3: shard-2-of-3.json was not found"
    );
    assert!(render::markdown(&book).contains("Graded 2 of 3 students."));
    assert!(!book.only("bob").is_complete());

    let mut changed = files(&CLASS, 3);
    changed.manifests[0].1.class.sha256 = "c2".into();
    assert!(kinds(&merge(changed)).contains(&ProblemKind::OtherClass));

    let (mut twice, again) = (files(&CLASS, 1), files(&CLASS, 3));
    twice.manifests.extend(again.manifests.into_iter().take(1));
    twice.results.extend(again.results.into_iter().take(1));
    assert_eq!(kinds(&merge(twice)), [ProblemKind::Duplicate]);

    let empty = merge(Files::default());
    assert_eq!(kinds(&empty), [ProblemKind::MissingShard]);
    assert!(render::html(&empty).unwrap().contains("no manifest"));
}

#[test]
fn a_pack_is_scored_like_an_exam() {
    let book = merge(pack());
    assert_eq!(
        render::csv(&book),
        "student,status,points,max_points,percent,passed,lab (70),a (30),b (30)\n\
         ada,graded,80,100,80,yes,70,,10\n\
         bob,graded,56.66,100,56.66,no,46.66,10,\n"
    );
    assert!(render::html(&book).unwrap().contains("46.66 of 70 %"));
    let mut incomplete = pack();
    incomplete.results.pop();
    assert!(render::csv(&merge(incomplete)).ends_with("\nbob,missing,,,,,46.66,,\n"));
}

#[test]
fn failures_are_grouped_in_spite_of_different_values() {
    let mut files = files(&[("ada", 1), ("bob", 0), ("cy", 0), ("di", 0)], 1);
    let absent = files.results[3].1.report.as_mut().unwrap();
    absent.remark = "it was not run: it is empty".into();
    for check in absent.tasks.iter_mut().flat_map(|task| &mut task.checks) {
        check.outcome = Outcome::failed("the submission", "it is empty", "a script");
    }
    let found = failures::most_common(&merge(files));
    let counts = Vec::from_iter(found.iter().map(|one| (one.students, one.text.as_str())));
    assert_eq!(
        counts,
        [
            (2, "part 1 is in <ns>"),
            (1, "it was not run: it is empty"),
            (1, "part 2 is in <ns>")
        ]
    );
    assert_eq!(found[0].findings[0].text, "only … in <ns>");
}

#[test]
fn gradescope_gets_one_student() {
    let book = merge(files(&CLASS, 1));
    let refusal = render::gradescope(&book).unwrap_err().to_string();
    assert!(refusal.contains("--student"), "{refusal}");
    let text = render::gradescope(&book.only("bob")).unwrap();
    let results: Value = serde_json::from_str(&text).unwrap();
    assert_eq!(results["score"], 2);
    assert_eq!(
        results["tests"][0],
        json!({"name": "easy", "score": 1, "max_score": 1, "status": "passed", "output": ""})
    );
    assert_eq!(results["tests"][1]["status"], "failed");
}

#[test]
fn junit_has_points_where_there_is_a_grade() {
    let bob = graded("bob", "lab", 1);
    let mut dark = graded("dark", "lab", 2);
    dark.report.as_mut().unwrap().tasks[0].checks[0].outcome = Outcome::error("there", "night");
    let text = render::junit_of_results(&[bob, dark]).unwrap();
    for (words, times) in [
        (r#"tests="4" skipped="0" failures="1" errors="1""#, 1),
        (r#"name="points" value="1""#, 2),
        // Only Bob has a total.
        (r#"name="max_points" value="3""#, 1),
    ] {
        assert_eq!(text.matches(words).count(), times, "{words}: {text}");
    }
}

#[test]
fn junit_has_no_characters_that_xml_forbids() {
    let mut bob = graded("bob\u{fffe}", "lab", 1);
    bob.output = "\u{ffff}".into();
    let text = render::junit_of_results(&[bob]).unwrap();
    assert!(!text.contains(['\u{fffe}', '\u{ffff}']), "{text}");
}

#[test]
fn the_page_escapes_everything() {
    let name = "\"'><script>";
    let mut files = files(&[(name, 0), ("ada", 2), ("<script>", 1)], 1);
    files.manifests[0].1.assignment.title = name.into();
    files.results[0].1.output = name.into();
    files.results.pop();
    let page = render::html(&merge(files)).unwrap();
    assert!(page.contains("&lt;script&gt;") && page.contains("default-src 'none'"));
    for forbidden in ["<script", "\"'>", " style=", "src=", "http:", "https:"] {
        assert!(!page.contains(forbidden), "{forbidden}");
    }
}

#[test]
fn markdown_fits_in_a_step_summary() {
    let names = Vec::from_iter((0..1200).map(|at| format!("{at}{}", "|".repeat(450))));
    let class = Vec::from_iter(names.iter().map(|name| (name.as_str(), 2)));
    let text = render::markdown(&merge(files(&class, 1)));
    assert!(text.len() < 1 << 20 && text.contains("more don't fit"));
}

#[test]
fn files_are_found_in_subdirectories_and_bad_ones_are_named() {
    let dir = tempfile::tempdir().unwrap();
    let (top, shard) = (dir.path().to_owned(), dir.path().join("artifacts/one"));
    fs::create_dir_all(&shard).unwrap();
    let write = |name: &str, value: Value| fs::write(shard.join(name), value.to_string()).unwrap();
    let files = files(&CLASS[..1], 1);
    write("shard-1-of-1.json", json!(files.manifests[0].1));
    write("ada.json", json!(files.results[0].1));
    write("ada.json.new", json!("half-written"));
    write("other.json", json!([]));
    let mut forged = json!(files.results[0].1);
    forged["report"]["earned_hundredths"] = json!(u32::MAX);
    write("forged.json", forged);
    symlink(&top, shard.join("loop")).unwrap();
    let book = merge(read(&[top.clone(), shard.clone()]).unwrap());
    assert!(book.is_complete() && book.students[0].score.is_some());
    assert_eq!(kinds(&book), [ProblemKind::Unreadable]);
    assert_eq!(book.problems.len(), 3);
    assert!(read(&[top.join("absent")]).is_err());
}
