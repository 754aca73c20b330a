//! The Kubernetes versions that kubedrill can run, and everything that depends on the version.
//!
//! Sources: each release's `.go-version`, `go.mod` and `cmd/kubeadm/app/constants`.

use std::fmt;

/// The registry of the control plane's images.
pub const REGISTRY: &str = "registry.k8s.io";

/// The environment variable that tells a program in a container the version of its image.
pub const VARIABLE: &str = "KUBE_IMAGE_VERSION";

/// The file on a node with the version of its kubelet, kubeadm and kubectl.
pub const NODE_FILE: &str = "/var/lib/kubedrill/kubernetes-version";

/// A minor release.
#[derive(Debug, PartialEq, Eq)]
pub struct Release {
    /// 37 for 1.37.
    pub minor: u32,
    /// The newest patch release. Images exist for it and for all earlier ones.
    pub patch: u32,
    build_date: &'static str,
    go: &'static str,
    /// The version of Kustomize in kubectl.
    pub kustomize: &'static str,
    /// kubeadm's default tag of the CoreDNS image.
    pub coredns: &'static str,
    /// kubeadm's default tag of the etcd image. A lab chooses its etcd separately.
    pub etcd: &'static str,
    /// kubeadm's default tag of the pause image.
    pub pause: &'static str,
}

/// All releases. The first is the default.
pub static RELEASES: [Release; 2] = [
    Release {
        minor: 37,
        patch: 2,
        build_date: "2026-10-27T12:01:04Z",
        go: "go1.26.10",
        kustomize: "v5.8.1",
        coredns: "v1.14.6",
        etcd: "3.7.0-0",
        pause: "3.10.2",
    },
    Release {
        minor: 36,
        patch: 8,
        build_date: "2026-12-08T22:09:26Z",
        go: "go1.26.11",
        kustomize: "v5.8.1",
        coredns: "v1.14.2",
        etcd: "3.6.8-0",
        pause: "3.10.2",
    },
];

impl Release {
    /// The newest version of this release.
    pub fn latest(&'static self) -> Version {
        Version {
            release: self,
            patch: self.patch,
        }
    }
}

/// Formats as `1.37`.
impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "1.{}", self.minor)
    }
}

/// A patch release, such as `v1.37.2`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Version {
    /// The minor release that it belongs to.
    pub release: &'static Release,
    patch: u32,
}

impl Default for Version {
    fn default() -> Self {
        RELEASES[0].latest()
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "v{}.{}", self.release, self.patch)
    }
}

impl Version {
    /// The version with this tag; `None` if it isn't in the table.
    pub fn from_tag(tag: &str) -> Option<Self> {
        RELEASES
            .iter()
            .flat_map(|release| (0..=release.patch).map(move |patch| Self { release, patch }))
            .find(|version| version.to_string() == tag)
    }

    /// The image of a component such as `kube-scheduler`.
    pub fn image(self, component: &str) -> String {
        format!("{REGISTRY}/{component}:{self}")
    }

    /// A program's `User-Agent`.
    pub fn user_agent(self, program: &str) -> String {
        format!(
            "{program}/{self} (linux/{}) kubedrill/{}",
            go::ARCH,
            env!("CARGO_PKG_VERSION")
        )
    }

    /// What a client reports as its version.
    pub fn info(self) -> Info {
        Info::new(|field| match field {
            "major" => "1".into(),
            "minor" => self.release.minor.to_string(),
            "gitVersion" => self.to_string(),
            "gitTreeState" => "clean".into(),
            "buildDate" => self.release.build_date.into(),
            "goVersion" => self.release.go.into(),
            "compiler" => "gc".into(),
            "platform" => format!("linux/{}", go::ARCH),
            _ => String::new(),
        })
    }

    /// What the API server reports at `/version`.
    pub fn server_info(self) -> Info {
        let mut info = self.info();
        let minor = self.release.minor;
        for (value, number) in info.0[SERVER_FIELDS]
            .iter_mut()
            .zip([1, minor, 1, minor - 1])
        {
            *value = number.to_string();
        }
        info
    }
}

const FIELDS: [&str; 13] = [
    "major",
    "minor",
    "emulationMajor",
    "emulationMinor",
    "minCompatibilityMajor",
    "minCompatibilityMinor",
    "gitVersion",
    "gitCommit",
    "gitTreeState",
    "buildDate",
    "goVersion",
    "compiler",
    "platform",
];

/// The fields that only servers set, and that JSON omits when they are empty.
const SERVER_FIELDS: std::ops::Range<usize> = 2..6;

/// apimachinery's `version.Info`, which is printed in the order of its fields.
pub struct Info([String; FIELDS.len()]);

impl Info {
    /// Asks for each field by its name in JSON.
    pub fn new(field: impl Fn(&str) -> String) -> Self {
        Self(FIELDS.map(field))
    }

    /// Indented JSON without a final newline. Lines after the first start with `prefix`.
    pub fn json(&self, prefix: &str) -> String {
        let lines: Vec<String> = (self.0.iter().enumerate())
            .filter(|(index, value)| !(value.is_empty() && SERVER_FIELDS.contains(index)))
            .map(|(index, value)| {
                let value = go::json::compact(&value.as_str().into());
                format!("{prefix}  \"{}\": {value}", FIELDS[index])
            })
            .collect();
        format!("{{\n{}\n{prefix}}}", lines.join(",\n"))
    }

    /// The fields as an object.
    pub fn to_value(&self) -> serde_json::Value {
        serde_json::from_str(&self.json("")).unwrap_or_default()
    }

    /// The struct as Go's `%#v` prints it.
    pub fn go_syntax(&self) -> String {
        let fields: Vec<String> = (FIELDS.iter().zip(&self.0))
            .map(|(name, value)| format!("{}{}:{value:?}", name[..1].to_uppercase(), &name[1..]))
            .collect();
        format!("version.Info{{{}}}", fields.join(", "))
    }
}
