//! `kubeadm reset`: undoes `init` or `join` on this machine, as far as it can.

use go::pflag::Flag;
use kube_api::object::{list, text};

use crate::api::Api;
use crate::cli::flags::{
    CERT_DIR, CONFIG, CRI_SOCKET, DRY_RUN, IGNORE_PREFLIGHT_ERRORS, KUBECONFIG, switch,
};
use crate::cli::workflow::{self, Data, Phase};
use crate::cli::{Command, Invocation};
use crate::config::{Config, LocalEtcd, ResetConfiguration};
use crate::error::{Context as _, Result, aggregate, go_list, warn};
use crate::etcd::Etcd;
use crate::load::{self, Documents, Socket, Unknown};
use crate::preflight::Ignored;
use crate::runtime::Runtime;
use crate::{cluster, host, paths};

const FORCE: Flag = switch("force", "Don't ask for confirmation").short('f');
const CLEAN_TMP: Flag = switch("cleanup-tmp-dir", "Also empty /etc/kubernetes/tmp");

const KUBECONFIGS: [&str; 6] = [
    "admin.conf",
    "super-admin.conf",
    "kubelet.conf",
    "bootstrap-kubelet.conf",
    "controller-manager.conf",
    "scheduler.conf",
];

const WHAT_REMAINS: &str = "
The reset process does not perform cleanup of CNI plugin configuration,
network filtering rules and kubeconfig files.

For information on how to perform this cleanup manually, please see:
    https://k8s.io/docs/reference/setup-tools/kubeadm/kubeadm-reset/
";

struct Reset {
    config: ResetConfiguration,
    ignored: Ignored,
    /// The cluster and its configuration, if it can be reached.
    cluster: Option<(Api, Config)>,
}

pub(crate) fn command() -> Command {
    let reset = Command::new(
        "reset",
        "Undo 'kubeadm init' or 'kubeadm join' on this machine",
    );
    let phases = vec![
        Phase::new("preflight", "Ask for confirmation")
            .flags(&[DRY_RUN, FORCE, IGNORE_PREFLIGHT_ERRORS])
            .run(preflight),
        Phase::new(
            "remove-etcd-member",
            "Remove this node's etcd member, and its data",
        )
        .flags(&[DRY_RUN, KUBECONFIG])
        .run(remove_member),
        Phase::new(
            "cleanup-node",
            "Stop the kubelet, and remove Pods and files",
        )
        .flags(&[CERT_DIR, CLEAN_TMP, CRI_SOCKET, DRY_RUN])
        .run(clean_up),
    ];
    workflow::bind(
        reset.flags(&[
            CERT_DIR,
            CLEAN_TMP,
            CONFIG,
            CRI_SOCKET,
            DRY_RUN,
            FORCE,
            IGNORE_PREFLIGHT_ERRORS,
            KUBECONFIG,
        ]),
        phases,
    )
}

impl Data for Reset {
    fn load(invocation: &Invocation) -> Result<Self> {
        invocation.check_mixed_arguments()?;
        let mut config: ResetConfiguration = match invocation.given(CONFIG.name) {
            Some(path) => Documents::read(path)?.single(Unknown::Warning)?,
            None => ResetConfiguration::default(),
        };
        invocation.set(CERT_DIR.name, &mut config.certificates_dir);
        invocation.set(CRI_SOCKET.name, &mut config.cri_socket);
        config.dry_run = invocation.switch(DRY_RUN.name, config.dry_run);
        config.force = invocation.switch(FORCE.name, config.force);
        config.cleanup_tmp_dir = invocation.switch(CLEAN_TMP.name, config.cleanup_tmp_dir);
        let config = load::complete_reset(config, Socket::of(invocation))?;
        let api = Api::load(
            invocation
                .given(KUBECONFIG.name)
                .unwrap_or(paths::ADMIN_CONF),
            config.dry_run,
        );
        let cluster = api.ok().and_then(|api| {
            cluster::announce_fetch("reset");
            let fetched = cluster::fetch_for_this_node(&api, cluster::SHORT_TIMEOUT);
            let fetched = fetched.inspect_err(|error| {
                warn(
                    "reset.go:141",
                    &format!(
                        "[reset] Unable to fetch the kubeadm-config ConfigMap from cluster: {error}"
                    ),
                )
            });
            Some((api, fetched.ok()?))
        });
        let ignored = Ignored::new(
            invocation.flags.list(IGNORE_PREFLIGHT_ERRORS.name),
            &config.ignore_preflight_errors,
        )?;
        Ok(Self {
            config,
            ignored,
            cluster,
        })
    }

    fn skipped(&mut self, given: &[String]) -> Vec<String> {
        super::skipped(given, &self.config.skip_phases)
    }

    fn finish(&mut self) -> Result {
        say!("{WHAT_REMAINS}");
        Ok(())
    }
}

fn preflight(reset: &mut Reset) -> Result {
    if !reset.config.force && !reset.config.dry_run {
        warn(
            "preflight.go:55",
            "[reset] WARNING: Changes made to this host by 'kubeadm init' or 'kubeadm join' will be reverted.",
        );
        host::confirm("reset", "Are you sure you want to proceed?")?;
    }
    say!("[preflight] Running pre-flight checks");
    reset.ignored.check_root()
}

/// etcd's data directory; `None` if its manifest names none.
fn data_directory(config: Option<&Config>) -> Option<String> {
    if let Some(local) = config.and_then(|config| config.cluster.etcd.local.as_ref()) {
        return Some(local.data_dir.clone());
    }
    warn(
        "removeetcdmember.go:105",
        "[reset] No kubeadm config, using etcd pod spec to get data directory",
    );
    let path = paths::join(paths::MANIFESTS, "etcd.yaml");
    if !host::exists(&path) {
        return Some(LocalEtcd::default().data_dir);
    }
    let pod = go::yaml::parse_one(&host::read(&path).ok()?).ok()?;
    let volume = list(&pod, "spec.volumes")
        .iter()
        .find(|volume| volume["name"] == "etcd-data")?;
    Some(text(volume, "hostPath.path").to_owned()).filter(|path| !path.is_empty())
}

fn remove_member(
    Reset {
        config: own,
        cluster,
        ..
    }: &mut Reset,
) -> Result {
    let Some(directory) = data_directory(cluster.as_ref().map(|(_, config)| config)) else {
        say!("[reset] No etcd config found. Assuming external etcd");
        say!("[reset] Please, manually reset etcd to prevent further issues");
        return Ok(());
    };
    if own.dry_run {
        if cluster.is_some() {
            say!("[dryrun] Would remove the etcd member on this node from the etcd cluster");
            say!("[dryrun] Would delete contents of the etcd data directory: {directory}");
        }
        return Ok(());
    }
    if let Some((api, config)) = cluster
        .as_ref()
        .filter(|(_, config)| config.cluster.etcd.local.is_some())
    {
        let etcd = Etcd::from_cluster(
            api,
            &config.cluster.certificates_dir,
            own.timeouts.etcd_call.into(),
        );
        if let Err(error) = etcd.and_then(|etcd| etcd.remove(&config.init.endpoint.url_of(2380))) {
            warn(
                "removeetcdmember.go:67",
                &format!(
                    "[reset] Failed to remove etcd member: {error}, please manually remove this etcd member using etcdctl"
                ),
            );
        }
    }
    // Like kubeadm, this also reports a directory that is missing, as on a worker.
    if host::has_entries(&directory) || !host::exists(&directory) {
        match empty(&directory) {
            Ok(()) => say!("[reset] Deleted contents of the etcd data directory: {directory}"),
            Err(error) => warn(
                "removeetcdmember.go:85",
                &format!(
                    "[reset] Failed to delete contents of the etcd directory: {directory:?}, error: {error}"
                ),
            ),
        }
    }
    Ok(())
}

/// Removes what is in a directory, if it exists.
fn empty(directory: &str) -> Result {
    std::fs::read_dir(directory)
        .into_iter()
        .flatten()
        .flatten()
        .try_for_each(|entry| host::remove(entry.path()))
}

/// Unmounts what is mounted below a directory, so that emptying it spares their files.
fn unmount_below(directory: &str, flags: &[String]) -> Result {
    let (mounts, prefix) = (host::read("/proc/mounts")?, format!("{directory}/"));
    let options = Vec::from_iter(flags.iter().filter_map(|flag| match flag.as_str() {
        "MNT_FORCE" => Some("--force"),
        "MNT_DETACH" => Some("--lazy"),
        "UMOUNT_NOFOLLOW" => Some("--no-canonicalize"),
        _ => None,
    }));
    let targets = mounts
        .lines()
        .rev()
        .filter_map(|line| line.split(' ').nth(1))
        .filter(|target| target.starts_with(&prefix));
    let unmount = |target: &str| {
        host::output("umount", &[&options[..], &[target]].concat())
            .context(format!("failed to unmount {target:?}"))
            .err()
    };
    aggregate(targets.filter_map(unmount).collect()).context(format!(
        "encountered the following errors while unmounting directories in {prefix:?}"
    ))
}

/// Stops the kubelet and its Pods. Returns its directory, if it has one.
fn stop(config: &ResetConfiguration) -> Result<Option<String>> {
    if config.dry_run {
        say!("[dryrun] Would stop the kubelet service");
        say!(
            "[dryrun] Would unmount mounted directories in {:?}",
            paths::KUBELET
        );
        say!("[dryrun] Would remove Kubernetes-managed containers");
        return Ok(None);
    }
    say!("[reset] Stopping the kubelet service");
    if let Err(error) = host::systemctl("stop", "kubelet") {
        warn(
            "cleanupnode.go:74",
            &format!("[reset] The kubelet service could not be stopped by kubeadm: [{error}]"),
        );
        warn(
            "cleanupnode.go:75",
            "[reset] Please ensure kubelet is stopped manually",
        );
    }
    let directory = std::fs::canonicalize(paths::KUBELET).map(|path| path.display().to_string());
    match &directory {
        Ok(directory) => {
            say!(
                "[reset] Unmounting mounted directories in {:?}",
                paths::KUBELET
            );
            unmount_below(directory, &config.unmount_flags)?;
        }
        Err(error) => warn(
            "cleanupnode.go:87",
            &format!(
                "[reset] Skipping unmount of directories in {0:?}: lstat {0}: {1}",
                paths::KUBELET,
                go::errno(error)
            ),
        ),
    }
    if let Err(error) =
        Runtime::connect(&config.cri_socket).and_then(|runtime| runtime.remove_pods())
    {
        warn(
            "cleanupnode.go:105",
            &format!("[reset] Failed to remove containers: {error}"),
        );
    }
    Ok(directory.ok())
}

fn clean_up(Reset { config, .. }: &mut Reset) -> Result {
    let mut directories = vec![paths::MANIFESTS.to_owned()];
    directories.extend(stop(config)?);
    if config.certificates_dir != paths::PKI {
        warn(
            "cleanupnode.go:113",
            &format!(
                "[reset] WARNING: Cleaning a non-default certificates directory: {:?}",
                config.certificates_dir
            ),
        );
    }
    directories.push(config.certificates_dir.clone());
    directories.extend(
        config
            .cleanup_tmp_dir
            .then(|| paths::join(paths::KUBERNETES, "tmp")),
    );
    let files = KUBECONFIGS.map(|name| paths::join(paths::KUBERNETES, name));
    if config.dry_run {
        say!(
            "[dryrun] Would delete contents of directories: {}",
            go_list(directories)
        );
        say!("[dryrun] Would delete files: {}", go_list(files));
        return Ok(());
    }
    say!(
        "[reset] Deleting contents of directories: {}",
        go_list(&directories)
    );
    for directory in directories {
        if let Err(error) = empty(&directory) {
            warn(
                "cleanupnode.go:157",
                &format!("[reset] Failed to delete contents of {directory:?} directory: {error}"),
            );
        }
    }
    say!("[reset] Deleting files: {}", go_list(&files));
    for path in files {
        if let Err(error) = host::remove(&path) {
            warn(
                "cleanupnode.go:177",
                &format!("[reset] Failed to remove file: {path:?} [{error}]"),
            );
        }
    }
    Ok(())
}
