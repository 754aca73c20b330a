//! Tests that the standard labs, drills and mock exams make a whole course, and that the book lists
//! them. With `KUBEDRILL_BLESS=1`, the pages are written instead.

use std::{collections::BTreeMap, env, fs, path::PathBuf};

use lab_format::{Lab, Pack, curriculum::COMPETENCIES};

use super::*;

const MOCK_EXAMS: [&str; 3] = ["cka-1", "cka-2", "cka-3"];
/// How many points a domain's share of the practice time may differ from its weight.
const TOLERANCE_PERCENT: u32 = 3;

fn in_repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../..")
        .join(path)
}

fn search_path() -> SearchPath {
    SearchPath::new([in_repository("labs")])
}

fn catalog() -> Catalog {
    let catalog = Catalog::without_results(&search_path());
    assert!(
        catalog.order_errors.is_empty(),
        "{:?}",
        catalog.order_errors
    );
    catalog
}

fn load(dir: &Path, seed: u64) -> Lab {
    grade::load(dir, seed).unwrap_or_else(|error| panic!("{}: {error:#?}", dir.display()))
}

fn mock_exam(name: &str) -> Pack {
    let file = in_repository(&format!("labs/packs/{name}.toml"));
    grade::load_pack(&file).unwrap_or_else(|error| panic!("{name}: {error:#?}"))
}

fn in_cka(catalog: &Catalog) -> impl Iterator<Item = &Entry> + Clone {
    let entries = catalog.entries.iter();
    entries.filter(|entry| entry.tracks.iter().any(|id| *id == "cka"))
}

/// The minutes of the track `cka` in `domain`, and their percentage of all.
fn practice_time(catalog: &Catalog, domain: Domain) -> (u32, f64) {
    let all: u32 = in_cka(catalog).filter_map(|one| one.minutes).sum();
    let inside = in_cka(catalog).filter(|one| one.domain == Some(domain));
    let minutes = inside.filter_map(|one| one.minutes).sum();
    (minutes, f64::from(minutes) * 100.0 / f64::from(all))
}

#[test]
fn each_competency_has_two_exercises() {
    let catalog = catalog();
    let count = |id: &str| in_cka(&catalog).filter(|one| one.trains(id)).count();
    let lacking = COMPETENCIES.iter().filter(|one| count(one.id) < 2);
    assert_eq!(Vec::from_iter(lacking.map(|one| one.id)), [""; 0]);
}

#[test]
fn exercises_are_found_by_the_usual_words() {
    for (id, _) in SEARCH_WORDS {
        assert!(COMPETENCIES.iter().any(|one| one.id == id), "{id}");
    }
    let catalog = catalog();
    for (word, lab) in [
        ("NetworkPolicy", "closed-by-default"),
        ("pvc", "pending-claim"),
        ("hpa", "autoscale"),
        ("rolebinding", "rbac-for-a-team"),
    ] {
        let filter = Filter {
            words: vec![word.into()],
            ..Filter::default()
        };
        let is_found = |name| filter.matches(catalog.lab(name).unwrap());
        assert!(is_found(lab) && !is_found("roll-back"), "{word}");
    }
}

#[test]
fn the_cka_track_has_the_exams_proportions() {
    let catalog = catalog();
    let times = Domain::ALL.map(|domain| (domain, practice_time(&catalog, domain)));
    for (domain, (_, percent)) in times {
        let difference = (percent - f64::from(domain.weight())).abs();
        assert!(
            difference <= f64::from(TOLERANCE_PERCENT),
            "{domain:?}: {times:#?}"
        );
    }
}

#[test]
fn the_cka_track_goes_by_domain_and_begins_easily() {
    let catalog = catalog();
    let labs = Vec::from_iter(
        catalog.tracks[0]
            .labs()
            .filter_map(|name| catalog.lab(name)),
    );
    let first = (labs[0].domain, labs[0].difficulty);
    assert_eq!(first, (Some(Domain::Workloads), Some(Difficulty::Easy)));
    let mut domains = Vec::from_iter(labs.iter().map(|lab| lab.domain));
    domains.dedup();
    assert_eq!(domains.len(), Domain::ALL.len(), "{domains:?}");
}

#[test]
fn the_order_names_every_lab_and_nothing_else() {
    let order = Order::load(&in_repository("labs")).unwrap();
    let groups = order.tracks.iter().flat_map(|track| &track.groups);
    let names = groups.chain(&order.groups).flat_map(|group| &group.labs);
    let names = names.chain(order.tracks.iter().flat_map(|track| &track.intro));
    let catalog = catalog();
    let labs = catalog.of_kind(Kind::Lab).map(|lab| lab.name.as_str());
    assert_eq!(
        BTreeSet::from_iter(names.map(Name::as_str)),
        BTreeSet::from_iter(labs)
    );
}

#[test]
fn drills_are_short_and_differ_per_run() {
    let catalog = catalog();
    assert!(catalog.of_kind(Kind::Drill).count() >= 40);
    for drill in catalog.of_kind(Kind::Drill) {
        let (runs, name) = (
            [0, 1, 2, 3, 4, 5].map(|seed| load(&drill.path, seed)),
            &drill.name,
        );
        assert!((2..=5).contains(&runs[0].minutes), "{name}");
        assert!(drill.domain.is_some(), "{name} has no domain");
        assert_eq!(runs[0].tasks.len(), 1, "{name}");
        let texts = BTreeSet::from_iter(runs.iter().map(|run| &run.tasks[0].text));
        let is_drawn = texts.len() > 1 || !runs[0].selectors.is_empty();
        assert!(
            is_drawn,
            "{name} draws neither a value in its text nor a fault"
        );
    }
}

#[test]
fn mock_exams_have_the_official_weights_in_every_draw() {
    let official = BTreeMap::from(Domain::ALL.map(|domain| (Some(domain), domain.weight())));
    assert_eq!(Domain::ALL.map(Domain::weight), [30, 25, 20, 15, 10]);
    for name in MOCK_EXAMS {
        let pack = mock_exam(name);
        assert_eq!(
            (pack.minutes, pack.pass, pack.shuffle),
            (120, 66, true),
            "{name}"
        );
        for seed in pack.covering_seeds(0).into_iter().chain(1..50) {
            let (items, mut weights) = (pack.drawn(seed).items, BTreeMap::new());
            for item in &items {
                *weights.entry(Domain::of(&item.competency)).or_default() += item.weight;
            }
            assert_eq!(weights, official, "{name}, seed {seed}");
            let tasks: usize = items.iter().map(|item| item.tasks.len()).sum();
            assert!(matches!(tasks, 16 | 17), "{name} has {tasks} tasks");
        }
    }
}

#[test]
fn an_exam_task_appears_nowhere_else() {
    let (search, labs_dir) = (search_path(), in_repository("labs"));
    let mut dirs = [search.labs_in(&labs_dir), search.drills_in(&labs_dir)].concat();
    for name in MOCK_EXAMS {
        let pack = mock_exam(name);
        let own = search.labs_of_pack(&pack.file);
        let items = BTreeSet::from_iter(pack.items.iter().map(|item| &item.dir));
        assert_eq!(items, BTreeSet::from_iter(&own), "{name}");
        dirs.extend(own);
    }
    let (mut names, mut texts) = (BTreeSet::new(), BTreeMap::new());
    for dir in &dirs {
        assert!(
            names.insert(dir.file_name()),
            "{} has another lab's name",
            dir.display()
        );
        // Without the drawn values, which would tell copies apart.
        let Lab { vars, tasks, .. } = load(dir, 0);
        for task in tasks {
            let text = vars
                .values()
                .fold(task.text, |text, value| text.replace(value, ""));
            let other = texts
                .insert(text, dir)
                .filter(|_| layout::is_exam_task(dir));
            assert_eq!(other, None, "{} repeats a task", dir.display());
        }
    }
}

#[test]
fn a_word_finds_names_titles_and_competencies() {
    let catalog = catalog();
    for (word, name, is_found) in [
        ("rbac", "a-user-by-certificate", true),
        ("Kustomize", "overlay", true),
        ("etcd-back", "etcd-backup-restore", true),
        ("ack", "etcd-backup-restore", false),
        ("rbac", "overlay", false),
    ] {
        let filter = Filter {
            words: vec![word.into()],
            ..Filter::default()
        };
        assert_eq!(
            filter.matches(catalog.lab(name).unwrap()),
            is_found,
            "{word}"
        );
    }
}

fn table<'a>(entries: impl Iterator<Item = &'a Entry>) -> String {
    let mut text = "\n| name | title | minutes | difficulty |\n|---|---|--:|---|\n".to_owned();
    for entry in entries {
        let (name, title, minutes) = (&entry.name, &entry.title, entry.minutes.unwrap());
        let difficulty = entry.difficulty.unwrap().name();
        text += &format!("| `{name}` | {title} | {minutes} | {difficulty} |\n");
    }
    text
}

const GENERATED: &str = "<!-- Generated by src/lab/engine/course/catalog/course_tests.rs. -->";

fn labs_page(catalog: &Catalog) -> String {
    let mut page = format!(
        "# Labs, drills and exams\n\n{GENERATED}\n\n\
         `kubedrill list` shows the same with your results, and `kubedrill start NAME` starts a lab \
         or a drill.\nThe [study plan](study-plan.md) suggests a way through them.\n"
    );
    for track in &catalog.tracks {
        page += &match &track.id {
            Some(id) => format!("\n## Track `{id}`: {}\n", track.title),
            None => "\n## Other labs\n".to_owned(),
        };
        for group in &track.groups {
            let (first, rest) = group.about.split_at(1);
            let first = if group.about.starts_with("etcd") {
                first.into()
            } else {
                first.to_uppercase()
            };
            page += &format!("\n### {first}{rest}\n");
            page += &table(group.labs.iter().filter_map(|name| catalog.lab(name)));
        }
    }
    page += "\n## Drills\n\nA drill has one task, and its minutes are the par time. All are part of \
             the track `cka`.\n";
    for domain in Domain::ALL {
        page += &format!("\n### `kubedrill drill {}`\n", domain.short_name());
        page += &table(
            catalog
                .of_kind(Kind::Drill)
                .filter(|one| one.domain == Some(domain)),
        );
    }
    page += "\n## Exams\n\nThe tasks of `cka-1` to `cka-3` appear nowhere else. The other exams \
             reuse labs.\n\n| name | title | minutes |\n|---|---|--:|\n";
    for exam in catalog.of_kind(Kind::Exam) {
        page += &format!(
            "| `{}` | {} | {} |\n",
            exam.name,
            exam.title,
            exam.minutes.unwrap()
        );
    }
    page
}

fn competencies_section(catalog: &Catalog) -> String {
    let mut page = format!(
        "\n## Competencies\n\n\
         The CKA curriculum has 27 competencies in five domains. The track `cka` trains each with \
         at least two\nlabs or drills, and a domain's share of its time is within \
         {TOLERANCE_PERCENT} points of its weight in the exam. An\nexercise's minutes count for the \
         domain of its first competency.\n\n\
         | domain | weight in the exam | minutes of practice | share |\n|---|--:|--:|--:|\n"
    );
    for domain in Domain::ALL {
        let (title, weight) = (domain.title(), domain.weight());
        let (minutes, percent) = practice_time(catalog, domain);
        page += &format!("| {title} | {weight} % | {minutes} | {percent:.0} % |\n");
    }
    for domain in Domain::ALL {
        page += &format!(
            "\n### {}\n\n| competency | labs | drills |\n|---|---|---|\n",
            domain.title()
        );
        for competency in domain.competencies() {
            let [labs, drills] = [Kind::Lab, Kind::Drill].map(|kind| {
                let found =
                    in_cka(catalog).filter(|one| one.kind == kind && one.trains(competency.id));
                Vec::from_iter(found.map(|one| format!("`{}`", one.name))).join(", ")
            });
            page += &format!("| {} | {labs} | {drills} |\n", competency.title);
        }
    }
    page
}

#[test]
fn the_book_lists_the_course() {
    let catalog = catalog();
    let name = "book/src/labs.md";
    let made = labs_page(&catalog) + &competencies_section(&catalog);
    if env::var_os("KUBEDRILL_BLESS").is_some() {
        fs::write(in_repository(name), &made).unwrap();
    }
    assert!(
        fs::read_to_string(in_repository(name)).is_ok_and(|there| there == made),
        "{name} is out of date; run \
         KUBEDRILL_BLESS=1 cargo test --release -p kubedrill-engine --lib course_tests"
    );
}
