//! The node's capacity, and how much of it Pods may request.
//!
//! Source: `pkg/kubelet/cm/node_container_manager_linux.go` of Kubernetes 1.37.

use kube_api::object::{self, text};
use kube_api::pod_resources::{self, Amounts};
use kube_api::quantity::Quantity;
use serde_json::Value;

use super::thresholds::{self, Signal};
use super::{quantity, validate::cpu_ranges};

pub(crate) const MEMORY: &str = "memory";
pub(crate) const STORAGE: &str = "ephemeral-storage";

/// A number of bytes, which is shown with a binary suffix if it has one.
pub(crate) fn bytes(number: u64) -> Quantity {
    let units = Quantity::from_units(number.try_into().unwrap_or(i64::MAX));
    Quantity::parse("1Ki").map_or(units, |binary| units.to_format_of(binary))
}

/// An amount in whole units; 0 if it is missing or negative.
pub(crate) fn units(amounts: &Amounts, name: &str) -> u64 {
    (amounts.get(name)).map_or(0, |amount| amount.value().try_into().unwrap_or(0))
}

/// A line of `/proc/meminfo`, such as `MemTotal`.
pub(crate) fn meminfo_bytes(name: &str) -> u64 {
    let text = std::fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let kib = text.lines().find_map(|line| {
        let rest = line.strip_prefix(name)?.strip_prefix(':')?;
        rest.split_whitespace().next()?.parse::<u64>().ok()
    });
    kib.unwrap_or(0).saturating_mul(1024)
}

/// What the configuration keeps from Pods.
#[derive(Debug, Clone)]
pub(crate) struct Reservations {
    /// `kubeReserved` and `systemReserved` together.
    pub reserved: Amounts,
    ignores_eviction: bool,
    max_pods: i64,
    /// 0: no limit.
    pods_per_core: i64,
}

impl Reservations {
    /// # Errors
    /// The real kubelet's message for an invalid amount.
    pub(crate) fn new(settings: &Value, ignores_eviction: bool) -> Result<Self, String> {
        let mut reserved = Amounts::new();
        for (field, flag) in [("kubeReserved", "kube"), ("systemReserved", "system")] {
            let amounts = parse(settings, field)
                .map_err(|why| format!("--{flag}-reserved value failed to parse: {why}"))?;
            pod_resources::add(&mut reserved, &amounts);
        }
        let list = text(settings, "reservedSystemCPUs");
        let (ranges, cpus) = (cpu_ranges(list)?, cpu_count());
        if ranges.iter().any(|range| *range.end() >= cpus) {
            let last = cpus - 1;
            return Err(format!(
                "reserved-cpus: {list} is not a subset of online-cpus: 0-{last}"
            ));
        } else if !ranges.is_empty() {
            let listed = (0..cpus).filter(|cpu| ranges.iter().any(|range| range.contains(cpu)));
            reserved.insert("cpu".into(), Quantity::from_units(listed.count() as i64));
        }
        Ok(Self {
            reserved,
            ignores_eviction,
            max_pods: object::int(settings, "maxPods").unwrap_or(0),
            pods_per_core: object::int(settings, "podsPerCore").unwrap_or(0),
        })
    }
}

fn parse(settings: &Value, field: &str) -> Result<Amounts, String> {
    let amounts = object::entries(settings, field).map(|(name, value)| {
        let value = value.as_str().unwrap_or_default();
        if !matches!(name.as_str(), "cpu" | MEMORY | STORAGE | "pid") {
            return Err(format!("cannot reserve {name:?} resource"));
        }
        match quantity(value) {
            Ok(amount) if amount.is_negative() => Err(format!(
                "resource quantity for {name:?} cannot be negative: {value}"
            )),
            Ok(amount) => Ok((name.clone(), amount)),
            Err(why) => Err(format!(
                "failed to parse quantity {value:?} for {name:?} resource: {why}"
            )),
        }
    });
    amounts.collect()
}

fn cpu_count() -> i64 {
    std::thread::available_parallelism().map_or(1, |count| count.get() as i64)
}

/// What the machine has.
pub(crate) struct Machine {
    pub cpus: i64,
    pub memory_bytes: u64,
    pub disk_bytes: u64,
}

impl Machine {
    /// This machine, with a disk of that size.
    pub(crate) fn with_disk(disk_bytes: u64) -> Self {
        Self {
            cpus: cpu_count(),
            memory_bytes: meminfo_bytes("MemTotal"),
            disk_bytes,
        }
    }
}

/// The resources in the Node's status.
pub(crate) struct Resources {
    pub capacity: Amounts,
    pub allocatable: Amounts,
}

impl Resources {
    /// # Errors
    /// More is reserved than the machine has.
    pub(crate) fn new(
        machine: &Machine,
        reservations: &Reservations,
        eviction: &thresholds::Settings,
    ) -> Result<Self, String> {
        let pods = match reservations.pods_per_core {
            0 => reservations.max_pods,
            per_core => reservations.max_pods.min(per_core * machine.cpus),
        };
        let capacity = [
            ("cpu", Quantity::from_units(machine.cpus)),
            (STORAGE, bytes(machine.disk_bytes)),
            ("hugepages-1Gi", Quantity::ZERO),
            ("hugepages-2Mi", Quantity::ZERO),
            (MEMORY, bytes(machine.memory_bytes)),
            ("pods", Quantity::from_units(pods)),
        ];
        let capacity = Amounts::from(capacity.map(|(name, amount)| (name.to_owned(), amount)));
        let mut reserved = reservations.reserved.clone();
        if !reservations.ignores_eviction {
            let margins = [(MEMORY, Signal::Memory), (STORAGE, Signal::NodeBytes)];
            let margins = margins.map(|(name, signal)| {
                let margin = eviction.hard_limit(signal, units(&capacity, name));
                (name.to_owned(), margin)
            });
            pod_resources::add(&mut reserved, &margins.into());
        }
        let (mut allocatable, mut problems) = (capacity.clone(), Vec::new());
        for (name, amount) in &mut allocatable {
            let (total, kept) = (*amount, *reserved.get(name).unwrap_or(&Quantity::ZERO));
            *amount = total.minus(kept);
            if amount.is_negative() {
                problems.push(format!(
                    "Resource {name:?} has a reservation of {kept} but capacity of {total}. \
                     Expected capacity >= reservation."
                ));
            }
        }
        if !problems.is_empty() {
            let problems = problems.join(" ");
            return Err(format!(
                "invalid Node Allocatable configuration. {problems}"
            ));
        }
        Ok(Self {
            capacity,
            allocatable,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The allocatable CPU, memory, storage and Pods, or the error.
    fn allocatable(fields: &str) -> Result<String, String> {
        let settings = go::yaml::parse_one(&format!("{{maxPods: 110, {fields}}}")).unwrap();
        let machine = Machine {
            cpus: 4,
            memory_bytes: 8 << 30,
            disk_bytes: 20_145_724 << 10,
        };
        let reservations = Reservations::new(&settings, false)?;
        let found = Resources::new(
            &machine,
            &reservations,
            &thresholds::Settings::new(&settings)?,
        )?;
        let amounts =
            ["cpu", MEMORY, STORAGE, "pods"].map(|name| found.allocatable[name].to_string());
        Ok(amounts.join(" "))
    }

    #[test]
    fn reservations_and_hard_thresholds_are_not_allocatable() {
        let rows = "\
podsPerCore: 0 → 4 8Gi 20145724Ki 110
podsPerCore: 5 → 4 8Gi 20145724Ki 20
podsPerCore: 50 → 4 8Gi 20145724Ki 110
evictionHard: {memory.available: 100Mi, nodefs.available: 10%} → 4 8092Mi 18566299208 110
kubeReserved: {cpu: 500m, memory: 1Gi}, systemReserved: {cpu: '1', pid: '9'} → 2500m 7Gi 20145724Ki 110
reservedSystemCPUs: '0', kubeReserved: {cpu: 500m} → 3 8Gi 20145724Ki 110
kubeReserved: {cpu: '5'} → Resource \"cpu\" has a reservation of 5 but capacity of 4.
kubeReserved: {gpu: '1'} → --kube-reserved value failed to parse: cannot reserve \"gpu\" resource
systemReserved: {cpu: '-1'} → resource quantity for \"cpu\" cannot be negative: -1
systemReserved: {memory: 1GB} → failed to parse quantity \"1GB\" for \"memory\" resource: quantities must
evictionHard: {memory: 1Gi} → unsupported eviction signal memory
evictionHard: {nodefs.available: 101%} → eviction percentage threshold nodefs.available must be <= 100%: 101%
evictionHard: {pid.available: '0'} → eviction threshold pid.available must be positive: 0
evictionSoft: {memory.available: 1Gi} → grace period must be specified for the soft eviction threshold";
        for (fields, expected) in rows.lines().map(|row| row.split_once(" → ").unwrap()) {
            match allocatable(fields) {
                Ok(amounts) => assert_eq!(amounts, expected, "{fields}"),
                Err(error) => assert!(error.contains(expected), "{fields}: {error}"),
            }
        }
    }
}
