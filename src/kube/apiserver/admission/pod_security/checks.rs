//! The controls of the baseline and restricted standards.

use std::collections::BTreeSet;

use kube_api::object::{at, entries, flag, int, list, strings, text};
use serde_json::Value;

use super::{Level, Standard};
use crate::references::containers;

/// A short reason and its details.
pub(crate) type Violation = (&'static str, String);
type Check = fn(&Value, u32) -> Option<Violation>;

const DEFAULT_CAPABILITIES: &str = "AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD \
    NET_BIND_SERVICE SETFCAP SETGID SETPCAP SETUID SYS_CHROOT";
const VOLUME_TYPES: &str =
    "configMap csi downwardAPI emptyDir ephemeral image persistentVolumeClaim projected secret";
/// Safe sysctls, with the minor version that first allowed them.
const SYSCTLS: [(&str, u32); 14] = [
    ("kernel.shm_rmid_forced", 0),
    ("net.ipv4.ip_local_port_range", 0),
    ("net.ipv4.ip_unprivileged_port_start", 0),
    ("net.ipv4.ping_group_range", 0),
    ("net.ipv4.tcp_syncookies", 0),
    ("net.ipv4.ip_local_reserved_ports", 27),
    ("net.ipv4.tcp_fin_timeout", 29),
    ("net.ipv4.tcp_keepalive_intvl", 29),
    ("net.ipv4.tcp_keepalive_probes", 29),
    ("net.ipv4.tcp_keepalive_time", 29),
    ("net.ipv4.tcp_rmem", 32),
    ("net.ipv4.tcp_wmem", 32),
    ("net.ipv4.tcp_notsent_lowat", 37),
    ("net.ipv4.tcp_slow_start_after_idle", 37),
];

/// A Pod's or template's violations, in the order in which Kubernetes reports them.
pub(super) fn evaluate(Standard { level, minor }: Standard, pod: &Value) -> Vec<Violation> {
    if level == Level::Privileged {
        return Vec::new();
    }
    let restricted_since = |first: u32| level == Level::Restricted && minor >= first;
    let linux = minor < 25 || text(pod, "spec.os.name") != "windows";
    let host_users = minor < 35 || at(pod, "spec.hostUsers") != false;
    let checks: [(bool, Check); 20] = [
        (true, app_armor),
        (!restricted_since(22), |pod, _| {
            Some((
                "non-default capabilities",
                added_capabilities(pod, DEFAULT_CAPABILITIES)?,
            ))
        }),
        (true, host_namespaces),
        (!restricted_since(0), host_paths),
        (true, host_ports),
        (minor >= 34, probe_hosts),
        (true, |pod, _| {
            forbid(
                pod,
                "privileged",
                "securityContext.privileged=true",
                &|own| flag(own, "privileged"),
            )
        }),
        (!restricted_since(35) && host_users, proc_mount),
        (true, se_linux),
        (minor < 19, seccomp_annotations),
        (minor >= 19 && !restricted_since(19), unconfined_seccomp),
        (true, sysctls),
        (true, host_process),
        (restricted_since(8) && linux, privilege_escalation),
        (restricted_since(22) && linux, capabilities),
        (restricted_since(35), proc_mount),
        (restricted_since(0), volume_types),
        (restricted_since(0) && host_users, non_root),
        (restricted_since(23) && host_users, |pod, _| {
            forbid(pod, "runAsUser=0", "runAsUser=0", &|own| {
                own["runAsUser"] == 0
            })
        }),
        (restricted_since(19) && linux, seccomp),
    ];
    checks
        .iter()
        .filter(|(applies, _)| *applies)
        .filter_map(|(_, check)| check(pod, minor))
        .collect()
}

fn plural(count: usize) -> &'static str {
    if count == 1 { "" } else { "s" }
}

fn quoted(items: &[String]) -> String {
    format!("\"{}\"", items.join("\", \""))
}

fn joined(parts: Vec<String>, separator: &str) -> Option<String> {
    (!parts.is_empty()).then(|| parts.join(separator))
}

/// Who has offending values, and those values, sorted.
struct Offenders {
    /// Such as `pod and containers "a", "b"`.
    who: String,
    /// `uses` or `use`, to follow `who`.
    verb: &'static str,
    values: Vec<String>,
}

/// Returns the offending values in one place.
type Search<'a> = &'a dyn Fn(&Value) -> Vec<String>;

/// Searches a Pod's spec, which may be null, and named items such as its containers.
fn find(spec: &Value, noun: &str, items: Vec<&Value>, search: Search<'_>) -> Option<Offenders> {
    let mut values: BTreeSet<String> = spec.as_object().iter().flat_map(|_| search(spec)).collect();
    let mut who = Vec::from_iter((!values.is_empty()).then(|| "pod".to_owned()));
    let mut names = Vec::new();
    for item in items {
        let own = search(item);
        if !own.is_empty() {
            names.push(text(item, "name").to_owned());
        }
        values.extend(own);
    }
    if !names.is_empty() {
        who.push(format!("{noun}{} {}", plural(names.len()), quoted(&names)));
    }
    Some(Offenders {
        who: joined(who, " and ")?,
        verb: if names.len() == 1 { "uses" } else { "use" },
        values: Vec::from_iter(values),
    })
}

fn in_containers(pod: &Value, search: Search<'_>) -> Option<Offenders> {
    find(&Value::Null, "container", containers(pod), search)
}

/// Searches the security contexts of the Pod and its containers.
fn in_contexts(pod: &Value, search: Search<'_>) -> Option<Offenders> {
    find(&pod["spec"], "container", containers(pod), &|owner| {
        search(&owner["securityContext"])
    })
}

fn in_volumes(pod: &Value, search: Search<'_>) -> Option<Offenders> {
    find(
        &Value::Null,
        "volume",
        list(pod, "spec.volumes").iter().collect(),
        search,
    )
}

/// The result of a search whose values aren't reported.
fn offends(offends: bool) -> Vec<String> {
    vec![String::new(); usize::from(offends)]
}

/// The values that aren't among the words of `allowed`.
fn except<'a>(values: impl IntoIterator<Item = &'a str>, allowed: &str) -> Vec<String> {
    values
        .into_iter()
        .filter(|value| allowed.split(' ').all(|word| word != *value))
        .map(str::to_owned)
        .collect()
}

fn forbid(
    pod: &Value,
    reason: &'static str,
    setting: &str,
    is_set: &dyn Fn(&Value) -> bool,
) -> Option<Violation> {
    let Offenders { who, .. } = in_contexts(pod, &|own| offends(is_set(own)))?;
    Some((reason, format!("{who} must not set {setting}")))
}

/// Requires a field in the security context of the Pod, or in that of each container.
fn require(pod: &Value, reason: &'static str, field: &str, value: &str) -> Option<Violation> {
    let unset = |owner: &Value| at(&owner["securityContext"], field).is_null();
    let Offenders { who, .. } =
        in_containers(pod, &|own| offends(unset(own) && unset(&pod["spec"])))?;
    Some((
        reason,
        format!("pod or {who} must set securityContext.{field}{value}"),
    ))
}

/// Annotations that name a profile other than a default or local one, as `key="value"`.
fn profile_annotations(pod: &Value, prefix: &str, also_allowed: &str) -> Vec<String> {
    entries(pod, "metadata.annotations")
        .filter(|(key, value)| {
            let value = value.as_str().unwrap_or("");
            key.starts_with(prefix)
                && !value.starts_with("localhost/")
                && !["runtime/default", also_allowed].contains(&value)
        })
        .map(|(key, value)| format!("{key}={value}"))
        .collect()
}

fn unconfined(pod: &Value, profile: &str) -> Option<Offenders> {
    in_contexts(pod, &|own| {
        except(own[profile]["type"].as_str(), "RuntimeDefault Localhost")
    })
}

fn app_armor(pod: &Value, _: u32) -> Option<Violation> {
    let (mut who, mut values) = unconfined(pod, "appArmorProfile")
        .map(|found| (vec![found.who], found.values))
        .unwrap_or_default();
    let annotations =
        profile_annotations(pod, "container.apparmor.security.beta.kubernetes.io/", "");
    if !annotations.is_empty() {
        who.push(format!("annotation{}", plural(annotations.len())));
    }
    values.extend(annotations);
    let reason = if values.len() == 1 {
        "forbidden AppArmor profile"
    } else {
        "forbidden AppArmor profiles"
    };
    Some((
        reason,
        format!(
            "{} must not set AppArmor profile type to {}",
            joined(who, " and ")?,
            quoted(&values)
        ),
    ))
}

fn added_capabilities(pod: &Value, allowed: &str) -> Option<String> {
    let Offenders { who, values, .. } = in_contexts(pod, &|own| {
        except(strings(own, "capabilities.add"), allowed)
    })?;
    Some(format!(
        "{who} must not include {} in securityContext.capabilities.add",
        quoted(&values)
    ))
}

fn capabilities(pod: &Value, _: u32) -> Option<Violation> {
    let keeping = in_containers(pod, &|own| {
        offends(strings(own, "securityContext.capabilities.drop").all(|name| name != "ALL"))
    });
    let keeping = keeping.map(|Offenders { who, .. }| {
        format!("{who} must set securityContext.capabilities.drop=[\"ALL\"]")
    });
    let details = keeping
        .into_iter()
        .chain(added_capabilities(pod, "NET_BIND_SERVICE"));
    Some((
        "unrestricted capabilities",
        joined(details.collect(), "; ")?,
    ))
}

fn host_namespaces(pod: &Value, _: u32) -> Option<Violation> {
    let shared = ["hostNetwork", "hostPID", "hostIPC"]
        .iter()
        .filter(|field| flag(&pod["spec"], field))
        .map(|field| format!("{field}=true"));
    Some(("host namespaces", joined(shared.collect(), ", ")?))
}

fn host_paths(pod: &Value, _: u32) -> Option<Violation> {
    let found = in_volumes(pod, &|volume| offends(volume["hostPath"].is_object()))?;
    Some(("hostPath volumes", found.who))
}

fn host_ports(pod: &Value, _: u32) -> Option<Violation> {
    let Offenders { who, verb, values } = in_containers(pod, &|own| {
        let ports = list(own, "ports")
            .iter()
            .filter_map(|port| int(port, "hostPort"));
        ports
            .filter(|port| *port != 0)
            .map(|port| port.to_string())
            .collect()
    })?;
    let (s, ports) = (plural(values.len()), values.join(", "));
    Some(("hostPort", format!("{who} {verb} hostPort{s} {ports}")))
}

fn probe_hosts(pod: &Value, _: u32) -> Option<Violation> {
    let handlers =
        "livenessProbe readinessProbe startupProbe lifecycle.postStart lifecycle.preStop";
    let mut sorted = containers(pod);
    sorted.sort_by_key(|container| text(container, "name"));
    let Offenders { who, verb, values } = find(&Value::Null, "container", sorted, &|own| {
        let hosts = |path| ["httpGet.host", "tcpSocket.host"].map(|host| text(at(own, path), host));
        except(handlers.split(' ').flat_map(hosts), "")
    })?;
    let (reason, s) = ("probe or lifecycle host", plural(values.len()));
    Some((
        reason,
        format!("{who} {verb} {reason}{s} {}", quoted(&values)),
    ))
}

fn proc_mount(pod: &Value, _: u32) -> Option<Violation> {
    let Offenders { who, values, .. } =
        in_contexts(pod, &|own| except(own["procMount"].as_str(), "Default"))?;
    Some((
        "procMount",
        format!(
            "{who} must not set securityContext.procMount to {}",
            quoted(&values)
        ),
    ))
}

fn se_linux(pod: &Value, minor: u32) -> Option<Violation> {
    let bad = |own: &Value, field: &str| match (field, text(&own["seLinuxOptions"], field)) {
        (_, "") | ("type", "container_t" | "container_init_t" | "container_kvm_t") => Vec::new(),
        ("type", "container_engine_t") if minor >= 31 => Vec::new(),
        (_, value) => vec![value.to_owned()],
    };
    let fields = ["type", "user", "role"];
    let Offenders { who, .. } =
        in_contexts(pod, &|own| fields.map(|field| bad(own, field)).concat())?;
    let details = fields.into_iter().filter_map(|field| {
        let Offenders { values, .. } = in_contexts(pod, &|own| bad(own, field))?;
        Some(match field {
            "type" => format!("type{} {}", plural(values.len()), quoted(&values)),
            _ => format!("{field} may not be set"),
        })
    });
    let details = joined(details.collect(), "; ")?;
    Some((
        "seLinuxOptions",
        format!("{who} set forbidden securityContext.seLinuxOptions: {details}"),
    ))
}

fn seccomp_annotations(pod: &Value, _: u32) -> Option<Violation> {
    let prefixes = [
        "container.seccomp.security.alpha.kubernetes.io/",
        "seccomp.security.alpha.kubernetes.io/pod",
    ];
    let found = prefixes
        .map(|prefix| profile_annotations(pod, prefix, "docker/default"))
        .concat();
    let (s, found) = (plural(found.len()), joined(found, ", ")?);
    Some(("seccompProfile", format!("forbidden annotation{s} {found}")))
}

fn unconfined_seccomp(pod: &Value, _: u32) -> Option<Violation> {
    let Offenders { who, values, .. } = unconfined(pod, "seccompProfile")?;
    Some((
        "seccompProfile",
        format!(
            "{who} must not set securityContext.seccompProfile.type to {}",
            quoted(&values)
        ),
    ))
}

fn seccomp(pod: &Value, minor: u32) -> Option<Violation> {
    let value = " to \"RuntimeDefault\" or \"Localhost\"";
    unconfined_seccomp(pod, minor)
        .or_else(|| require(pod, "seccompProfile", "seccompProfile.type", value))
}

fn sysctls(pod: &Value, minor: u32) -> Option<Violation> {
    let names = list(pod, "spec.securityContext.sysctls")
        .iter()
        .map(|sysctl| text(sysctl, "name").to_owned());
    let names = names.filter(|name| {
        !SYSCTLS
            .iter()
            .any(|(safe, since)| safe == name && minor >= *since)
    });
    Some(("forbidden sysctls", joined(names.collect(), ", ")?))
}

fn host_process(pod: &Value, _: u32) -> Option<Violation> {
    let setting = "securityContext.windowsOptions.hostProcess=true";
    forbid(pod, "hostProcess", setting, &|own| {
        flag(own, "windowsOptions.hostProcess")
    })
}

fn privilege_escalation(pod: &Value, _: u32) -> Option<Violation> {
    let path = "securityContext.allowPrivilegeEscalation";
    let Offenders { who, .. } = in_containers(pod, &|own| offends(at(own, path) != false))?;
    Some((
        "allowPrivilegeEscalation != false",
        format!("{who} must set {path}=false"),
    ))
}

fn volume_types(pod: &Value, _: u32) -> Option<Violation> {
    let Offenders { who, verb, values } = in_volumes(pod, &|volume| {
        let sources = volume
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(_, source)| source.is_object());
        except(sources.map(|(name, _)| name.as_str()), VOLUME_TYPES)
    })?;
    let (s, types) = (plural(values.len()), quoted(&values));
    Some((
        "restricted volume types",
        format!("{who} {verb} restricted volume type{s} {types}"),
    ))
}

fn non_root(pod: &Value, _: u32) -> Option<Violation> {
    let reason = "runAsNonRoot != true";
    forbid(pod, reason, "securityContext.runAsNonRoot=false", &|own| {
        own["runAsNonRoot"] == false
    })
    .or_else(|| require(pod, reason, "runAsNonRoot", "=true"))
}
