//! Cluster IPs and node ports of Services.
//!
//! They are allocated from the unused ones, under a process-local lock.

use std::collections::{HashMap, HashSet};
use std::net::Ipv4Addr;

use ipnet::{IpAdd as _, Ipv4Net};
use kube_api::object::{self, at, list, set, text};
use kube_api::resources::{self, Resource};
use serde_json::{Value, json};
use validation::FieldError;

use super::Context;
use crate::bootstrap::addresses;
use crate::status::Failure;

/// Whether an address is in the network, and is neither its first nor its last.
fn in_network(network: Ipv4Net, address: Ipv4Addr) -> bool {
    network.network() < address && address < network.broadcast()
}

/// On update, keeps allocated values that the client omitted, and drops defaulted fields that the
/// new type doesn't use.
pub(crate) fn keep_addresses(old: &Value, new: &mut Value) {
    drop_unused(old, new);
    keep_node_ports(old, new);
    if text(new, "spec.type") == "ExternalName" {
        return;
    }
    // A change to `clusterIP` also applies to `clusterIPs`.
    let (address, addresses) = ("spec.clusterIP", "spec.clusterIPs");
    let changed = !text(new, address).is_empty() && at(new, address) != at(old, address);
    if changed && (at(new, addresses).is_null() || at(new, addresses) == at(old, addresses)) {
        let list = json!([at(new, address)]);
        set(new, addresses, list);
    }
    for field in ["clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy"] {
        let path = format!("spec.{field}");
        if at(new, &path).is_null() && !at(old, &path).is_null() {
            set(new, &path, at(old, &path).clone());
        }
    }
    let families = "spec.ipFamilies";
    if text(new, "spec.ipFamilyPolicy") == "SingleStack"
        && at(old, families) == at(new, families)
        && let [first, _] = list(old, families)
    {
        set(new, families, json!([first]));
    }
    if is_health_checked(new) && at(new, HEALTH_PORT).is_null() {
        object::copy(old, new, HEALTH_PORT);
    }
}

const HEALTH_PORT: &str = "spec.healthCheckNodePort";

fn is_health_checked(service: &Value) -> bool {
    text(service, "spec.type") == "LoadBalancer"
        && text(service, "spec.externalTrafficPolicy") == "Local"
}

fn allows_node_ports(service: &Value) -> bool {
    matches!(text(service, "spec.type"), "NodePort" | "LoadBalancer")
}

fn allocates_node_ports(service: &Value) -> bool {
    text(service, "spec.type") == "NodePort"
        || object::flag(service, "spec.allocateLoadBalancerNodePorts")
}

fn used_node_ports(service: &Value) -> HashSet<i64> {
    list(service, "spec.ports")
        .iter()
        .filter_map(|port| port["nodePort"].as_i64())
        .collect()
}

fn ports_mut(service: &mut Value) -> impl Iterator<Item = &mut Value> {
    service
        .pointer_mut("/spec/ports")
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
}

/// Ports are matched by name.
fn keep_node_ports(old: &Value, new: &mut Value) {
    let used = used_node_ports(new);
    if !allows_node_ports(new) && used.is_subset(&used_node_ports(old)) {
        for port in ports_mut(new) {
            object::remove(port, "nodePort");
        }
    } else if allocates_node_ports(old) && allocates_node_ports(new) {
        let before: HashMap<_, _> = list(old, "spec.ports")
            .iter()
            .filter_map(|port| Some((text(port, "name"), port["nodePort"].as_i64()?)))
            .collect();
        for port in ports_mut(new) {
            if let Some(&number) = before.get(text(port, "name"))
                && !used.contains(&number)
            {
                object::set_default(port, "nodePort", json!(number));
            }
        }
    }
}

/// Whether a Service has a use for a field.
type FieldPredicate = fn(&Value) -> bool;

/// Removes fields that the old type needed and the new one does not, unless the client
/// changed them: then they are refused.
fn drop_unused(old: &Value, new: &mut Value) {
    let balanced = |service: &Value| text(service, "spec.type") == "LoadBalancer";
    let inside = |service: &Value| text(service, "spec.type") != "ExternalName";

    let uses: [(&str, FieldPredicate); 8] = [
        ("clusterIP", inside),
        ("clusterIPs", inside),
        ("ipFamilies", inside),
        ("ipFamilyPolicy", inside),
        ("healthCheckNodePort", is_health_checked),
        ("allocateLoadBalancerNodePorts", balanced),
        ("loadBalancerClass", balanced),
        ("externalTrafficPolicy", kube_api::defaults::is_external),
    ];
    for (field, needed) in uses {
        let path = format!("spec.{field}");
        if needed(old) && !needed(new) && at(old, &path) == at(new, &path) {
            object::remove(new, &path);
        }
    }
}

/// Allocates a Service's missing cluster IP and node ports. `old` is null for a new Service.
pub(crate) async fn allocate(
    context: &Context,
    resource: &Resource,
    service: &mut Value,
    old: &Value,
) -> Result<(), Failure> {
    if text(service, "spec.type") == "ExternalName" {
        return Ok(());
    }
    let name = object::name(service).to_string();
    choose_families(service).map_err(|errors| Failure::invalid(resource, &name, &errors))?;
    let cache = context.app.synced_cache(&resources::SERVICES).await?;
    let mut others = cache.list("/registry/services/specs/").items;
    others.retain(|other| old.is_null() || object::key(other) != object::key(old));
    let mut taken: HashSet<String> = others
        .iter()
        .map(|other| text(other, "spec.clusterIP").to_string())
        .collect();
    taken.extend(addresses::reserved(&context.app).await);
    let networks = addresses::networks(&context.app).await;
    let refuse = |error: FieldError| Failure::invalid(resource, &name, &[error]);
    match text(service, "spec.clusterIP") {
        "None" => {}
        // An address that has changed is left for validation to refuse.
        given if !given.is_empty() && !text(old, "spec.clusterIP").is_empty() => {}
        "" => {
            let mut free = networks
                .iter()
                .filter_map(|network| free_address(*network, &taken));
            let address = free.next().ok_or_else(|| {
                Failure::internal("failed to allocate a serviceIP: range is full")
            })?;
            set(service, "spec.clusterIP", json!(address.to_string()));
        }
        given => {
            let problem = if given
                .parse()
                .is_ok_and(|address| networks.iter().any(|network| in_network(*network, address)))
            {
                taken
                    .contains(given)
                    .then_some("provided IP is already allocated")
            } else {
                Some("the provided network does not match the current range")
            };
            if let Some(problem) = problem {
                let detail = format!("failed to allocate IP {given}: {problem}");
                return Err(refuse(FieldError::invalid(
                    "spec.clusterIPs",
                    &json!([given]),
                    &detail,
                )));
            }
        }
    }
    let address = at(service, "spec.clusterIP").clone();
    set(service, "spec.clusterIPs", json!([address]));
    if allows_node_ports(service) {
        node_ports(context, &others, service, old, &refuse)?;
    }
    Ok(())
}

/// Fills in `ipFamilies` and `ipFamilyPolicy` for a cluster that has only IPv4.
fn choose_families(service: &mut Value) -> Result<(), Vec<FieldError>> {
    const POLICY: &str = "spec.ipFamilyPolicy";
    const FAMILIES: &str = "spec.ipFamilies";
    let fail_on = |errors: Vec<FieldError>| {
        if errors.is_empty() {
            Ok(())
        } else {
            Err(errors)
        }
    };
    // Such a Service is only a DNS name for addresses that someone else provides.
    let manual =
        text(service, "spec.clusterIP") == "None" && at(service, "spec.selector").is_null();
    object::set_default(
        service,
        POLICY,
        json!(if manual {
            "RequireDualStack"
        } else {
            "SingleStack"
        }),
    );
    fail_on(validation::cluster_ips(service))?;
    let (policy, mut families) = (at(service, POLICY), list(service, FAMILIES).to_vec());
    let addresses = list(service, "spec.clusterIPs");
    let mut errors = Vec::new();
    for (count, what) in [
        (addresses.len(), "cluster IPs"),
        (families.len(), "IP families"),
    ] {
        if count == 2 && policy == "SingleStack" {
            let why = format!(
                "must be 'RequireDualStack' or 'PreferDualStack' when multiple {what} are specified"
            );
            errors.push(FieldError::invalid(POLICY, policy, &why));
        }
    }
    if let Some(index) = addresses.iter().position(|ip| ip.to_string().contains(':'))
        && index >= families.len()
    {
        errors.push(FieldError::invalid(
            format!("spec.clusterIPs[{index}]"),
            &json!(addresses),
            "IPv6 is not configured on this cluster",
        ));
    }
    if errors.is_empty() && !manual {
        if policy == "RequireDualStack" {
            errors.push(FieldError::invalid(
                POLICY,
                policy,
                "this cluster is not configured for dual-stack services",
            ));
        }
        if let Some(index) = families.iter().position(|family| family == "IPv6") {
            errors.push(FieldError::invalid(
                format!("{FAMILIES}[{index}]"),
                &families[index],
                "not configured on this cluster",
            ));
        }
    }
    let wanted = if manual && policy != "SingleStack" {
        2
    } else {
        1
    };
    for family in [json!("IPv4"), json!("IPv6")] {
        if families.len() < wanted && !families.contains(&family) {
            families.push(family);
        }
    }
    set(service, FAMILIES, families.into());
    fail_on(errors)
}

/// The order in which a range is searched, as in Kubernetes: upwards from a random start, and the
/// first `reserved` offsets last, since people pick those by hand.
fn offsets(size: u32, reserved: u32) -> impl Iterator<Item = u32> {
    let reserved = reserved.min(size - 1);
    let start = reserved + u32::from_le_bytes(component::random()) % (size - reserved);
    (start..size).chain(reserved..start).chain(0..reserved)
}

fn free_address(network: Ipv4Net, taken: &HashSet<String>) -> Option<Ipv4Addr> {
    let size = network.hostmask().to_bits().saturating_add(1);
    offsets(size, (size / 16).clamp(16, 256)).find_map(|offset| {
        let address = network.network().saturating_add(offset);
        let usable = offset > 1 && offset + 1 < size;
        (usable && !taken.contains(&address.to_string())).then_some(address)
    })
}

fn node_ports(
    context: &Context,
    others: &[std::sync::Arc<Value>],
    service: &mut Value,
    old: &Value,
    refuse: &dyn Fn(FieldError) -> Failure,
) -> Result<(), Failure> {
    let mut taken: HashSet<i64> = others
        .iter()
        .flat_map(|other| {
            used_node_ports(other)
                .into_iter()
                .chain(object::int(other, HEALTH_PORT))
        })
        .collect();
    let (range, automatic) = (
        context.app.settings.node_ports,
        allocates_node_ports(service),
    );
    // Protocols that share a port also share its node port.
    let mut by_port = HashMap::new();
    for (index, port) in list(service, "spec.ports").iter().enumerate() {
        let Some(given) = port["nodePort"].as_i64() else {
            continue;
        };
        if by_port.insert(port["port"].as_i64(), given) != Some(given) {
            let field = format!("spec.ports[{index}].nodePort");
            take_port(range, &mut taken, given)
                .map_err(|why| refuse(FieldError::invalid(field, &json!(given), &why)))?;
        }
    }
    // A port that has changed is left for validation to refuse.
    let had_one = is_health_checked(old);
    if is_health_checked(service) {
        match object::int(service, HEALTH_PORT) {
            Some(_) if had_one => {}
            Some(given) => take_port(range, &mut taken, given).map_err(|why| {
                Failure::internal(format!(
                    "failed to allocate requested HealthCheck NodePort {given}: {why}"
                ))
            })?,
            None => set(service, HEALTH_PORT, free_port(range, &mut taken)?.into()),
        }
    }
    for port in ports_mut(service).filter(|port| automatic && port["nodePort"].is_null()) {
        let own = object::int(port, "port");
        let number = match by_port.get(&own) {
            Some(number) => *number,
            None => free_port(range, &mut taken)?,
        };
        by_port.insert(own, number);
        set(port, "nodePort", json!(number));
    }
    Ok(())
}

fn take_port((low, high): (u16, u16), taken: &mut HashSet<i64>, port: i64) -> Result<(), String> {
    if !(low.into()..=high.into()).contains(&port) {
        return Err(format!(
            "provided port is not in the valid range. The range of valid ports is {low}-{high}"
        ));
    }
    taken
        .insert(port)
        .then_some(())
        .ok_or_else(|| "provided port is already allocated".to_owned())
}

fn free_port((low, high): (u16, u16), taken: &mut HashSet<i64>) -> Result<i64, Failure> {
    let size = u32::from(high - low) + 1;
    offsets(size, (size / 32).clamp(16, 128))
        .map(|offset| i64::from(low) + i64::from(offset))
        .find(|candidate| taken.insert(*candidate))
        .ok_or_else(|| Failure::internal("failed to allocate a nodePort: range is full"))
}
