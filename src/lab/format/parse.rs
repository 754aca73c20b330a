//! Loads `lab.toml`: its top-level tables, and the rules that involve more than one table.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::{
    Name,
    curriculum::Difficulty,
    defaults,
    diagnostic::LoadError,
    docs,
    fault::{Fault, FaultKind},
    free::Free,
    model::{Check, Cluster, Download, ImageArchive, Lab, Setup, Task, Tool},
    playground,
    read::Document,
    schema::{self, Shape},
    scripts::{self, Solution, WrongTurn},
    setup, shipped, shown, standard,
    table::Table,
    task_rules, vars,
};

/// A kubedrill lab.
#[derive(Deserialize, JsonSchema)]
#[schemars(rename = "lab.toml")]
struct LabFile {
    lab: Head,
    #[serde(default)]
    cluster: Cluster,
    /// Variables, drawn from the seed of each run: `{ pick = ["a", "b"] }`, `{ number = [1, 9] }`,
    /// `{ word = 6 }` (letters and digits), or a fixed string.
    #[serde(default)]
    #[schemars(schema_with = "vars::schema")]
    vars: Map<String, Value>,
    #[serde(default)]
    download: Vec<Download>,
    #[serde(default)]
    image: Vec<ImageArchive>,
    #[serde(default)]
    setup: Vec<Setup>,
    #[serde(default)]
    fault: Vec<Fault>,
    #[schemars(length(min = 1))]
    task: Vec<Task>,
    #[serde(default)]
    solution: Vec<Solution>,
    #[serde(default)]
    wrong: Vec<WrongTurn>,
    #[serde(default)]
    free: Vec<Free>,
}

/// General information about the lab.
#[derive(Deserialize, JsonSchema)]
struct Head {
    /// The name of the lab's directory.
    id: Name,
    /// A one-line title for lists.
    #[schemars(length(max = defaults::MAX_TITLE_CHARS))]
    title: String,
    /// Shown at the start.
    #[serde(default)]
    intro: String,
    /// Shown when every task is solved.
    #[serde(default)]
    review: String,
    /// A namespace that is created before the setup. It replaces the default of every other key
    /// `namespace` in the file.
    namespace: Option<String>,
    /// How long the lab should take a prepared learner.
    #[serde(default = "defaults::number::<{ defaults::LAB_MINUTES }>")]
    #[schemars(range(min = 1, max = 600))]
    minutes: u32,
    /// Whether `verify`, `grade` and `reset` may run the setup once and boot copies of the result.
    /// A copy has the nodes' files and the API's objects, but all processes and containers start anew.
    #[serde(default)]
    reuse_setup: bool,
    /// The CKA competencies that the lab covers, as `domain/topic`. The first decides its domain.
    #[serde(default)]
    competencies: Vec<String>,
    /// How hard it is, for `kubedrill list`. By default this follows from `minutes`.
    #[expect(dead_code, reason = "lists read it through `Summary`")]
    difficulty: Option<Difficulty>,
    /// The minor release of etcd, etcdctl and etcdutl on all nodes. By default it is the one that
    /// kubeadm installs with the cluster's Kubernetes.
    etcd: Option<EtcdMinor>,
    /// Programs to put on every node. They come from the `PATH`, or are downloaded once.
    #[serde(default)]
    tools: Vec<Tool>,
}

#[derive(Deserialize, JsonSchema)]
enum EtcdMinor {
    /// etcdctl can still inspect and restore snapshots.
    #[serde(rename = "3.5")]
    V3_5,
    /// What kubeadm 1.36 installs.
    #[serde(rename = "3.6")]
    V3_6,
    /// What kubeadm 1.37 installs.
    #[serde(rename = "3.7")]
    V3_7,
}

impl From<EtcdMinor> for etcd_version::Minor {
    fn from(minor: EtcdMinor) -> Self {
        match minor {
            EtcdMinor::V3_5 => Self::V3_5,
            EtcdMinor::V3_6 => Self::V3_6,
            EtcdMinor::V3_7 => Self::V3_7,
        }
    }
}

/// What the format needs to know about a probe.
#[derive(Clone, Copy)]
pub struct ProbeSyntax {
    /// The key that selects the probe in `[[task.check]]`.
    pub key: &'static str,
    /// The schema of the probe's keys: [`schema::for_type`] for its type.
    pub schema: fn() -> Value,
    /// Validates the probe's keys and returns the default name of the check.
    pub validate: fn(&Value, &Table<'_>, Cluster) -> serde_json::Result<String>,
}

/// The lab format, completed by a set of probes. The crate `grade` supplies them, so that each
/// probe's keys are defined next to the code that checks them.
#[derive(Clone)]
pub struct Format {
    probes: Vec<ProbeSyntax>,
    schema: Value,
}

impl Format {
    /// Messages and the reference page list the probes in the given order.
    pub fn new(probes: Vec<ProbeSyntax>) -> Self {
        let mut schema = schema::for_type::<LabFile>();
        let tables = &mut schema["properties"];

        let check = &mut tables["task"]["items"]["properties"]["check"]["items"];
        let variants = probes.iter().map(|probe| (probe.key, (probe.schema)()));
        schema::add_variants(check, "probe", variants.collect());
        tables["task"]["items"]["properties"]["rules"]["items"] = check.clone();

        let kinds = schema::for_type::<FaultKind>();
        let variants = Shape(&kinds).variants().map(|(key, variant)| {
            let mut fields = variant.field(key).0.clone();
            fields["description"] = variant.doc().into();
            (key, fields)
        });
        schema::add_variants(&mut tables["fault"]["items"], "kind", variants.collect());
        Self { probes, schema }
    }

    /// The JSON schema of `lab.toml`.
    pub fn schema(&self) -> &Value {
        &self.schema
    }

    /// Loads the lab in `dir`. Variables that are not in `given` are drawn from `seed`.
    ///
    /// # Errors
    /// The file can't be read, or has errors. All of them are returned.
    pub fn load(
        &self,
        dir: &Path,
        seed: u64,
        given: &BTreeMap<String, String>,
    ) -> Result<Lab, LoadError> {
        if playground::is_playground(dir) {
            let mut format = self.clone();
            format.schema["properties"]["task"]["minItems"] = 0.into();
            let mut lab =
                format.parse(dir, &playground::text(dir, given), seed, &BTreeMap::new())?;
            lab.given.clone_from(given);
            return Ok(lab);
        }
        let path = dir.join("lab.toml");
        match standard::read(dir, &path) {
            Ok(text) => self.parse(dir, &text, seed, given),
            Err(source) => Err(LoadError::Missing { path, source }),
        }
    }

    /// Like [`Self::load`], given the text of `lab.toml`. Scripts are still read from `dir`.
    ///
    /// # Errors
    /// All errors in the text.
    pub fn parse(
        &self,
        dir: &Path,
        text: &str,
        seed: u64,
        given: &BTreeMap<String, String>,
    ) -> Result<Lab, LoadError> {
        let document = Document::parse(&dir.join("lab.toml").to_string_lossy(), text)?;
        // Variables come first, because any other string may use them.
        let head = document.peek("lab");
        let selectors = crate::selectors::find(&document);
        let id = head["id"].as_str().unwrap_or_default();
        let mut vars = vars::draw_all(seed, id, &document.peek("vars"));
        vars.extend(given.clone());
        let tasks = document.peek("task");

        let written_setup = document.peek("setup");
        let (downloads, images) = (document.peek("download"), document.peek("image"));
        let (file, source) = document.read::<LabFile>(&self.schema, &vars)?;
        let root = source.root();
        vars::validate(&root, &file.vars, given);
        let mut lab = Lab {
            dir: dir.to_owned(),
            id: file.lab.id,
            sha256: standard::sha256(text.as_bytes()),
            files: BTreeSet::new(),
            title: file.lab.title,
            intro: file.lab.intro,
            review: file.lab.review,
            namespace: file.lab.namespace,
            minutes: file.lab.minutes,
            reuse_setup: file.lab.reuse_setup,
            competencies: file.lab.competencies,
            cluster: file.cluster,
            etcd: (file.lab.etcd).map_or_else(|| file.cluster.kubernetes.etcd(), Into::into),
            tools: file.lab.tools,
            downloads: file.download,
            pins: String::new(),
            images: file.image,
            seed,
            vars,
            given: given.clone(),
            shown: BTreeSet::new(),
            text_vars: BTreeSet::new(),
            selectors,
            setup: file.setup,
            faults: file.fault,
            tasks: file.task,
            solutions: Vec::new(),
            wrong: Vec::new(),
            free: file.free,
            inline_scripts: source.scripts.clone(),
        };
        self.resolve(&mut lab, &root);
        setup::load_files(&mut lab, &root, &written_setup);
        setup::load_verifiers(&mut lab, &root, &tasks);
        shipped::load_downloads(&mut lab, &root, &downloads);
        shipped::load_images(&mut lab, &root, &images);
        shown::classify(&mut lab, &head, &tasks);
        for (solution, table) in file.solution.into_iter().zip(root.children("solution")) {
            let solution = solution.load(&table, &lab);
            scripts::validate_markers(&solution, &table, &lab);
            lab.solutions.push(solution);
        }
        for (wrong, table) in file.wrong.into_iter().zip(root.children("wrong")) {
            lab.wrong.push(wrong.load(&table, &lab));
        }
        lab.files = source.files.take();
        source.finish().map(|()| lab)
    }

    /// Validates the lab, and fills in the defaults that depend on other tables.
    fn resolve(&self, lab: &mut Lab, root: &Table<'_>) {
        let directory = lab.dir.file_name().and_then(|name| name.to_str());
        if let Some(directory) = directory.filter(|name| lab.id != *name) {
            let message = "the lab's id does not match the name of its directory";
            let label = format!("expected `{directory}`");
            root.child("lab").error("id", "lab::id", message, &label);
        }
        let is_plain = lab.setup.is_empty()
            && lab.faults.is_empty()
            && lab.namespace.is_none()
            && lab.cluster.control_plane_taint;
        lab.cluster.resolve(&root.child("cluster"), is_plain);
        let cluster = lab.cluster;
        setup::validate_preparation(lab, root);
        let first = cluster.node_names().into_iter().next().unwrap_or_default();
        let resolve_node =
            |node: &mut String, table: &Table<'_>, default: &str| match table.has("node") {
                true => cluster.require_node(table, "node", node),
                false => default.clone_into(node),
            };
        for (setup, table) in lab.setup.iter_mut().zip(root.children("setup")) {
            resolve_node(&mut setup.node, &table, &first);
            setup.validate(&table, cluster);
        }
        for (fault, table) in lab.faults.iter_mut().zip(root.children("fault")) {
            resolve_node(&mut fault.node, &table, &first);
            fault.validate(&table);
            if table.has("object") {
                cluster.require_kubernetes(&table, "object");
            }
        }
        lab.faults.retain(Fault::applies);
        for (free, table) in lab.free.iter().zip(root.children("free")) {
            free.validate(&table);
        }
        let mut ids = Vec::new();
        for (task, table) in lab.tasks.iter_mut().zip(root.children("task")) {
            if ids.contains(&task.id) {
                let message = format!("two tasks have the id `{}`", task.id);
                table.error("id", "lab::duplicate-id", &message, "expected a unique id");
            }
            ids.push(task.id.clone());
            docs::validate(&task.docs, &table);
            task_rules::resolve(task, &table);
            resolve_node(&mut task.node, &table, &first);
            if lab.faults.iter().any(|fault| fault.removes(&task.node)) {
                let message = format!("nobody can work on `{}`, which is gone", task.node);
                table.error("node", "lab::fault", &message, "expected another `node`");
            }
            let tables = table.children("check").chain(table.children("rules"));
            for (check, table) in task.checks.iter_mut().zip(tables) {
                resolve_node(&mut check.node, &table, &task.node);
                self.resolve_probe(check, &table, cluster);
            }
        }
    }

    fn resolve_probe(&self, check: &mut Check, table: &Table<'_>, cluster: Cluster) {
        for probe in &self.probes {
            let Some(keys) = check.probe.get(probe.key) else {
                continue;
            };
            match (probe.validate)(keys, table, cluster) {
                Ok(_) if table.has("name") => {}
                Ok(name) => check.name = name,
                Err(error) => {
                    table.error("", "lab::wrong-type", "invalid value", &error.to_string())
                }
            }
        }
    }
}
