//! The certificates on this machine: loads and checks those that exist, and creates the others.

use std::net::IpAddr;

use pki::certificate::{Certificate, Pair, Usage};
use pki::key;

use super::Node;
use crate::error::{Context as _, Result, aggregate, go_list, warn};
use crate::phases::File;
use crate::phases::certs::{self, Cert};
use crate::{host, paths};

/// A directory with certificates.
#[derive(Clone, Copy)]
pub(crate) struct Store<'a>(pub &'a str);

impl Store<'_> {
    pub(crate) fn path(self, cert: Cert, extension: &str) -> String {
        paths::join(self.0, &format!("{}.{extension}", cert.base_name()))
    }

    /// Whether the certificate or its key exists.
    pub(crate) fn has(self, cert: Cert) -> bool {
        host::exists(&self.path(cert, "crt")) || host::exists(&self.path(cert, "key"))
    }

    /// The certificate, followed by any intermediate ones.
    fn chain(self, cert: Cert) -> Result<Vec<Certificate>> {
        let path = self.path(cert, "crt");
        let parse = |text: String| {
            Certificate::parse_all(text.as_bytes()).context(format!("error reading {path}"))
        };
        host::read(&path)
            .and_then(parse)
            .context(format!("couldn't load the certificate file {path}"))
    }

    pub(crate) fn cert(self, cert: Cert) -> Result<Certificate> {
        Ok(self.chain(cert)?.swap_remove(0))
    }

    fn key(self, cert: Cert) -> Result<String> {
        let path = self.path(cert, "key");
        read_key(&path).context(format!("couldn't load the private key file {path}"))
    }

    pub(crate) fn pair(self, cert: Cert) -> Result<Pair> {
        Ok(Pair {
            cert: self.cert(cert).context("failed to load certificate")?.pem(),
            key: self.key(cert).context("failed to load key")?,
        })
    }

    /// A CA that can sign.
    pub(crate) fn authority(self, ca: Cert) -> Result<Pair> {
        let name = ca.base_name();
        if !self.has(ca) {
            return Err(format!(
                "couldn't load {name} certificate authority from {}",
                self.0
            ));
        }
        let pair = self
            .pair(ca)
            .context(format!("failure loading {name} certificate authority"))?;
        if self.cert(ca)?.is_ca {
            Ok(pair)
        } else {
            Err(format!("{name} certificate is not a certificate authority"))
        }
    }

    /// Whether a CA is here without its key.
    pub(crate) fn is_external(self, ca: Cert) -> bool {
        !host::exists(&self.path(ca, "key")) && self.cert(ca).is_ok_and(|cert| cert.is_ca)
    }

    /// Checks that `ca` has signed a certificate, and that it is valid now.
    fn verify(self, cert: Cert, ca: &Certificate) -> Result {
        let (mut chain, now) = (self.chain(cert)?, component::now());
        let (valid, time) = (chain[0].valid, kube_api::time::rfc3339);
        if !(valid.from..=valid.until).contains(&now) {
            let (state, relation, limit) = if now < valid.from {
                ("is not valid yet", "before", valid.from)
            } else {
                ("has expired", "after", valid.until)
            };
            let [from, until] = [valid.from, valid.until]
                .map(|limit| time(limit).replace('T', " ").replace('Z', " +0000 UTC"));
            warn(
                "certs.go:474",
                &format!(
                    "WARNING: could not validate bounds for certificate {}: the certificate {state}: NotBefore: {from}, NotAfter: {until}",
                    cert.base_name()
                ),
            );
            return Err(format!(
                "x509: certificate has expired or is not yet valid: current time {} is {relation} {}",
                time(now),
                time(limit)
            ));
        }
        if let Some(last) = chain.iter().position(|link| link.is_signed_by(ca)) {
            chain.truncate(last + 1);
            if chain
                .windows(2)
                .all(|links| links[0].is_signed_by(&links[1]))
            {
                return Ok(());
            }
        }
        Err("x509: certificate signed by unknown authority".into())
    }

    /// Checks that the certificates of an external CA have been provided.
    pub(crate) fn check_signed(self, ca: Cert) -> Result {
        let authority = self.cert(ca)?;
        for cert in Cert::ALL
            .into_iter()
            .filter(|cert| cert.authority() == Some(ca))
        {
            let name = match cert {
                Cert::ApiServer => "API server",
                Cert::KubeletClient => "API server kubelet client",
                Cert::FrontProxyClient => "front-proxy client",
                _ => cert.name(),
            };
            self.key(cert)
                .context(format!("failure loading key for {}", cert.base_name()))?;
            self.cert(cert)
                .context(format!("failure loading certificate for {name}"))?;
            self.verify(cert, &authority).context(format!(
                "certificate {name} is not signed by corresponding CA"
            ))?;
        }
        Ok(())
    }

    /// Checks that what all control planes share is here.
    pub(crate) fn check_shared(self, has_local_etcd: bool) -> Result {
        let authority = |ca, name| {
            self.cert(ca)
                .context(format!("failure loading certificate for {name}"))
                .err()
        };
        let [private, public] = ["sa.key", "sa.pub"].map(|name| paths::join(self.0, name));
        let keys =
            read_key(&private).context(format!("couldn't load the private key file {private}"));
        let keys = keys.and_then(|_| {
            host::read(&public).context(format!("couldn't load the public key file {public}"))
        });
        let errors = [
            authority(Cert::Ca, "CA"),
            keys.context("failure loading key for service account")
                .err(),
            authority(Cert::FrontProxyCa, "front-proxy CA"),
            authority(Cert::EtcdCa, "etcd CA").filter(|_| has_local_etcd),
        ];
        aggregate(errors.into_iter().flatten().collect())
    }

    pub(crate) fn write(self, cert: Cert, pair: &Pair) -> Result {
        let written = cert.files(self.0, pair).iter().try_for_each(host::write);
        written.context(format!(
            "failure while saving {} certificate and key",
            cert.base_name()
        ))
    }
}

/// The text of a file that has a private key.
fn read_key(path: &str) -> Result<String> {
    let text = host::read(path)?;
    key::read(&text).context(format!("error reading private key file {path}"))?;
    Ok(text)
}

impl Node {
    /// Starts on the keys of the certificates that don't exist, and on `more`.
    pub(crate) fn prepare_keys(&self, more: usize) {
        let (store, has_etcd) = (
            Store(&self.config.cluster.certificates_dir),
            self.config.cluster.etcd.local.is_some(),
        );
        let missing = Cert::ALL
            .into_iter()
            .filter(|cert| !store.has(*cert) && (has_etcd || !cert.is_for_etcd()));
        self.keys.prepare(missing.count() + more);
    }

    /// A phase of `init`: creates a certificate unless it exists.
    pub(crate) fn ensure_cert(&self, cert: Cert) -> Result {
        let (name, existing) = (
            cert.base_name(),
            Store(&self.config.cluster.certificates_dir),
        );
        match cert.authority() {
            ca if cert.is_for_etcd() && self.config.cluster.etcd.external.is_some() => {
                let authority = if ca.is_none() { " authority" } else { "" };
                say!(
                    "[certs] External etcd mode: Skipping {name} certificate{authority} generation"
                );
            }
            _ if existing.cert(cert).is_err() => self.create_cert(cert)?,
            None => {
                self.copy_for_dry_run(cert)?;
                let keyless = if existing.key(cert).is_ok() {
                    ""
                } else {
                    "keyless "
                };
                say!("[certs] Using existing {name} {keyless}certificate authority");
            }
            Some(ca) => {
                let authority = existing
                    .cert(ca)
                    .context(format!("couldn't load CA certificate {}", ca.name()))?;
                existing.verify(cert, &authority).context(format!(
                    "[certs] certificate {name} not signed by CA certificate {}",
                    ca.base_name()
                ))?;
                say!("[certs] Using existing {name} certificate and key on disk");
            }
        }
        Ok(())
    }

    /// In a dry run, copies an existing CA to where the other phases look for it.
    fn copy_for_dry_run(&self, ca: Cert) -> Result {
        for extension in ["crt", "key"]
            .into_iter()
            .filter(|_| self.is_dry_run() && !self.store().has(ca))
            .collect::<Vec<_>>()
        {
            if let Ok(text) =
                host::read(&Store(&self.config.cluster.certificates_dir).path(ca, extension))
            {
                host::write(&File::private(self.store().path(ca, extension), text))?;
            }
        }
        Ok(())
    }

    fn create_cert(&self, cert: Cert) -> Result {
        let Some(ca) = cert.authority() else {
            return self.write_or_check(cert, None);
        };
        let authority = self
            .store()
            .authority(ca)
            .context(format!("couldn't load CA certificate {}", ca.name()))?;
        self.write_or_check(cert, Some(&authority)).context(format!(
            "failed to write or validate certificate {:?}",
            cert.name()
        ))
    }

    fn write_or_check(&self, cert: Cert, authority: Option<&Pair>) -> Result {
        let (name, store, subject) = (cert.base_name(), self.store(), cert.subject(&self.config));
        if store.has(cert) {
            self.check_existing(cert, authority)?;
            say!("[certs] Using the existing {name:?} certificate and key");
            return Ok(());
        }
        let pair = cert.issue(
            &self.config,
            &self.keys.take()?,
            authority,
            host::start_time(),
        )?;
        say!("[certs] Generating {name:?} certificate and key");
        store.write(cert, &pair)?;
        if subject.usages.contains(&Usage::ServerAuth) {
            let (addresses, names): (Vec<_>, Vec<_>) = subject
                .hosts
                .iter()
                .partition(|host| host.parse::<IpAddr>().is_ok());
            say!(
                "[certs] {name} serving cert is signed for DNS names {} and IPs {}",
                go_list(names),
                go_list(addresses)
            );
        }
        Ok(())
    }

    fn check_existing(&self, cert: Cert, authority: Option<&Pair>) -> Result {
        let (name, store) = (cert.base_name(), self.store());
        let Some(authority) = authority else {
            return store
                .pair(cert)
                .map(drop)
                .context(format!("failure loading {name} certificate"));
        };
        store
            .key(cert)
            .context(format!("failure loading {name} key"))?;
        let hosts = store
            .cert(cert)
            .context(format!("failure loading {name} certificate"))?
            .subject
            .hosts;
        let verified = store.verify(cert, &Certificate::parse(authority.cert.as_bytes())?);
        verified.map_err(|_| format!("certificate {name} is not signed by corresponding CA"))?;
        let Some(missing) = cert
            .subject(&self.config)
            .hosts
            .into_iter()
            .find(|host| !hosts.contains(host))
        else {
            return Ok(());
        };
        let is_address = |host: &String| host.parse::<IpAddr>().is_ok();
        let alike = Vec::from_iter(
            hosts
                .into_iter()
                .filter(|host| is_address(host) == is_address(&missing)),
        );
        Err(format!(
            "certificate {name} is invalid: x509: certificate is valid for {}, not {missing}",
            alike.join(", ")
        ))
    }

    /// A phase of `join`: creates the certificates that the shared CAs sign.
    pub(crate) fn ensure_all_certs(&self) -> Result {
        let has_etcd = self.config.cluster.etcd.local.is_some();
        let wanted = Cert::ALL
            .into_iter()
            .filter(|cert| has_etcd || !cert.is_for_etcd());
        let ensure = |cert: Cert| match cert.authority() {
            None => {
                self.copy_for_dry_run(cert)?;
                match self.store().is_external(cert) {
                    true => self.store().check_signed(cert),
                    false if self.store().has(cert) => Ok(()),
                    false => self.create_cert(cert),
                }
            }
            Some(ca) if self.store().is_external(ca) => Ok(()),
            Some(_) => self.create_cert(cert),
        };
        wanted
            .into_iter()
            .try_for_each(ensure)
            .context("error creating PKI assets")?;
        say!(
            "[certs] Valid certificates and keys now exist in {:?}",
            self.store().0
        );
        self.ensure_service_account_key()
    }

    pub(crate) fn ensure_service_account_key(&self) -> Result {
        let path = paths::join(self.store().0, "sa.key");
        if host::exists(&path) {
            read_key(&path).context("file sa.key existed but it could not be loaded properly")?;
            say!("[certs] Using the existing \"sa\" key");
            return Ok(());
        }
        let files = certs::service_account_files(self.store().0, &self.keys.take()?);
        say!("[certs] Generating \"sa\" key and public key");
        // The private key comes last, because it says that both exist.
        files.iter().rev().try_for_each(host::write)
    }
}
