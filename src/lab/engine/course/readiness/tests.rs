//! Tests of the levels, the choice of drills and the next step, on small catalogues.

use std::path::PathBuf;

use grade::exam_report::CompetencyReport;
use jiff::{SignedDuration, Timestamp};
use lab_format::{
    Order, Summary,
    order::{Group, Track},
};

use super::*;
use crate::{
    course::{
        catalog::{Entry, Kind},
        progress::{Attempt, Best, History},
    },
    state::session::Grade,
};

const VOLUMES: &str = "storage/volumes";
const CLASSES: &str = "storage/storage-classes";
const LOGS: &str = "troubleshooting/logs";

fn now() -> Timestamp {
    "2030-03-31T12:00:00Z".parse().unwrap()
}

/// The track `main` has the labs `a`, `b`, `c` and `l` and the drills; `side` has `s1`, `b`, `s2`.
fn catalog() -> Catalog {
    let entries = [
        (Kind::Lab, "a", VOLUMES),
        (Kind::Lab, "b", VOLUMES),
        (Kind::Lab, "c", VOLUMES),
        (Kind::Lab, "l", LOGS),
        (Kind::Lab, "s1", "other/topic"),
        (Kind::Lab, "s2", "other/topic"),
        (Kind::Drill, "volumes-1", VOLUMES),
        (Kind::Drill, "volumes-2", VOLUMES),
        (Kind::Drill, "classes", CLASSES),
        (Kind::Drill, "logs", LOGS),
        (Kind::Exam, "x", ""),
    ];
    let entries = entries.map(|(kind, name, competency)| {
        let summary = Summary {
            title: name.into(),
            minutes: 3,
            points: 1,
            users: false,
            competencies: vec![competency.into()],
            difficulty: None,
        };
        Entry::new(kind, name.as_ref(), PathBuf::new(), Some(&summary))
    });
    let track = |id: &str, labs: &str| Track {
        id: id.parse().unwrap(),
        title: id.into(),
        intro: None,
        drills: id == "main",
        groups: vec![Group {
            about: id.into(),
            labs: labs.split(' ').map(|lab| lab.parse().unwrap()).collect(),
        }],
    };
    let mut catalog = Catalog {
        entries: entries.into(),
        ..Catalog::default()
    };
    catalog.add_order(Order {
        tracks: vec![track("main", "a b c l"), track("side", "s1 b s2")],
        groups: Vec::new(),
    });
    catalog
}

/// The catalogue after `events`, oldest first and separated by commas. Each is
/// `NAME PERCENT DAYS_AGO [hint|solution|look|same-seed]`, or `NAME running|interrupted|unusable`. An
/// exam's percentage is that of `LOGS`, and it has full marks in `VOLUMES`.
fn after(events: &str) -> Catalog {
    let mut catalog = catalog();
    for (index, event) in (0..).zip(events.split_terminator(", ")) {
        let words = Vec::from_iter(event.split(' '));
        let mut entries = catalog.entries.iter_mut();
        let entry = entries.find(|one| one.name == words[0]).unwrap();
        match words[1] {
            "running" | "interrupted" => {
                entry.set_running(words[1] == "running");
                entry.grade = entry.attempts.last().map(|last| Grade {
                    points: last.result.points,
                    earned_hundredths: last.result.earned_hundredths,
                    solved: last.result.solved,
                });
            }
            "unusable" => entry.has_users = false,
            percent => {
                let seconds = words[2].parse::<i64>().unwrap() * 86_400 + 100 - index;
                let at = now() - SignedDuration::from_secs(seconds);
                add_attempt(entry, percent.parse().unwrap(), at, words.get(3).copied());
            }
        }
    }
    catalog
}

fn add_attempt(entry: &mut Entry, percent: u32, at: Timestamp, remark: Option<&str>) {
    let part = |(competency, percent): (&str, u32)| CompetencyReport {
        competency: competency.into(),
        weight: 50,
        earned_hundredths: percent * 50,
    };
    let best = Best {
        points: 1,
        earned_hundredths: percent,
        solved: percent == 100,
        at: at.to_string(),
    };
    let mut attempts = entry.attempts.clone();
    attempts.push(Attempt {
        started_at: at.to_string(),
        seed: attempts.len() as u64 - u64::from(remark == Some("same-seed")),
        worked_seconds: if remark == Some("look") { 59 } else { 60 },
        helped: Vec::from_iter((remark == Some("solution")).then(String::new)),
        hinted_hundredths: if remark == Some("hint") { 40 } else { 0 },
        competencies: match entry.kind {
            Kind::Exam => [(VOLUMES, 100), (LOGS, percent)].map(part).into(),
            Kind::Lab | Kind::Drill => Vec::new(),
        },
        result: best.clone(),
    });
    let solved = best.solved && remark != Some("solution");
    let best = Best { solved, ..best };
    entry.set_history(History { best, attempts });
}

#[test]
fn a_level_comes_from_recent_unaided_results() {
    for (events, level) in [
        ("", 0),
        // One exercise is half the proof, however often it is repeated.
        ("a 100 0", 50),
        ("a 100 1, a 100 0", 50),
        ("a 100 0, volumes-1 100 0", 100),
        ("a 100 0, x 0 0", 100),
        ("a 100 0, b 50 0, c 0 0", 50),
        // The latest result of each of the latest three counts.
        ("a 100 1, a 20 0, b 100 0", 60),
        ("volumes-1 0 1, a 100 0, b 100 0, c 100 0", 100),
        ("a 100 0 hint, b 100 0", 80),
        ("a 100 0 solution, b 100 0", 50),
        ("a 100 1, b 100 1, a 0 0 look", 100),
        // The solution for the same values is known.
        ("a 0 1 solution, a 100 0 same-seed", 0),
        ("a 0 1 solution, a 100 0", 50),
        ("a 0 1, a 100 0 same-seed", 50),
        ("x 0 60, x 0 0 same-seed", 0),
        ("a 100 14, b 100 14", 100),
        ("a 100 37, b 100 37", 50),
        ("a 100 60, b 100 60", 0),
        ("c 0 37, a 100 0, b 100 0", 80),
        ("a 100 -1", 0),
        ("l 100 0", 0),
    ] {
        let found = Results::new(&after(events)).level(VOLUMES, now());
        assert_eq!(found, level, "{events}");
    }
}

#[test]
fn domains_are_weighted_as_in_the_exam_on_each_day() {
    let catalog = after("a 100 2, b 100 2, l 100 0, logs 100 0");
    let readiness = Readiness::new(&catalog, now());
    let levels = Vec::from_iter(readiness.domains.iter().map(|domain| domain.level));
    // One of five competencies at 30 %, and one of three at 10 %.
    assert_eq!((levels, readiness.level), (vec![20, 0, 0, 0, 33], 9));
    let days = readiness.history.iter();
    let days = Vec::from_iter(days.map(|day| (day.date.as_str(), day.level)));
    let expected = [("2030-03-29", 3), ("2030-03-30", 3), ("2030-03-31", 9)];
    assert_eq!(days, expected);
    let history = |events| Readiness::new(&after(events), now()).history.len();
    assert_eq!((history(""), history("a 100 9000")), (0, 365));
}

#[test]
fn the_weakest_and_longest_unpractised_drill_comes_first() {
    let storage = Some(Domain::Storage);
    for (events, domain, served, expected) in [
        ("", None, "", Some("volumes-1")),
        ("a 100 0", None, "", Some("classes")),
        ("a 100 0, classes 100 0", None, "", Some("logs")),
        ("a 100 0, classes 40 0", storage, "", Some("classes")),
        ("classes 100 15, a 100 0", storage, "", Some("classes")),
        // Repeating the only drill of a competency doesn't lift it above 50 %.
        (
            "classes 100 0, a 100 0, b 60 0",
            storage,
            "",
            Some("volumes-1"),
        ),
        (
            "classes 100 9, a 100 0, b 100 0",
            storage,
            "",
            Some("classes"),
        ),
        ("a 100 9, classes 100 0", storage, "", Some("volumes-1")),
        // Skipping changes no level, but another drill is tried first.
        ("volumes-1 0 0 look", storage, "", Some("volumes-2")),
        ("a 100 0", storage, "classes", Some("volumes-1")),
        (
            "a 100 0",
            storage,
            "volumes-1 volumes-2 classes",
            Some("volumes-1"),
        ),
        (
            "a 100 0",
            storage,
            "classes volumes-1 volumes-2",
            Some("classes"),
        ),
        (
            "volumes-1 running, volumes-2 interrupted, classes unusable",
            storage,
            "",
            None,
        ),
        ("", Some(Domain::Workloads), "", None),
    ] {
        let served = Vec::from_iter(served.split_whitespace().map(String::from));
        let catalog = after(events);
        let found = next_drill(&catalog, domain, &served, now());
        let found = found.map(|drill| drill.name.as_str());
        assert_eq!(found, expected, "{events}; {served:?}");
    }
}

#[test]
fn there_is_one_next_step() {
    for (events, command) in [
        ("", "start a"),
        ("a 40 0", "start a"),
        ("a 100 0", "start b"),
        ("a unusable", "start b"),
        // `c` trains nothing that is still needed.
        ("a 100 0, b 100 0", "start l"),
        ("a 100 0, b 100 0, l 100 0", "drill troubleshooting"),
        ("a 100 0, b 100 0, l 100 0, logs 100 0", "drill storage"),
        ("x 0 0 look", "start a"),
        ("a 100 0 solution, a interrupted", "start b"),
        ("a 100 3 solution, a interrupted", "start a --again"),
        ("c 20 1, c interrupted", "start c"),
        ("c 20 1, c interrupted, a 100 0", "start b"),
        ("x running", "shell --lab x"),
        ("s1 100 0, b 100 0", "start s2"),
        ("x 0 0", "start l"),
        ("x 0 1, l 100 0", "start a"),
        ("c interrupted", "start c"),
        ("c 100 0, c interrupted", "start a"),
        ("c interrupted, b running", "shell --lab b"),
        ("b running, x interrupted", "exam x"),
    ] {
        let next = Readiness::new(&after(events), now()).next;
        assert_eq!(next.command, format!("kubedrill {command}"), "{events}");
    }
}

#[test]
fn an_exam_is_suggested_at_the_goal() {
    let mut catalog = after("a 100 0, b 100 0");
    let command = |catalog: &Catalog| Readiness::new(catalog, now()).next.command;
    let all = lab_format::curriculum::COMPETENCIES.map(|one| one.id.to_owned());
    for entry in &mut catalog.entries[..2] {
        entry.competencies = all.to_vec();
    }
    assert_eq!(command(&catalog), "kubedrill exam x");
    catalog.entries.truncate(2);
    assert_eq!(command(&catalog), "");
    catalog.entries[0].has_users = false;
    assert_eq!(command(&catalog), "kubedrill doctor");
}
