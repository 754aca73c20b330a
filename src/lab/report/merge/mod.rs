//! Matches results with what the manifests announce. A lab only counts if all its results agree
//! with the manifests and with each other.

mod shards;

use std::collections::{BTreeMap, BTreeSet};

use engine::class::{Assignment, AssignmentKind, Graded, LabEntry, StudentEntry};
use grade::{Report, TaskReport, exam_report::earned_weight};

use self::shards::{Found, most_common};
use crate::{
    files::Files,
    gradebook::{Gradebook, Hundredths, LabGrade, Score, Status, Student},
    problem::{Problem, ProblemKind},
};

/// All results for one student and lab, with their paths.
type Copies = Vec<(String, Graded)>;

/// By student and lab.
type Results = BTreeMap<(String, String), Copies>;

/// What manifests say about one student, with their paths.
type Listings<'a> = Vec<(&'a str, &'a StudentEntry)>;

/// Merges the results of any number of shards. The order of the files doesn't matter.
pub fn merge(mut files: Files) -> Gradebook {
    files.manifests.sort_by(|one, other| one.0.cmp(&other.0));
    let mut problems = files.unreadable;
    let mut results = Results::new();
    for (path, graded) in files.results {
        let key = (graded.student.clone(), graded.lab.clone());
        let copies = results.entry(key).or_insert_with(|| Vec::with_capacity(1));
        copies.push((path, graded));
    }
    let (current, others) = shards::by_version(&files.manifests, &results, &mut problems);
    let unknown = shards::check_class(&files.manifests, &mut problems);
    let first = current.first().map(|(_, manifest)| manifest);
    let mut merger = Merger {
        assignment: first.map(|manifest| &manifest.assignment),
        kubedrill_version: first.map_or("", |manifest| &manifest.kubedrill_version),
        lab_versions: lab_versions(&current),
        results,
        problems,
    };
    let mut students = BTreeMap::new();
    for (name, listings) in listings(&current) {
        students.insert(name.to_owned(), merger.student(name, &listings));
    }
    for (name, listings) in listings(&others) {
        if !students.contains_key(name) {
            students.insert(name.to_owned(), merger.outdated_student(name, &listings));
        }
    }
    let listed = students.len();
    merger.add_unlisted(&mut students);
    let unknown_students = unknown.saturating_sub(students.len() - listed);
    let students: Vec<Student> = students.into_values().collect();
    let mut problems = merger.problems;
    problems.extend(other_settings(&students));
    // Missing shards stay in the order of their numbers.
    problems.sort_by_cached_key(|one| {
        let message = (one.kind != ProblemKind::MissingShard).then(|| one.message.clone());
        (one.kind, message)
    });
    Gradebook {
        assignment: merger.assignment.cloned(),
        kubedrill_version: merger.kubedrill_version.to_owned(),
        unknown_students,
        students,
        problems,
    }
}

fn listings<'a>(manifests: &[&'a Found]) -> BTreeMap<&'a str, Listings<'a>> {
    let mut found = BTreeMap::<&str, Listings<'_>>::new();
    for (path, manifest) in manifests.iter().copied() {
        for entry in &manifest.students {
            found.entry(&entry.student).or_default().push((path, entry));
        }
    }
    found
}

/// The most common hash of each lab.
fn lab_versions<'a>(manifests: &[&'a Found]) -> BTreeMap<&'a str, &'a str> {
    let mut votes = BTreeMap::<&str, Vec<(&str, usize)>>::new();
    for (_, manifest) in manifests.iter().copied() {
        for lab in manifest.students.iter().flat_map(|student| &student.labs) {
            votes.entry(&lab.lab).or_default().push((&lab.sha256, 1));
        }
    }
    let chosen = |(lab, votes)| Some((lab, most_common(votes)?));
    votes.into_iter().filter_map(chosen).collect()
}

/// What a result was graded with, if that is not what the manifest says.
fn difference(graded: &Graded, entry: &LabEntry, kubedrill_version: &str) -> Option<&'static str> {
    let provenance = &graded.provenance;
    let has_tasks = |report: &Report| {
        let ids: BTreeSet<_> = report.tasks.iter().map(|task| &task.id).collect();
        ids == entry.tasks.iter().collect()
    };
    if provenance.sha256 != entry.sha256 {
        Some("another version of the lab")
    } else if provenance.kubedrill_version != kubedrill_version {
        Some("another version of kubedrill")
    } else if graded.submission_sha256 != entry.submission_sha256 {
        Some("another version of the submission")
    } else if graded.seed != entry.seed {
        Some("another seed")
    } else if graded.given != entry.given {
        Some("other values")
    } else if !graded.report.as_ref().is_none_or(has_tasks) {
        Some("other tasks")
    } else {
        None
    }
}

fn conclusive(graded: &Graded) -> Option<&Report> {
    let report = graded.report.as_ref();
    report.filter(|report| !report.is_inconclusive())
}

/// Messages may differ between two runs, for example in the names of Pods.
fn is_same_grade(one: &Report, other: &Report) -> bool {
    let grade = |task: &TaskReport| (task.points, task.earned_hundredths, task.solved());
    let (one, other) = (one.tasks.iter(), other.tasks.iter());
    one.map(grade).eq(other.map(grade))
}

fn why_no_grade(graded: &Graded) -> String {
    let Some(report) = &graded.report else {
        return graded.error.clone();
    };
    let tasks = report.tasks.iter().filter(|task| task.is_inconclusive());
    Vec::from_iter(tasks.flat_map(TaskReport::findings)).join("; ")
}

fn without_grade(entry: &LabEntry, status: Status) -> LabGrade {
    LabGrade {
        lab: entry.lab.clone(),
        weight: entry.weight,
        status,
        earned_weight: None,
        result: None,
    }
}

fn paths(copies: &Copies) -> String {
    Vec::from_iter(copies.iter().map(|(path, _)| path.as_str())).join(", ")
}

struct Merger<'a> {
    assignment: Option<&'a Assignment>,
    kubedrill_version: &'a str,
    lab_versions: BTreeMap<&'a str, &'a str>,
    /// Those that no student has claimed yet.
    results: Results,
    problems: Vec<Problem>,
}

impl Merger<'_> {
    fn note(&mut self, kind: ProblemKind, student: &str, message: &str) {
        self.problems
            .push(Problem::of_student(kind, student, message));
    }

    fn take_results(&mut self, student: &str, lab: &str) -> Copies {
        let key = (student.to_owned(), lab.to_owned());
        let mut copies = self.results.remove(&key).unwrap_or_default();
        copies.sort_by(|one, other| one.0.cmp(&other.0));
        copies
    }

    fn student(&mut self, name: &str, listings: &Listings<'_>) -> Student {
        let (path, entry) = listings[0];
        if let Some((other, _)) = listings.iter().find(|(_, one)| one.labs != entry.labs) {
            let message = format!("{path} and {other} list different submissions, seeds or labs");
            self.note(ProblemKind::Conflict, name, &message);
            return self.rejected_student(name, listings, Status::Conflict);
        }
        let labs = entry.labs.iter().map(|lab| self.lab(name, path, lab));
        let labs: Vec<LabGrade> = labs.collect();
        let status = labs.iter().map(|lab| lab.status).max();
        Student {
            student: name.to_owned(),
            status: status.unwrap_or(Status::Missing),
            score: self.score(&labs),
            ignored_files: entry.ignored_files.clone(),
            labs,
        }
    }

    fn outdated_student(&mut self, name: &str, listings: &Listings<'_>) -> Student {
        let message = format!("only listed in {}", listings[0].0);
        self.note(ProblemKind::OtherVersion, name, &message);
        self.rejected_student(name, listings, Status::OtherVersion)
    }

    /// A student none of whose results count.
    fn rejected_student(&mut self, name: &str, listings: &Listings<'_>, status: Status) -> Student {
        for lab in listings.iter().flat_map(|(_, entry)| &entry.labs) {
            self.take_results(name, &lab.lab);
        }
        Student {
            student: name.to_owned(),
            status,
            score: None,
            labs: Vec::new(),
            ignored_files: Vec::new(),
        }
    }

    fn lab(&mut self, name: &str, manifest: &str, entry: &LabEntry) -> LabGrade {
        let lab = &entry.lab;
        let mut copies = self.take_results(name, lab);
        if let Some(message) = self.other_version(&copies, manifest, entry) {
            self.note(ProblemKind::OtherVersion, name, &message);
            return without_grade(entry, Status::OtherVersion);
        }
        if copies.is_empty() {
            let message = format!("{}, which {manifest} lists, was not found", entry.result);
            self.note(ProblemKind::MissingResult, name, &message);
            return without_grade(entry, Status::Missing);
        }
        // A successful retry replaces an attempt without a grade.
        copies.sort_by_key(|(_, graded)| conclusive(graded).is_none());
        let grades = copies
            .iter()
            .filter_map(|(path, graded)| Some((path, conclusive(graded)?)));
        let grades: Vec<_> = grades.collect();
        if !grades.iter().all(|one| is_same_grade(one.1, grades[0].1)) {
            let words = |(path, report): &(&String, &Report)| {
                let points = Hundredths(report.earned_hundredths);
                format!("{points} of {} points in {path}", report.points)
            };
            let all = Vec::from_iter(grades.iter().map(words)).join(", ");
            let message = format!("{lab} has different grades: {all}");
            self.note(ProblemKind::Conflict, name, &message);
            return without_grade(entry, Status::Conflict);
        }
        if copies.len() > 1 {
            let message = format!("{lab} is in {}", paths(&copies));
            self.note(ProblemKind::Duplicate, name, &message);
        }
        let (path, graded) = copies.swap_remove(0);
        let earned = conclusive(&graded).map(|report| earned_weight(entry.weight, report));
        let mut status = Status::Graded;
        if earned.is_none() {
            status = Status::NoGrade;
            let message = format!("{} ({path})", why_no_grade(&graded));
            self.note(ProblemKind::NoGrade, name, &message);
        }
        LabGrade {
            earned_weight: earned.map(Hundredths),
            result: Some(graded),
            ..without_grade(entry, status)
        }
    }

    fn other_version(&self, copies: &Copies, manifest: &str, entry: &LabEntry) -> Option<String> {
        let lab = entry.lab.as_str();
        if self.lab_versions.get(lab) != Some(&entry.sha256.as_str()) {
            return Some(format!(
                "{manifest} lists another version of {lab} than the other shards"
            ));
        }
        copies.iter().find_map(|(path, graded)| {
            let what = difference(graded, entry, self.kubedrill_version)?;
            Some(format!("{path} was graded with {what} than in {manifest}"))
        })
    }

    /// `None` unless every lab has a grade.
    fn score(&self, labs: &[LabGrade]) -> Option<Score> {
        let assignment = self.assignment?;
        let earned = labs.iter().map(|lab| Some(lab.earned_weight?.0));
        let percent = earned.sum::<Option<u32>>()?;
        let (points, max_points) = match assignment.kind {
            AssignmentKind::Pack => (percent, 100),
            AssignmentKind::Lab => {
                let report = labs.first()?.report()?;
                (report.earned_hundredths, report.points)
            }
        };
        Some(Score {
            points: Hundredths(points),
            max_points,
            percent: Hundredths(percent),
            passed: assignment.pass_percent.map(|pass| percent / 100 >= pass),
        })
    }

    /// Names the results that are left, and adds their students if they are new.
    fn add_unlisted(&mut self, students: &mut BTreeMap<String, Student>) {
        while let Some(((name, lab), _)) = self.results.first_key_value() {
            let (name, lab) = (name.clone(), lab.clone());
            let message = paths(&self.take_results(&name, &lab));
            self.note(ProblemKind::Unlisted, &name, &message);
            let student = self.rejected_student(&name, &Vec::new(), Status::Unlisted);
            students.entry(name).or_insert(student);
        }
    }
}

/// Names the results whose limits or replaced programs aren't the most common ones.
fn other_settings(students: &[Student]) -> Vec<Problem> {
    let settings = |graded: &Graded| {
        let limits = graded.limits;
        let limits = [
            limits.time_limit,
            limits.output_limit,
            limits.memory_limit,
            limits.disk_limit,
        ];
        (limits, graded.programs.clone())
    };
    let labs = students.iter().flat_map(|student| &student.labs);
    let results = labs.filter_map(|lab| lab.result.as_ref());
    let usual = most_common(results.clone().map(|graded| (settings(graded), 1)));
    let problem = |graded: &Graded| {
        let lab = &graded.lab;
        let message = format!("{lab} ran with other limits or programs than most results");
        Problem::of_student(ProblemKind::OtherSettings, &graded.student, &message)
    };
    let unusual = results.filter(|graded| Some(settings(graded)) != usual);
    unusual.map(problem).collect()
}
