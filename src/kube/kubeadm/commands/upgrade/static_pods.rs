//! Replaces the control plane's manifests one at a time, and puts the old ones back if a component
//! doesn't start.

use std::path::Path;

use kube_api::object::{annotation, list, text};
use kube_api::resources::PODS;
use serde_json::Value;

use super::version::{Semantic, image_tag};
use super::{Upgrade, dated_directory};
use crate::error::{Context as _, Result, aggregate};
use crate::etcd::Etcd;
use crate::node::renewal::Renewable::{self, Embedded, File};
use crate::phases::certs::Cert;
use crate::phases::images;
use crate::phases::kubeconfig::User;
use crate::phases::manifests::{self, Component, InitialCluster};
use crate::wait::poll;
use crate::{host, paths};

const ETCD: &str = "etcd";

/// The image of a Pod's first container.
pub(crate) fn image(pod: &Value) -> &str {
    list(pod, "spec.containers")
        .first()
        .map_or("", |container| text(container, "image"))
}

fn manifest(directory: &str, name: &str) -> String {
    paths::join(directory, &format!("{name}.yaml"))
}

fn read_pod(directory: &str, name: &str) -> Result<Value> {
    let path = manifest(directory, name);
    let text = host::read(&path).context(format!("failed to read manifest for {path:?}"))?;
    go::yaml::parse_one(&text).context(format!("failed to unmarshal manifest for {path:?}"))
}

/// Moves a file, also to another file system.
fn move_file(from: &str, to: &str) -> Result {
    std::fs::rename(from, to).or_else(|_| {
        host::write(&crate::phases::File::private(to, host::read(from)?))?;
        host::remove(from)
    })
}

/// An upgrade under way.
struct Replacement<'a> {
    upgrade: &'a Upgrade,
    /// The directories of the new manifests and of the old ones.
    staging: String,
    backups: String,
    /// The components whose manifests a failure puts back.
    replaced: Vec<&'static str>,
}

/// Upgrades etcd, and then the other components.
pub(crate) fn upgrade(upgrade: &Upgrade) -> Result {
    let mut replacement = Replacement {
        upgrade,
        staging: host::temporary_directory("kubeadm-upgraded-manifests")?,
        backups: dated_directory(paths::KUBERNETES, "kubeadm-backup-manifests")?,
        replaced: Vec::new(),
    };
    replacement.run()?;
    host::remove(&replacement.staging)
}

impl Replacement<'_> {
    fn run(&mut self) -> Result {
        let Upgrade {
            node,
            api,
            timeouts,
            ..
        } = self.upgrade;
        let cluster = &node.config.cluster;
        let mut hashes = Vec::new();
        for component in Component::ALL {
            hashes.push(self.wait_for_hash(component.name())?);
        }
        say!(
            "[upgrade/staticpods] Writing new Static Pod manifests to {:?}",
            self.staging
        );
        for component in Component::ALL {
            node.pod(component)
                .and_then(|pod| self.stage(&pod))
                .context("error creating init static pod manifest files")?;
        }
        if let Some(local) = cluster
            .etcd
            .local
            .as_ref()
            .filter(|_| self.upgrade.upgrades_etcd)
        {
            let etcd =
                Etcd::from_cluster(api, &cluster.certificates_dir, timeouts.etcd_call.into());
            self.etcd(
                &etcd.context("failed to create etcd client")?,
                &local.data_dir,
            )?;
            // etcd can't be downgraded, so it stays if another component fails.
            self.replaced.clear();
        }
        for (component, hash) in Component::ALL.into_iter().zip(hashes) {
            let certificates = certificates(component, cluster.etcd.local.is_some());
            self.replace(component.name(), &hash, &certificates)?;
        }
        let has_super_admin = host::exists(&paths::join(
            paths::KUBERNETES,
            User::SuperAdmin.file_name(),
        ));
        let users = [User::Admin]
            .into_iter()
            .chain(has_super_admin.then_some(User::SuperAdmin));
        for user in users.filter(|_| self.upgrade.renews_certificates) {
            let renewed = self.renew(Embedded(user));
            let renewed = renewed.context(format!(
                "failed to upgrade the {} certificates",
                user.file_name()
            ));
            renewed.map_err(|error| self.roll_back(error))?;
        }
        Ok(())
    }

    fn stage(&self, pod: &Value) -> Result {
        host::write(&manifests::file(&self.staging, pod))
    }

    fn is_unchanged(&self, name: &str) -> Result<bool> {
        Ok(read_pod(paths::MANIFESTS, name)? == read_pod(&self.staging, name)?)
    }

    fn etcd(&mut self, etcd: &Etcd, data_dir: &str) -> Result {
        let node = &self.upgrade.node;
        etcd.check_health().context("etcd cluster is not healthy")?;
        let backup = dated_directory(paths::KUBERNETES, "kubeadm-backup-etcd")?;
        host::output("cp", &["-r", data_dir, &backup]).context("failed to back up etcd data")?;
        let tag = images::etcd_tag(&node.config);
        let wanted = Semantic::parse(&tag.replacen('_', "+", 1))
            .context(format!("failed to parse tag {tag:?} as a semantic version"))?;
        let current = read_pod(paths::MANIFESTS, ETCD)
            .and_then(|pod| Semantic::parse(&image_tag(image(&pod))));
        let current = current.context("failed to retrieve the current etcd version")?;
        if wanted < current {
            say!(
                "[upgrade/etcd] Non fatal issue encountered during upgrade: the desired etcd version {:?} is older than the currently installed \"{current}\". Skipping etcd upgrade",
                wanted.bare()
            );
            return Ok(());
        }
        let hash = self.wait_for_hash(ETCD)?;
        let pod = node.etcd_pod(InitialCluster::Alone);
        pod.and_then(|pod| self.stage(&pod))
            .context("error creating local etcd static pod manifest file")?;
        let certificates = [Cert::EtcdServer, Cert::EtcdPeer, Cert::EtcdHealthcheck].map(File);
        let error = match self.replace(ETCD, &hash, &certificates) {
            Ok(()) => {
                say!("[upgrade/etcd] Waiting for etcd to become available");
                let Err(error) = etcd.check_health() else {
                    return Ok(());
                };
                say!("[upgrade/etcd] Failed to healthcheck etcd: {error}");
                say!("[upgrade/etcd] Rolling back etcd manifest");
                self.roll_back(error)
            }
            Err(error) => {
                say!("[upgrade/etcd] Failed to upgrade etcd: {error}");
                error
            }
        };
        recover_etcd(etcd, data_dir, &backup)?;
        Err(error).context("fatal error when trying to upgrade the etcd cluster, rolled the state back to pre-upgrade state")
    }

    /// Replaces one manifest, and waits until the Pod whose hash is `hash` has a running successor.
    fn replace(&mut self, name: &'static str, hash: &str, certificates: &[Renewable]) -> Result {
        say!("[upgrade/staticpods] Preparing for {name:?} upgrade");
        let is_unchanged = self.is_unchanged(name)?;
        // etcd's certificates are renewed along with those of the API server.
        if is_unchanged && (name != ETCD || self.is_unchanged(Component::ApiServer.name())?) {
            say!(
                "[upgrade/staticpods] Current and new manifests of {name} are equal, skipping upgrade"
            );
            return Ok(());
        }
        let restarted = self.restart(name, (!is_unchanged).then_some(hash), certificates);
        restarted.map_err(|error| self.roll_back(error))?;
        say!("[upgrade/staticpods] Component {name:?} upgraded successfully!");
        Ok(())
    }

    /// `old_hash` is `None` if the manifest stays the same.
    fn restart(
        &mut self,
        name: &'static str,
        old_hash: Option<&str>,
        certificates: &[Renewable],
    ) -> Result {
        let Upgrade {
            node,
            renews_certificates,
            ..
        } = self.upgrade;
        if *renews_certificates {
            node.keys.prepare(certificates.len());
            for certificate in certificates {
                say!(
                    "[upgrade/staticpods] Renewing {} certificate",
                    certificate.name()
                );
                self.renew(*certificate).context(format!(
                    "failed to renew certificates for component {name:?}"
                ))?;
            }
        }
        let (current, backup) = (
            manifest(paths::MANIFESTS, name),
            manifest(&self.backups, name),
        );
        if old_hash.is_none() && *renews_certificates {
            say!(
                "[upgrade/staticpods] Restarting the {name} static pod and backing up its manifest to {backup:?}"
            );
        } else {
            say!(
                "[upgrade/staticpods] Moving new manifest to {current:?} and backing up old manifest to {backup:?}"
            );
        }
        move_file(&current, &backup)?;
        self.replaced.push(name);
        move_file(&manifest(&self.staging, name), &current)?;
        let timeout = self.upgrade.manifest_timeout();
        say!("[upgrade/staticpods] Waiting for the kubelet to restart the component");
        say!(
            "[upgrade/staticpods] This can take up to {}",
            go::duration(timeout)
        );
        if let Some(old_hash) = old_hash {
            poll(timeout, || match self.hash(name)? == old_hash {
                true => Err(format!(
                    "static Pod hash for component {name} on Node {} did not change after {}: context deadline exceeded",
                    node.config.init.node.name,
                    go::duration(timeout)
                )),
                false => Ok(()),
            })?;
        }
        self.wait_for_pods(name)
    }

    fn renew(&self, certificate: Renewable) -> Result {
        let (node, name) = (&self.upgrade.node, certificate.name());
        let old = certificate.read(node.store())?.ok_or_else(|| {
            format!("failed to load existing certificate {name}: no such file or directory")
        })?;
        if !certificate.renew(&old, &node.config.cluster, &node.keys)? {
            say!("[upgrade/staticpods] External CA detected, {name} certificate can't be renewed");
        }
        Ok(())
    }

    /// The hash of the manifest that a component's mirror Pod stands for.
    fn hash(&self, name: &str) -> Result<String> {
        let node = &self.upgrade.node.config.init.node.name;
        let pod = self
            .upgrade
            .api
            .get(&PODS, "kube-system", &format!("{name}-{node}"));
        let pod = pod.context(format!(
            "failed to obtain static Pod hash for component {name} on Node {node}"
        ))?;
        Ok(annotation(&pod, "kubernetes.io/config.hash").into())
    }

    fn wait_for_hash(&self, name: &str) -> Result<String> {
        poll(self.upgrade.manifest_timeout(), || self.hash(name))
    }

    /// Waits until a component's Pods run on all control planes.
    fn wait_for_pods(&self, name: &str) -> Result {
        let (selector, mut said) = (format!("component={name}"), String::new());
        poll(self.upgrade.manifest_timeout(), || {
            let pods = self.upgrade.api.list(
                &PODS,
                "kube-system",
                &format!("labelSelector=component%3D{name}"),
            );
            let news = match &pods {
                Ok(pods) => format!("Found {} Pods for label selector {selector}", pods.len()),
                Err(error) => {
                    format!("Error getting Pods with label selector {selector:?} [{error}]")
                }
            };
            if news != said {
                say!("[apiclient] {news}");
                said = news;
            }
            let is_running = |pod: &Value| pod["status"]["phase"] == "Running";
            match pods {
                Ok(pods) if !pods.is_empty() && pods.iter().all(is_running) => Ok(()),
                _ => Err("context deadline exceeded".into()),
            }
        })
    }

    /// Puts the old manifests back, and returns the error to report.
    fn roll_back(&mut self, error: String) -> String {
        let restore = |name| {
            move_file(
                &manifest(&self.backups, name),
                &manifest(paths::MANIFESTS, name),
            )
            .err()
        };
        let errors = Vec::from_iter(
            [error]
                .into_iter()
                .chain(self.replaced.drain(..).filter_map(restore)),
        );
        let errors = aggregate(errors).err().unwrap_or_default();
        format!(
            "couldn't upgrade control plane. kubeadm has tried to recover everything into the earlier state. Errors faced: {errors}"
        )
    }
}

/// Waits for etcd with its old manifest. If that isn't enough, restores its data too.
fn recover_etcd(etcd: &Etcd, data_dir: &str, backup: &str) -> Result {
    let is_back = || {
        say!("[upgrade/etcd] Waiting for previous etcd to become available");
        etcd.check_health().inspect_err(|error| {
            say!("[upgrade/etcd] Failed to healthcheck previous etcd: {error}")
        })
    };
    if is_back().is_err() {
        let stored = format!("the backup of etcd database is stored here:({backup})");
        say!("[upgrade/etcd] Rolling back etcd data");
        let name = Path::new(data_dir).file_name().unwrap_or_default();
        let copy = format!("{backup}/{}/member", name.display());
        host::remove(paths::join(data_dir, "member"))
            .and_then(|()| host::output("cp", &["-r", &copy, data_dir]))
            .context(format!(
                "fatal error rolling back local etcd cluster datadir, {stored}"
            ))?;
        say!("[upgrade/etcd] Etcd data rollback successful");
        is_back().context(format!(
            "fatal error rolling back local etcd cluster manifest, {stored}"
        ))?;
    }
    say!("[upgrade/etcd] Etcd was rolled back and is now available");
    Ok(())
}

/// The certificates that a component uses.
fn certificates(component: Component, has_local_etcd: bool) -> Vec<Renewable> {
    match component {
        Component::ApiServer => {
            let own = [Cert::ApiServer, Cert::KubeletClient, Cert::FrontProxyClient];
            own.into_iter()
                .chain(has_local_etcd.then_some(Cert::EtcdClient))
                .map(File)
                .collect()
        }
        Component::ControllerManager => vec![Embedded(User::ControllerManager)],
        Component::Scheduler => vec![Embedded(User::Scheduler)],
    }
}
