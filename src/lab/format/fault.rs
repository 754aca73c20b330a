//! Faults: what is broken on a node after the grader has recorded the initial state and before the
//! lab opens. This module computes file contents and scripts; the caller does the IO.

use kube_api::certificate;

mod damage;
mod definition;
mod files;
mod relay;

pub use definition::{Fault, FaultKind};
pub use files::{Contents, apply};

/// The size limit for the files that faults change, which are held in memory.
pub const MAX_FILE_BYTES: usize = 512 << 20;

/// A script to run on the node as root after the fault's files are written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    /// For `bash -c`.
    pub script: &'static str,
    /// Its `$1`, `$2`…
    pub words: Vec<String>,
}

/// Why a fault can't be injected: the node is not as the lab file assumes.
#[derive(Debug, thiserror::Error)]
pub enum FaultError {
    #[error("{file} has no flag {flag}")]
    NoFlag { file: String, flag: String },
    #[error("{file} does not contain {text:?}")]
    NoText { file: String, text: String },
    #[error("{0} is not a text file")]
    NoUtf8(String),
    #[error("{0} would be larger than {limit} MiB", limit = MAX_FILE_BYTES >> 20)]
    TooLarge(String),
    #[error("{file}: {source}")]
    Certificate {
        file: String,
        source: certificate::CertificateError,
    },
    #[error("{file} can't be damaged: {reason}")]
    Damage { file: String, reason: String },
    #[error("{file} does not listen on port {port} at any address other than 127.0.0.1")]
    NoPort { file: String, port: u16 },
}

/// The files that a fault reads and writes on its node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Files {
    /// Absolute paths.
    pub reads: Vec<String>,
    /// Paths in the order of [`apply`]'s results, each with the mode it gets if it is replaced.
    pub writes: Vec<(String, u32)>,
}

/// The path, without extension, of the CA that signs a certificate in kubeadm's layout.
fn authority_of(certificate: &str) -> &'static str {
    if certificate.ends_with("/apiserver-etcd-client.crt") || certificate.contains("/pki/etcd/") {
        "/etc/kubernetes/pki/etcd/ca"
    } else if certificate.contains("front-proxy") {
        "/etc/kubernetes/pki/front-proxy-ca"
    } else {
        "/etc/kubernetes/pki/ca"
    }
}

fn key_of(certificate: &str) -> String {
    let stem = certificate.strip_suffix(".crt").unwrap_or(certificate);
    format!("{stem}.key")
}

impl FaultKind {
    /// Which files it reads and writes.
    pub fn files(&self) -> Files {
        let one = |file: &String, mode| Files {
            reads: vec![file.clone()],
            writes: vec![(file.clone(), mode)],
        };
        match self {
            Self::Flag { manifest, .. } => one(manifest, 0o600),
            Self::Text { file, .. } => one(file, 0o600),
            Self::Truncated { file, .. } | Self::Flipped { file, .. } | Self::Damaged { file } => {
                one(file, 0o600)
            }
            Self::Line { file, .. } => Files {
                reads: vec![file.clone()],
                writes: relay::written("peer-link")
                    .into_iter()
                    .chain([(file.clone(), relay::mode(file))])
                    .collect(),
            },
            Self::Taken { by, .. } => Files {
                reads: Vec::new(),
                writes: relay::written(by).to_vec(),
            },
            Self::Expired { certificate } | Self::Foreign { certificate } => {
                let authority = authority_of(certificate);
                Files {
                    reads: vec![
                        certificate.clone(),
                        format!("{authority}.crt"),
                        format!("{authority}.key"),
                    ],
                    writes: vec![(certificate.clone(), 0o644), (key_of(certificate), 0o600)],
                }
            }
            Self::Killed { .. } | Self::Lost { .. } | Self::Exhausted { .. } => Files {
                reads: Vec::new(),
                writes: Vec::new(),
            },
        }
    }

    /// The script to run after the files are written, if any. `kills` is [`Fault::kills`].
    pub fn step(&self, kills: &str) -> Option<Step> {
        let step = |script, words: &[&str]| {
            let words = words.iter().map(|word| (*word).to_owned()).collect();
            Some(Step { script, words })
        };
        match self {
            Self::Killed { process } => step(include_str!("fault/killed.sh"), &[process]),
            Self::Lost { directory } => step(include_str!("fault/lost.sh"), &[directory]),
            Self::Exhausted { key } => step(include_str!("fault/exhausted.sh"), &[key]),
            Self::Line { file, cut, .. } => {
                let served = relay::unit_of(file).unwrap_or_default();
                let cut = if *cut { "cut" } else { "" };
                step(relay::SCRIPT, &["peer-link.service", kills, served, cut])
            }
            Self::Taken { by, .. } => step(relay::SCRIPT, &[&format!("{by}.service"), kills, ""]),
            Self::Flag { .. }
            | Self::Text { .. }
            | Self::Expired { .. }
            | Self::Foreign { .. }
            | Self::Truncated { .. }
            | Self::Flipped { .. }
            | Self::Damaged { .. } => None,
        }
    }
}
