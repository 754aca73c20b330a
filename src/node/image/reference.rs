//! Splits and completes image references. Their grammar is in `kube_api::image`.

use std::fmt;

use crate::error::{Error, Result};
use crate::oci::Digest;

/// Adds the default registry and tag: `nginx` is `docker.io/library/nginx:latest`. Doesn't
/// validate.
pub fn full_name(image: &str) -> String {
    let tagged = match image.rsplit('/').next() {
        Some(last) if last.contains([':', '@']) => image.to_owned(),
        _ => format!("{image}:latest"),
    };
    match tagged.split_once('/') {
        None => format!("docker.io/library/{tagged}"),
        Some((host, _)) if host.contains(['.', ':']) || host == "localhost" => tagged,
        Some(_) => format!("docker.io/{tagged}"),
    }
}

/// Repositories that mirror others, and what they stand for.
const MIRRORS: [(&str, &str); 11] = [
    ("gcr.io/google-containers/", "k8s.gcr.io/"),
    ("gcr.io/google_containers/", "k8s.gcr.io/"),
    ("ghcr.io/nginxinc/", "docker.io/nginxinc/"),
    ("mirror.gcr.io/", "docker.io/"),
    ("registry-1.docker.io/", "docker.io/"),
    ("registry.hub.docker.com/", "docker.io/"),
    ("public.ecr.aws/docker/library/", "docker.io/"),
    ("public.ecr.aws/nginx/nginx:", "docker.io/nginx:"),
    ("public.ecr.aws/nginx/", "docker.io/nginxinc/"),
    ("quay.io/nginx/", "docker.io/nginxinc/"),
    (
        "ghcr.io/nginx/nginx-unprivileged",
        "docker.io/nginxinc/nginx-unprivileged",
    ),
];

/// The original name of an image from a mirror; any other image's own full name.
pub fn original_name(image: &str) -> String {
    Reference::parse(image).map_or_else(|_| full_name(image), |name| name.original().to_string())
}

/// A valid reference in canonical form.
#[derive(Clone)]
pub(crate) struct Reference {
    pub registry: String,
    pub path: String,
    /// Ignored if there is a digest.
    pub tag: String,
    pub digest: Option<Digest>,
}

impl Reference {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let invalid = |why: String| {
            Error::invalid_name(format!("failed to parse image reference {text:?}: {why}"))
        };
        if let Some(why) = kube_api::image::reference_error(text) {
            return Err(invalid(why));
        }
        let mut parts = text.splitn(2, '@');
        let name = full_name(parts.next().unwrap_or_default());
        let digest = parts.next().map(Digest::parse).transpose();
        let (name, tag) = name.rsplit_once(':').unwrap_or_default();
        let (registry, path) = match name.split_once('/').unwrap_or_default() {
            ("index.docker.io", path) => ("docker.io", path),
            other => other,
        };
        if registry.len() + path.len() >= 255 {
            return Err(invalid(
                "repository name must not be more than 255 characters".into(),
            ));
        }
        let is_official = registry == "docker.io" && !path.contains('/');
        Ok(Self {
            registry: registry.into(),
            path: format!("{}{path}", if is_official { "library/" } else { "" }),
            tag: tag.into(),
            digest: digest.map_err(|error| invalid(error.to_string()))?,
        })
    }

    /// See [`original_name`].
    pub(crate) fn original(&self) -> Self {
        let name = self.to_string();
        let original = MIRRORS.iter().find_map(|(mirror, origin)| {
            Self::parse(&format!("{origin}{}", name.strip_prefix(mirror)?)).ok()
        });
        original.unwrap_or_else(|| self.clone())
    }

    /// The name without tag and digest.
    pub(crate) fn repository(&self) -> String {
        format!("{}/{}", self.registry, self.path)
    }
}

impl fmt::Display for Reference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.digest {
            Some(digest) => write!(f, "{}@{digest}", self.repository()),
            None => write!(f, "{}:{}", self.repository(), self.tag),
        }
    }
}
