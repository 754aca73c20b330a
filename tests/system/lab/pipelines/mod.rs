//! Runs the shell steps of `action.yml`, and of the pipelines that `kubedrill new --pack` writes.
//!
//! The modules stand in for GitHub and GitLab. They know only what these files use, and panic at
//! anything else. Programs that would change the host or take minutes only log their arguments.

mod github;
mod gitlab;

use std::collections::BTreeMap;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use serde_json::{Value, json};

use self::{github::GitHub, gitlab::GitLab};
use crate::support::{Home, Running, copy_tree, program, run};

type Variables = BTreeMap<String, String>;

const SECRET: &str = "5ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2";

/// One script for all stand-ins. Cargo "builds" the program under test.
const STAND_IN: &str = r#"#!/bin/bash
echo "${0##*/} $*" >>"$CALLS"
case ${0##*/} in
sysctl) echo 1 ;;
cargo) install -D "$BUILT" "$CARGO_TARGET_DIR/release/kubedrill" ;;
git) [ "$1" != rev-parse ] || echo 1234abcd ;;
esac
"#;

/// An instructor's repository, a release of kubedrill, and the machine that jobs run on.
struct World {
    home: Home,
    course: PathBuf,
    release: PathBuf,
}

impl World {
    fn new() -> Self {
        let home = Home::new();
        home.command(["new", "--pack", "course"]).assert().success();
        let world = Self {
            course: home.path().join("course"),
            release: home.path().join("release"),
            home,
        };
        // The files of `.ci/release`. A script takes the place of the program,
        // so that 100 MB aren't copied for each job.
        let wrapper = format!("#!/bin/sh\nexec '{}' \"$@\"\n", program().display());
        let script = r#"mkdir release bin
            printf %s "$WRAPPER" >built
            printf %s "$STAND_IN" >stand-in
            chmod +x stand-in
            for name in apt-get cargo git sudo sysctl; do ln -s ../stand-in bin/$name; done
            cd release
            cp ../built "kubedrill-$(uname -m)"
            echo texts >"kubedrill-$(uname -m)-licenses.tar.gz"
            sha256sum kubedrill-* >SHA256SUMS"#;
        let mut bash = Command::new("bash");
        bash.args(["-ec", script]).current_dir(world.home.path());
        run(
            bash.envs([("WRAPPER", &*wrapper), ("STAND_IN", STAND_IN)]),
            "",
        )
        .expect(0);
        world
    }

    fn release_url(&self) -> String {
        format!("file://{}", self.release.display())
    }

    /// Changes the released program, but not its checksum.
    fn damage_release(&self) {
        let name = format!("kubedrill-{}", env::consts::ARCH);
        fs::write(self.release.join(name), "#!/bin/sh\n").expect("written");
    }

    fn new_dir(&self) -> PathBuf {
        let dir = tempfile::tempdir_in(self.home.path())
            .expect("a directory")
            .keep();
        fs::set_permissions(&dir, fs::Permissions::from_mode(0o755)).expect("set");
        dir
    }

    /// The calls of stand-ins that start with `start`.
    fn calls(&self, start: &str) -> usize {
        let calls = fs::read_to_string(self.home.path().join("calls")).unwrap_or_default();
        calls.lines().filter(|line| line.starts_with(start)).count()
    }

    /// Runs a script as both services do, and appends its output to `log`. `first` goes in front of
    /// the `PATH`. Returns whether it succeeded.
    fn bash(
        &self,
        script: &str,
        dir: &Path,
        variables: &Variables,
        first: &str,
        log: &mut String,
    ) -> bool {
        let home = self.home.path();
        let path = env::var("PATH").expect("a PATH");
        let mut bash = Command::new("bash");
        bash.args(["--noprofile", "--norc", "-eo", "pipefail", "-c", script])
            .current_dir(dir)
            .env_clear()
            .envs(variables)
            .env("PATH", format!("{first}{}/bin:{path}", home.display()))
            .env("TMPDIR", env::temp_dir())
            .envs([("HOME", home), ("KUBEDRILL_HOME", home)])
            .envs([("CALLS", home.join("calls")), ("BUILT", home.join("built"))]);
        let ended = Running::start(&mut bash).wait_while_printing();
        *log += &(ended.stdout + &ended.stderr);
        ended.status == 0
    }
}

/// How a pipeline ended.
#[derive(Debug, Default)]
struct Outcome {
    /// The jobs that ran, such as `grade 2`, and whether each succeeded.
    jobs: BTreeMap<String, bool>,
    log: String,
}

impl Outcome {
    #[track_caller]
    fn expect(self, succeeded: &[&str], failed: &[&str], text: &str) -> Self {
        let names = succeeded.iter().map(|name| (name.to_string(), true));
        let names = names.chain(failed.iter().map(|name| (name.to_string(), false)));
        assert_eq!(self.jobs, names.collect(), "{}", self.log);
        assert!(self.log.contains(text), "no `{text}` in\n{}", self.log);
        assert!(!self.log.contains(SECRET), "{}", self.log);
        self
    }
}

fn read(file: &Path) -> String {
    fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()))
}

fn read_yaml(file: &Path) -> Value {
    go::yaml::parse_one(&read(file)).expect("YAML")
}

/// A scalar as the services pass it on. What is missing is empty.
fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// The items of a list, or a single item as a list.
fn items(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(items) => items,
        one => std::slice::from_ref(one),
    }
}

fn entries(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

/// Panics if `value` has a key that is not among the words of `known`.
#[track_caller]
fn only_keys(value: &Value, known: &str) {
    for (key, _) in entries(value) {
        assert!(
            known.split(' ').any(|word| word == key),
            "`{key}` is not emulated"
        );
    }
}

/// Copies the contents of `from` into `to`, if there are any.
fn merge(from: &Path, to: &Path) {
    if from.exists() {
        fs::create_dir_all(to).expect("made");
        copy_tree(&from.join("."), to);
    }
}

/// The students and their percentages in a gradebook, as `ada 100, grace 40`.
fn grades(gradebook: &Path) -> String {
    let csv = read(&gradebook.join("grades.csv"));
    let mut rows = csv.lines().map(|line| line.split(',').collect::<Vec<_>>());
    let head = rows.next().expect("a header");
    let column = head.iter().position(|name| *name == "percent").expect(&csv);
    let number = |cell: &str| {
        cell.parse()
            .map_or("none".into(), |number: f64| number.to_string())
    };
    let rows = rows.map(|row| format!("{} {}", row[0], number(row[column])));
    rows.collect::<Vec<_>>().join(", ")
}

#[test]
fn the_github_workflows_grade_a_class_and_prove_the_labs() {
    let world = World::new();
    let mut github = GitHub::new(&world);
    github
        .run("prove.yml")
        .expect(&[], &["prove"], "set the variable KUBEDRILL_REPOSITORY");
    github.set("vars.KUBEDRILL_REPOSITORY", github::REPOSITORY);
    github
        .run("grade.yml")
        .expect(&[], &["prepare"], "set the secret");
    github.set("secrets.KUBEDRILL_SECRET", SECRET);
    github.set("github.event.repository.private", "false");
    github
        .run("grade.yml")
        .expect(&[], &["prepare"], "make this repository private");
    github.set("github.event.repository.private", "true");

    // One shard's machine fails. The gradebook is written all the same, and the run is red.
    github.lost_job = "grade 2";
    github
        .run("grade.yml")
        .expect(&["prepare", "grade 1"], &["grade 2", "report"], "");
    assert_eq!(grades(&github.artifact("gradebook")), "ada 100, linus 0");
    let first_attempt = github.artifact("results-1");

    // A result that is reused keeps its file.
    github.lost_job = "";
    let all = ["prepare", "grade 1", "grade 2", "report"];
    github.run("grade.yml").expect(&all, &[], "");
    for file in fs::read_dir(first_attempt).expect("results").flatten() {
        let again = github.artifact("results-1").join(file.file_name());
        assert_eq!(read(&again), read(&file.path()), "it was graded again");
    }
    let gradebook = github.artifact("gradebook");
    assert_eq!(grades(&gradebook), "ada 100, grace 40, linus 0");
    assert!(read(&gradebook.join("report.html")).contains("grace"));
    assert!(read(&github.summary).contains("Homework 1"));
    assert_eq!(github.steps_with_secret, ["Grade"; 3]);
    assert_eq!(world.calls("cargo build"), 1, "later jobs use the cache");

    github.set("vars.KUBEDRILL_REF", "v2");
    github
        .run("prove.yml")
        .expect(&["prove"], &[], "7 passed, 0 failed");
    assert_eq!(world.calls("cargo build"), 2, "other sources are built");
    assert_eq!(world.calls("sudo apparmor_parser --replace"), 4);
}

#[test]
fn the_gitlab_pipeline_grades_a_class_and_proves_the_labs() {
    let world = World::new();
    // The other test has the built-in lab, which is the most expensive.
    let pack =
        "[pack]\nid = \"quiz\"\ntitle = \"Quiz\"\n[[item]]\nlab = \"configmap\"\nweight = 100\n";
    fs::remove_file(world.course.join("labs/packs/homework-1.toml")).expect("removed");
    fs::write(world.course.join("labs/packs/quiz.toml"), pack).expect("written");
    for student in ["grace", "linus"] {
        let folder = |name: &str| world.course.join("submissions").join(name).join(student);
        merge(&folder("homework-1"), &folder("quiz"));
    }

    let mut gitlab = GitLab::new(&world);
    gitlab.run("merge_request_event").expect(&[], &[], "");
    gitlab.run("push").expect(
        &[],
        &["kubedrill"],
        "KUBEDRILL_REPOSITORY: set this variable",
    );
    gitlab.set("KUBEDRILL_REPOSITORY", "https://example.com/kubedrill.git");
    gitlab
        .run("push")
        .expect(&["kubedrill", "prove"], &[], "7 passed, 0 failed");

    gitlab.set("ASSIGNMENT", "quiz");
    gitlab.set("CI_PROJECT_VISIBILITY", "internal");
    let rest = ["grade 1", "grade 2", "report"];
    gitlab
        .run("web")
        .expect(&["kubedrill"], &rest, "make this project private");
    assert_eq!(
        world.calls("cargo build"),
        1,
        "later pipelines use the cache"
    );

    gitlab.set("CI_PROJECT_VISIBILITY", "private");
    gitlab.set("KUBEDRILL_RELEASE_URL", &world.release_url());
    gitlab
        .run("web")
        .expect(&["kubedrill", "grade 1", "grade 2", "report"], &[], "");
    let gradebook = gitlab.artifacts["report"].join("gradebook");
    assert_eq!(grades(&gradebook), "grace 100, linus 0");
    assert!(read(&gradebook.join("junit.xml")).contains("<failure"));

    world.damage_release();
    gitlab
        .run("push")
        .expect(&[], &["kubedrill"], "did NOT match");
}

#[test]
fn the_action_installs_only_what_matches_its_checksum() {
    let world = World::new();
    let (url, zeros) = (world.release_url(), "0".repeat(64));
    let sums = read(&world.release.join("SHA256SUMS"));
    let sum = sums
        .lines()
        .find(|line| !line.ends_with(".gz"))
        .and_then(|line| line.get(..64));
    // An input is data, whatever it contains.
    let path = world.home.path().join("it's $(exit 1)");
    symlink("built", &path).expect("linked");

    let mut github = GitHub::new(&world);
    github.set("runner.environment", "self-hosted");
    let mut check = |with: Value, error: Option<&str>| {
        let outcome = github.run_action(&with);
        match error {
            None => outcome.expect(&["job"], &[], "installed"),
            Some(error) => outcome.expect(&[], &["job"], error),
        };
    };
    check(json!({"release-url": url, "sha256": sum}), None);
    check(json!({"path": path, "run-labs": false}), None);
    for (with, error) in [
        (
            json!({"release-url": url, "sha256": zeros}),
            "not the one in the input",
        ),
        (
            json!({"path": path, "sha256": zeros}),
            "not the one in the input",
        ),
        (
            json!({"release-url": format!("{url}/none")}),
            "could not download",
        ),
        (
            json!({"release-url": "http://localhost"}),
            "could not download",
        ),
        (json!({"release-url": url, "path": path}), "not both"),
        (json!({"path": "none"}), "must be a file"),
        (json!({"sha256": zeros}), "needs release-url or path"),
        (json!({"run-labs": "yes"}), "true or false"),
    ] {
        check(with, Some(error));
    }
    world.damage_release();
    check(
        json!({"release-url": url}),
        Some("not the one in SHA256SUMS"),
    );
    fs::write(world.release.join("SHA256SUMS"), "").expect("written");
    check(
        json!({"release-url": url}),
        Some("not the one in SHA256SUMS"),
    );
    assert_eq!(world.calls(""), 0, "a self-hosted runner is left alone");
}

#[test]
fn a_new_repository_replaces_nothing() {
    let world = World::new();
    fs::write(world.course.join("README.md"), "mine").expect("written");
    let again = run(&mut world.home.kubedrill(["new", "--pack", "course"]), "").expect(2);
    assert!(again.stderr.contains("already exists"), "{again:?}");
    assert_eq!(read(&world.course.join("README.md")), "mine");
}
