//! Finds programs, URLs and images that nodes lack. It reads code with regular expressions, so it
//! misses what a script computes.

use std::{collections::BTreeSet, sync::LazyLock};

use regex_lite::Regex;

use crate::{
    note::Kind,
    text::{programs, regex},
};

/// Programs that scenarios expect, and that kubedrill doesn't bring.
const PROGRAMS: &str = "apparmor_parser argocd cilium ctr docker falco iptables istioctl \
    k3s kube-bench kubectl-convert kubesec kustomize nerdctl podman runsc snap trivy yq";

const NEEDS_HELM: &str = "for `helm`, add `tools = [\"helm\"]` to [lab]";

/// Patterns for other things that labs lack, each with its note.
const FEATURES: [(&str, &str); 2] = [
    (
        r"\b(?:apt|apt-get|pip3?|npm) (?:-\S+ )*install\b",
        "only a few packages can be installed: `apt list` on a node shows them",
    ),
    (
        "/etc/killercoda/",
        "there is no /etc/killercoda, and ports are not published",
    ),
];

/// The ends of host names that are in the cluster, or made up.
const LOCAL_DOMAINS: [&str; 6] = [
    ".local",
    ".svc",
    ".test",
    ".internal",
    "example.com",
    ".default",
];

static FEATURE_PATTERNS: LazyLock<[Regex; FEATURES.len()]> =
    LazyLock::new(|| FEATURES.map(|(pattern, _)| regex(pattern)));
static URL: LazyLock<Regex> =
    LazyLock::new(|| regex(r#"(?:https?|oci)://(([\w.-]+\.[a-z]+)\b[^\s"'`)|;<>]*)"#));
static IMAGE: LazyLock<Regex> =
    LazyLock::new(|| regex(r#"(?:--image[= ]|\bimage: +)["']?([a-z0-9][\w./:@-]*)(?:["'\s,}]|$)"#));

/// A note for each thing that `code` uses and nodes lack.
pub(crate) fn missing(code: &str) -> BTreeSet<(Kind, String)> {
    let mut found = BTreeSet::new();
    let code = code.replace("\\\n", " ");
    for line in code.lines().filter(|line| !line.trim().starts_with('#')) {
        let mut fetches = false;
        for program in programs(line) {
            fetches |= matches!(program, "curl" | "wget" | "kubectl" | "k" | "helm" | "git");
            if PROGRAMS.split(' ').any(|lacking| lacking == program) {
                found.insert((Kind::Program, format!("kubedrill has no `{program}`")));
            } else if program == "helm" {
                found.insert((Kind::Program, NEEDS_HELM.to_owned()));
            }
        }
        if fetches && line.contains("://") {
            let urls = URL.captures_iter(line);
            for url in urls.filter(|url| !is_reachable(&url[2], &url[1])) {
                found.insert((Kind::Url, format!("nodes can't download {}", &url[0])));
            }
        }
        if line.contains("image") {
            let images = IMAGE.captures_iter(line);
            for image in images.filter(|image| is_missing(&image[1])) {
                found.insert((
                    Kind::Image,
                    format!("the image {} isn't built in", &image[1]),
                ));
            }
        }
        for (pattern, (_, message)) in FEATURE_PATTERNS.iter().zip(FEATURES) {
            if pattern.is_match(line) {
                found.insert((Kind::Program, message.to_owned()));
            }
        }
    }
    found
}

/// `address` is a URL without its scheme.
fn is_reachable(host: &str, address: &str) -> bool {
    // Without a path, `web.shop` is more likely a Service than a site.
    let has_path = address
        .split_once('/')
        .is_some_and(|(_, path)| !path.is_empty());
    let is_site = has_path
        || [".com", ".io", ".org", ".sh"]
            .iter()
            .any(|end| host.ends_with(end));
    let index = format!("https://{}/index.yaml", address.trim_end_matches('/'));
    let tags = format!("https://{}/tags/list", address.replacen('/', "/v2/", 1));
    let is_found = |url: &String| matches!(mirror::download(url), mirror::Lookup::Found(_));
    !is_site
        || [address.into(), index, tags].iter().any(is_found)
        // Scripts often compute the version.
        || address.contains("/etcd-io/etcd/releases/download/") || address.starts_with("storage.googleapis.com/etcd/")
        || LOCAL_DOMAINS.iter().any(|end| host.ends_with(end))
}

/// Whether an image probably exists, but isn't built in. Scenarios name wrong ones on purpose.
fn is_missing(name: &str) -> bool {
    let repository = |name: &str| {
        let full = image::full_name(name);
        full.rsplit_once(':').map(|(start, _)| start.to_owned())
    };
    let name = &image::original_name(name);
    let wanted = repository(name);
    let mut built_in = image::recipes().into_iter().flat_map(|(names, _)| names);
    image::catalog::exists(name) && !built_in.any(|name| repository(name) == wanted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_nodes_lack_is_reported() {
        for (code, expected) in [
            ("a=$(sudo docker ps)", "kubedrill has no `docker`"),
            (
                "helm repo add a https://argoproj.github.io/argo-helm",
                NEEDS_HELM,
            ),
            ("# helm list\necho docker", ""),
            ("k top pods", ""),
            (
                "kubectl apply \\\n -f https://a.io/b.yaml",
                "nodes can't download https://a.io/b.yaml",
            ),
            ("echo see https://a.io/b", ""),
            ("curl http://web.shop:80 http://web.shop.svc/a", ""),
            (
                "wget https://github.com/etcd-io/etcd/releases/download/v3.5.1/SHA256SUMS",
                "",
            ),
            ("  - image: 'mongo'", "the image mongo isn't built in"),
            ("k run a --image=nginx:1.27 --image=ngnix --image=$b", ""),
        ] {
            let found = Vec::from_iter(missing(code).into_iter().map(|(_, message)| message));
            assert_eq!(found.join("; "), expected, "{code}");
        }
    }
}
