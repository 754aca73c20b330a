//! The kubelet's command line. Most flags override a field of its configuration.
//!
//! Source: `cmd/kubelet/app/options` of Kubernetes 1.37.

use std::collections::{BTreeMap, BTreeSet};

use go::pflag::{self, Flag, FlagSet};
use go::strconv;
use kube_api::{names, object};
use serde_json::{Map, Value, json};

use super::schema;

const DEPRECATED: &str = "This parameter should be set via the config file specified by the Kubelet's \
    --config flag. See https://kubernetes.io/docs/tasks/administer-cluster/kubelet-config-file/ for \
    more information.";
/// The flags that set a field, but aren't deprecated.
const CURRENT: &str = "v log-flush-frequency provider-id fail-cgroupv1 seccomp-default";

const LABEL_DOMAINS: [&str; 2] = ["kubelet.kubernetes.io", "node.kubernetes.io"];
const LABELS: &str = "beta.kubernetes.io/arch, beta.kubernetes.io/instance-type, \
    beta.kubernetes.io/os, failure-domain.beta.kubernetes.io/region, \
    failure-domain.beta.kubernetes.io/zone, kubernetes.io/arch, kubernetes.io/hostname, \
    kubernetes.io/os, node.kubernetes.io/instance-type, topology.kubernetes.io/region, \
    topology.kubernetes.io/zone";

pub(crate) const TAINT_EFFECTS: [&str; 3] = ["NoSchedule", "PreferNoSchedule", "NoExecute"];

const HELP: &str = include_str!("help.txt");

#[derive(Clone, Copy, PartialEq)]
enum Target {
    /// A path in the configuration.
    Field(&'static str),
    Own,
    Ignored,
    Refused,
}

/// A line of `flags.txt`.
#[derive(Clone, Copy)]
struct Row {
    name: &'static str,
    kind: &'static str,
    target: Target,
}

fn rows() -> Vec<Row> {
    let release = component::version().release.to_string();
    let parse = |line: &'static str| {
        let [name, kind, target] = Vec::from_iter(line.split(' ')).try_into().ok()?;
        let (name, only) = name.split_once('@').unwrap_or((name, ""));
        let target = match target {
            "own" => Target::Own,
            "ignored" => Target::Ignored,
            "refused" => Target::Refused,
            path => Target::Field(path),
        };
        (only.is_empty() || only == release).then_some(Row { name, kind, target })
    };
    include_str!("flags.txt")
        .lines()
        .filter_map(parse)
        .collect()
}

/// What `kubelet --help` prints.
pub(crate) fn help() -> String {
    let mut text = HELP.to_owned();
    for Row { name, kind, target } in rows() {
        let usage = format!("--{name} {}", if kind == "bool" { "" } else { kind });
        let effect = match target {
            Target::Field(path) => format!("Overrides {path}"),
            Target::Ignored => "Has no effect".into(),
            Target::Refused => "Not supported".into(),
            Target::Own => continue,
        };
        text += &format!("      {usage:29}   {effect}\n");
    }
    text
}

/// A parsed command line.
pub(crate) struct Flags {
    set: FlagSet,
    /// Each use of a flag, with its value as the configuration would have it.
    uses: Vec<(Row, Value)>,
}

impl Flags {
    /// Parses the command line, given without the program's name.
    ///
    /// # Errors
    /// The real kubelet's message for an invalid flag or an argument.
    pub(crate) fn parse(args: &[String]) -> Result<Self, String> {
        let failed = |why| format!("failed to parse kubelet flag: {why}");
        let rows = rows();
        let flags = rows.iter().map(|row| match row.kind {
            "bool" => Flag::new(row.name, pflag::Kind::Bool, "", ""),
            "level" => Flag::new(row.name, pflag::Kind::Text, "", "").short('v'),
            _ => Flag::new(row.name, pflag::Kind::Text, "", ""),
        });
        let mut set = FlagSet::new(&Vec::from_iter(flags), &[]).allow_underscores();
        set.parse(args).map_err(|error| failed(error.to_string()))?;
        let mut uses = Vec::new();
        for (name, text) in set.uses() {
            let Some(row) = rows.iter().find(|row| row.name == *name) else {
                continue;
            };
            if row.target == Target::Refused && !matches!(text.as_str(), "" | "false") {
                let why = "kubedrill does not implement this feature";
                return Err(failed(format!("flag --{name} is not supported: {why}")));
            }
            let value = convert(row.kind, text).map_err(|why| {
                let (text, short) = (go::quote(text), if *name == "v" { "-v, " } else { "" });
                failed(format!(
                    "invalid argument {text} for \"{short}--{name}\" flag: {why}"
                ))
            })?;
            uses.push((*row, value));
        }
        match set.text_args().first() {
            Some(word) => Err(format!("unknown command {word}")),
            None => Ok(Self { set, uses }),
        }
    }

    /// The last value of a flag; `None` if it is not set or empty.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        Some(self.set.text(name)).filter(|value| !value.is_empty())
    }

    /// Whether a boolean flag is set.
    pub(crate) fn is_on(&self, name: &str) -> bool {
        self.set.boolean(name)
    }

    /// Each flag and its value, as typed.
    pub(crate) fn typed(&self) -> &[(&'static str, String)] {
        self.set.uses()
    }

    /// What pflag prints about the flags that belong in the configuration file.
    pub(crate) fn deprecation_notices(&self) -> impl Iterator<Item = String> {
        let rows = self.uses.iter().map(|(row, _)| row);
        rows.filter(|row| matches!(row.target, Target::Field(_)))
            .filter(|row| !CURRENT.split(' ').any(|name| name == row.name))
            .map(|row| format!("Flag --{} has been deprecated, {DEPRECATED}", row.name))
    }

    /// A warning for each flag that has no effect and sets no field.
    pub(crate) fn warnings(&self) -> impl Iterator<Item = String> {
        let rows = self.uses.iter().map(|(row, _)| row);
        rows.filter(|row| row.target == Target::Ignored)
            .filter_map(|row| kube_api::ignored::flag_warning("kubelet", row.name))
    }

    /// Overrides fields. A list or a map replaces that of the file, except for feature gates, and
    /// further uses of its flag add to it.
    pub(crate) fn apply(&self, config: &mut Value) {
        let mut replaced = BTreeSet::from(["featureGates"]);
        for (row, value) in &self.uses {
            let Target::Field(path) = row.target else {
                continue;
            };
            let adds = !replaced.insert(path) && row.kind != "taints";
            let value = match (object::at(config, path), value) {
                (Value::Array(old), Value::Array(new)) if adds => [&old[..], new].concat().into(),
                (Value::Object(old), Value::Object(new)) if adds => {
                    Value::Object(old.clone().into_iter().chain(new.clone()).collect())
                }
                (_, Value::Null) => continue,
                _ => value.clone(),
            };
            object::set(config, path, value);
        }
    }

    /// The labels of `--node-labels`.
    ///
    /// # Errors
    /// One is invalid, or a kubelet may not give it to its Node.
    pub(crate) fn node_labels(&self) -> Result<BTreeMap<String, String>, String> {
        let lists = self.typed().iter().filter(|flag| flag.0 == "node-labels");
        let items = lists.flat_map(|flag| flag.1.split(','));
        let labels: BTreeMap<String, String> = (items.filter(|item| !item.is_empty()))
            .map(|item| item.split_once('=').unwrap_or((item, "")))
            .map(|(key, value)| (key.trim().into(), value.trim().into()))
            .collect();
        let keys = labels.keys().map(String::as_str);
        let forbidden = Vec::from_iter(keys.filter(|key| is_forbidden_label(key))).join(" ");
        if !forbidden.is_empty() {
            return Err(format!(
                "unknown 'kubernetes.io' or 'k8s.io' labels specified with --node-labels: \
                 [{forbidden}]\n--node-labels in the 'kubernetes.io' namespace must begin with an \
                 allowed prefix ({}) or be in the specifically allowed set ({LABELS})",
                LABEL_DOMAINS.join(", ")
            ));
        }
        let problems = labels.iter().flat_map(|(key, value)| {
            [
                (key, names::qualified_name(key)),
                (value, names::label_value(value)),
            ]
        });
        let problems: Vec<String> = (problems.filter(|(_, found)| !found.is_empty()))
            .map(|(text, found)| format!("'{text}' - {}", found.join(", ")))
            .collect();
        match problems.is_empty() {
            true => Ok(labels),
            false => Err(format!("invalid node labels: {}", problems.join("; "))),
        }
    }
}

fn is_forbidden_label(key: &str) -> bool {
    let domain = format!(".{}", key.split_once('/').unwrap_or_default().0);
    let is_in = |parent: &&str| domain.ends_with(&format!(".{parent}"));
    ["kubernetes.io", "k8s.io"].iter().any(is_in)
        && !LABEL_DOMAINS.iter().any(is_in)
        && !LABELS.split(", ").any(|label| label == key)
}

/// A flag's value as the configuration has it. Null leaves the field as it is.
fn convert(kind: &str, text: &str) -> Result<Value, String> {
    let integer = |bits| strconv::parse_int(text.as_bytes(), 0, bits).map_err(|e| e.to_string());
    let items = || text.split(',').filter(|item| !item.is_empty());
    let parts = |separator| Vec::from_iter(text.split(separator).filter(|_| !text.is_empty()));
    Ok(match kind {
        "bool" => (strconv::parse_bool(text.as_bytes()).is_ok_and(|is_on| is_on)).into(),
        "int32" => integer(32)?.into(),
        "int64" => integer(64)?.into(),
        "level" => strconv::parse_u64(text.as_bytes(), 10)
            .map_err(|e| e.to_string())?
            .into(),
        "duration" => go::signed_duration(go::parse_duration(text)?).into(),
        "ip" if text.is_empty() => Value::Null,
        "ip" => match text.parse::<std::net::IpAddr>() {
            Ok(_) => text.into(),
            Err(_) => return Err(format!("{text:?} is not a valid IP address")),
        },
        "list" => parts(',').into(),
        "map" => pairs(items(), '=', "string")?.into(),
        "pair" => pairs([text].into_iter(), '=', "string")?.into(),
        "thresholds" => pairs(items(), '<', "string")?.into(),
        "headers" => Value::from_iter(
            (pairs(items(), ':', "string")?.into_iter()).map(|(key, value)| (key, vec![value])),
        ),
        "gates" => gates(pairs(items(), '=', "bool")?)?,
        "taints" => taints(&parts(','))?,
        "memory" => (parts(';').into_iter().map(reservation)).collect::<Result<_, _>>()?,
        _ => text.into(),
    })
}

fn pairs<'a>(
    items: impl Iterator<Item = &'a str>,
    separator: char,
    value_type: &str,
) -> Result<Map<String, Value>, String> {
    let pairs = items.map(|item| match item.split_once(separator) {
        Some((key, value)) => Ok((key.trim().to_owned(), value.trim().into())),
        None => Err(format!(
            "malformed pair, expect string{separator}{value_type}"
        )),
    });
    pairs.collect()
}

fn gates(pairs: Map<String, Value>) -> Result<Value, String> {
    let gates = pairs.into_iter().map(|(name, value)| {
        let text = value.as_str().unwrap_or_default();
        match strconv::parse_bool(text.as_bytes()) {
            Ok(is_on) => Ok((name, is_on)),
            Err(error) => Err(format!("invalid value of {name}: {text}, err: {error}")),
        }
    });
    gates.collect()
}

fn taints(specs: &[&str]) -> Result<Value, String> {
    let mut taints: Vec<Value> = Vec::new();
    // A final `-` removes a taint, which a new Node doesn't have.
    for spec in specs.iter().filter(|spec| !spec.ends_with('-')) {
        let invalid = format!("invalid taint spec: {spec}");
        let [pair, effect] = Vec::from_iter(spec.split(':'))[..] else {
            let problems = names::qualified_name(spec).join("; ");
            let is_bad_key = !spec.contains(':') && !problems.is_empty();
            return Err(if is_bad_key {
                format!("{invalid}, {problems}")
            } else {
                invalid
            });
        };
        if !TAINT_EFFECTS.contains(&effect) {
            return Err(format!(
                "invalid taint effect: {effect}, unsupported taint effect"
            ));
        }
        let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
        if value.contains('=') {
            return Err(invalid);
        }
        for problems in [names::label_value(value), names::qualified_name(key)] {
            if !problems.is_empty() {
                return Err(format!("{invalid}, {}", problems.join("; ")));
            }
        }
        if (taints.iter()).any(|other| other["key"] == key && other["effect"] == effect) {
            return Err(format!(
                "duplicated taints with the same key and effect: {{{key} {value} {effect} <nil>}}"
            ));
        }
        let mut taint = json!({"key": key, "effect": effect});
        object::set_nonempty(&mut taint, "value", value);
        taints.push(taint);
    }
    Ok(taints.into())
}

/// An item of `--reserved-memory`, such as `0:memory=1Gi`.
fn reservation(text: &str) -> Result<Value, String> {
    let (node, limits) = text.split_once(':').ok_or_else(|| {
        let expected = "numaNodeID:type=quantity[,type=quantity...]";
        format!("the reserved memory has incorrect format, expected {expected}, got {text}")
    })?;
    let node: i32 = node
        .parse()
        .map_err(|_| format!("failed to convert the NUMA node ID, expected integer, got {node}"))?;
    let mut reservation = json!({"numaNode": node});
    for limit in limits.split(',') {
        let (name, amount) = limit.split_once('=').ok_or_else(|| {
            format!("the reserved limit has incorrect value, expected type=quantity, got {limit}")
        })?;
        if name != "memory" && !name.starts_with("hugepages-") {
            return Err(format!(
                "memory type conversion error, unknown type: {name:?}"
            ));
        }
        schema::quantity(amount).map_err(|_| format!("failed to parse the quantity: {amount}"))?;
        reservation["limits"][name] = amount.into();
    }
    Ok(reservation)
}
