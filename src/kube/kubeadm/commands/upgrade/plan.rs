//! `kubeadm upgrade plan`.

use std::collections::BTreeMap;

use go::tabwriter::Layout;
use kube_api::object::{self, text};
use kube_api::resources::{DEPLOYMENTS, NODES, PODS};
use serde_json::{Value, json};

use super::static_pods::image;
use super::version::{Semantic, image_tag};
use super::{ALLOW_CANDIDATES, ALLOW_EXPERIMENTAL, ETCD_UPGRADE, PRINT_CONFIG};
use super::{chosen_version, configuration_text, connect, health, load_options};
use crate::api::Api;
use crate::cli::flags::{CONFIG, IGNORE_PREFLIGHT_ERRORS, KUBECONFIG};
use crate::cli::output::{self, Format};
use crate::cli::{Command, Invocation};
use crate::config::Config;
use crate::error::{Context as _, Result, go_list, warn};
use crate::phases::manifests::Component;
use crate::preflight::Ignored;
use crate::{cluster, host, load, paths};

const TABLE: Layout = Layout::spaces(10, 3);
const SEPARATOR: &str = "_____________________________________________________________________\n\n";

const CONFIGURATIONS: &str = "
The table below shows the current state of component configs as understood by this version of kubeadm.
Configs that have a \"yes\" mark in the \"MANUAL UPGRADE REQUIRED\" column require manual config upgrade or
resetting to kubeadm defaults before a successful upgrade can be performed. The version to manually
upgrade to is denoted in the \"PREFERRED VERSION\" column.

";

const FIELD_ORDER: [&str; 11] = [
    "availableUpgrades",
    "configVersions",
    "description",
    "components",
    "name",
    "group",
    "currentVersion",
    "newVersion",
    "nodeName",
    "preferredVersion",
    "manualUpgradeRequired",
];

pub(crate) fn command() -> Command {
    Command::new(
        "plan [version]",
        "Check the cluster, and show the versions that it can be upgraded to",
    )
    .max_args(usize::MAX)
    .flags(&[
        ALLOW_EXPERIMENTAL,
        ALLOW_CANDIDATES,
        CONFIG,
        ETCD_UPGRADE,
        IGNORE_PREFLIGHT_ERRORS,
    ])
    .flags(&[KUBECONFIG, output::FLAG, PRINT_CONFIG])
    .run(run)
}

/// The nodes that have each version of something.
type Versions = BTreeMap<String, Vec<String>>;

fn by_version(objects: &[Value], entry: impl Fn(&Value) -> (String, &str)) -> Versions {
    let mut versions = Versions::new();
    for (version, node) in objects.iter().map(entry) {
        versions.entry(version).or_default().push(node.into());
    }
    versions
}

pub(crate) fn kubelet_versions(api: &Api) -> Result<Versions> {
    let nodes = api
        .list(&NODES, "", "")
        .or(Err("couldn't list all nodes in cluster"))?;
    Ok(by_version(&nodes, |node| {
        (
            text(node, "status.nodeInfo.kubeletVersion").into(),
            object::name(node),
        )
    }))
}

fn pod_versions(api: &Api, component: &str) -> Result<Versions> {
    let query = format!("labelSelector=component%3D{component}%2Ctier%3Dcontrol-plane");
    let pods = api
        .list(&PODS, "kube-system", &query)
        .context("couldn't list pods in cluster")?;
    Ok(by_version(&pods, |pod| {
        (image_tag(image(pod)), text(pod, "spec.nodeName"))
    }))
}

/// What runs in the cluster.
struct State {
    /// That of the newest API server.
    version: Semantic,
    kubeadm: Semantic,
    kubelets: Versions,
    components: Vec<(&'static str, Versions)>,
    /// Empty if etcd is external, or is to stay as it is.
    etcd: Versions,
    coredns: String,
}

impl State {
    fn read(api: &Api, config: &Config, upgrades_etcd: bool) -> Result<Self> {
        let mut components = Vec::new();
        for name in Component::ALL.map(Component::name) {
            components.push((name, pod_versions(api, name)?));
        }
        let servers = &components[0].1;
        if servers.len() > 1 {
            let each = Vec::from_iter(
                servers
                    .iter()
                    .map(|(version, nodes)| format!("{version} on nodes {}", go_list(nodes))),
            );
            warn(
                "compute.go:93",
                &format!(
                    "Different API server versions in the cluster were discovered: {}. Please upgrade your control plane nodes to the same version of Kubernetes",
                    each.join(", ")
                ),
            );
        }
        let mut version = None;
        for (tag, nodes) in servers {
            let parsed = Semantic::parse(tag).or(Err(format!(
                "couldn't parse kube-apiserver version {tag} from nodes {}",
                go_list(nodes)
            )))?;
            version = version.max(Some(parsed));
        }
        let dns = api.list(
            &DEPLOYMENTS,
            "kube-system",
            "labelSelector=k8s-app%3Dkube-dns",
        );
        let dns = dns.context("couldn't retrieve DNS addon deployments")?;
        Ok(Self {
            version: version.ok_or("couldn't find any kube-apiserver Pod in the cluster")?,
            kubeadm: Semantic::parse(&config.kubeadm.to_string())?,
            kubelets: kubelet_versions(api)?,
            components,
            etcd: if upgrades_etcd {
                pod_versions(api, "etcd")?
            } else {
                Versions::new()
            },
            coredns: dns
                .first()
                .map(|one| image_tag(image(&one["spec"]["template"])))
                .unwrap_or_default(),
        })
    }
}

/// A version to upgrade to.
#[derive(Debug, PartialEq)]
struct Target {
    description: String,
    version: Semantic,
    /// The kubeadm that it takes.
    kubeadm: Semantic,
}

/// The newest patch of the cluster's release, and the newest release. `resolve` gets a label such
/// as `stable`, and its description.
fn targets(
    cluster: &Semantic,
    kubeadm: &Semantic,
    unstable: Option<Unstable>,
    resolve: &dyn Fn(&str, &str) -> Result<Semantic>,
) -> Result<Vec<Target>> {
    let target = |description: &str, version: &Semantic| Target {
        description: description.into(),
        version: version.clone(),
        kubeadm: version.clone(),
    };
    let (stable, mut targets) = (resolve("stable", "Target version")?, Vec::new());
    if stable >= *cluster {
        let series = format!("{}.{}", cluster.major(), cluster.minor());
        let description = format!("version in the v{series} series");
        let patch = resolve(
            &format!("stable-{series}"),
            &format!("Latest {description}"),
        )?;
        if *cluster < patch {
            targets.push(Target {
                kubeadm: kubeadm.max(&patch).clone(),
                ..target(&description, &patch)
            });
        }
        if patch < stable {
            targets.push(target("stable version", &stable));
        }
    }
    if let Some(unstable) = unstable {
        let latest = resolve("latest", "Latest experimental version")?;
        let label = format!("latest-1.{}", latest.minor().saturating_sub(1));
        let previous = resolve(&label, "Latest previous version")?;
        if unstable.candidates && previous.pre_release().starts_with("rc") && *cluster < previous {
            targets.push(target("release candidate version", &previous));
        }
        if unstable.experimental && *cluster < latest {
            targets.push(target("experimental version", &latest));
        }
    }
    Ok(targets)
}

/// The kinds of unstable versions to offer.
#[derive(Clone, Copy)]
struct Unstable {
    experimental: bool,
    candidates: bool,
}

/// A line of the plan: the component, its node, its current version and its new one.
type Row = [String; 4];

fn rows(state: &State, target: &Target, config: &Config) -> Vec<Row> {
    let (new, release) = (target.version.to_string(), config.kubeadm.release);
    let each = |name: &str, versions: &Versions, new: &str| {
        let pairs = versions
            .iter()
            .flat_map(|(old, nodes)| nodes.iter().map(move |node| (old, node)));
        Vec::from_iter(
            pairs.map(|(old, node)| [name, node.as_str(), old.as_str(), new].map(String::from)),
        )
    };
    let mut rows = Vec::new();
    if state.kubelets.keys().any(|version| *version != new) {
        rows.extend(each("kubelet", &state.kubelets, &new));
    }
    for (name, versions) in &state.components {
        rows.extend(each(name, versions, &new));
    }
    rows.extend([
        ["kube-proxy", "", state.version.bare(), &new].map(String::from),
        ["CoreDNS", "", &state.coredns, release.coredns].map(String::from),
        [
            "kubeadm".into(),
            String::new(),
            state.kubeadm.to_string(),
            target.kubeadm.to_string(),
        ],
    ]);
    rows.extend(each("etcd", &state.etcd, release.etcd));
    rows
}

fn describe(state: &State, target: &Target, rows: &[Row]) -> String {
    let table = |is_shown: fn(&str) -> bool| {
        let lines = rows
            .iter()
            .filter(|row| is_shown(&row[0]))
            .map(|row| row.join("\t") + "\n");
        TABLE.format(&format!(
            "COMPONENT\tNODE\tCURRENT\tTARGET\n{}",
            String::from_iter(lines)
        ))
    };
    let (kubelets, others) = (
        table(|name| name == "kubelet"),
        table(|name| !matches!(name, "kubelet" | "kubeadm")),
    );
    let Target {
        description,
        version,
        kubeadm,
    } = target;
    let flag = match version.pre_release() {
        "" => "",
        candidate if candidate.starts_with("rc") => " --allow-release-candidate-upgrades",
        _ => " --allow-experimental-upgrades",
    };
    let note = match *kubeadm == state.kubeadm {
        true => String::new(),
        false => format!(
            "Note: Before you can perform this upgrade, you have to update kubeadm to {kubeadm}.\n\n"
        ),
    };
    format!(
        "Components that must be upgraded manually after you have upgraded the control plane with 'kubeadm upgrade apply':\n{kubelets}\n\
         Upgrade to the latest {description}:\n\n{others}\n\
         You can now apply the upgrade by executing the following command:\n\n\
         \tkubeadm upgrade apply {version}{flag}\n\n{note}{SEPARATOR}"
    )
}

fn print(state: &State, targets: &[Target], config: &Config, format: Option<&Format>) -> Result {
    let proxy = if config.proxy.is_null() {
        ""
    } else {
        "v1alpha1"
    };
    let groups = [
        ("kubeproxy.config.k8s.io", proxy, "v1alpha1"),
        ("kubelet.config.k8s.io", "v1beta1", "v1beta1"),
    ];
    let Some(format) = format else {
        for target in targets {
            host::print(&describe(state, target, &rows(state, target, config)));
        }
        let lines = groups.map(|(group, current, preferred)| {
            format!(
                "{group}\t{}\t{preferred}\tno\n",
                if current.is_empty() { "-" } else { current }
            )
        });
        let table = TABLE.format(&format!(
            "API GROUP\tCURRENT VERSION\tPREFERRED VERSION\tMANUAL UPGRADE REQUIRED\n{}",
            lines.concat()
        ));
        host::print(&format!("{CONFIGURATIONS}{table}{SEPARATOR}"));
        return Ok(());
    };
    let component = |[name, node, current, new]: Row| {
        let mut component = json!({ "name": name, "currentVersion": current, "newVersion": new });
        if !node.is_empty() {
            component["nodeName"] = node.into();
        }
        component
    };
    let upgrades = Vec::from_iter(targets.iter().map(|target| {
        let components = Vec::from_iter(rows(state, target, config).into_iter().map(component));
        json!({ "description": target.description, "components": components })
    }));
    let versions = groups.map(|(group, current, preferred)| {
        json!({ "group": group, "currentVersion": current, "preferredVersion": preferred, "manualUpgradeRequired": false })
    });
    format.print(
        "UpgradePlan",
        json!({ "availableUpgrades": upgrades, "configVersions": versions }),
        &FIELD_ORDER,
    )
}

fn run(invocation: &Invocation) -> Result {
    let format = Format::of(invocation)?;
    let tell = |text: &str| {
        if format.is_none() {
            host::print(text);
        }
    };
    invocation.check_mixed_arguments()?;
    let options = load_options(invocation).context("[upgrade/upgrade config] FATAL")?;
    let (own, api) = (
        &options.plan,
        connect(invocation, paths::ADMIN_CONF, &options, false)?,
    );
    let chosen = chosen_version(invocation, &own.kubernetes_version)?;
    let ignored = Ignored::new(
        invocation.flags.list(IGNORE_PREFLIGHT_ERRORS.name),
        &own.ignore_preflight_errors,
    )?;
    tell("[preflight] Running pre-flight checks.\n");
    ignored.check_root()?;
    if format.is_none() {
        cluster::announce_fetch("upgrade/config");
    }
    let config =
        cluster::fetch_for_this_node(&api, api.timeout).context("[upgrade/init config] FATAL")?;
    tell("[upgrade] Running cluster health checks\n");
    health::check(&api, &config, &ignored).context("[upgrade/health] FATAL")?;
    if invocation.switch(PRINT_CONFIG.name, own.print_config) {
        tell(&configuration_text(&config));
    }
    tell("[upgrade] Fetching available versions to upgrade to\n");
    let failed = "[upgrade/versions] FATAL";
    let state = State::read(
        &api,
        &config,
        invocation.switch(ETCD_UPGRADE.name, own.etcd_upgrade),
    )
    .context(failed)?;
    tell(&format!(
        "[upgrade/versions] Cluster version: {}\n",
        state.version.bare()
    ));
    tell(&format!(
        "[upgrade/versions] kubeadm version: {}\n",
        state.kubeadm
    ));
    let resolve = |label: &str, description: &str| {
        let version = match chosen {
            "" => Semantic::parse(&load::resolve_version(label)?)?,
            _ => Semantic::parse(chosen)?,
        };
        tell(&format!("[upgrade/versions] {description}: {version}\n"));
        Ok(version)
    };
    let unstable = Unstable {
        experimental: invocation.switch(ALLOW_EXPERIMENTAL.name, own.allow_experimental_upgrades),
        candidates: invocation.switch(ALLOW_CANDIDATES.name, own.allow_rc_upgrades),
    };
    let unstable = (unstable.experimental || unstable.candidates).then_some(unstable);
    let targets = targets(&state.version, &state.kubeadm, unstable, &resolve).context(failed)?;
    tell("\n");
    match targets.is_empty() {
        true => Ok(()),
        false => print(&state, &targets, &config, format.as_ref()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_patch_and_the_newest_release_are_offered() {
        let resolve = |label: &str, _: &str| {
            Semantic::parse(if label == "stable-1.36" {
                "v1.36.8"
            } else {
                "v1.37.2"
            })
        };
        // Each target is followed by the kubeadm that it takes.
        for (cluster, kubeadm, expected) in [
            ("v1.36.7", "v1.37.1", "v1.36.8/v1.37.1 v1.37.2/v1.37.2"),
            ("v1.36.8", "v1.37.2", "v1.37.2/v1.37.2"),
            ("v1.37.1", "v1.37.1", "v1.37.2/v1.37.2"),
            ("v1.37.2", "v1.37.2", ""),
            ("v1.38.0", "v1.37.2", ""),
        ] {
            let [from, with] = [cluster, kubeadm].map(|text| Semantic::parse(text).unwrap());
            let found = targets(&from, &with, None, &resolve).unwrap();
            let found = Vec::from_iter(
                found
                    .iter()
                    .map(|target| format!("{}/{}", target.version, target.kubeadm)),
            );
            assert_eq!(found.join(" "), expected, "{cluster}");
        }
    }
}
