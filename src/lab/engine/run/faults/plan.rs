//! Which files a fault touches, and which script it runs. Does no IO.

use lab_format::fault::{FaultKind, PatchType};
use pki::certificate;

use super::relay;

/// The size limit for the files that faults change, which are held in memory.
pub(crate) const MAX_FILE_BYTES: usize = 512 << 20;

/// A change to a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Contents {
    /// Replaces the file.
    Whole(Vec<u8>),
    /// Overwrites bytes in place, keeping the file's owner and length.
    Patch { offset: u64, bytes: Vec<u8> },
}

/// A script to run on the node as root after the fault's files are written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Step {
    /// For `bash -c`.
    pub script: &'static str,
    /// Its `$1`, `$2`…
    pub words: Vec<String>,
}

/// Why a fault can't be injected: the node is not as the lab file assumes.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FaultError {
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
pub(crate) struct Files {
    /// Absolute paths.
    pub reads: Vec<String>,
    /// Paths in the order of [`apply`]'s results, each with the mode it gets if it is replaced.
    pub writes: Vec<(String, u32)>,
}

/// The path, without extension, of the CA that signs a certificate in kubeadm's layout.
fn ca_path(certificate: &str) -> &'static str {
    if certificate.ends_with("/apiserver-etcd-client.crt") || certificate.contains("/pki/etcd/") {
        "/etc/kubernetes/pki/etcd/ca"
    } else if certificate.contains("front-proxy") {
        "/etc/kubernetes/pki/front-proxy-ca"
    } else {
        "/etc/kubernetes/pki/ca"
    }
}

fn key_path(certificate: &str) -> String {
    let stem = certificate.strip_suffix(".crt").unwrap_or(certificate);
    format!("{stem}.key")
}

/// Which files a fault reads and writes.
pub(crate) fn files(kind: &FaultKind) -> Files {
    let one = |file: &String, mode| Files {
        reads: vec![file.clone()],
        writes: vec![(file.clone(), mode)],
    };
    match kind {
        FaultKind::Flag { manifest, .. } => one(manifest, 0o600),
        FaultKind::Text { file, .. } => one(file, 0o600),
        FaultKind::Truncated { file, .. }
        | FaultKind::Flipped { file, .. }
        | FaultKind::Damaged { file } => one(file, 0o600),
        FaultKind::Line { file, .. } => Files {
            reads: vec![file.clone()],
            writes: relay::written("peer-link")
                .into_iter()
                .chain([(file.clone(), relay::mode(file))])
                .collect(),
        },
        FaultKind::Taken { by, .. } => Files {
            reads: Vec::new(),
            writes: relay::written(by).to_vec(),
        },
        FaultKind::Expired { certificate } | FaultKind::Foreign { certificate } => {
            let authority = ca_path(certificate);
            Files {
                reads: vec![
                    certificate.clone(),
                    format!("{authority}.crt"),
                    format!("{authority}.key"),
                ],
                writes: vec![(certificate.clone(), 0o644), (key_path(certificate), 0o600)],
            }
        }
        FaultKind::Killed { .. }
        | FaultKind::Lost { .. }
        | FaultKind::Gone { .. }
        | FaultKind::Exhausted { .. }
        | FaultKind::Object { .. } => Files {
            reads: Vec::new(),
            writes: Vec::new(),
        },
    }
}

/// The script to run after the files are written, if any. `kills` is the fault's key of that name.
pub(crate) fn step(kind: &FaultKind, kills: &str) -> Option<Step> {
    let step = |script, words: &[&str]| {
        let words = words.iter().map(|word| (*word).to_owned()).collect();
        Some(Step { script, words })
    };
    match kind {
        FaultKind::Killed { process } => step(include_str!("killed.sh"), &[process]),
        FaultKind::Lost { directory } => step(include_str!("lost.sh"), &[directory]),
        FaultKind::Exhausted { key } => step(include_str!("exhausted.sh"), &[key]),
        FaultKind::Line { file, cut, .. } => {
            let served = relay::unit_name(file).unwrap_or_default();
            let cut = if *cut { "cut" } else { "" };
            step(relay::SCRIPT, &["peer-link.service", kills, served, cut])
        }
        FaultKind::Taken { by, .. } => step(relay::SCRIPT, &[&format!("{by}.service"), kills, ""]),
        FaultKind::Object {
            object,
            namespace,
            patch,
            patch_type,
            until,
            ..
        } => {
            let patch_type = patch.as_ref().map_or("", |_| match patch_type {
                PatchType::Strategic => "strategic",
                PatchType::Merge => "merge",
                PatchType::Json => "json",
            });
            let patch = patch.as_deref().unwrap_or_default();
            let mut words = vec![namespace.as_str(), object, patch_type, patch];
            if let Some(until) = until {
                words.extend([until.namespace.as_str(), &until.object, &until.condition]);
            }
            step(include_str!("object.sh"), &words)
        }
        FaultKind::Flag { .. }
        | FaultKind::Text { .. }
        | FaultKind::Expired { .. }
        | FaultKind::Foreign { .. }
        | FaultKind::Truncated { .. }
        | FaultKind::Flipped { .. }
        | FaultKind::Gone { .. }
        | FaultKind::Damaged { .. } => None,
    }
}
