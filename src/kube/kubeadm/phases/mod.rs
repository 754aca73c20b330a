//! What kubeadm creates, as pure functions from a configuration, keys and the time to files and
//! objects. The commands write them, and labs are provisioned with the same ones.

pub mod addons;
pub mod certs;
pub(crate) mod images;
pub mod kubeconfig;
pub mod kubelet;
pub mod manifests;
pub mod objects;
pub(crate) mod shared_certs;
pub(crate) mod token;

/// A file on a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct File {
    /// The path as the node sees it.
    pub path: String,
    /// The file's contents.
    pub text: String,
    /// The Unix permission bits.
    pub mode: u32,
}

impl File {
    /// A file that everyone may read.
    pub fn public(path: impl Into<String>, text: impl Into<String>) -> Self {
        Self {
            path: path.into(),
            text: text.into(),
            mode: 0o644,
        }
    }

    /// A file that only root may read.
    pub fn private(path: impl Into<String>, text: impl Into<String>) -> Self {
        Self {
            mode: 0o600,
            ..Self::public(path, text)
        }
    }
}
