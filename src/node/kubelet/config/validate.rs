//! Checks a complete configuration, also the settings that have no effect. Each check gives the
//! real kubelet's messages, in its order.
//!
//! Source: `pkg/kubelet/apis/config/validation` of Kubernetes 1.37.

use std::{collections::BTreeSet, ops::RangeInclusive};

use kube_api::flags::gates;
use kube_api::names;
use kube_api::object::{self, flag, list, strings, text};
use serde_json::Value;

use super::flags::TAINT_EFFECTS;
use crate::downward::quantity;

const SECOND_NS: i64 = 1_000_000_000;
const PORTS: RangeInclusive<i64> = 1..=65535;
const ENFORCE: &str = "enforceNodeAllocatable (--enforce-node-allocatable)";

/// The cipher suites that Go knows, without `TLS_`.
const CIPHER_SUITES: &str = "AES_128_GCM_SHA256 AES_256_GCM_SHA384 CHACHA20_POLY1305_SHA256 \
    ECDHE_ECDSA_WITH_AES_128_CBC_SHA ECDHE_ECDSA_WITH_AES_128_CBC_SHA256 \
    ECDHE_ECDSA_WITH_AES_128_GCM_SHA256 ECDHE_ECDSA_WITH_AES_256_CBC_SHA \
    ECDHE_ECDSA_WITH_AES_256_GCM_SHA384 ECDHE_ECDSA_WITH_CHACHA20_POLY1305 \
    ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256 ECDHE_ECDSA_WITH_RC4_128_SHA \
    ECDHE_RSA_WITH_3DES_EDE_CBC_SHA ECDHE_RSA_WITH_AES_128_CBC_SHA ECDHE_RSA_WITH_AES_128_CBC_SHA256 \
    ECDHE_RSA_WITH_AES_128_GCM_SHA256 ECDHE_RSA_WITH_AES_256_CBC_SHA \
    ECDHE_RSA_WITH_AES_256_GCM_SHA384 ECDHE_RSA_WITH_CHACHA20_POLY1305 \
    ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256 ECDHE_RSA_WITH_RC4_128_SHA RSA_WITH_3DES_EDE_CBC_SHA \
    RSA_WITH_AES_128_CBC_SHA RSA_WITH_AES_128_CBC_SHA256 RSA_WITH_AES_128_GCM_SHA256 \
    RSA_WITH_AES_256_CBC_SHA RSA_WITH_AES_256_GCM_SHA384 RSA_WITH_RC4_128_SHA";

/// The feature gates that a configuration sets.
pub(crate) fn feature_gates(config: &Value) -> gates::Settings {
    let gates = object::entries(config, "featureGates");
    (gates.map(|(name, value)| (name.clone(), *value == true))).collect()
}

/// A duration of a configuration; 0 if it is not set.
pub(crate) fn nanos(config: &Value, path: &str) -> i64 {
    go::parse_duration(text(config, path)).unwrap_or(0)
}

/// # Errors
/// All problems in one message.
pub(crate) fn check(config: &Value) -> Result<(), String> {
    if !matches!(text(config, "logging.format"), "text" | "json") {
        let format = &config["logging"]["format"];
        return Err(format!(
            "initialize logging: logging.format: Invalid value: {format}: Unsupported log format"
        ));
    }
    let mut checker = Checker {
        config,
        errors: Vec::new(),
    };
    checker.events_and_images();
    checker.numbers();
    checker.taints_and_topology();
    checker.shutdown_and_restarts();
    checker.enforcement();
    checker.policies();
    checker.reserved_memory();
    checker.tracing_and_memory();
    checker.logs();
    let list = match &checker.errors[..] {
        [] => {
            return tls(config)
                .map_err(|why| format!("failed to construct kubelet dependencies: {why}"));
        }
        [one] => one.clone(),
        all => format!("[{}]", all.join(", ")),
    };
    Err(format!(
        "failed to validate kubelet configuration, error: {list}, path: &TypeMeta{{Kind:,APIVersion:,}}"
    ))
}

fn tls(config: &Value) -> Result<(), String> {
    let is_known = |suite: &&str| {
        (CIPHER_SUITES.split(' ')).any(|known| suite.strip_prefix("TLS_") == Some(known))
    };
    if let Some(suite) = strings(config, "tlsCipherSuites").find(|suite| !is_known(suite)) {
        return Err(format!(
            "Cipher suite {suite} not supported or doesn't exist"
        ));
    }
    match text(config, "tlsMinVersion") {
        "" | "VersionTLS10" | "VersionTLS11" | "VersionTLS12" | "VersionTLS13" => Ok(()),
        other => Err(format!("unknown tls version {other:?}")),
    }
}

/// The checks that the real kubelet only makes when it creates the part concerned.
///
/// # Errors
/// The message for the first problem.
pub(crate) fn check_choices(config: &Value) -> Result<(), String> {
    let is_one_of = |path, choices: &[&str]| match text(config, path) {
        found if choices.contains(&found) => Ok(()),
        other => Err(other),
    };
    is_one_of("authorization.mode", &["AlwaysAllow", "Webhook"])
        .map_err(|mode| format!("unknown authorization mode {mode}"))?;
    is_one_of("cpuManagerPolicy", &["none", "static"])
        .and_then(|()| is_one_of("memoryManagerPolicy", &["None", "Static"]))
        .map_err(|policy| format!("unknown policy: {policy:?}"))?;
    let creating = |why| format!("failed to create kubelet: {why}");
    if let nanos @ ..=0 = nanos(config, "syncFrequency") {
        return Err(creating(format!("invalid sync frequency {nanos}")));
    }
    let strategy = "configMapAndSecretChangeDetectionStrategy";
    is_one_of(strategy, &["Watch", "Cache", "Get"])
        .map_err(|mode| creating(format!("unknown configmap and secret manager mode: {mode}")))?;
    let is_namespaced = |name: &str| {
        let name = name.replace('/', ".");
        let prefixes = "kernel.shm kernel.msg kernel.sem kernel.domainname fs.mqueue. net. user.";
        prefixes.split(' ').any(|prefix| name.starts_with(prefix))
    };
    match strings(config, "allowedUnsafeSysctls").find(|name| !is_namespaced(name)) {
        Some(name) => Err(creating(format!(
            "the sysctls {:?} are not known to be namespaced",
            name.trim_end_matches('*')
        ))),
        None => Ok(()),
    }
}

/// The numbers in a list such as `0-2,5`, as ranges.
pub(crate) fn cpu_ranges(list: &str) -> Result<Vec<RangeInclusive<i64>>, String> {
    let ranges = list.split(',').filter(|_| !list.is_empty()).map(|item| {
        let (first, last) = item.split_once('-').unwrap_or((item, item));
        let [first, last] = [first, last].map(|n| go::strconv::atoi(n).map_err(|e| e.to_string()));
        match (first?, last?) {
            (first, last) if first > last => {
                Err(format!("invalid range {item:?} ({first} > {last})"))
            }
            (first, last) => Ok(first..=last),
        }
    });
    ranges.collect()
}

struct Checker<'a> {
    config: &'a Value,
    errors: Vec<String>,
}

impl<'a> Checker<'a> {
    fn text(&self, path: &str) -> &'a str {
        text(self.config, path)
    }

    fn int(&self, path: &str) -> i64 {
        object::int(self.config, path).unwrap_or(0)
    }

    fn is_enabled(&self, gate: &str) -> bool {
        gates::is_enabled(
            component::version().release,
            &feature_gates(self.config),
            gate,
        )
    }

    fn refuse_if(&mut self, is_wrong: bool, why: &str) {
        if is_wrong {
            self.errors.push(format!("invalid configuration: {why}"));
        }
    }

    fn number(&mut self, field: &str, flag: &str, allows: &dyn Fn(i64) -> bool, rule: &str) {
        let value = self.int(field);
        let why = format!("{field} (--{flag}) {value} must {rule}");
        self.refuse_if(!allows(value), &why);
    }

    fn not_negative(&mut self, field: &str, flag: &str) {
        self.number(field, flag, &|n| n >= 0, "not be a negative number");
    }

    fn between(&mut self, field: &str, flag: &str, range: RangeInclusive<i64>) {
        let rule = format!(
            "be between {} and {}, inclusive",
            range.start(),
            range.end()
        );
        self.number(field, flag, &|n| range.contains(&n), &rule);
    }

    fn events_and_images(&mut self) {
        let why = "nodeLeaseDurationSeconds must be greater than 0";
        self.refuse_if(self.int("nodeLeaseDurationSeconds") <= 0, why);
        self.refuse_if(
            !self.text("systemCgroups").is_empty() && self.text("cgroupRoot").is_empty(),
            "systemCgroups (--system-cgroups) was specified and cgroupRoot (--cgroup-root) was not specified",
        );
        self.not_negative("eventBurst", "event-burst");
        self.not_negative("eventRecordQPS", "event-qps");
        if self.int("healthzPort") != 0 {
            self.between("healthzPort", "healthz-port", PORTS);
        }
        let period_ns = nanos(self.config, "cpuCFSQuotaPeriod");
        let (is_allowed, rule) = match self.is_enabled("CustomCPUCFSQuotaPeriod") {
            true => (
                (SECOND_NS / 1000..=SECOND_NS).contains(&period_ns),
                "must be between 1ms and 1sec, inclusive",
            ),
            false => (
                period_ns == SECOND_NS / 10,
                "requires feature gate CustomCPUCFSQuotaPeriod",
            ),
        };
        let period = self.text("cpuCFSQuotaPeriod");
        let why = format!("cpuCFSQuotaPeriod (--cpu-cfs-quota-period) {{{period}}} {rule}");
        self.refuse_if(!is_allowed, &why);
        let (high, low) = ("imageGCHighThresholdPercent", "imageGCLowThresholdPercent");
        self.between(high, "image-gc-high-threshold", 0..=100);
        self.between(low, "image-gc-low-threshold", 0..=100);
        let limit = self.int(high);
        let rule = format!("be less than {high} (--image-gc-high-threshold) {limit}");
        self.number(low, "image-gc-low-threshold", &|n| n < limit, &rule);
        self.refuse_if(
            object::entries(self.config, "defaultPodSysctls").next().is_some() && !self.is_enabled("DefaultPodSysctls"),
            "DefaultPodSysctls feature gate is required for Kubelet configuration option defaultPodSysctls",
        );
        let (least, most) = ("imageMinimumGCAge", "imageMaximumGCAge");
        for field in [least, most] {
            let why = format!("{field} {} must not be negative", self.text(field));
            self.refuse_if(nanos(self.config, field) < 0, &why);
        }
        self.refuse_if(
            (1..=nanos(self.config, least)).contains(&nanos(self.config, most)),
            &format!(
                "{most} {} must be greater than {least} {}",
                self.text(most),
                self.text(least)
            ),
        );
    }

    fn numbers(&mut self) {
        self.between("iptablesDropBit", "iptables-drop-bit", 0..=31);
        self.between("iptablesMasqueradeBit", "iptables-masquerade-bit", 0..=31);
        self.not_negative("kubeAPIBurst", "kube-api-burst");
        self.not_negative("kubeAPIQPS", "kube-api-qps");
        let (field, name) = ("nodeStatusMaxImages", "node-status-max-images");
        self.number(field, name, &|n| n >= -1, "be -1 or greater");
        self.not_negative("maxOpenFiles", "max-open-files");
        self.not_negative("maxPods", "max-pods");
        self.between("oomScoreAdj", "oom-score-adj", -1000..=1000);
        self.not_negative("podsPerCore", "pods-per-core");
        self.between("port", "port", PORTS);
        self.between("readOnlyPort", "read-only-port", 0..=65535);
        self.not_negative("registryBurst", "registry-burst");
        self.not_negative("registryPullQPS", "registry-qps");
        let pulls = object::int(self.config, "maxParallelImagePulls").unwrap_or(1);
        let why = format!("maxParallelImagePulls {pulls} must be a positive number");
        self.refuse_if(pulls < 1, &why);
        self.refuse_if(
            pulls > 1 && flag(self.config, "serializeImagePulls"),
            "maxParallelImagePulls cannot be larger than 1 unless SerializeImagePulls (--serialize-image-pulls) is set to false",
        );
        self.refuse_if(
            flag(self.config, "serverTLSBootstrap")
                && !self.is_enabled("RotateKubeletServerCertificate"),
            "serverTLSBootstrap true requires feature gate RotateKubeletServerCertificate",
        );
        self.refuse_if(
            flag(self.config, "runOnce"),
            "runOnce (--runOnce) true, Runonce mode has been deprecated and should not be set",
        );
    }

    fn taints_and_topology(&mut self) {
        for taint in list(self.config, "registerWithTaints") {
            let [key, value, effect] = ["key", "value", "effect"].map(|field| text(taint, field));
            let is_valid = names::qualified_name(key).is_empty()
                && names::label_value(value).is_empty()
                && (effect.is_empty() || TAINT_EFFECTS.contains(&effect));
            if !is_valid {
                (self.errors).push(format!("invalid taint: {{{key} {value} {effect} <nil>}}"));
            }
            self.refuse_if(!taint["timeAdded"].is_null(), "taint.TimeAdded is not nil");
        }
        let policy = self.text("topologyManagerPolicy");
        self.refuse_if(
            !matches!(
                policy,
                "none" | "best-effort" | "restricted" | "single-numa-node"
            ),
            &format!(
                "topologyManagerPolicy (--topology-manager-policy) {policy:?} must be one of: \
                 [\"none\" \"best-effort\" \"restricted\" \"single-numa-node\"]"
            ),
        );
        let scope = self.text("topologyManagerScope");
        self.refuse_if(
            !matches!(scope, "container" | "pod"),
            &format!(
                "topologyManagerScope (--topology-manager-scope) {scope:?} must be one of: \
                 \"container\", or \"pod\""
            ),
        );
    }

    fn shutdown_and_restarts(&mut self) {
        let (all, critical) = ("shutdownGracePeriod", "shutdownGracePeriodCriticalPods");
        let [all_ns, critical_ns] = [all, critical].map(|field| nanos(self.config, field));
        let shown = |field| format!("{field} {{{}}}", self.text(field));
        let [all, critical] = [all, critical].map(shown);
        self.refuse_if(
            critical_ns > all_ns,
            &format!("{critical} must be <= {all}"),
        );
        for (shown, period_ns) in [(all, all_ns), (critical, critical_ns)] {
            let why = format!("{shown} must be either zero or otherwise >= 1 sec");
            self.refuse_if(period_ns != 0 && period_ns < SECOND_NS, &why);
        }
        self.refuse_if(
            all_ns.max(critical_ns) > 0 && !list(self.config, "shutdownGracePeriodByPodPriority").is_empty(),
            "Cannot specify both shutdownGracePeriodByPodPriority and shutdownGracePeriod at the same time",
        );
        let swap = self.text("memorySwap.swapBehavior");
        self.refuse_if(
            !matches!(swap, "" | "NoSwap" | "LimitedSwap"),
            &format!("memorySwap.swapBehavior {swap:?} must be one of: \"\", \"LimitedSwap\" or \"NoSwap\""),
        );
        let seconds = nanos(self.config, "crashLoopBackOff.maxContainerRestartPeriod") as f64 / 1e9;
        self.refuse_if(
            !(1.0..=300.0).contains(&seconds),
            &format!(
                "CrashLoopBackOff.MaxContainerRestartPeriod (got: {seconds} seconds) must be set \
                 between 1s and 300s"
            ),
        );
    }

    fn enforcement(&mut self) {
        let keys = Vec::from_iter(strings(self.config, "enforceNodeAllocatable"));
        for key in ["system-reserved", "kube-reserved"] {
            let other = format!("{key}-compressible");
            let why =
                format!("both {key:?} and {other:?} cannot be specified together in {ENFORCE}");
            self.refuse_if(keys.contains(&key) && keys.contains(&&*other), &why);
        }
        for (index, key) in keys.iter().enumerate() {
            if keys[..index].contains(key) {
                self.refuse_if(
                    true,
                    &format!("duplicated enforcements {key:?} in {ENFORCE}"),
                );
                continue;
            }
            match key.strip_suffix("-compressible").unwrap_or(key) {
                owner @ ("system-reserved" | "kube-reserved") => {
                    let field = owner.replace("-reserved", "ReservedCgroup");
                    let why = format!(
                        "{field} (--{owner}-cgroup) must be specified when \"{owner}\" or \
                         \"{owner}-compressible\" included in {ENFORCE}"
                    );
                    self.refuse_if(self.text(&field).is_empty(), &why);
                }
                _ if *key == "pods" => {}
                _ if *key == "none" => {
                    let why = "may not contain additional enforcements when \"none\" is specified";
                    self.refuse_if(keys.len() > 1, &format!("{ENFORCE} {why}"));
                    continue;
                }
                _ => {
                    let why = format!(
                        "option {key:?} specified for {ENFORCE}. Valid options are \"pods\", \
                         \"system-reserved\", \"system-reserved-compressible\", \"kube-reserved\", \
                         \"kube-reserved-compressible\" or \"none\""
                    );
                    self.refuse_if(true, &why);
                    continue;
                }
            }
            let why = format!(
                "cgroupsPerQOS (--cgroups-per-qos) must be set to true when {key:?} contained in {ENFORCE}"
            );
            self.refuse_if(!flag(self.config, "cgroupsPerQOS"), &why);
        }
    }

    /// `shown` is how the message names the field.
    fn option(&mut self, field: &str, shown: &str, choices: &[&str], last: &str) {
        let found = self.text(field);
        let listed = Vec::from_iter(choices.iter().map(go::quote)).join(", ");
        self.refuse_if(
            !choices.contains(&found) && found != last,
            &format!("option {found:?} specified for {field}{shown}. Valid options are {listed} or {last:?}"),
        );
    }

    fn policies(&mut self) {
        let modes = ["none", "hairpin-veth"];
        self.option(
            "hairpinMode",
            " (--hairpin-mode)",
            &modes,
            "promiscuous-bridge",
        );
        let field = "imagePullCredentialsVerificationPolicy";
        let policies = [
            "NeverVerify",
            "NeverVerifyPreloadedImages",
            "NeverVerifyAllowlistedImages",
        ];
        self.option(field, "", &policies, "AlwaysVerify");
        self.refuse_if(
            self.text(field) != policies[2] && !list(self.config, "preloadedImagesVerificationAllowlist").is_empty(),
            "can't set `preloadedImagesVerificationAllowlist` if `imagePullCredentialsVertificationPolicy` \
             is not \"NeverVerifyAllowlistedImages\"",
        );
        let cpus = self.text("reservedSystemCPUs");
        let cgroups = ["systemReservedCgroup", "kubeReservedCgroup"].map(|field| self.text(field));
        self.refuse_if(
            !cpus.is_empty() && cgroups != ["", ""],
            "can't use reservedSystemCPUs (--reserved-cpus) with systemReservedCgroup \
             (--system-reserved-cgroup) or kubeReservedCgroup (--kube-reserved-cgroup)",
        );
        if let Err(error) = cpu_ranges(cpus) {
            let why = format!(
                "unable to parse reservedSystemCPUs (--reserved-cpus) {cpus}, error: {error}"
            );
            self.refuse_if(true, &why);
        }
    }

    fn reserved_memory(&mut self) {
        let mut seen = BTreeSet::new();
        for reservation in list(self.config, "reservedMemory") {
            let node = object::int(reservation, "numaNode").unwrap_or(0);
            for (name, amount) in object::entries(reservation, "limits") {
                self.refuse_if(
                    name != "memory" && !name.starts_with("hugepages-"),
                    &format!(
                        "the limit type {name:?} for NUMA node {node} is not supported, only \
                         [memory hugepages-<HugePageSize>] is accepted"
                    ),
                );
                let subject = format!("for NUMA node {node} and resource {name:?}");
                let is_zero = quantity(amount).is_none_or(|amount| amount.milli() == 0);
                self.refuse_if(
                    is_zero,
                    &format!("reserved memory may not be zero {subject}"),
                );
                let why = format!("the reserved memory has a duplicate value {subject}");
                self.refuse_if(!seen.insert((node, name)), &why);
            }
        }
    }

    fn tracing_and_memory(&mut self) {
        let rule = match object::int(self.config, "userNamespaces.idsPerPod") {
            Some(..65536) => "not be less than 65536",
            Some(ids) if ids % 65536 != 0 => "be a multiple of 65536",
            Some(0x1_0000_0000..) => "not be more than 4294967295",
            _ => "",
        };
        self.refuse_if(
            !rule.is_empty(),
            &format!("userNamespaces.idsPerPod must {rule}"),
        );
        let rate = self.int("tracing.samplingRatePerMillion");
        let rule = match rate {
            ..0 => Some("must be positive"),
            1_000_001.. => Some("per million must be less than or equal to one million"),
            _ => None,
        };
        self.errors.extend(rule.map(|rule| {
            format!("tracing.samplingRatePerMillion: Invalid value: {rate}: sampling rate {rule}")
        }));
        if let Some(factor) = self.config["memoryThrottlingFactor"].as_f64() {
            let rule = "must be greater than 0 and less than or equal to 1.0";
            let why = format!("memoryThrottlingFactor {factor} {rule}");
            self.refuse_if(factor <= 0.0 || factor > 1.0, &why);
        }
        self.option(
            "memoryReservationPolicy",
            "",
            &["None"],
            "TieredReservation",
        );
    }

    fn logs(&mut self) {
        let why = "the containerRuntimeEndpoint was not specified or empty";
        self.refuse_if(self.text("containerRuntimeEndpoint").is_empty(), why);
        self.refuse_if(
            flag(self.config, "enableSystemLogQuery")
                && !flag(self.config, "enableSystemLogHandler"),
            "enableSystemLogHandler is required for enableSystemLogQuery",
        );
        let why = "containerLogMaxWorkers must be greater than or equal to 1";
        self.refuse_if(self.int("containerLogMaxWorkers") < 1, why);
        self.refuse_if(
            nanos(self.config, "containerLogMonitorInterval") < 3 * SECOND_NS,
            "containerLogMonitorInterval must be a positive time duration greater than or equal to 3s",
        );
        let why = "containerLogMaxFiles must be greater than 1";
        self.refuse_if(self.int("containerLogMaxFiles") <= 1, why);
        let dir = self.text("podLogsDir");
        let is_clean = (dir.split('/').skip(1)).all(|name| !matches!(name, "" | "." | ".."));
        for (holds, rule) in [
            (dir.starts_with('/'), "must be absolute path"),
            (is_clean || dir == "/", "must be normalized"),
            (dir.is_ascii(), "mut contains ASCII characters only"),
        ] {
            self.refuse_if(!holds, &format!("pod logs path {dir:?} {rule}"));
        }
    }
}
