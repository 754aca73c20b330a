//! Throwaway certificate authorities and certificates.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

/// A CA, and its certificates for `127.0.0.1` and `localhost`, as files.
pub struct Certificates {
    ca: rcgen::Issuer<'static, rcgen::KeyPair>,
    dir: PathBuf,
}

impl Certificates {
    pub fn new(dir: &Path) -> Self {
        Self::with_name(dir, "test-ca")
    }

    /// Also writes the key pairs `apiserver` and `admin`, and `sa.key` with `sa.pub`.
    pub fn for_kubernetes(dir: &Path) -> Self {
        let certificates = Self::with_name(dir, "kubernetes");
        certificates.issue_as("apiserver", "kube-apiserver");
        certificates.issue_as("admin", "kubernetes-admin system:masters");
        let key = rcgen::KeyPair::generate().expect("a key");
        fs::write(dir.join("sa.key"), key.serialize_pem()).expect("a writable directory");
        fs::write(dir.join("sa.pub"), key.public_key_pem()).expect("a writable directory");
        certificates
    }

    fn with_name(dir: &Path, name: &str) -> Self {
        fs::create_dir_all(dir).expect("a directory");
        let key = rcgen::KeyPair::generate().expect("a key");
        let mut params = rcgen::CertificateParams::new(Vec::new()).expect("no names");
        params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        params
            .distinguished_name
            .push(rcgen::DnType::CommonName, name);
        let pem = params.self_signed(&key).expect("a CA").pem();
        fs::write(dir.join("ca.crt"), pem).expect("a writable directory");
        fs::write(dir.join("ca.key"), key.serialize_pem()).expect("a writable directory");
        Self {
            ca: rcgen::Issuer::new(params, key),
            dir: dir.to_owned(),
        }
    }

    /// Makes `NAME.crt` and `NAME.key`; the common name is the name.
    pub fn issue(&self, name: &str) {
        self.issue_as(name, name);
    }

    /// Writes `FILE.crt` and `FILE.key`. The subject is `COMMON_NAME [ORGANIZATION]`.
    pub fn issue_as(&self, file: &str, subject: &str) {
        for (extension, pem) in ["crt", "key"].into_iter().zip(self.sign(subject)) {
            fs::write(self.path(&format!("{file}.{extension}")), pem)
                .expect("a writable directory");
        }
    }

    /// A certificate for `COMMON_NAME [ORGANIZATION]` and its key, in PEM.
    pub fn sign(&self, subject: &str) -> [String; 2] {
        let names = vec!["localhost".into(), "127.0.0.1".into()];
        let mut params = rcgen::CertificateParams::new(names).expect("valid names");
        let fields = [rcgen::DnType::CommonName, rcgen::DnType::OrganizationName];
        for (field, value) in fields.into_iter().zip(subject.split(' ')) {
            params.distinguished_name.push(field, value);
        }
        params.extended_key_usages = vec![
            rcgen::ExtendedKeyUsagePurpose::ServerAuth,
            rcgen::ExtendedKeyUsagePurpose::ClientAuth,
        ];
        let key = rcgen::KeyPair::generate().expect("a key");
        let leaf = params.signed_by(&key, &self.ca).expect("a certificate");
        [leaf.pem(), key.serialize_pem()]
    }

    pub fn path(&self, file: &str) -> PathBuf {
        self.dir.join(file)
    }

    /// A client's settings, with the certificate of that name.
    pub fn client(&self, name: &str) -> Arc<rustls::ClientConfig> {
        let mut roots = rustls::RootCertStore::empty();
        let ca = CertificateDer::from_pem_file(self.path("ca.crt")).expect("a CA");
        roots.add(ca).expect("a CA");
        let chain = CertificateDer::from_pem_file(self.path(&format!("{name}.crt")));
        let key = PrivateKeyDer::from_pem_file(self.path(&format!("{name}.key")));
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let config = rustls::ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .expect("versions")
            .with_root_certificates(roots)
            .with_client_auth_cert(vec![chain.expect("a leaf")], key.expect("a key"))
            .expect("a pair");
        Arc::new(config)
    }
}

/// Writes `NAME.crt` for a new CA.
pub fn authority(dir: &Path, name: &str) -> rcgen::CertifiedIssuer<'static, rcgen::KeyPair> {
    let mut params = rcgen::CertificateParams::new(Vec::new()).unwrap();
    params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    params
        .distinguished_name
        .push(rcgen::DnType::CommonName, "etcd-ca");
    let issuer =
        rcgen::CertifiedIssuer::self_signed(params, rcgen::KeyPair::generate().unwrap()).unwrap();
    fs::write(dir.join(format!("{name}.crt")), issuer.pem()).unwrap();
    issuer
}

/// Writes `FILE.crt` and `FILE.key` for `names`, valid until the start of the year `until`.
pub fn certificate(
    dir: &Path,
    issuer: &rcgen::CertifiedIssuer<'_, rcgen::KeyPair>,
    file: &str,
    names: &[&str],
    until: i32,
) {
    let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
    let mut params = rcgen::CertificateParams::new(names).unwrap();
    params
        .distinguished_name
        .push(rcgen::DnType::CommonName, file);
    params.extended_key_usages = vec![
        rcgen::ExtendedKeyUsagePurpose::ServerAuth,
        rcgen::ExtendedKeyUsagePurpose::ClientAuth,
    ];
    params.not_before = rcgen::date_time_ymd(2020, 1, 1);
    params.not_after = rcgen::date_time_ymd(until, 1, 1);
    let key = rcgen::KeyPair::generate().unwrap();
    let certificate = params.signed_by(&key, issuer).unwrap();
    fs::write(dir.join(format!("{file}.crt")), certificate.pem()).unwrap();
    fs::write(dir.join(format!("{file}.key")), key.serialize_pem()).unwrap();
}
