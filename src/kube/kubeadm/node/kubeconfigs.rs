//! The kubeconfigs on this machine: checks those that exist, and creates the others.

use pki::certificate::Certificate;

use super::{Node, certs::Store};
use crate::credentials::Credentials;
use crate::error::{Context as _, Result, warn};
use crate::phases::File;
use crate::phases::certs::Cert;
use crate::phases::kubeconfig::User;
use crate::{host, paths};

impl Node {
    pub(crate) fn kubeconfig_path(&self, user: User) -> String {
        paths::join(self.directory(&self.kubeconfig_dir), user.file_name())
    }

    /// Creates a kubeconfig, unless there is one for the same CA.
    pub(crate) fn ensure_kubeconfig(&self, user: User) -> Result {
        let (path, name) = (self.kubeconfig_path(user), user.file_name());
        if self.has_external_ca() {
            say!("[kubeconfig] External CA mode: Using user provided {name}");
            if self.is_dry_run() {
                host::write(&File::private(
                    path,
                    host::read(&paths::join(paths::KUBERNETES, name))?,
                ))?;
            }
            return Ok(());
        }
        let ca = self
            .store()
            .pair(Cert::Ca)
            .context("couldn't create a kubeconfig; the CA files couldn't be loaded")?;
        let port = go::url::split_host_port(&self.config.cluster.control_plane_endpoint)
            .map(|(_, port)| port);
        if user != User::Kubelet
            && port.is_some_and(|port| port != self.config.init.endpoint.bind_port.to_string())
        {
            warn(
                "endpoint.go:56",
                "[endpoint] WARNING: port specified in controlPlaneEndpoint overrides bindPort in the controlplane address",
            );
        }
        if host::exists(&path) {
            self.check_kubeconfig(user, &path, &ca.cert)?;
            say!("[kubeconfig] Using existing kubeconfig file: {path:?}");
            return Ok(());
        }
        let text = user.issue(&self.config, &self.keys.take()?, &ca, host::start_time())?;
        say!("[kubeconfig] Writing {name:?} kubeconfig file");
        host::write(&File::private(&path, text))
            .context(format!("failed to save kubeconfig file {path:?} on disk"))
    }

    fn check_kubeconfig(&self, user: User, path: &str, trusted: &str) -> Result {
        let existing = Credentials::load(path).context(format!(
            "failed to load kubeconfig file {path} that already exists on disk"
        ))?;
        if existing.0.cluster.is_empty() {
            return Err(format!(
                "failed to find CurrentContext in Contexts of the kubeconfig file {path}"
            ));
        }
        let found = existing
            .ca()
            .and_then(|pem| Certificate::parse_all(pem.as_bytes()));
        let found = found
            .map_err(|_| format!("the kubeconfig file {path:?} contains an invalid CA cert"))?;
        if !Certificate::parse_all(trusted.as_bytes())?.contains(&found[0]) {
            return Err(format!(
                "a kubeconfig file {path:?} exists but does not contain a trusted CA in its current context's cluster. Total CA certificates found: {}",
                found.len()
            ));
        }
        let (expected, got) = (user.server(&self.config), existing.server());
        if expected != got {
            warn(
                "kubeconfig.go:291",
                &format!(
                    "a kubeconfig file {path:?} exists already but has an unexpected API Server URL: expected: {expected}, got: {got}"
                ),
            );
        }
        Ok(())
    }

    /// Checks that all kubeconfigs have been provided, as they must be with an external CA.
    pub(crate) fn check_provided_kubeconfigs(&self) -> Result {
        let trusted =
            host::read(&Store(&self.config.cluster.certificates_dir).path(Cert::Ca, "crt"))?;
        for user in [
            User::ControllerManager,
            User::Scheduler,
            User::Admin,
            User::SuperAdmin,
            User::Kubelet,
        ] {
            let path = paths::join(&self.kubeconfig_dir, user.file_name());
            let checked = match host::exists(&path) {
                true => self.check_kubeconfig(user, &path, &trusted),
                false => Err(format!("stat {path}: no such file or directory")),
            };
            checked.context(format!(
                "the {} file does not exists or it is not valid",
                user.file_name()
            ))?;
        }
        Ok(())
    }
}
