//! Random policies, to add combinations that `policies.txt` lacks.

use serde_json::{Value, json};

use super::specification::Pod;

pub(crate) struct Generator<'a> {
    pub seed: u64,
    pub pods: &'a [Pod],
}

impl Generator<'_> {
    fn below(&mut self, limit: usize) -> usize {
        // Knuth's MMIX generator.
        self.seed = self
            .seed
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.seed >> 33) as usize % limit
    }

    fn pick(&mut self, choices: Value) -> Value {
        choices[self.below(choices.as_array().expect("a list").len())].clone()
    }

    fn few(&mut self, item: &dyn Fn(&mut Self) -> Value) -> Value {
        (0..self.below(3)).map(|_| item(self)).collect()
    }

    fn selector(&mut self, labels: &[(&str, &str)]) -> Value {
        let (key, value) = labels[self.below(labels.len())];
        let expression = |operator, values: &[&str]| json!({"matchExpressions": [{"key": key, "operator": operator, "values": values}]});
        self.pick(json!([
            {},
            {"matchLabels": {key: value}},
            expression("In", &[value, "db"]),
            expression("NotIn", &[value]),
            expression("Exists", &[]),
            expression("DoesNotExist", &[]),
        ]))
    }

    fn pod_selector(&mut self) -> Value {
        self.selector(&[("app", "web"), ("app", "api"), ("tier", "front")])
    }

    fn peer(&mut self) -> Value {
        let pods = self.pod_selector();
        let namespaces = self.selector(&[("env", "test"), ("kubernetes.io/metadata.name", "blue")]);
        let host = format!("{}/32", self.pods[self.below(self.pods.len())].address);
        self.pick(json!([
            {"podSelector": pods},
            {"namespaceSelector": namespaces},
            {"podSelector": pods, "namespaceSelector": namespaces},
            {"ipBlock": {"cidr": host}},
            {"ipBlock": {"cidr": "10.244.0.0/16", "except": [host, "10.244.1.4/30"]}},
        ]))
    }

    fn port(&mut self) -> Value {
        let mut port = self.pick(
            json!([{}, {"port": 80}, {"port": 81}, {"port": "http"}, {"port": 81, "endPort": 300}]),
        );
        port["protocol"] = self.pick(json!(["TCP", "TCP", "UDP"]));
        port
    }

    fn rules(&mut self, peers: &str) -> Value {
        self.few(&|this| json!({peers: this.few(&Self::peer), "ports": this.few(&Self::port)}))
    }

    /// A case of four policies, in the format of `policies.txt`.
    pub(crate) fn case(&mut self) -> String {
        let policy = |_| {
            let spec = json!({
                "podSelector": self.pod_selector(),
                "policyTypes": self.pick(json!([[], ["Ingress"], ["Egress"], ["Ingress", "Egress"]])),
                "ingress": self.rules("from"),
                "egress": self.rules("to"),
            });
            format!(
                "{} {spec}\n",
                self.pods[self.below(self.pods.len())].namespace
            )
        };
        (0..4).map(policy).collect()
    }
}
