//! The certificates that kubeadm renews, in files of their own or in kubeconfigs.

use pki::certificate::Certificate;

use super::{Keys, certs::Store};
use crate::config::ClusterConfiguration;
use crate::credentials::{self, Credentials};
use crate::error::{Context as _, Result};
use crate::phases::certs::{Cert, validity};
use crate::phases::kubeconfig::{User, embedded};
use crate::{host, paths};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Renewable {
    File(Cert),
    Embedded(User),
}

impl Renewable {
    /// All of them, sorted by name. The kubelet renews its own.
    pub(crate) fn all(has_local_etcd: bool) -> Vec<Self> {
        let files = Cert::ALL
            .into_iter()
            .filter(|cert| cert.authority().is_some() && (has_local_etcd || !cert.is_for_etcd()));
        let users = User::ALL.into_iter().filter(|user| *user != User::Kubelet);
        let mut all = Vec::from_iter(files.map(Self::File).chain(users.map(Self::Embedded)));
        all.sort_by_key(|one| one.name());
        all
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::File(cert) => cert.name(),
            Self::Embedded(user) => user.file_name(),
        }
    }

    pub(crate) fn description(self) -> &'static str {
        match self {
            Self::File(cert) => cert.description(),
            Self::Embedded(User::Admin) => {
                "certificate embedded in the kubeconfig file for the admin to use and for kubeadm itself"
            }
            Self::Embedded(User::SuperAdmin) => {
                "certificate embedded in the kubeconfig file for the super-admin"
            }
            Self::Embedded(User::ControllerManager) => {
                "certificate embedded in the kubeconfig file for the controller manager to use"
            }
            Self::Embedded(User::Scheduler) => {
                "certificate embedded in the kubeconfig file for the scheduler manager to use"
            }
            Self::Embedded(User::Kubelet) => {
                "certificate embedded in the kubeconfig file for the kubelet"
            }
        }
    }

    /// The CA that signs it.
    pub(crate) fn authority(self) -> Cert {
        match self {
            Self::File(cert) => cert.authority().unwrap_or(cert),
            Self::Embedded(_) => Cert::Ca,
        }
    }

    fn path(self, store: Store<'_>) -> String {
        match self {
            Self::File(cert) => store.path(cert, "crt"),
            Self::Embedded(user) => paths::join(paths::KUBERNETES, user.file_name()),
        }
    }

    /// The current certificate; `None` if its file is missing.
    pub(crate) fn read(self, store: Store<'_>) -> Result<Option<Certificate>> {
        let path = self.path(store);
        match self {
            _ if !host::exists(&path) => return Ok(None),
            Self::File(cert) => store.cert(cert).context(format!(
                "failed to load existing certificate {}",
                cert.base_name()
            )),
            Self::Embedded(_) => {
                let config = Credentials::load(&path)
                    .context(format!("failed to load kubeConfig file {path}"))?;
                if !config.0.user.contains_key("client-certificate-data") {
                    return Err(format!(
                        "kubeConfig file {path} does not have an embedded client certificate"
                    ));
                }
                let parsed = config
                    .user_data("client-certificate")
                    .and_then(|pem| Certificate::parse(pem.as_bytes()));
                parsed.context(format!(
                    "kubeConfig file {path} does not contain a valid client certificate"
                ))
            }
        }
        .map(Some)
    }

    /// Replaces `old` with a certificate that has the same names and a new key. Returns `false`
    /// if its CA is external.
    pub(crate) fn renew(
        self,
        old: &Certificate,
        cluster: &ClusterConfiguration,
        keys: &Keys,
    ) -> Result<bool> {
        let store = Store(&cluster.certificates_dir);
        if store.is_external(self.authority()) {
            return Ok(false);
        }
        let (ca, valid) = (
            store.authority(self.authority())?,
            validity(host::start_time(), cluster.certificate_validity),
        );
        let pair = old.subject.certify(&keys.take()?, Some(&ca), valid);
        let pair = pair.context(format!(
            "failed to renew certificate {}: unable to sign certificate",
            self.name()
        ))?;
        match self {
            Self::File(cert) => store.write(cert, &pair)?,
            Self::Embedded(_) => {
                credentials::replace(&self.path(store), embedded(&pair), Some(&ca.cert))?
            }
        }
        Ok(true)
    }
}
