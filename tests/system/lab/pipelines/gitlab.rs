//! Just enough of GitLab CI. `KUBEDRILL_SECRET` has the environment scope that the README asks for.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::{Outcome, SECRET, Variables, World, entries, items, merge, only_keys, read_yaml, text};

const NOT_JOBS: [&str; 4] = ["workflow", "variables", "stages", "default"];

pub(crate) struct GitLab<'a> {
    world: &'a World,
    file: Value,
    variables: Variables,
    caches: BTreeMap<String, PathBuf>,
    /// Of the last pipeline, by job.
    pub artifacts: BTreeMap<String, PathBuf>,
}

impl<'a> GitLab<'a> {
    pub(crate) fn new(world: &'a World) -> Self {
        let file = read_yaml(&world.course.join(".gitlab-ci.yml"));
        let defaults =
            entries(&file["variables"]).map(|(name, it)| (name.clone(), text(&it["value"])));
        let mut gitlab = Self {
            world,
            variables: defaults.collect(),
            file,
            caches: BTreeMap::new(),
            artifacts: BTreeMap::new(),
        };
        gitlab.set("CI_COMMIT_BRANCH", "main");
        gitlab.set("CI_DEFAULT_BRANCH", "main");
        gitlab.set("CI_PIPELINE_ID", "1");
        gitlab
    }

    pub(crate) fn set(&mut self, name: &str, value: &str) {
        self.variables.insert(name.into(), value.into());
    }

    /// Runs the pipeline that an event such as `push` starts.
    pub(crate) fn run(&mut self, source: &str) -> Outcome {
        self.set("CI_PIPELINE_SOURCE", source);
        self.artifacts.clear();
        let mut outcome = Outcome::default();
        if self.when(&self.file["workflow"]).is_none() {
            return outcome;
        }
        for (name, job) in self.jobs() {
            let failed = outcome.jobs.iter().filter(|(_, succeeded)| !**succeeded);
            let is_blocked = failed.into_iter().any(|(title, _)| needs(&job, title));
            match self.when(&job).as_deref() {
                Some("always") => {}
                Some("") if !is_blocked => {}
                Some("") | None => continue,
                Some(other) => panic!("`{other}` is not emulated"),
            }
            let count = job["parallel"].as_u64();
            for index in 1..=count.unwrap_or(1) {
                let mut variables = self.variables.clone();
                variables.insert("CI_NODE_TOTAL".into(), count.unwrap_or(1).to_string());
                let mut title = name.clone();
                if count.is_some() {
                    variables.insert("CI_NODE_INDEX".into(), index.to_string());
                    title = format!("{name} {index}");
                }
                let succeeded = self.job(&title, &job, variables, &mut outcome.log);
                outcome.jobs.insert(title, succeeded);
            }
        }
        outcome
    }

    /// The jobs in the order of their stages, with what they inherit.
    fn jobs(&self) -> Vec<(String, Value)> {
        let is_job = |name: &str| !name.starts_with('.') && !NOT_JOBS.contains(&name);
        let mut jobs = Vec::new();
        for (name, own) in entries(&self.file).filter(|(name, _)| is_job(name)) {
            let layers = [
                &self.file["default"],
                &self.file[text(&own["extends"])],
                own,
            ];
            let keys = layers.into_iter().flat_map(entries);
            let job: Value = keys
                .map(|(key, value)| (key.clone(), value.clone()))
                .collect();
            only_keys(
                &job,
                "artifacts before_script cache environment extends image needs parallel retry \
                 rules script stage timeout variables",
            );
            jobs.push((name.clone(), job));
        }
        let stages = items(&self.file["stages"]);
        jobs.sort_by_key(|(name, job)| {
            stages
                .iter()
                .position(|stage| *stage == job["stage"])
                .expect(name)
        });
        jobs
    }

    /// The `when` of the first rule that matches, which is empty by default.
    fn when(&self, owner: &Value) -> Option<String> {
        let holds = |rule: &&Value| {
            only_keys(rule, "if when");
            text(&rule["if"]).split(" && ").all(|comparison| {
                let sides = comparison.split_once(" == ").expect(comparison);
                let [left, right] = [sides.0, sides.1].map(|side| expand(side, &self.variables));
                left == right.trim_matches('"')
            })
        };
        match items(&owner["rules"]) {
            [] => Some(String::new()),
            rules => rules.iter().find(holds).map(|rule| text(&rule["when"])),
        }
    }

    fn job(
        &mut self,
        title: &str,
        job: &Value,
        mut variables: Variables,
        log: &mut String,
    ) -> bool {
        let dir = self.world.new_dir();
        variables.insert("CI_PROJECT_DIR".into(), dir.display().to_string());
        variables
            .extend(entries(&job["variables"]).map(|(name, value)| (name.clone(), text(value))));
        if job["environment"]["name"] == "grading" {
            variables.insert("KUBEDRILL_SECRET".into(), SECRET.into());
        }
        let key = expand(&text(&job["cache"]["key"]), &variables);
        let inherited = self.artifacts.iter().filter(|(title, _)| needs(job, title));
        let sources = [&self.world.course]
            .into_iter()
            .chain(self.caches.get(&key));
        for source in sources.chain(inherited.map(|(_, files)| files)) {
            merge(source, &dir);
        }
        let lines = items(&job["before_script"])
            .iter()
            .chain(items(&job["script"]));
        let lines: Vec<&str> = lines
            .map(|line| line.as_str().expect("a command"))
            .collect();
        // `mktemp` stays in the test's directory.
        let script = format!(
            "mktemp() {{ command mktemp -p \"$HOME\" \"$@\"; }}\n{}",
            lines.join("\n")
        );
        let succeeded = self.world.bash(&script, &dir, &variables, "", log);
        if let Some(files) = self.keep(&job["cache"], &dir, succeeded) {
            self.caches.insert(key, files);
        }
        if let Some(files) = self.keep(&job["artifacts"], &dir, succeeded) {
            self.artifacts.insert(title.into(), files);
        }
        succeeded
    }

    /// Copies the directories that a job's `cache` or `artifacts` name.
    fn keep(&self, what: &Value, dir: &Path, succeeded: bool) -> Option<PathBuf> {
        only_keys(what, "access expire_in key paths reports when");
        if what.is_null() || !(succeeded || what["when"] == "always") {
            return None;
        }
        for (_, report) in entries(&what["reports"]) {
            assert!(!succeeded || dir.join(text(report)).is_file(), "{report}");
        }
        let copy = self.world.new_dir();
        for path in items(&what["paths"]).iter().map(text) {
            merge(&dir.join(&path), &copy.join(&path));
        }
        Some(copy)
    }
}

/// Whether `job` needs the job with this title, such as `grade 2`.
fn needs(job: &Value, title: &str) -> bool {
    items(&job["needs"])
        .iter()
        .any(|need| need.as_str() == title.split(' ').next())
}

/// Replaces each `$NAME`, and panics if it isn't set.
fn expand(text: &str, variables: &Variables) -> String {
    let name = regex_lite::Regex::new(r"\$(\w+)").expect("a pattern");
    let value = |found: &regex_lite::Captures<'_>| variables.get(&found[1]).expect(text).clone();
    name.replace_all(text, value).into_owned()
}
