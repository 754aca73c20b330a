//! Just enough of GitHub Actions. Artifacts stay from one run to the next, as for a re-run.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::{
    Outcome, SECRET, Variables, World, entries, items, merge, only_keys, read, read_yaml, text,
};

/// The only repository besides the instructor's.
pub(crate) const REPOSITORY: &str = "someone/kubedrill";

pub(crate) struct GitHub<'a> {
    world: &'a World,
    /// What expressions can name in every job.
    context: Variables,
    artifacts: BTreeMap<String, PathBuf>,
    caches: BTreeMap<String, PathBuf>,
    /// This job fails before its first step.
    pub lost_job: &'static str,
    pub steps_with_secret: Vec<String>,
    pub summary: PathBuf,
    outcome: Outcome,
}

/// The machine of one job.
struct Runner {
    workspace: PathBuf,
    temp: PathBuf,
    /// What steps have added to the `PATH`.
    path: String,
}

impl<'a> GitHub<'a> {
    pub(crate) fn new(world: &'a World) -> Self {
        let context = [
            ("github.event.repository.private", "true"),
            ("runner.environment", "github-hosted"),
            ("secrets.KUBEDRILL_SECRET", ""),
            ("vars.KUBEDRILL_REF", ""),
            ("vars.KUBEDRILL_RELEASE_URL", ""),
            ("vars.KUBEDRILL_REPOSITORY", ""),
        ];
        Self {
            world,
            context: context
                .map(|(name, value)| (name.into(), value.into()))
                .into(),
            artifacts: BTreeMap::new(),
            caches: BTreeMap::new(),
            lost_job: "",
            steps_with_secret: Vec::new(),
            summary: world.new_dir().join("summary"),
            outcome: Outcome::default(),
        }
    }

    pub(crate) fn set(&mut self, name: &str, value: &str) {
        self.context.insert(name.into(), value.into());
    }

    pub(crate) fn artifact(&self, name: &str) -> PathBuf {
        self.artifacts[name].clone()
    }

    /// Runs a workflow of the instructor's repository with its default inputs.
    pub(crate) fn run(&mut self, file: &str) -> Outcome {
        let workflow = read_yaml(&self.world.course.join(".github/workflows").join(file));
        // In YAML 1.1, the key `on` is `true`.
        only_keys(&workflow, "name true permissions concurrency defaults jobs");
        only_keys(&workflow["true"], "push workflow_dispatch");
        assert_eq!(workflow["permissions"], json!({"contents": "read"}));
        assert_eq!(workflow["defaults"], json!({"run": {"shell": "bash"}}));
        let mut context = self.context.clone();
        for (name, input) in entries(&workflow["true"]["workflow_dispatch"]["inputs"]) {
            context.insert(format!("inputs.{name}"), text(&input["default"]));
        }
        let mut jobs: Vec<_> = entries(&workflow["jobs"]).collect();
        jobs.sort_by_key(|(_, job)| items(&job["needs"]).len());
        for (name, job) in jobs {
            only_keys(
                job,
                "needs if runs-on timeout-minutes outputs strategy steps",
            );
            let succeeded = |need| context[&format!("needs.{}.result", text(need))] == "success";
            let all_succeeded = items(&job["needs"]).iter().all(succeeded);
            let result = match should_run(&job["if"], &context, all_succeeded) {
                true if self.matrix(name, job, &mut context) => "success",
                true => "failure",
                false => "skipped",
            };
            context.insert(format!("needs.{name}.result"), result.into());
        }
        std::mem::take(&mut self.outcome)
    }

    /// Runs a job named `job` that uses the action with these inputs, and then kubedrill.
    pub(crate) fn run_action(&mut self, with: &Value) -> Outcome {
        let checkout =
            json!({"repository": REPOSITORY, "path": "action", "persist-credentials": false});
        let job = json!({"steps": [
            {"uses": "actions/checkout@v6", "with": checkout},
            {"uses": "./action", "with": with},
            {"run": "kubedrill --version && echo installed"},
        ]});
        self.matrix("job", &job, &mut self.context.clone());
        std::mem::take(&mut self.outcome)
    }

    /// Runs a job once for each shard, or else once, and adds its outputs to `shared`.
    fn matrix(&mut self, name: &str, job: &Value, shared: &mut Variables) -> bool {
        let strategy = &job["strategy"];
        assert!(strategy.is_null() || strategy["fail-fast"] == false);
        only_keys(&strategy["matrix"], "shard");
        let mut shards: Vec<String> = items(&strategy["matrix"]["shard"])
            .iter()
            .map(text)
            .collect();
        if shards.is_empty() {
            shards.push(String::new());
        }
        let mut all_succeeded = true;
        for shard in &shards {
            let mut runner = Runner {
                workspace: self.world.new_dir(),
                temp: self.world.new_dir(),
                path: String::new(),
            };
            let mut context = shared.clone();
            context.insert("matrix.shard".into(), shard.clone());
            context.insert("strategy.job-total".into(), shards.len().to_string());
            context.insert("runner.temp".into(), runner.temp.display().to_string());
            let title = format!("{name} {shard}").trim().to_owned();
            let succeeded =
                title != self.lost_job && self.steps(&job["steps"], &mut context, &mut runner);
            for (output, value) in entries(&job["outputs"]).filter(|_| succeeded) {
                shared.insert(
                    format!("needs.{name}.outputs.{output}"),
                    expand(value, &context),
                );
            }
            self.outcome.jobs.insert(title, succeeded);
            all_succeeded &= succeeded;
        }
        all_succeeded
    }

    fn steps(&mut self, steps: &Value, context: &mut Variables, runner: &mut Runner) -> bool {
        let mut succeeded = true;
        for step in items(steps) {
            only_keys(step, "name id if uses with run shell env timeout-minutes");
            if !should_run(&step["if"], context, succeeded) {
                continue;
            }
            let given = entries(&step["env"]).chain(entries(&step["with"]));
            let given: Variables = given
                .map(|(name, value)| (name.clone(), expand(value, context)))
                .collect();
            if given.values().any(|value| value.contains(SECRET)) {
                self.steps_with_secret.push(text(&step["name"]));
            }
            let outputs = match step["uses"].as_str() {
                None => self.shell(step, given, context, runner),
                Some(local) if local.starts_with("./") => self.composite(local, &given, runner),
                Some(action) => Some(self.action(action, &given, runner)),
            };
            succeeded &= outputs.is_some();
            for (name, value) in outputs.into_iter().flatten() {
                context.insert(format!("steps.{}.outputs.{name}", text(&step["id"])), value);
            }
        }
        succeeded
    }

    /// Returns the step's outputs if it succeeds.
    fn shell(
        &mut self,
        step: &Value,
        mut env: Variables,
        context: &Variables,
        runner: &mut Runner,
    ) -> Option<Variables> {
        let script = text(&step["run"]);
        assert!(
            !script.contains("${{"),
            "values must reach a shell through `env`: {script}"
        );
        assert!(step["shell"].is_null() || step["shell"] == "bash");
        let (output, path) = (runner.temp.join("output"), runner.temp.join("path"));
        for file in [&output, &path] {
            fs::write(file, "").expect("written");
        }
        let files = [
            ("GITHUB_OUTPUT", &output),
            ("GITHUB_PATH", &path),
            ("GITHUB_STEP_SUMMARY", &self.summary),
            ("RUNNER_TEMP", &runner.temp),
        ];
        env.extend(files.map(|(name, file)| (name.into(), file.display().to_string())));
        env.insert("RUNNER_OS".into(), "Linux".into());
        if let Some(dir) = context.get("github.action_path") {
            env.insert("GITHUB_ACTION_PATH".into(), dir.clone());
        }
        let log = &mut self.outcome.log;
        let succeeded = self
            .world
            .bash(&script, &runner.workspace, &env, &runner.path, log);
        runner.path.insert_str(0, &read(&path).replace('\n', ":"));
        let output = read(&output);
        let pairs = output.lines().map(|line| line.split_once('=').expect(line));
        succeeded.then(|| {
            pairs
                .map(|(name, value)| (name.into(), value.into()))
                .collect()
        })
    }

    fn composite(&mut self, dir: &str, with: &Variables, runner: &mut Runner) -> Option<Variables> {
        let dir = runner.workspace.join(dir);
        let action = read_yaml(&dir.join("action.yml"));
        only_keys(&action, "name description inputs runs");
        assert!(
            with.keys().all(|name| action["inputs"].get(name).is_some()),
            "{with:?}"
        );
        // An action sees neither variables nor secrets.
        let mut context = self.context.clone();
        context.retain(|name, _| name.starts_with("runner."));
        context.insert("runner.temp".into(), runner.temp.display().to_string());
        context.insert("github.action_path".into(), dir.display().to_string());
        for (name, input) in entries(&action["inputs"]) {
            let value = with
                .get(name)
                .cloned()
                .unwrap_or_else(|| text(&input["default"]));
            context.insert(format!("inputs.{name}"), value);
        }
        self.steps(&action["runs"]["steps"], &mut context, runner)
            .then(Variables::new)
    }

    /// Does what one of GitHub's own actions does, and returns its outputs.
    fn action(&mut self, action: &str, with: &Variables, runner: &Runner) -> Variables {
        let get = |name: &str| with.get(name).map_or("", String::as_str);
        let inputs = |known| only_keys(&json!(with), known);
        let path = runner.workspace.join(get("path"));
        let saved = || {
            let copy = self.world.new_dir();
            merge(&path, &copy);
            copy
        };
        match action {
            "actions/checkout@v6" => {
                inputs("repository ref path persist-credentials");
                assert_eq!(get("persist-credentials"), "false");
                let commit = if get("ref").is_empty() {
                    "1234abcd"
                } else {
                    get("ref")
                };
                match with.get("repository") {
                    None => merge(&self.world.course, &path),
                    Some(repository) => check_out_kubedrill(repository, commit, &path),
                }
                return [("commit".into(), commit.into())].into();
            }
            "actions/cache/restore@v5" => {
                inputs("key path");
                let cache = self
                    .caches
                    .get(get("key"))
                    .inspect(|cache| merge(cache, &path));
                return [("cache-hit".into(), cache.map_or("", |_| "true").into())].into();
            }
            "actions/cache/save@v5" => {
                inputs("key path");
                self.caches.insert(get("key").into(), saved());
            }
            "actions/upload-artifact@v7" => {
                inputs("name path overwrite if-no-files-found retention-days");
                assert_eq!(get("overwrite"), "true", "a re-run uploads the same name");
                if path.exists() {
                    self.artifacts.insert(get("name").into(), saved());
                }
            }
            "actions/download-artifact@v8" => {
                inputs("pattern path merge-multiple");
                let (pattern, is_merged) = (get("pattern"), get("merge-multiple") == "true");
                let prefix = pattern.strip_suffix('*');
                for (name, files) in &self.artifacts {
                    if name == pattern || prefix.is_some_and(|prefix| name.starts_with(prefix)) {
                        merge(files, &path.join(if is_merged { "" } else { name }));
                    }
                }
            }
            other => panic!("`{other}` is not emulated"),
        }
        Variables::new()
    }
}

/// The real action, with sources that differ from commit to commit.
fn check_out_kubedrill(repository: &str, commit: &str, to: &Path) {
    assert_eq!(repository, REPOSITORY);
    for dir in ["labs", "src"] {
        fs::create_dir_all(to.join(dir)).expect("made");
    }
    let action = include_str!("../../../../action.yml");
    for (name, text) in [
        ("action.yml", action),
        ("Cargo.toml", ""),
        ("build.rs", ""),
        ("src/main.rs", commit),
    ] {
        fs::write(to.join(name), text).expect("written");
    }
}

/// Evaluates an `if`. Without a status function, it also requires that nothing has failed.
fn should_run(condition: &Value, context: &Variables, succeeded: bool) -> bool {
    let condition = text(condition);
    let condition = condition.trim_start_matches("${{").trim_end_matches("}}");
    (succeeded || condition.contains("()"))
        && (condition.is_empty() || evaluate(condition, context) == "true")
}

/// Replaces each `${{ … }}`.
fn expand(value: &Value, context: &Variables) -> String {
    let text = text(value);
    let mut parts = text.split("${{");
    let mut expanded = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (expression, rest) = part.split_once("}}").expect(part);
        expanded += &(evaluate(expression, context) + rest);
    }
    expanded
}

fn evaluate(expression: &str, context: &Variables) -> String {
    let expression = expression.trim();
    let value = |part| evaluate(part, context);
    if let Some((left, right)) = expression.split_once("&&") {
        (value(left) == "true" && value(right) == "true").to_string()
    } else if let Some((left, right)) = expression.split_once("==") {
        (value(left) == value(right)).to_string()
    } else if let Some((left, right)) = expression.split_once("!=") {
        (value(left) != value(right)).to_string()
    } else if let Some(quoted) = expression.strip_prefix('\'') {
        quoted.trim_end_matches('\'').into()
    } else if ["always()", "!cancelled()"].contains(&expression) {
        "true".into()
    } else {
        let known = context.get(expression).cloned();
        known.unwrap_or_else(|| panic!("`{expression}` is not emulated"))
    }
}
