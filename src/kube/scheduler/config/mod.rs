//! The file in `--config`: a `KubeSchedulerConfiguration`.

use std::time::Duration;

use kube_api::object::text;
use serde_json::Value;

use self::args::Args;
pub(crate) use self::args::{Fit, Strategy};
use self::field::{Field, Result};
pub(crate) use self::plugins::{Plugin, Point};

mod args;
mod field;
mod plugins;

const API_VERSION: &str = "kubescheduler.config.k8s.io/v1";
const KIND: &str = "KubeSchedulerConfiguration";
const MAX_VALUES: usize = 100_000;
const MAX_BACKOFF_S: i64 = 24 * 3600;

pub(crate) struct Config {
    pub profiles: Vec<Profile>,
    /// Empty for the Pod's service account.
    pub kubeconfig: String,
    pub elects_leader: bool,
    pub lease_name: String,
    /// The first and the longest wait after an error.
    pub backoff: [Duration; 2],
}

/// The settings for the Pods with one `schedulerName`.
pub(crate) struct Profile {
    pub name: String,
    /// 0 lets the size of the cluster decide.
    pub nodes_to_score_percent: usize,
    pub args: Args,
    plugins: Vec<plugins::Weighted>,
}

impl Profile {
    fn read(profile: &Field<'_>, is_only: bool, default_percent: i64) -> Result<Self> {
        let [name, percent, plugins, args] = profile.fields([
            "schedulerName",
            "percentageOfNodesToScore",
            "plugins",
            "pluginConfig",
        ])?;
        let name = match name.text()? {
            "" if is_only => "default-scheduler",
            "" => return Err(name.required()),
            name => name,
        };
        Ok(Self {
            name: name.to_owned(),
            nodes_to_score_percent: percent.number(default_percent, 0..=100)? as usize,
            args: args::read(&args)?,
            plugins: plugins::read(&plugins)?,
        })
    }

    /// The plugins of an extension point in their order, with their weights.
    pub(crate) fn plugins(&self, point: Point) -> impl Iterator<Item = (Plugin, i64)> {
        self.plugins[point as usize].iter().copied()
    }

    pub(crate) fn has(&self, point: Point, plugin: Plugin) -> bool {
        self.plugins(point).any(|(other, _)| other == plugin)
    }
}

impl Config {
    /// The settings without a file.
    pub(crate) fn defaults() -> Result<Self> {
        Self::read(&Field::root(&Value::Null))
    }

    pub(crate) fn parse(yaml: &str) -> Result<Self> {
        let (file, duplicates) =
            go::yaml::parse_strict(yaml, MAX_VALUES).map_err(|error| error.to_string())?;
        if let Some(duplicate) = duplicates.first() {
            return Err(format!("strict decoding error: {duplicate}"));
        }
        for warning in kube_api::ignored::setting_warnings("kube-scheduler", &file) {
            component::log::warning("configfile.go", &warning);
        }
        match (text(&file, "apiVersion"), text(&file, "kind")) {
            (API_VERSION, KIND) => Self::read(&Field::root(&file)),
            (_, "") => Err("Object 'Kind' is missing".to_owned()),
            ("", _) => Err("Object 'apiVersion' is missing".to_owned()),
            (version, kind) => Err(format!(
                "no kind {kind:?} is registered for version {version:?}"
            )),
        }
    }

    fn read(file: &Field<'_>) -> Result<Self> {
        let [
            _,
            _,
            profiles,
            percent,
            connection,
            election,
            first,
            longest,
            extenders,
            ..,
        ] = file.fields([
            "apiVersion",
            "kind",
            "profiles",
            "percentageOfNodesToScore",
            "clientConnection",
            "leaderElection",
            "podInitialBackoffSeconds",
            "podMaxBackoffSeconds",
            "extenders",
            "parallelism",
            "enableProfiling",
            "enableContentionProfiling",
            "delayCacheUntilActive",
        ])?;
        if !extenders.items()?.is_empty() {
            return Err(extenders.not_supported("kubedrill does not call extenders"));
        }
        let names = [
            "kubeconfig",
            "qps",
            "burst",
            "contentType",
            "acceptContentTypes",
        ];
        let [kubeconfig, ..] = connection.fields(names)?;
        let (elects_leader, lease_name) = read_election(&election)?;
        let first = first.number(1, 1..=MAX_BACKOFF_S)?;
        let longest = longest.number(10, first..=MAX_BACKOFF_S)?;
        Ok(Self {
            profiles: read_profiles(&profiles, percent.number(0, 0..=100)?)?,
            kubeconfig: kubeconfig.text()?.to_owned(),
            elects_leader,
            lease_name,
            backoff: [first, longest].map(|seconds| Duration::from_secs(seconds as u64)),
        })
    }
}

fn read_profiles(list: &Field<'_>, percent: i64) -> Result<Vec<Profile>> {
    let mut items = list.items()?;
    if items.is_empty() {
        items.push(Field::root(&Value::Null));
    }
    let mut profiles: Vec<Profile> = Vec::new();
    for item in &items {
        let profile = Profile::read(item, items.len() == 1, percent)?;
        if profiles.iter().any(|other| other.name == profile.name) {
            return Err(item.at("schedulerName").duplicate());
        }
        profiles.push(profile);
    }
    Ok(profiles)
}

/// Whether a leader is elected, and the name of its Lease.
fn read_election(election: &Field<'_>) -> Result<(bool, String)> {
    let [elect, name, namespace, lock, ..] = election.fields([
        "leaderElect",
        "resourceName",
        "resourceNamespace",
        "resourceLock",
        "leaseDuration",
        "renewDeadline",
        "retryPeriod",
    ])?;
    let elect = elect.boolean(true)?;
    if elect {
        namespace.one_of(&["", "kube-system"])?;
        lock.one_of(&["", "leases"])?;
    }
    let name = Some(name.text()?).filter(|name| !name.is_empty());
    Ok((elect, name.unwrap_or("kube-scheduler").to_owned()))
}
