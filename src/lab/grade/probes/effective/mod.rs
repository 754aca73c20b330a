//! What an object's settings amount to, however they are written.

mod container;
mod placement;
mod rollout;
mod secret;
mod selection;
#[cfg(test)]
mod tests;

use kube_api::object::{at, list, namespace, set, text};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::field::pod_spec_path;
pub(crate) use rollout::{refusal, require_finished};

/// A value that follows from an object's settings.
#[derive(Debug, Clone, Copy, PartialEq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Effective {
    /// The value that a new container gets for the variable `of`.
    Env,
    /// Where that comes from: `configmap/NAME`, `secret/NAME`, `literal` or `field`.
    EnvSource,
    /// The container's command line, without `sh -c`, `exec`, quotes and the program's directory.
    Command,
    /// What the probe `of`, such as `readinessProbe`, tests: `http://localhost:PORT/PATH`,
    /// `tcp://localhost:PORT` or a command line. Not set if it can't fail within ten minutes.
    Probe,
    /// The volume that holds the path `of`: `pvc/NAME`, `configmap/NAME`, `secret/NAME`,
    /// `hostPath/PATH`, or its type and its own name, as in `emptyDir/logs`.
    Mount,
    /// The same, but only if it is mounted at exactly that path.
    MountPoint,
    /// The nodes whose names, labels and taints allow the Pods, or a PersistentVolume.
    Nodes,
    /// The labels that the Pods require of any node, as `key=value`.
    NodeLabels,
    /// Who chose a Pod's node: `scheduler`, `user`, or `unknown` once its events may have expired.
    PlacedBy,
    /// How long the Pods tolerate the taint `of`: `none`, `unlimited` or a number of seconds.
    Toleration,
    /// The workloads, such as `deployment/web`, that the Pods must share the topology key `of` with.
    Affinity,
    /// The workloads that they must not share it with.
    AntiAffinity,
    /// The workloads that a required spread constraint for that key counts, with a skew of 1.
    Spread,
    /// `automatic`, unless updates are paused, partitioned or manual, or new Pods are refused.
    Rollout,
    /// How many Pods an update of a Deployment may take down.
    Unavailable,
    /// The workloads whose future Pods a Service or a budget selects, and a Service's hand-written
    /// EndpointSlices.
    Selected,
    /// The namespaces, including future ones, that may attach routes to a Gateway's listener `of`.
    RouteNamespaces,
    /// The plain text of a Secret's key `of`.
    Data,
    /// The field `of` in the YAML that a ConfigMap holds, such as `clusters.0.cluster.server`.
    Setting,
    /// The Secrets, as `NAMESPACE/NAME`, with the CA that signed a Secret's certificate.
    Signer,
    /// The names that a Secret's certificate is for.
    DnsNames,
    /// For how many hours it was issued.
    ValidHours,
}

/// What conditions need to know about the rest of the cluster.
#[derive(Default)]
pub(crate) struct Related {
    /// The objects of all namespaces, by the word for their kind.
    pub lists: Value,
    /// Why admission refuses a new Pod of the workload, if it does.
    pub refusal: Option<String>,
}

impl Related {
    fn all(&self, kind: &str) -> &[Value] {
        list(&self.lists, kind)
    }

    /// The objects of a kind in the namespace of `object`.
    fn beside<'a>(&'a self, object: &'a Value, kind: &'a str) -> impl Iterator<Item = &'a Value> {
        let all = self.all(kind).iter();
        all.filter(move |one| namespace(one) == namespace(object))
    }
}

impl Effective {
    /// What reports call the value. `{}` stands for `of`, which is then required.
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Env => "the variable {}",
            Self::EnvSource => "the source of the variable {}",
            Self::Mount | Self::MountPoint => "the volume at {}",
            Self::Command => "the command",
            Self::Probe => "the target of the {}",
            Self::Nodes => "the possible nodes",
            Self::NodeLabels => "the required node labels",
            Self::PlacedBy => "the source of its placement",
            Self::Toleration => "the toleration of {}",
            Self::Affinity => "the target of required affinity by {}",
            Self::AntiAffinity => "the target of required anti-affinity by {}",
            Self::Spread => "the list of workloads that must spread evenly by {}",
            Self::Rollout => "the next rollout",
            Self::Unavailable => "the number of Pods that an update may take down",
            Self::Selected => "the list of workloads whose future Pods it selects",
            Self::RouteNamespaces => "the namespaces that may use the listener {}",
            Self::Data | Self::Setting => "the value of {}",
            Self::Signer => "the Secret of its certificate's CA",
            Self::DnsNames => "the names in its certificate",
            Self::ValidHours => "the number of hours that its certificate is valid",
        }
    }

    /// Whether objects of a kind have this value.
    pub(crate) fn applies_to(self, kind: &str) -> bool {
        match self {
            Self::Data | Self::Signer | Self::DnsNames | Self::ValidHours => kind == "Secret",
            Self::PlacedBy => kind == "Pod",
            Self::Setting => kind == "ConfigMap",
            Self::RouteNamespaces => kind == "Gateway",
            Self::Selected => matches!(kind, "Service" | "PodDisruptionBudget"),
            Self::Unavailable => kind == "Deployment",
            Self::Rollout => matches!(kind, "Deployment" | "StatefulSet" | "DaemonSet"),
            Self::Nodes if kind == "PersistentVolume" => true,
            _ => pod_spec_path(kind).is_some(),
        }
    }

    /// The kinds that [`Related`] must list.
    pub(crate) fn needs(self) -> &'static [&'static str] {
        match self {
            Self::Env | Self::EnvSource => &["configmaps", "secrets"],
            Self::PlacedBy => &["events", "leases"],
            Self::Nodes => &["nodes"],
            Self::Affinity | Self::AntiAffinity | Self::Spread => &["deploy", "sts", "ds", "ns"],
            Self::Selected => &["deploy", "sts", "ds", "endpointslices"],
            Self::RouteNamespaces => &["ns"],
            Self::Signer => &["secrets"],
            _ => &[],
        }
    }

    /// What is wrong with `of`, if anything.
    pub(crate) fn argument_error(self, of: &str) -> Option<&'static str> {
        match self {
            Self::Toleration if placement::parse_taint(of).is_none() => {
                Some("expected a taint, as in of = \"team=web:NoSchedule\"")
            }
            Self::Mount | Self::MountPoint if !of.starts_with('/') => {
                Some("expected an absolute path, as in of = \"/data\"")
            }
            _ if self.label().contains("{}") => of.is_empty().then_some("expected `of` too"),
            _ => (!of.is_empty()).then_some("expected no `of`"),
        }
    }

    /// The value for `object`; null if there is none.
    pub(crate) fn value(
        self,
        of: &str,
        object: &Value,
        container: &str,
        related: &Related,
    ) -> Value {
        let pod = &pod_of(object);
        let container = container::find(pod, container);
        let variable = |part: fn(container::Variable) -> String| match container::environment(
            pod, container, related,
        ) {
            Some(mut all) => all.remove(of).map(part).into(),
            None => "part of an environment that is too large to read".into(),
        };
        match self {
            Self::Env => variable(|one| one.value),
            Self::EnvSource => variable(|one| one.source),
            Self::Command => container::command(container).into(),
            Self::Probe => container::probe(container, &container[of]).into(),
            Self::Mount => container::mount(pod, container, of, false).into(),
            Self::MountPoint => container::mount(pod, container, of, true).into(),
            Self::Nodes => placement::nodes(object, pod, related).into(),
            Self::NodeLabels => placement::node_labels(pod).into(),
            Self::PlacedBy => placement::placed_by(pod, related).into(),
            Self::Toleration => placement::toleration(pod, of).into(),
            Self::Affinity => selection::affinity(pod, "podAffinity", of, related).into(),
            Self::AntiAffinity => selection::affinity(pod, "podAntiAffinity", of, related).into(),
            Self::Spread => selection::spread(pod, of, related).into(),
            Self::Rollout => rollout::next(object, related).into(),
            Self::Unavailable => rollout::unavailable(object).into(),
            Self::Selected => selection::selected(object, related).into(),
            Self::RouteNamespaces => selection::route_namespaces(object, of, related).into(),
            Self::Setting => setting(object, of).unwrap_or_default(),
            Self::Data => secret::plain(&object["data"][of]).into(),
            Self::Signer => secret::signers(object, related).into(),
            Self::DnsNames => secret::read(object, super::certificate::names).into(),
            Self::ValidHours => secret::valid_hours(object).into(),
        }
    }
}

/// The field at a dotted path in the first of a ConfigMap's files that has it.
fn setting(config_map: &Value, path: &str) -> Option<Value> {
    let pointer = format!("/{}", path.replace('.', "/"));
    let mut files = config_map["data"].as_object()?.values();
    files.find_map(|file| {
        go::yaml::parse_one(file.as_str()?)
            .ok()?
            .pointer(&pointer)
            .cloned()
    })
}

/// A Pod itself, or the one that a workload would create in its next revision.
fn pod_of(object: &Value) -> Value {
    let kind = text(object, "kind");
    let Some(template) = pod_spec_path(kind).and_then(|path| path.strip_suffix(".spec")) else {
        return object.clone();
    };
    let template = at(object, template);
    let mut pod = json!({"apiVersion": "v1", "kind": "Pod", "spec": template["spec"],
        "metadata": {"namespace": namespace(object), "labels": template["metadata"]["labels"]}});
    if kind == "Deployment" {
        set(&mut pod, "metadata.labels.pod-template-hash", "next".into());
    }
    pod
}
