//! The CAs of a lab, and the certificates that they sign.

use kubeadm::config::Config;
use kubeadm::paths::PKI;
use kubeadm::phases::{File, certs, certs::Cert, kubeconfig};
use lab_format::Cluster;
use pki::certificate::{Pair, Subject, Usage, Validity};
use pki::key::{Algorithm, KeyPair};

use super::{Result, spare_key};

/// How long ago a lab's cluster was created, so that a renewed certificate has other dates.
const AGE_SECONDS: i64 = (45 * 24 + 5) * 3600;

/// What all machines share.
pub(crate) struct Authorities {
    kubernetes: Pair,
    front_proxy: Pair,
    etcd: Pair,
    service_accounts: KeyPair,
    /// When all certificates were issued, in Unix seconds.
    pub created: i64,
}

/// The key of any certificate but the cluster's CA.
pub(crate) fn new_key() -> Result<KeyPair> {
    Algorithm::EcdsaP256.generate()
}

impl Authorities {
    /// If there is a cluster, its CA has an RSA key, which kubeadm's documentation assumes when
    /// it computes the discovery hash. `now` is in Unix seconds.
    pub(crate) fn new(cluster: Cluster, now: i64) -> Result<Self> {
        let created = now - AGE_SECONDS;
        // CAs don't depend on a machine.
        let config = Config::new(cluster.kubernetes.0, "", "");
        let create = |cert: Cert, key| cert.issue(&config, &key, None, created);
        let key = match cluster.is_initialized() {
            true => spare_key::take()?,
            false => new_key()?,
        };
        Ok(Self {
            kubernetes: create(Cert::Ca, key)?,
            front_proxy: create(Cert::FrontProxyCa, new_key()?)?,
            etcd: create(Cert::EtcdCa, new_key()?)?,
            service_accounts: new_key()?,
            created,
        })
    }

    /// `cert` itself if it is a CA, and otherwise the one that signs it.
    pub(crate) fn of(&self, cert: Cert) -> &Pair {
        match cert.authority().unwrap_or(cert) {
            Cert::EtcdCa => &self.etcd,
            Cert::FrontProxyCa => &self.front_proxy,
            _ => &self.kubernetes,
        }
    }

    /// The key and the certificate on the configuration's machine.
    pub(crate) fn files(&self, cert: Cert, config: &Config) -> Result<[File; 2]> {
        let authority = self.of(cert);
        let pair = match cert.authority() {
            Some(_) => &cert.issue(config, &new_key()?, Some(authority), self.created)?,
            None => authority,
        };
        Ok(cert.files(PKI, pair))
    }

    /// The certificate of a CA, for a machine that doesn't get its key.
    pub(crate) fn public_file(&self, authority: Cert) -> File {
        let [_, certificate] = authority.files(PKI, self.of(authority));
        certificate
    }

    pub(crate) fn service_account_files(&self) -> [File; 2] {
        certs::service_account_files(PKI, &self.service_accounts)
    }

    /// A certificate that has the age and the lifetime of kubeadm's.
    pub(crate) fn issue(&self, subject: Subject, authority: Option<&Pair>) -> Result<Pair> {
        let issued = subject.issue(authority, Validity::days_from(self.created, 365));
        issued.map_err(|error| error.to_string())
    }

    /// The serving certificate that a kubelet creates, followed by that of its single-use CA.
    pub(crate) fn kubelet_server(&self, node: &str) -> Result<Pair> {
        let named = |name: &str| Subject {
            name: format!("{name}@{}", self.created),
            ..Subject::default()
        };
        let authority = self.issue(named(&format!("{node}-ca")), None)?;
        let server = Subject {
            hosts: vec![node.into()],
            usages: vec![Usage::ServerAuth],
            ..named(node)
        };
        let mut pair = self.issue(server, Some(&authority))?;
        pair.cert += &authority.cert;
        Ok(pair)
    }

    /// The texts of [`grade::runner::CERTIFICATE_FILES`].
    pub(crate) fn for_grader(&self) -> Result<Vec<String>> {
        let mut texts = Vec::new();
        for (authority, groups) in [
            (&self.etcd, &[][..]),
            (&self.kubernetes, &["system:masters"]),
        ] {
            let subject = kubeconfig::client(grade::topology::USER, groups);
            let Pair { cert, key } = self.issue(subject, Some(authority))?;
            texts.extend([authority.cert.clone(), cert, key]);
        }
        Ok(texts)
    }
}
