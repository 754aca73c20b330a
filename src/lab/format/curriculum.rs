//! The official CKA curriculum: five weighted domains with 27 competencies, named `domain/topic`.

use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::diagnostic::{list, nearest};

/// A part of the exam.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Domain {
    /// Finding and repairing faults in nodes, components and applications.
    Troubleshooting,
    /// Installing, upgrading and configuring a cluster.
    ClusterArchitecture,
    /// Services, DNS, network policies and incoming traffic.
    ServicesNetworking,
    /// Workloads and their scheduling.
    Workloads,
    /// Volumes, claims and storage classes.
    Storage,
}

impl Domain {
    /// The heaviest first.
    pub const ALL: [Self; 5] = [
        Self::Troubleshooting,
        Self::ClusterArchitecture,
        Self::ServicesNetworking,
        Self::Workloads,
        Self::Storage,
    ];

    /// The domain that `competency` names before its slash, if it is one.
    pub fn of(competency: &str) -> Option<Self> {
        let id = competency.split('/').next()?;
        Self::ALL.into_iter().find(|domain| domain.id() == id)
    }

    /// Its name in files and in JSON.
    pub fn id(self) -> &'static str {
        match self {
            Self::Troubleshooting => "troubleshooting",
            Self::ClusterArchitecture => "cluster-architecture",
            Self::ServicesNetworking => "services-networking",
            Self::Workloads => "workloads",
            Self::Storage => "storage",
        }
    }

    /// The last word of [`Self::id`], which is enough on the command line.
    pub fn short_name(self) -> &'static str {
        self.id().rsplit('-').next().unwrap_or_default()
    }

    /// Its name in headings.
    pub fn title(self) -> &'static str {
        match self {
            Self::Troubleshooting => "Troubleshooting",
            Self::ClusterArchitecture => "Cluster architecture",
            Self::ServicesNetworking => "Services and networking",
            Self::Workloads => "Workloads and scheduling",
            Self::Storage => "Storage",
        }
    }

    /// Its percentage of the exam.
    pub fn weight(self) -> u32 {
        match self {
            Self::Troubleshooting => 30,
            Self::ClusterArchitecture => 25,
            Self::ServicesNetworking => 20,
            Self::Workloads => 15,
            Self::Storage => 10,
        }
    }

    /// Its part of [`COMPETENCIES`].
    pub fn competencies(self) -> impl Iterator<Item = Competency> {
        let is_inside = move |competency: &Competency| Self::of(competency.id) == Some(self);
        COMPETENCIES.into_iter().filter(is_inside)
    }
}

impl FromStr for Domain {
    type Err = String;

    /// Accepts an id, or one of its words.
    fn from_str(text: &str) -> Result<Self, String> {
        let is_meant = |id: &str| id == text || id.split('-').any(|word| word == text);
        let found = Self::ALL.into_iter().find(|domain| is_meant(domain.id()));
        found.ok_or_else(|| format!("expected one of {}", list(&Self::ALL.map(Self::short_name))))
    }
}

/// Something that the exam expects a candidate to be able to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Competency {
    /// `domain/topic`.
    pub id: &'static str,
    /// In our own words.
    pub title: &'static str,
}

const fn competency(id: &'static str, title: &'static str) -> Competency {
    Competency { id, title }
}

/// All competencies, in the order of [`Domain::ALL`].
#[rustfmt::skip]
pub const COMPETENCIES: [Competency; 27] = [
    competency("troubleshooting/nodes", "clusters and nodes"),
    competency("troubleshooting/components", "cluster components"),
    competency("troubleshooting/monitoring", "resource usage"),
    competency("troubleshooting/logs", "container output"),
    competency("troubleshooting/services", "broken Services"),
    competency("cluster-architecture/rbac", "RBAC"),
    competency("cluster-architecture/infrastructure", "preparing machines"),
    competency("cluster-architecture/kubeadm", "kubeadm"),
    competency("cluster-architecture/lifecycle", "cluster life cycle"),
    competency("cluster-architecture/high-availability", "high availability"),
    competency("cluster-architecture/helm-kustomize", "Helm and Kustomize"),
    competency("cluster-architecture/extension-interfaces", "CNI, CSI and CRI"),
    competency("cluster-architecture/operators", "CRDs and operators"),
    competency("services-networking/pod-connectivity", "connections between Pods"),
    competency("services-networking/network-policies", "network policies"),
    competency("services-networking/services", "Services and endpoints"),
    competency("services-networking/gateway-api", "Gateway API"),
    competency("services-networking/ingress", "Ingress"),
    competency("services-networking/coredns", "CoreDNS"),
    competency("workloads/deployments", "rollouts and rollbacks"),
    competency("workloads/configmaps-secrets", "ConfigMaps and Secrets"),
    competency("workloads/autoscaling", "autoscaling"),
    competency("workloads/self-healing", "self-healing workloads"),
    competency("workloads/scheduling", "admission and scheduling"),
    competency("storage/storage-classes", "storage classes"),
    competency("storage/volumes", "volume types and modes"),
    competency("storage/persistent-volumes", "volumes and claims"),
];

/// A warning if `competency` (`domain/topic`) is not in the CKA curriculum.
pub fn competency_warning(competency: &str) -> Option<String> {
    let (domain, topic) = competency.split_once('/').unwrap_or((competency, ""));
    let Some(known) = Domain::of(domain) else {
        let ids = Domain::ALL.map(Domain::id);
        return Some(match nearest(domain, &ids) {
            Some(near) => format!("the CKA has no domain `{domain}`; did you mean `{near}`?"),
            None => format!("the CKA has no domain `{domain}`; it has {}", list(&ids)),
        });
    };
    let topics = known.competencies();
    let topics = &Vec::from_iter(topics.filter_map(|one| one.id.rsplit('/').next()));
    if topics.contains(&topic) {
        return None;
    }
    Some(match nearest(topic, topics) {
        Some(near) => format!("`{domain}` has no topic `{topic}`; did you mean `{near}`?"),
        None => format!("`{domain}` has no topic `{topic}`; it has {}", list(topics)),
    })
}

/// How hard a lab or a drill is.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Difficulty {
    /// By default, a lab of up to 10 minutes or a drill of up to 3.
    Easy,
    /// By default, a lab of up to 15 minutes or a drill of 4.
    Medium,
    /// By default, anything longer.
    Hard,
}

impl Difficulty {
    /// The easiest first.
    pub const ALL: [Self; 3] = [Self::Easy, Self::Medium, Self::Hard];

    /// The default for a lab that takes `minutes`.
    pub fn of_lab(minutes: u32) -> Self {
        match minutes {
            ..=10 => Self::Easy,
            11..=15 => Self::Medium,
            _ => Self::Hard,
        }
    }

    /// The default for a drill that takes `minutes`.
    pub fn of_drill(minutes: u32) -> Self {
        match minutes {
            ..=3 => Self::Easy,
            4 => Self::Medium,
            _ => Self::Hard,
        }
    }

    /// Its name in files and in lists.
    pub fn name(self) -> &'static str {
        match self {
            Self::Easy => "easy",
            Self::Medium => "medium",
            Self::Hard => "hard",
        }
    }
}

impl FromStr for Difficulty {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|one| one.name() == text);
        found.ok_or_else(|| format!("expected one of {}", list(&Self::ALL.map(Self::name))))
    }
}
