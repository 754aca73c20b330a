//! Helm charts of our own, at the addresses of well-known ones: in classic repositories, and in OCI
//! registries.

mod addons;

use serde_json::{Value, json};

use crate::archive::{pack, sha256};
use crate::{BINARY, TEXT};

/// The date of all charts.
const CREATED: &str = "2026-01-01T00:00:00Z";
const JSON: &str = "application/json";
const OCI_MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";

/// A publisher's charts. Addresses have no scheme.
struct Repository {
    classic: Option<&'static str>,
    oci: Option<&'static str>,
    charts: &'static [Chart],
}

struct Chart {
    name: &'static str,
    description: &'static str,
    /// A template for what the notes say after the description.
    notes: &'static str,
    /// Each with its application's version, the newest first.
    versions: &'static [(&'static str, &'static str)],
    /// Paths and texts, besides [`COMMON`].
    files: &'static [(&'static str, &'static str)],
    /// Replacements to make in the files, in order.
    words: &'static [(&'static str, &'static str)],
}

macro_rules! files {
    ($($dir:literal / $path:literal),* $(,)?) => {
        &[$(($path, include_str!(concat!($dir, "/", $path)))),*]
    };
}

const COMMON: &[(&str, &str)] = files![
    "common" / "templates/_helpers.tpl",
    "common" / "templates/NOTES.txt",
    "common" / "templates/warnings.yaml",
];

const WEB_SERVER: &[(&str, &str)] = files![
    "web" / "values.yaml",
    "web" / "templates/deployment.yaml",
    "web" / "templates/hpa.yaml",
    "web" / "templates/ingress.yaml",
    "web" / "templates/page.yaml",
    "web" / "templates/pdb.yaml",
    "web" / "templates/service.yaml",
];

const WITH_CRDS: &[(&str, &str)] = files![
    "argo" / "values.yaml",
    "argo" / "templates/crds.yaml",
    "argo" / "templates/server.yaml",
];

const WEB_NOTES: &str = "\nThe Service {{ include \"chart.fullname\" . }} in the namespace \
    {{ .Release.Namespace }} answers on port {{ .Values.service.ports.http }}.";
const ONLY_CRDS: &str = "kubedrill's stand-in for this chart. It installs its main CRDs and a \
    placeholder server, but no controller.";
const ONLY_CRDS_NOTES: &str = "Objects of its kinds are stored, but nothing acts on them.";

const REPOSITORIES: &[Repository] = &[
    Repository {
        classic: Some("charts.bitnami.com/bitnami"),
        oci: Some("registry-1.docker.io/bitnamicharts"),
        charts: &[
            Chart {
                name: "apache",
                description: "kubedrill's stand-in for this chart. It installs the built-in httpd.",
                notes: WEB_NOTES,
                versions: &[("11.4.0", "2.4.65"), ("11.3.0", "2.4.63")],
                files: WEB_SERVER,
                words: &[
                    ("@IMAGE@", "httpd"),
                    ("@HOST@", "example.local"),
                    ("@ROOT@", "/usr/local/apache2/htdocs"),
                ],
            },
            Chart {
                name: "nginx",
                description: "kubedrill's stand-in for this chart. It installs the built-in nginx.",
                notes: WEB_NOTES,
                versions: &[
                    ("22.3.0", "1.29.3"),
                    ("20.0.0", "1.28.0"),
                    ("19.1.0", "1.27.5"),
                ],
                files: WEB_SERVER,
                words: &[
                    ("@IMAGE@", "nginx"),
                    ("@HOST@", "nginx.local"),
                    ("@ROOT@", "/usr/share/nginx/html"),
                ],
            },
        ],
    },
    Repository {
        classic: Some("argoproj.github.io/argo-helm"),
        oci: Some("ghcr.io/argoproj/argo-helm"),
        charts: &[
            Chart {
                name: "argo-cd",
                description: ONLY_CRDS,
                notes: ONLY_CRDS_NOTES,
                versions: &[
                    ("9.1.0", "v3.2.0"),
                    ("8.0.0", "v3.0.0"),
                    ("7.7.3", "v2.13.0"),
                ],
                files: WITH_CRDS,
                words: &[("@KINDS@", r#""Application" "ApplicationSet" "AppProject""#)],
            },
            Chart {
                name: "argo-workflows",
                description: ONLY_CRDS,
                notes: ONLY_CRDS_NOTES,
                versions: &[
                    ("0.46.0", "v3.7.4"),
                    ("0.45.0", "v3.6.0"),
                    ("0.42.0", "v3.5.10"),
                ],
                files: WITH_CRDS,
                words: &[("@KINDS@", r#""Workflow" "WorkflowTemplate" "CronWorkflow""#)],
            },
        ],
    },
    // Many tasks only add this repository. Helm wouldn't show the reason for a 404.
    Repository {
        classic: Some("helm.nginx.com/stable"),
        oci: None,
        charts: &[Chart {
            name: "nginx-ingress",
            description: "kubedrill lacks this chart. Use ingress-nginx from \
                https://kubernetes.github.io/ingress-nginx.",
            notes: "",
            versions: &[("2.3.0", "5.2.0")],
            files: &[("templates/refusal.yaml", "{{ fail .Chart.Description }}\n")],
            words: &[],
        }],
    },
    addons::CERT_MANAGER,
    addons::INGRESS_NGINX,
    addons::METRICS_SERVER,
    addons::NGINX_GATEWAY,
];

/// The addresses of all repositories and registries.
pub(crate) fn addresses() -> impl Iterator<Item = &'static str> {
    REPOSITORIES
        .iter()
        .flat_map(|one| [one.classic, one.oci])
        .flatten()
}

/// Whether a URL without its scheme is in a repository whose real charts can run on a node. Those of
/// add-ons can't.
pub fn is_stand_in(url: &str) -> bool {
    let (all, url) = (REPOSITORIES.iter(), url.replacen("/v2/", "/", 1));
    all.filter(|one| one.charts[0].description != addons::DESCRIPTION)
        .flat_map(|one| [one.classic, one.oci])
        .any(|base| base.is_some_and(|base| url.starts_with(base)))
}

/// One version of a chart.
struct Package {
    chart: &'static Chart,
    version: &'static str,
    app_version: &'static str,
}

impl Chart {
    fn packages(&'static self) -> impl Iterator<Item = Package> {
        self.versions
            .iter()
            .map(move |&(version, app_version)| Package {
                chart: self,
                version,
                app_version,
            })
    }
}

impl Package {
    fn file_name(&self) -> String {
        format!("{}-{}.tgz", self.chart.name, self.version)
    }

    /// The contents of `Chart.yaml`.
    fn metadata(&self) -> Value {
        json!({
            "apiVersion": "v2",
            "name": self.chart.name,
            "description": self.chart.description,
            "type": "application",
            "version": self.version,
            "appVersion": self.app_version,
        })
    }

    fn archive(&self) -> Vec<u8> {
        let path = |path: &str| format!("{}/{path}", self.chart.name);
        let mut files = vec![(path("Chart.yaml"), yaml_lines(&self.metadata()).concat())];
        for (name, text) in COMMON {
            files.push((path(name), text.replace("@NOTES@", self.chart.notes)));
        }
        for (name, text) in self.chart.files {
            let words = self.chart.words.iter();
            let text = words.fold(text.to_string(), |text, (from, to)| text.replace(from, to));
            // Templates can't read values.yaml itself.
            if *name == "values.yaml" {
                files.push((path("known-values.yaml"), text.clone()));
            }
            files.push((path(name), text));
        }
        pack(&files)
    }

    /// The OCI manifest, and the two blobs that it names.
    fn artifact(&self) -> (Vec<u8>, [Vec<u8>; 2]) {
        let (config, content) = (self.metadata().to_string().into_bytes(), self.archive());
        let describe = |kind: &str, blob: &[u8]| {
            let kind = format!("application/vnd.cncf.helm.{kind}");
            json!({"mediaType": kind, "digest": digest(blob), "size": blob.len()})
        };
        let manifest = json!({
            "schemaVersion": 2,
            "mediaType": OCI_MANIFEST,
            "config": describe("config.v1+json", &config),
            "layers": [describe("chart.content.v1.tar+gzip", &content)],
        });
        (manifest.to_string().into_bytes(), [config, content])
    }
}

fn digest(blob: &[u8]) -> String {
    format!("sha256:{}", sha256(blob))
}

/// A line of YAML for each field of an object.
fn yaml_lines(object: &Value) -> Vec<String> {
    let fields = object.as_object().into_iter().flatten();
    fields
        .map(|(key, value)| format!("{key}: {value}\n"))
        .collect()
}

/// The media type and the contents of what is at a URL without its scheme.
pub(crate) fn find(url: &str) -> Option<(&'static str, Vec<u8>)> {
    REPOSITORIES.iter().find_map(|repository| {
        (repository.classic_file(url)).or_else(|| repository.registry_file(url))
    })
}

impl Repository {
    fn classic_file(&self, url: &str) -> Option<(&'static str, Vec<u8>)> {
        let base = self.classic?;
        let file = url.strip_prefix(base)?.strip_prefix('/')?;
        if file == "index.yaml" {
            return Some((TEXT, self.index(base).into_bytes()));
        }
        let mut packages = self.charts.iter().flat_map(Chart::packages);
        let package = packages.find(|package| package.file_name() == file)?;
        Some((BINARY, package.archive()))
    }

    fn index(&self, base: &str) -> String {
        let mut index = String::from("apiVersion: v1\nentries:\n");
        for chart in self.charts {
            index += &format!("  {}:\n", chart.name);
            for package in chart.packages() {
                let mut entry = package.metadata();
                entry["created"] = json!(CREATED);
                entry["digest"] = json!(sha256(&package.archive()));
                entry["urls"] = json!([format!("https://{base}/{}", package.file_name())]);
                index += &format!("  - {}", yaml_lines(&entry).join("    "));
            }
        }
        index + &format!("generated: \"{CREATED}\"\n")
    }

    /// The pull side of the OCI distribution protocol.
    fn registry_file(&self, url: &str) -> Option<(&'static str, Vec<u8>)> {
        let (host, owner) = self.oci?.split_once('/')?;
        let path = url.strip_prefix(host)?.strip_prefix("/v2/")?;
        if path.is_empty() {
            return Some((JSON, b"{}".to_vec()));
        }
        let (name, path) = path
            .strip_prefix(owner)?
            .strip_prefix('/')?
            .split_once('/')?;
        let chart = self.charts.iter().find(|chart| chart.name == name)?;
        match path.split_once('/')? {
            ("tags", "list") => {
                // Helm finds the newest version only among tags without a `v`.
                let versions = chart.versions.iter();
                let tags = Vec::from_iter(versions.map(|(tag, _)| tag.trim_start_matches('v')));
                let list = json!({"name": format!("{owner}/{name}"), "tags": tags});
                Some((JSON, list.to_string().into_bytes()))
            }
            ("manifests", wanted) => chart.packages().find_map(|package| {
                let (manifest, _) = package.artifact();
                let tags = [package.version, package.version.trim_start_matches('v')];
                (tags.contains(&wanted) || digest(&manifest) == wanted)
                    .then_some((OCI_MANIFEST, manifest))
            }),
            ("blobs", wanted) => {
                let mut blobs = chart.packages().flat_map(|package| package.artifact().1);
                Some((BINARY, blobs.find(|blob| digest(blob) == wanted)?))
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn get(url: &str) -> Vec<u8> {
        find(url).unwrap_or_else(|| panic!("{url}")).1
    }

    #[test]
    fn indexes_and_registries_lead_to_the_archives() {
        for repository in REPOSITORIES {
            for package in repository.charts.iter().flat_map(Chart::packages) {
                let archive = package.archive();
                if let Some(base) = repository.classic {
                    let index = String::from_utf8(get(&format!("{base}/index.yaml"))).unwrap();
                    let url = format!("{base}/{}", package.file_name());
                    assert!(index.contains(&url) && index.contains(&sha256(&archive)));
                    assert_eq!(get(&url), archive);
                }
                if let Some(registry) = repository.oci {
                    let registry = registry.replacen('/', "/v2/", 1);
                    let get =
                        |path: &str| get(&format!("{registry}/{}/{path}", package.chart.name));
                    let manifest = get(&format!("manifests/{}", package.version));
                    let tag = package.version.trim_start_matches('v');
                    let tags = String::from_utf8(get("tags/list")).unwrap();
                    assert!(tags.contains(&format!("{tag:?}")), "{tags}");
                    assert_eq!(get(&format!("manifests/{tag}")), manifest);
                    assert_eq!(get(&format!("manifests/{}", digest(&manifest))), manifest);
                    let manifest: Value = serde_json::from_slice(&manifest).unwrap();
                    let layer = manifest["layers"][0]["digest"].as_str().unwrap();
                    assert_eq!(get(&format!("blobs/{layer}")), archive);
                }
            }
        }
    }

    /// The add-ons' manifests may change.
    #[test]
    fn every_replacement_applies() {
        for chart in REPOSITORIES.iter().flat_map(|one| one.charts) {
            for (from, _) in chart.words {
                let is_used = chart.files.iter().any(|(_, text)| text.contains(from));
                assert!(is_used, "{}: {from}", chart.name);
            }
        }
    }

    /// A value in values.yaml gets no warning, so it must have an effect.
    #[test]
    fn templates_use_every_value() {
        for chart in REPOSITORIES.iter().flat_map(|one| one.charts) {
            let files = chart.files.iter().chain(COMMON);
            let (values, templates): (Vec<&(_, _)>, Vec<_>) =
                files.partition(|(name, _)| *name == "values.yaml");
            let templates = templates.into_iter().chain(chart.words);
            let templates = String::from_iter(templates.map(|(_, text)| *text));
            for line in values.iter().flat_map(|(_, text)| text.lines()) {
                let Some((key, _)) = line.trim().split_once(':') else {
                    continue;
                };
                let is_used = [format!(".{key}"), format!("{key:?}")]
                    .iter()
                    .any(|form| templates.contains(form));
                assert!(key.starts_with('#') || is_used, "{}: {key}", chart.name);
            }
        }
    }

    #[test]
    fn nothing_else_is_found() {
        for url in [
            "charts.bitnami.com/bitnami",
            "charts.bitnami.com/bitnami2/index.yaml",
            "charts.bitnami.com/bitnami/nginx-1.0.0.tgz",
            "ghcr.io/v2/bitnamicharts/nginx/tags/list",
            "registry-1.docker.io/v2/bitnamicharts/nginx/manifests/latest",
            "registry-1.docker.io/v2/bitnamicharts/nginx/blobs/",
        ] {
            assert!(find(url).is_none(), "{url}");
        }
    }
}
