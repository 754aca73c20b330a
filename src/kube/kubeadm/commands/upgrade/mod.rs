//! `kubeadm upgrade`: `plan` and `diff` only look, `apply` upgrades the first control plane, and
//! `node` each other machine.

mod diff;
mod health;
mod plan;
mod policy;
mod static_pods;
mod steps;
mod version;

use std::ops::{Deref, DerefMut};
use std::time::Duration;

use go::pflag::Flag;

use crate::api::Api;
use crate::cli::flags::{self, CONFIG, DRY_RUN, IGNORE_PREFLIGHT_ERRORS, KUBECONFIG, PATCHES};
use crate::cli::workflow::{self, Data, Phase};
use crate::cli::{Command, Invocation};
use crate::config::{self, Config, Timeouts, UpgradeConfiguration, validate};
use crate::error::{Context as _, Result};
use crate::load::{Documents, Unknown};
use crate::node::Node;
use crate::patches::Patches;
use crate::phases::addons::{Addon, RenderAddon};
use crate::preflight::Ignored;
use crate::{cluster, host, paths};

const ALLOW_EXPERIMENTAL: Flag = flags::switch(
    "allow-experimental-upgrades",
    "Allow alpha and beta versions, and release candidates",
);
const ALLOW_CANDIDATES: Flag = flags::switch(
    "allow-release-candidate-upgrades",
    "Allow release candidates",
);
const CERTIFICATE_RENEWAL: Flag = flags::switch(
    "certificate-renewal",
    "Renew the certificates of the components that change",
)
.default("true");
const ETCD_UPGRADE: Flag = flags::switch("etcd-upgrade", "Upgrade etcd too").default("true");
const FORCE: Flag = flags::switch(
    "force",
    "Upgrade although the versions aren't meant for it; implies --yes",
)
.short('f');
const PRINT_CONFIG: Flag = flags::switch("print-config", "Show the cluster's configuration");
const YES: Flag = flags::switch("yes", "Don't ask for confirmation").short('y');

/// The flags of every phase.
const COMMON: [Flag; 3] = [CONFIG, DRY_RUN, KUBECONFIG];

/// The command `upgrade`.
pub(crate) fn command() -> Command {
    let upgrade = [
        CERTIFICATE_RENEWAL,
        ETCD_UPGRADE,
        IGNORE_PREFLIGHT_ERRORS,
        PATCHES,
    ];
    let apply = Command::new(
        "apply [version]",
        "Upgrade the first control plane to a version",
    )
    .max_args(usize::MAX)
    .flags(&COMMON)
    .flags(&upgrade)
    .flags(&[
        ALLOW_EXPERIMENTAL,
        ALLOW_CANDIDATES,
        FORCE,
        PRINT_CONFIG,
        YES,
    ]);
    let node = Command::new(
        "node",
        "Upgrade a worker or a further control plane to the cluster's version",
    )
    .flags(&COMMON)
    .flags(&upgrade);
    Command::new("upgrade", "Upgrade a cluster, one machine at a time")
        .details("On each machine, install the new kubeadm first. Run 'kubeadm upgrade apply' on one control\nplane, and 'kubeadm upgrade node' on the others and then on the workers. Then drain the node,\ninstall the new kubelet, restart it and uncordon the node.")
        .children([
            workflow::bind(apply, apply_phases()),
            diff::command(),
            workflow::bind(node, node_phases()),
            plan::command(),
        ])
}

/// What the phases of `apply` and `node` share.
pub(crate) struct Upgrade {
    node: Node,
    api: Api,
    ignored: Ignored,
    is_control_plane: bool,
    upgrades_etcd: bool,
    renews_certificates: bool,
    timeouts: Timeouts,
    skip_phases: Vec<String>,
    render: RenderAddon,
}

impl Upgrade {
    fn manifest_timeout(&self) -> Duration {
        self.timeouts.upgrade_manifests.into()
    }
}

/// The file of `--config`, or else the defaults.
fn load_options(invocation: &Invocation) -> Result<UpgradeConfiguration> {
    let options = match invocation.given(CONFIG.name) {
        Some(path) => {
            let text =
                host::read(path).context(format!("unable to load config from file {path:?}"))?;
            Documents::parse(&text)?.single(Unknown::Warning)?
        }
        None => UpgradeConfiguration::default(),
    };
    validate::upgrade(&options)?;
    Ok(options)
}

/// A client with `--kubeconfig`, or else with the file `usual`.
fn connect(
    invocation: &Invocation,
    usual: &str,
    options: &UpgradeConfiguration,
    is_dry_run: bool,
) -> Result<Api> {
    let path = invocation.given(KUBECONFIG.name).unwrap_or(usual);
    let api = Api::load(path, is_dry_run).context(format!(
        "couldn't create a Kubernetes client from file {path:?}"
    ))?;
    if is_dry_run {
        say!("[dryrun] Creating a real client from {path:?}");
    }
    Ok(Api {
        timeout: options.timeouts.api_call.into(),
        ..api
    })
}

/// The version that is the only argument, or else the configuration's, which may be empty.
fn chosen_version<'a>(invocation: &'a Invocation, configured: &'a str) -> Result<&'a str> {
    match &invocation.args[..] {
        [] => Ok(configured),
        [version] => Ok(version),
        _ => Err("too many arguments. Required arguments: [version]".into()),
    }
}

fn configuration_text(config: &Config) -> String {
    let yaml = config::to_yaml(&config.cluster);
    let lines = yaml.lines().map(|line| format!("\t{line}\n"));
    format!(
        "[upgrade/config] Configuration used:\n{}",
        String::from_iter(lines)
    )
}

fn dry_run_directory(is_dry_run: bool) -> Result<Option<String>> {
    is_dry_run
        .then(|| host::dry_run_directory("upgrade"))
        .transpose()
}

/// Creates a directory for backups, in `tmp` below `parent`.
fn dated_directory(parent: &str, name: &str) -> Result<String> {
    let date = kube_api::time::rfc3339(component::now()).replace(['T', ':'], "-");
    let path = paths::join(
        parent,
        &format!("tmp/{name}-{}", date.trim_end_matches('Z')),
    );
    host::create_directory(&path, 0o700).context("could not create timestamp directory")?;
    Ok(path)
}

/// `upgrade apply`.
pub(crate) struct Apply {
    upgrade: Upgrade,
    allows_experimental: bool,
    allows_candidates: bool,
    is_forced: bool,
    is_confirmed: bool,
}

impl Data for Apply {
    fn load(invocation: &Invocation) -> Result<Self> {
        invocation.check_mixed_arguments()?;
        let options = load_options(invocation)?;
        let own = &options.apply;
        let version = chosen_version(invocation, &own.kubernetes_version)?;
        if version.is_empty() {
            return Err(
                "missing one or more required arguments. Required arguments: [version]".into(),
            );
        }
        let ignored = Ignored::new(
            invocation.flags.list(IGNORE_PREFLIGHT_ERRORS.name),
            &own.ignore_preflight_errors,
        )?;
        let is_dry_run = invocation.switch(DRY_RUN.name, own.dry_run);
        let directory = dry_run_directory(is_dry_run)?;
        let api = connect(invocation, paths::ADMIN_CONF, &options, is_dry_run)?;
        cluster::announce_fetch("upgrade");
        let mut config =
            cluster::fetch_for_this_node(&api, api.timeout).context("[upgrade] FATAL")?;
        config.init.node.image_pull_policy = own.image_pull_policy.clone();
        // Only `preflight` resolves a label, but every phase needs the `v` for its images.
        config.cluster.kubernetes_version = match config::version_numbers(version) {
            Some(_) => crate::load::resolve_version(version)?,
            None => version.into(),
        };
        if invocation.switch(PRINT_CONFIG.name, own.print_config) {
            host::print(&configuration_text(&config));
        }
        let patches = Patches::new(invocation.given(PATCHES.name), own.patches.as_ref());
        let is_forced = invocation.switch(FORCE.name, own.force_upgrade);
        Ok(Self {
            upgrade: Upgrade {
                node: Node::new(config, patches, directory),
                api,
                ignored,
                is_control_plane: true,
                upgrades_etcd: invocation.switch(ETCD_UPGRADE.name, own.etcd_upgrade),
                renews_certificates: invocation
                    .switch(CERTIFICATE_RENEWAL.name, own.certificate_renewal),
                timeouts: options.timeouts.clone(),
                skip_phases: own.skip_phases.clone(),
                render: invocation.render,
            },
            allows_experimental: invocation
                .switch(ALLOW_EXPERIMENTAL.name, own.allow_experimental_upgrades),
            allows_candidates: invocation.switch(ALLOW_CANDIDATES.name, own.allow_rc_upgrades),
            is_forced,
            is_confirmed: is_forced || is_dry_run || invocation.flags.boolean(YES.name),
        })
    }

    fn skipped(&mut self, given: &[String]) -> Vec<String> {
        super::skipped(given, &self.skip_phases)
    }

    fn finish(&mut self) -> Result {
        if self.node.is_dry_run() {
            say!("[upgrade/successful] Finished dryrunning successfully!");
            return Ok(());
        }
        let version = &self.node.config.cluster.kubernetes_version;
        say!(
            "\n[upgrade] SUCCESS! A control plane node of your cluster was upgraded to {version:?}.\n"
        );
        say!(
            "[upgrade] Now please proceed with upgrading the rest of the nodes by following the right order."
        );
        Ok(())
    }
}

impl Deref for Apply {
    type Target = Upgrade;

    fn deref(&self) -> &Upgrade {
        &self.upgrade
    }
}

impl DerefMut for Apply {
    fn deref_mut(&mut self) -> &mut Upgrade {
        &mut self.upgrade
    }
}

/// `upgrade node`.
struct Follow(Upgrade);

impl Data for Follow {
    fn load(invocation: &Invocation) -> Result<Self> {
        invocation.check_mixed_arguments()?;
        let (options, is_control_plane) = (load_options(invocation)?, cluster::is_control_plane());
        let own = &options.node;
        let is_dry_run = invocation.switch(DRY_RUN.name, own.dry_run);
        let directory = dry_run_directory(is_dry_run)?;
        let usual = if is_control_plane {
            paths::ADMIN_CONF
        } else {
            paths::KUBELET_CONF
        };
        let api = connect(invocation, usual, &options, is_dry_run)?;
        cluster::announce_fetch("upgrade");
        let mut config = cluster::fetch_for_this_node(&api, api.timeout)
            .context("unable to fetch the kubeadm-config ConfigMap")?;
        config.init.node.image_pull_policy = own.image_pull_policy.clone();
        let patches = Patches::new(invocation.given(PATCHES.name), own.patches.as_ref());
        Ok(Self(Upgrade {
            node: Node::new(config, patches, directory),
            api,
            ignored: Ignored::new(
                invocation.flags.list(IGNORE_PREFLIGHT_ERRORS.name),
                &own.ignore_preflight_errors,
            )?,
            is_control_plane,
            upgrades_etcd: invocation.switch(ETCD_UPGRADE.name, own.etcd_upgrade),
            renews_certificates: invocation
                .switch(CERTIFICATE_RENEWAL.name, own.certificate_renewal),
            timeouts: options.timeouts.clone(),
            skip_phases: own.skip_phases.clone(),
            render: invocation.render,
        }))
    }

    fn skipped(&mut self, given: &[String]) -> Vec<String> {
        super::skipped(given, &self.skip_phases)
    }

    fn finish(&mut self) -> Result {
        if self.node.is_dry_run() {
            say!("[upgrade/successful] Finished dryrunning successfully!");
        }
        Ok(())
    }
}

impl Deref for Follow {
    type Target = Upgrade;

    fn deref(&self) -> &Upgrade {
        &self.0
    }
}

/// A phase that needs only what `apply` and `node` share.
fn phase<D: Deref<Target = Upgrade>>(
    name: &'static str,
    summary: &'static str,
    step: impl Fn(&Upgrade) -> Result + 'static,
) -> Phase<D> {
    Phase::new(name, summary)
        .flags(&COMMON)
        .run(move |data: &mut D| step(data))
}

fn control_plane<D: Deref<Target = Upgrade>>(step: fn(&Upgrade) -> Result) -> Phase<D> {
    phase(
        "control-plane",
        "Upgrade this machine's etcd and control plane",
        step,
    )
    .flags(&[CERTIFICATE_RENEWAL, ETCD_UPGRADE, PATCHES])
}

fn kubelet<D: Deref<Target = Upgrade>>() -> [Phase<D>; 2] {
    [
        phase("kubeconfig", "", steps::kubeconfig),
        phase(
            "kubelet-config",
            "Write the kubelet's configuration from the cluster's",
            steps::kubelet_config,
        )
        .flags(&[PATCHES]),
    ]
}

fn last_phases<D: Deref<Target = Upgrade>>() -> [Phase<D>; 2] {
    let addons = [
        (Addon::CoreDns, "Upgrade CoreDNS"),
        (Addon::KubeProxy, "Upgrade kube-proxy"),
    ]
    .map(|(addon, summary)| {
        phase(addon.name(), summary, move |upgrade| {
            steps::addon(upgrade, addon)
        })
        .flags(&[PATCHES])
    });
    [
        Phase::new(
            "addon",
            "Upgrade the add-ons, once all control planes are upgraded",
        )
        .children(addons)
        .with_all(&[]),
        // It is kept for migrations, of which these releases have none.
        phase(
            "post-upgrade",
            "Finish the upgrade; this release has nothing to do here",
            |_| Ok(()),
        ),
    ]
}

fn apply_phases() -> Vec<Phase<Apply>> {
    let preflight = Phase::new(
        "preflight",
        "Check the cluster and the version, and pull the images",
    )
    .flags(&COMMON)
    .flags(&[
        ALLOW_EXPERIMENTAL,
        ALLOW_CANDIDATES,
        FORCE,
        IGNORE_PREFLIGHT_ERRORS,
        YES,
    ])
    .run(steps::apply_preflight);
    let uploads = [
        phase(
            "kubeadm",
            "Store the ClusterConfiguration",
            steps::upload_kubeadm_config,
        ),
        phase(
            "kubelet",
            "Store the KubeletConfiguration",
            steps::upload_kubelet_config,
        ),
    ];
    let mut phases = vec![
        preflight,
        control_plane(steps::apply_control_plane),
        Phase::new("upload-config", "Store the configuration in the cluster")
            .children(uploads)
            .with_all(&[]),
    ];
    phases.extend(kubelet());
    phases.push(phase(
        "bootstrap-token",
        "Update the permissions with which nodes join",
        steps::bootstrap_token,
    ));
    phases.extend(last_phases());
    phases
}

fn node_phases() -> Vec<Phase<Follow>> {
    let mut phases = vec![
        phase(
            "preflight",
            "Check this machine, and pull a control plane's images",
            steps::node_preflight,
        )
        .flags(&[IGNORE_PREFLIGHT_ERRORS]),
        control_plane(steps::node_control_plane),
    ];
    phases.extend(kubelet());
    phases.extend(last_phases());
    phases
}
