//! Reads an autoscaler's metrics from the resource, custom and external metrics APIs.

use std::time::Duration;

use kube_api::object::{self, entries, int, list, strings, text};
use kube_api::quantity::Quantity;
use kube_api::request::escape;
use kube_api::selector::selector_text;
use kube_client::{Client, Error};
use serde_json::{Value, json};

use super::replicas::{Calculator, Goal, Sample, Samples, Usage};
use super::target;

/// An API that hangs must not hold up all autoscalers for good.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The types of metrics. The API uses these names.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Source {
    Resource,
    ContainerResource,
    Pods,
    Object,
    External,
}

impl Source {
    /// A metric's type, and the field that describes it.
    fn of(spec: &Value) -> Option<(Self, &'static str)> {
        Some(match text(spec, "type") {
            "Resource" => (Self::Resource, "resource"),
            "ContainerResource" => (Self::ContainerResource, "containerResource"),
            "Pods" => (Self::Pods, "pods"),
            "Object" => (Self::Object, "object"),
            "External" => (Self::External, "external"),
            _ => return None,
        })
    }
}

/// Whether the autoscaler has a metric that can be read while the target has no Pods.
pub(crate) fn work_without_pods(autoscaler: &Value) -> bool {
    let mut sources = (list(autoscaler, "spec.metrics").iter()).filter_map(Source::of);
    sources.any(|(source, _)| matches!(source, Source::Object | Source::External))
}

pub(crate) struct Reading {
    pub replicas: i64,
    /// What events and conditions call the metric.
    pub description: String,
    /// Its entry in `status.currentMetrics`.
    pub status: Value,
}

pub(crate) struct Failure {
    pub reason: String,
    pub cause: String,
    /// The cause, with the metric that it belongs to.
    pub summary: String,
}

/// The proposal, the metric's description and its `current` value.
type MetricResult = Result<(i64, String, Value), String>;

pub(crate) struct Reader<'a> {
    pub client: &'a Client,
    pub namespace: &'a str,
    /// Selects the target's Pods.
    pub selector: &'a str,
    pub calculator: Calculator<'a>,
}

impl Reader<'_> {
    /// Reads one item of `spec.metrics`.
    pub(crate) async fn read(&self, spec: &Value) -> Result<Reading, Failure> {
        let Some((source, field)) = Source::of(spec) else {
            let cause = format!("unknown metric source type {:?}", text(spec, "type"));
            return Err(Failure {
                reason: "InvalidMetricSourceType".into(),
                summary: cause.clone(),
                cause,
            });
        };
        let metric = &spec[field];
        let named = |path, kind| format!("{} {kind}", text(metric, path));
        let (outcome, what) = match source {
            Source::Resource => (self.resource(metric).await, named("name", "resource")),
            Source::ContainerResource => {
                (self.resource(metric).await, named("container", "container"))
            }
            Source::Pods => (self.pods(metric).await, "pods".into()),
            Source::Object => (self.object(metric).await, "object".into()),
            Source::External => (
                self.external(metric).await,
                named("metric.name", "external"),
            ),
        };
        let (replicas, description, current) = outcome.map_err(|cause| {
            // For a target per Pod, only the summary names the metric once more.
            let is_average = metric["target"]["averageValue"].is_string();
            let name = text(metric, "metric.name");
            let again = match source {
                Source::Object if is_average => format!("failed to get {name} object metric: "),
                Source::External if is_average => format!("failed to get {name} external metric: "),
                Source::External => format!("failed to get external metric {name}: "),
                _ => String::new(),
            };
            Failure {
                reason: format!("FailedGet{source:?}Metric"),
                summary: format!("failed to get {what} metric value: {again}{cause}"),
                cause,
            }
        })?;
        let mut status = metric.clone();
        object::remove(&mut status, "target");
        object::set(&mut status, "current", current);
        Ok(Reading {
            replicas,
            description,
            status: json!({"type": spec["type"], field: status}),
        })
    }

    async fn resource(&self, metric: &Value) -> MetricResult {
        let (resource, container) = (text(metric, "name"), text(metric, "container"));
        let (goal, what, description) = match amount(metric, "target.averageValue") {
            Some(average) => (Goal::Average(average), "usage", "resource"),
            None => (
                Goal::Utilization {
                    percent: int(metric, "target.averageUtilization").unwrap_or(0),
                    resource,
                    container,
                },
                "utilization",
                match container {
                    "" => "resource utilization (percentage of request)",
                    _ => "container resource utilization (percentage of request)",
                },
            ),
        };
        let path = format!(
            "/apis/metrics.k8s.io/v1beta1/namespaces/{}/pods?labelSelector={}",
            self.namespace,
            escape(self.selector)
        );
        let items = self.fetch("resource", &path, "pods.metrics.k8s.io").await;
        let usage = items
            .map_err(|error| format!("unable to get metrics for resource {resource}: {error}"))
            .and_then(|items| {
                let samples = resource_samples(&items, resource, container);
                self.calculator.per_pod(&samples, goal, resource == "cpu")
            })
            .map_err(|error| format!("failed to get {resource} {what}: {error}"))?;
        let current = current(&usage, resource == "memory");
        Ok((usage.replicas, format!("{resource} {description}"), current))
    }

    async fn pods(&self, metric: &Value) -> MetricResult {
        let name = text(metric, "metric.name");
        let subject = format!("namespaces/{}/pods/*", self.namespace);
        let items = self.fetch_custom(&subject, metric, self.selector).await;
        let items = items.map_err(|error| format!("unable to get metric {name}: {error}"))?;
        let samples = items.iter().filter_map(|item| {
            let sample = sample(item, amount(item, "value")?);
            Some((text(item, "describedObject.name").to_owned(), sample))
        });
        let samples: Samples = samples.collect();
        let goal = Goal::Average(amount(metric, "target.averageValue").unwrap_or(0));
        let usage = self.calculator.per_pod(&samples, goal, false)?;
        let description = format!("pods metric {name}");
        Ok((usage.replicas, description, current(&usage, false)))
    }

    async fn object(&self, metric: &Value) -> MetricResult {
        let (name, reference) = (text(metric, "metric.name"), &metric["describedObject"]);
        let (kind, object_name) = (text(reference, "kind"), text(reference, "name"));
        let namespace = self.namespace;
        let items = async {
            let subject = match kind {
                "Namespace" => format!("namespaces/{namespace}/metrics"),
                _ => format!(
                    "namespaces/{namespace}/{}/{}",
                    target::find_kind(self.client, reference).await?.qualified(),
                    escape(object_name)
                ),
            };
            self.fetch_custom(&subject, metric, "").await
        };
        let items = items.await.map_err(|error| {
            format!("unable to get metric {name} on {kind} {namespace}/{object_name}: {error}")
        })?;
        self.total(metric, &items, format!("{kind} metric {name}"))
    }

    async fn external(&self, metric: &Value) -> MetricResult {
        let (name, namespace) = (text(metric, "metric.name"), self.namespace);
        let path = format!(
            "/apis/external.metrics.k8s.io/v1beta1/namespaces/{namespace}/{}?labelSelector={}",
            escape(&name.to_lowercase()),
            metric_selector(metric)
        );
        let what = format!("{name}.external.metrics.k8s.io");
        let items = self
            .fetch("external", &path, &what)
            .await
            .map_err(|error| {
                let selector = go_selector(metric);
                format!("unable to get external metric {namespace}/{name}/{selector}: {error}")
            })?;
        self.total(metric, &items, external_description(metric))
    }

    /// Compares the sum of `items` with the metric's target.
    fn total(&self, metric: &Value, items: &[Value], description: String) -> MetricResult {
        let values = items.iter().filter_map(|item| amount(item, "value"));
        let total = values.fold(0, i64::saturating_add);
        if let Some(target) = amount(metric, "target.averageValue") {
            let usage = self.calculator.for_shares(total, target);
            // Kubernetes calls an object's metric external too in this case.
            let description = external_description(metric);
            return Ok((usage.replicas, description, current(&usage, false)));
        }
        let target = amount(metric, "target.value").unwrap_or(0);
        let replicas = self.calculator.for_total(total, target)?;
        Ok((replicas, description, json!({"value": show(total, false)})))
    }

    async fn fetch_custom(
        &self,
        subject: &str,
        metric: &Value,
        selector: &str,
    ) -> Result<Vec<Value>, String> {
        const GROUP: &str = "custom.metrics.k8s.io";
        let failed = |error| format!("unable to fetch metrics from custom metrics API: {error}");
        let versions = target::versions(self.client, GROUP).await.map_err(failed)?;
        let version = (versions.first())
            .ok_or_else(|| failed(format!("no custom metrics API ({GROUP}) registered")))?;
        let path = format!(
            "/apis/{version}/{subject}/{}?labelSelector={}&metricLabelSelector={}",
            escape(text(metric, "metric.name")),
            escape(selector),
            metric_selector(metric)
        );
        self.fetch("custom", &path, GROUP).await
    }

    /// The items of a list, of which there is at least one. `api` and `resource` are for errors.
    async fn fetch(&self, api: &str, path: &str, resource: &str) -> Result<Vec<Value>, String> {
        let response = tokio::time::timeout(TIMEOUT, self.client.get_path(path)).await;
        let found = response.unwrap_or(Err(Error::TimedOut)).map_err(|error| {
            // client-go names the request if the answer was not a `Status`.
            let request = match &error {
                Error::Status { status, .. } if status["apiVersion"].is_null() => {
                    format!(" (get {resource})")
                }
                _ => String::new(),
            };
            format!("unable to fetch metrics from {api} metrics API: {error}{request}")
        })?;
        match list(&found, "items") {
            [] => Err(format!("no metrics returned from {api} metrics API")),
            items => Ok(items.to_vec()),
        }
    }
}

/// A quantity in thousandths.
fn amount(object: &Value, path: &str) -> Option<i64> {
    Quantity::parse(text(object, path)).map(Quantity::milli)
}

fn show(amount: i64, is_binary: bool) -> String {
    let decimal = Quantity::parse(&format!("{amount}m")).unwrap_or(Quantity::ZERO);
    let binary = Quantity::parse("1Ki").filter(|_| is_binary && amount % 1000 == 0);
    (binary.map_or(decimal, |binary| decimal.to_format_of(binary))).to_string()
}

fn current(usage: &Usage, is_binary: bool) -> Value {
    let mut current = json!({"averageValue": show(usage.average, is_binary)});
    if let Some(percent) = usage.utilization {
        current["averageUtilization"] = percent.into();
    }
    current
}

fn sample(item: &Value, value: i64) -> Sample {
    Sample {
        value,
        time_s: kube_api::time::parse(text(item, "timestamp")).unwrap_or(0),
        window_s: go::parse_duration(text(item, "window")).unwrap_or(0) / 1_000_000_000,
    }
}

/// The usage of one container or, if that is empty, of all. A Pod that lacks a part has no sample.
fn resource_samples(items: &[Value], resource: &str, container: &str) -> Samples {
    let samples = items.iter().filter_map(|item| {
        let values = (list(item, "containers").iter())
            .filter(|one| container.is_empty() || one["name"] == container)
            .map(|one| Quantity::parse(one["usage"][resource].as_str()?).map(Quantity::milli));
        let values: Vec<i64> = values.collect::<Option<_>>()?;
        let total = values.into_iter().reduce(i64::saturating_add)?;
        Some((object::name(item).to_owned(), sample(item, total)))
    });
    samples.collect()
}

/// A metric's own selector, for a query.
fn metric_selector(metric: &Value) -> String {
    escape(&selector_text(&metric["metric"]["selector"]))
}

fn external_description(metric: &Value) -> String {
    let name = text(metric, "metric.name");
    format!("external metric {name}({})", go_selector(metric))
}

/// A metric's own selector as Go prints it.
fn go_selector(metric: &Value) -> String {
    let selector = &metric["metric"]["selector"];
    if selector.is_null() {
        return "nil".into();
    }
    let (mut labels, mut expressions) = (String::new(), String::new());
    for (key, value) in entries(selector, "matchLabels") {
        labels += &format!("{key}: {},", value.as_str().unwrap_or_default());
    }
    for one in list(selector, "matchExpressions") {
        expressions += &format!(
            "LabelSelectorRequirement{{Key:{},Operator:{},Values:[{}],}},",
            text(one, "key"),
            text(one, "operator"),
            Vec::from_iter(strings(one, "values")).join(" ")
        );
    }
    format!(
        "&LabelSelector{{MatchLabels:map[string]string{{{labels}}},\
         MatchExpressions:[]LabelSelectorRequirement{{{expressions}}},}}"
    )
}
