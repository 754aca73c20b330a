//! Writes what the phases create to this machine, or to the directory of a dry run.

pub(crate) mod certs;
mod keys;
mod kubeconfigs;
pub(crate) mod renewal;

use serde_json::Value;

pub(crate) use keys::Keys;

use crate::config::{Config, Taint, components};
use crate::error::{Context as _, Result};
use crate::patches::Patches;
use crate::phases::certs::Cert;
use crate::phases::manifests::{self, CA_DIRECTORIES, Component, InitialCluster, Machine};
use crate::phases::{File, kubelet};
use crate::{host, paths};

/// This machine, with the configuration that it is to get.
pub(crate) struct Node {
    pub config: Config,
    pub patches: Patches,
    pub keys: Keys,
    /// Where all files go in a dry run.
    pub dry_run_dir: Option<String>,
    /// Where kubeconfigs go otherwise.
    pub kubeconfig_dir: String,
}

impl Node {
    pub(crate) fn new(config: Config, patches: Patches, dry_run_dir: Option<String>) -> Self {
        let keys = Keys::new(config.cluster.algorithm());
        Self {
            config,
            patches,
            keys,
            dry_run_dir,
            kubeconfig_dir: paths::KUBERNETES.into(),
        }
    }

    pub(crate) fn is_dry_run(&self) -> bool {
        self.dry_run_dir.is_some()
    }

    /// The directory that is written to instead of `usual`.
    pub(crate) fn directory<'a>(&'a self, usual: &'a str) -> &'a str {
        self.dry_run_dir.as_deref().unwrap_or(usual)
    }

    /// The certificates that are written to.
    pub(crate) fn store(&self) -> certs::Store<'_> {
        certs::Store(self.directory(&self.config.cluster.certificates_dir))
    }

    /// Whether the cluster's CA is here without its key.
    pub(crate) fn has_external_ca(&self) -> bool {
        certs::Store(&self.config.cluster.certificates_dir).is_external(Cert::Ca)
    }

    /// A component's static Pod for this machine, with the user's patches.
    pub(crate) fn pod(&self, component: Component) -> Result<Value> {
        let variables = std::env::vars_os().filter_map(|(name, value)| {
            Some((name.into_string().ok()?, value.into_string().ok()?))
        });
        let machine = Machine {
            ca_directories: CA_DIRECTORIES
                .into_iter()
                .filter(|path| host::exists(path))
                .collect(),
            proxy_variables: variables
                .filter(|(name, value)| {
                    name.to_lowercase().ends_with("_proxy") && !value.is_empty()
                })
                .collect(),
            has_external_ca: self.has_external_ca(),
        };
        self.patch_pod(component.name(), component.pod(&self.config, &machine))
    }

    /// etcd's static Pod, with the user's patches.
    pub(crate) fn etcd_pod(&self, cluster: InitialCluster<'_>) -> Result<Value> {
        self.patch_pod("etcd", manifests::etcd(&self.config, cluster))
    }

    fn patch_pod(&self, name: &str, pod: Value) -> Result<Value> {
        self.patches.apply(name, pod).context(format!(
            "failed to patch static Pod manifest file for {name:?}"
        ))
    }

    fn write_manifest(&self, name: &str, pod: &Value) -> Result {
        let directory = self.directory(paths::MANIFESTS);
        host::create_directory(directory, 0o700)
            .context(format!("failed to create directory {directory:?}"))?;
        let path = paths::join(directory, &format!("{name}.yaml"));
        host::write(&File::private(&path, go::yaml::to_string(pod))).context(format!(
            "failed to write static pod manifest file for {name:?} ({path:?})"
        ))
    }

    pub(crate) fn write_component(&self, component: Component) -> Result {
        let name = component.name();
        say!("[control-plane] Creating static Pod manifest for {name:?}");
        self.write_manifest(name, &self.pod(component)?)
            .context(format!(
                "failed to create static pod manifest file for {name:?}"
            ))
    }

    /// Creates etcd's data directory. `phase` starts the message of a dry run.
    pub(crate) fn create_etcd_directory(&self, phase: &str) -> Result {
        let path = self
            .config
            .cluster
            .etcd
            .local
            .as_ref()
            .map_or("", |local| &local.data_dir);
        if self.is_dry_run() {
            say!("[{phase}] Would ensure that {path:?} directory is present");
            return Ok(());
        }
        host::create_directory(path, 0o700).context(format!(
            "failed to create the etcd data directory: {path:?}"
        ))
    }

    pub(crate) fn write_etcd(&self, cluster: InitialCluster<'_>) -> Result {
        self.write_manifest("etcd", &self.etcd_pod(cluster)?)?;
        self.show(paths::MANIFESTS, "etcd.yaml")
    }

    fn write_for_kubelet(&self, what: &str, file: &File) -> Result {
        let directory = self.directory(paths::KUBELET);
        say!(
            "[kubelet-start] Writing kubelet {what} to file {:?}",
            file.path
        );
        host::create_directory(directory, 0o700)
            .context(format!("failed to create directory {directory:?}"))?;
        host::write(file).context(format!(
            "failed to write kubelet configuration file {:?}",
            file.path
        ))
    }

    /// Writes `kubeadm-flags.env`. The kubelet registers with `taints`.
    pub(crate) fn write_kubelet_flags(&self, taints: &[Taint]) -> Result {
        let file = kubelet::flags_file(
            self.directory(paths::KUBELET),
            &self.config.init.node,
            &host::hostname(),
            taints,
        );
        self.write_for_kubelet("environment file with flags", &file)
            .context("error writing a dynamic environment file for the kubelet")
    }

    /// Writes `instance-config.yaml`.
    pub(crate) fn write_kubelet_instance(&self) -> Result {
        let file = kubelet::instance_file(
            self.directory(paths::KUBELET),
            &self.config.init.node.cri_socket,
        );
        self.write_for_kubelet("configuration", &file)
            .context("error writing instance kubelet configuration to disk")
    }

    /// Writes `config.yaml`.
    pub(crate) fn write_kubelet_config(&self) -> Result {
        let patched = self
            .patches
            .apply("kubeletconfiguration", components::kubelet(&self.config));
        let patched = patched.context("could not apply patches to the KubeletConfiguration")?;
        say!(
            "[patches] Applied patch of type {:?} to target \"kubeletconfiguration\"",
            kube_client::STRATEGIC_PATCH
        );
        let file = kubelet::config_file(
            self.directory(paths::KUBELET),
            patched,
            &self.config.init.node.cri_socket,
        );
        self.write_for_kubelet("configuration", &file)
    }

    /// Waits for the kubelet, at the address that its file gives.
    pub(crate) fn wait_for_kubelet(&self) -> Result {
        let written = host::read(&paths::join(self.directory(paths::KUBELET), "config.yaml")).ok();
        let written = written
            .and_then(|text| go::yaml::parse_one(&text).ok())
            .filter(|settings| settings["healthzPort"].is_number());
        let settings = written.unwrap_or_else(|| components::kubelet(&self.config));
        crate::wait::for_kubelet(
            &settings,
            self.config.init.timeouts.kubelet.into(),
            self.is_dry_run(),
        )
    }

    /// In a dry run, shows the file that would be in `usual`.
    pub(crate) fn show(&self, usual: &str, name: &str) -> Result {
        if let Some(directory) = &self.dry_run_dir {
            let text = host::read(&paths::join(directory, name))?;
            host::print(&format!(
                "[dryrun] Would write file \"{usual}/{name}\" with content:\n{text}"
            ));
        }
        Ok(())
    }

    /// In a dry run, shows the manifests of `components` and the kubelet's files.
    pub(crate) fn show_files(&self, components: &[Component]) -> Result {
        let Some(directory) = &self.dry_run_dir else {
            return Ok(());
        };
        let what = if components.is_empty() {
            " and kubeconfig files"
        } else {
            ", kubeconfig files and control plane manifests"
        };
        say!("[dryrun] Wrote certificates{what} to the {directory:?} directory");
        say!(
            "[dryrun] The certificates or kubeconfig files would not be printed due to their sensitive nature"
        );
        say!(
            "[dryrun] Please examine the {directory:?} directory for details about what would be written"
        );
        let manifests = components
            .iter()
            .map(|component| (paths::MANIFESTS, format!("{}.yaml", component.name())));
        let kubelet =
            ["config.yaml", "kubeadm-flags.env"].map(|name| (paths::KUBELET, name.to_owned()));
        manifests
            .chain(kubelet)
            .try_for_each(|(usual, name)| self.show(usual, &name))
            .context("error printing files on dryrun")
    }
}
