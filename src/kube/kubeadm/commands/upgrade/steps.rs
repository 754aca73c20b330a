//! What the phases of `upgrade apply` and `upgrade node` do.

use std::collections::BTreeMap;

use kube_api::kubeconfig::{self, Section};
use kube_api::object::{annotation, text};
use kube_api::resources::{CONFIG_MAPS, PODS};
use serde_json::Value;

use super::version::Semantic;
use super::{Apply, Upgrade, dated_directory, health, plan, policy, static_pods};
use crate::config::{Config, components};
use crate::error::{Context as _, Result, go_list, warn};
use crate::phases::addons::Addon;
use crate::phases::manifests::Component;
use crate::phases::{File, objects};
use crate::runtime::Runtime;
use crate::wait::poll;
use crate::{cluster, host, load, paths};

fn check_machine(upgrade: &Upgrade) -> Result {
    upgrade.ignored.check_root()?;
    let runtime = Runtime::connect(&upgrade.node.config.init.node.cri_socket);
    let runtime = runtime.context("could not connect to the container runtime");
    upgrade
        .ignored
        .run(|checks| checks.check("ContainerRuntimeVersion", runtime.map(drop)))
}

/// `dry_run_prefix` starts the message of a dry run.
fn pull_images(upgrade: &Upgrade, dry_run_prefix: &str) -> Result {
    if upgrade.node.is_dry_run() {
        say!(
            "[{dry_run_prefix}] Would pull the required images (like 'kubeadm config images pull')"
        );
        return Ok(());
    }
    say!("[upgrade/preflight] Pulling images required for setting up a Kubernetes cluster");
    say!(
        "[upgrade/preflight] This might take a minute or two, depending on the speed of your internet connection"
    );
    say!(
        "[upgrade/preflight] You can also perform this action beforehand using 'kubeadm config images pull'"
    );
    upgrade
        .ignored
        .run(|checks| checks.images(&upgrade.node.config))
}

pub(crate) fn apply_preflight(apply: &mut Apply) -> Result {
    say!("[upgrade/preflight] Running preflight checks");
    check_machine(apply)?;
    say!("[upgrade] Running cluster health checks");
    health::check(&apply.api, &apply.node.config, &apply.ignored)?;
    load::complete_cluster(&mut apply.node.config)?;
    let config = &apply.node.config;
    let target = Semantic::parse(&config.cluster.kubernetes_version)?;
    say!("[upgrade/preflight] You have chosen to upgrade the cluster version to \"{target}\"");
    let server = host::block_on(apply.api.client.get_path("/version"));
    let server = server.context(
        "Unable to fetch cluster version: Couldn't fetch cluster version from the API Server",
    )?;
    let cluster = Semantic::parse(text(&server, "gitVersion"))?;
    say!("[upgrade/versions] Cluster version: {cluster}");
    say!("[upgrade/versions] kubeadm version: {}", config.kubeadm);
    let kubelets = plan::kubelet_versions(&apply.api).context("Unable to fetch kubelet version")?;
    let request = policy::Request {
        target: &target,
        cluster: &cluster,
        kubeadm: &Semantic::parse(&config.kubeadm.to_string())?,
        kubelets: &Vec::from_iter(
            kubelets
                .keys()
                .filter_map(|text| Semantic::parse(text).ok()),
        ),
        allows_experimental: apply.allows_experimental,
        allows_candidates: apply.allows_candidates,
    };
    host::print(&request.enforce(apply.is_forced)?);
    if !apply.is_confirmed {
        host::confirm("upgrade", "Are you sure you want to proceed?")?;
    }
    pull_images(apply, "dryrun")
}

pub(crate) fn node_preflight(upgrade: &Upgrade) -> Result {
    say!("[upgrade/preflight] Running pre-flight checks");
    check_machine(upgrade)?;
    if upgrade.is_control_plane {
        return pull_images(upgrade, "upgrade/preflight");
    }
    say!("[upgrade/preflight] Skipping prepull. Not a control plane node.");
    Ok(())
}

pub(crate) fn apply_control_plane(upgrade: &Upgrade) -> Result {
    let version = &upgrade.node.config.cluster.kubernetes_version;
    if !upgrade.node.is_dry_run() {
        let timeout = go::duration(upgrade.manifest_timeout());
        say!(
            "[upgrade/control-plane] Upgrading your static Pod-hosted control plane to version {version:?} (timeout: {timeout})..."
        );
    }
    control_plane(upgrade)
}

pub(crate) fn node_control_plane(upgrade: &Upgrade) -> Result {
    if !upgrade.is_control_plane {
        say!("[upgrade/control-plane] Skipping phase. Not a control plane node.");
        return Ok(());
    }
    let version = &upgrade.node.config.cluster.kubernetes_version;
    say!(
        "[upgrade/control-plane] Upgrading your Static Pod-hosted control plane instance to version {version:?}..."
    );
    control_plane(upgrade)
}

fn control_plane(upgrade: &Upgrade) -> Result {
    let node = &upgrade.node;
    let version = Semantic::parse(&node.config.cluster.kubernetes_version)?;
    if node.is_dry_run() {
        host::print(&format!(
            "[dryrun] Would upgrade your static Pod-hosted control plane to version \"{version}\""
        ));
        for component in Component::ALL {
            let (name, yaml) = (component.name(), go::yaml::to_string(&node.pod(component)?));
            host::print(&format!(
                "[dryrun] Would write file \"{}/{name}.yaml\" with content:\n{yaml}",
                paths::MANIFESTS
            ));
        }
        return Ok(());
    }
    static_pods::upgrade(upgrade).context("couldn't complete the static pod upgrade")?;
    say!(
        "[upgrade/control-plane] The control plane instance for this node was successfully upgraded!"
    );
    Ok(())
}

pub(crate) fn upload_kubeadm_config(upgrade: &Upgrade) -> Result {
    if upgrade.node.is_dry_run() {
        say!("[dryrun] Would upload the kubeadm ClusterConfiguration to a ConfigMap");
        return Ok(());
    }
    cluster::upload_kubeadm_config(&upgrade.api, &upgrade.node.config)
}

pub(crate) fn upload_kubelet_config(Upgrade { node, api, .. }: &Upgrade) -> Result {
    if node.is_dry_run() {
        say!("[dryrun] Would upload the kubelet configuration to a ConfigMap");
        say!("[dryrun] Would write the CRISocket annotation for the control-plane node");
        return Ok(());
    }
    // A configuration that kubeadm has generated stays marked as such.
    let generated = Config {
        kubelet: Value::Null,
        ..node.config.clone()
    };
    let stored = poll(api.timeout, || {
        api.find(&CONFIG_MAPS, "kube-system", "kubelet-config")
    })?;
    let is_generated = stored
        .is_some_and(|map| annotation(&map, objects::HASH) == objects::checksum(&map))
        && components::kubelet(&generated) == components::kubelet(&node.config);
    cluster::upload_kubelet_config(
        api,
        if is_generated {
            &generated
        } else {
            &node.config
        },
    )
}

/// Makes a control plane's kubelet use its own API server instead of the cluster's endpoint.
pub(crate) fn kubeconfig(upgrade: &Upgrade) -> Result {
    if !upgrade.is_control_plane {
        say!("[upgrade/kubeconfig] Skipping phase. Not a control plane node.");
        return Ok(());
    }
    if host::exists(paths::KUBELET_CONF) {
        use_local_server(upgrade).context("failed to update kubelet local mode")?;
    }
    say!("[upgrade/kubeconfig] The kubeconfig files for this node were successfully upgraded!");
    Ok(())
}

fn use_local_server(Upgrade { node, .. }: &Upgrade) -> Result {
    let path = paths::KUBELET_CONF;
    let mut file =
        kubeconfig::parse(path, &host::read(path)?).map_err(|error| error.to_string())?;
    let context = kubeconfig::entry(&file, Section::Contexts, text(&file, "current-context"));
    let name = context
        .map_or("", |context| text(context, "cluster"))
        .to_owned();
    let cluster =
        kubeconfig::entry(&file, Section::Clusters, &name).filter(|cluster| cluster.is_object());
    let mut cluster = cluster
        .cloned()
        .ok_or_else(|| format!("cannot find cluster for active context in kubeconfig {path:?}"))?;
    let (shared, local) = (node.config.cluster_url(), node.config.local_url());
    if cluster["server"] != shared || shared == local {
        return Ok(());
    }
    if node.is_dry_run() {
        say!(
            "[dryrun] Would change the Server URL from {shared:?} to {local:?} in {path} and try to restart kubelet"
        );
        return Ok(());
    }
    cluster["server"] = local.into();
    kubeconfig::set_entry(&mut file, Section::Clusters, &name, cluster);
    host::write(&File::private(path, go::yaml::to_string(&file)))?;
    host::try_kubelet("restart");
    Ok(())
}

pub(crate) fn kubelet_config(Upgrade { node, .. }: &Upgrade) -> Result {
    let backups = dated_directory(node.directory(paths::KUBERNETES), "kubeadm-kubelet-config")?;
    warn(
        "postupgrade.go:105",
        &format!(
            "Using temporary directory {backups} for kubelet config. To override it set the environment variable KUBEADM_UPGRADE_DRYRUN_DIR"
        ),
    );
    let (directory, backup) = (
        node.directory(paths::KUBELET),
        paths::join(&backups, "config.yaml"),
    );
    if node.is_dry_run() {
        say!("[dryrun] Would back up kubelet config file to {backup}");
    } else {
        say!("[upgrade] Backing up kubelet config file to {backup}");
        host::read(&paths::join(directory, "config.yaml"))
            .and_then(|old| host::write(&File::public(backup, old)))
            .context("error backing up the kubelet config file")?;
    }
    let instance = paths::join(directory, "instance-config.yaml");
    if !host::exists(&instance) {
        warn(
            "postupgrade.go:131",
            &format!(
                "The kubelet instance configuration file {instance} was not found. Creating a new one with defaults. Please verify its contents!"
            ),
        );
        node.write_kubelet_instance()?;
    }
    node.show(paths::KUBELET, "instance-config.yaml")?;
    node.write_kubelet_config()
        .context("error writing kubelet configuration to file")?;
    node.show(paths::KUBELET, "config.yaml")?;
    say!(
        "[upgrade/kubelet-config] The kubelet configuration for this node was successfully upgraded!"
    );
    Ok(())
}

pub(crate) fn bootstrap_token(upgrade: &Upgrade) -> Result {
    if upgrade.node.is_dry_run() {
        say!("[dryrun] Would configure bootstrap token and cluster-info RBAC rules");
        return Ok(());
    }
    say!("[upgrade/bootstrap-token] Configuring bootstrap token and cluster-info RBAC rules");
    cluster::allow_joining(&upgrade.api)?;
    let [_, permissions @ ..] = objects::cluster_info("", "");
    upgrade.api.apply_all(&permissions)
}

pub(crate) fn addon(upgrade: &Upgrade, addon: Addon) -> Result {
    let Upgrade { node, api, .. } = upgrade;
    let is_disabled = match addon {
        Addon::CoreDns => node.config.cluster.dns.disabled,
        Addon::KubeProxy => node.config.cluster.proxy.disabled,
    };
    if !upgrade.is_control_plane || is_disabled {
        let why = if upgrade.is_control_plane {
            "The addon is disabled."
        } else {
            "Not a control plane node."
        };
        say!(
            "[upgrade/addon] Skipping the addon/{} phase. {why}",
            addon.name()
        );
        return Ok(());
    }
    let behind = other_versions(upgrade).context(
        "failed to determine whether all the control plane instances have been upgraded",
    )?;
    if !behind.is_empty() {
        say!(
            "[upgrade/addon] Skipping upgrade of addons because control plane instances {} have not been upgraded",
            go_list(behind)
        );
        return Ok(());
    }
    let objects = cluster::addon_objects(addon, &node.config, &node.patches, upgrade.render)?;
    cluster::install_addon(api, addon, objects)
}

/// The nodes whose API server has another image than this node's.
fn other_versions(Upgrade { node, api, .. }: &Upgrade) -> Result<Vec<String>> {
    let list = || {
        api.list(
            &PODS,
            "kube-system",
            "labelSelector=component%3Dkube-apiserver",
        )
    };
    let pods = poll(api.timeout, list).context("failed to list kube-apiserver Pod from cluster")?;
    let images = BTreeMap::from_iter(
        pods.iter()
            .map(|pod| (text(pod, "spec.nodeName"), static_pods::image(pod))),
    );
    let name = node.config.init.node.name.as_str();
    let own = images.get(name).ok_or_else(|| {
        format!("cannot find kube-apiserver image for current control plane instance {name}")
    })?;
    let others = images.iter().filter(|(_, image)| *image != own);
    Ok(others.map(|(node, _)| (*node).to_owned()).collect())
}
