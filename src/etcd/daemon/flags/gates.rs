//! `--feature-gates`, since 3.6 (`server/features`).

use std::collections::BTreeMap;

use etcd_version::Minor::{self, V3_6, V3_7};

use super::parse::Values;

pub(super) const FLAG: &str = "feature-gates";

struct Gate {
    name: &'static str,
    since: Minor,
    /// Beta features are on by default, alpha features off.
    beta: bool,
    /// The flag of 3.5 that it replaces; empty if the gate has no effect here.
    replaces: &'static str,
}

const fn alpha(name: &'static str, since: Minor, replaces: &'static str) -> Gate {
    Gate {
        name,
        since,
        beta: false,
        replaces,
    }
}

const fn beta(name: &'static str, since: Minor, replaces: &'static str) -> Gate {
    Gate {
        beta: true,
        ..alpha(name, since, replaces)
    }
}

const GATES: &[Gate] = &[
    alpha(
        "CompactHashCheck",
        V3_6,
        "experimental-compact-hash-check-enabled",
    ),
    beta("FastLeaseKeepAlive", V3_7, ""),
    alpha(
        "InitialCorruptCheck",
        V3_6,
        "experimental-initial-corrupt-check",
    ),
    alpha(
        "LeaseCheckpoint",
        V3_6,
        "experimental-enable-lease-checkpoint",
    ),
    alpha(
        "LeaseCheckpointPersist",
        V3_6,
        "experimental-enable-lease-checkpoint-persist",
    ),
    alpha("PriorityRequest", V3_7, ""),
    alpha("SetMemberLocalAddr", V3_6, ""),
    alpha(
        "StopGRPCServiceOnDefrag",
        V3_6,
        "experimental-stop-grpc-service-on-defrag",
    ),
    beta(
        "TxnModeWriteWithSharedBuffer",
        V3_6,
        "experimental-txn-mode-write-with-shared-buffer",
    ),
];

/// The gates that set all alpha or all beta features.
const ALL: [&str; 2] = ["AllAlpha", "AllBeta"];

fn known() -> impl Iterator<Item = &'static Gate> {
    GATES.iter().filter(|gate| gate.since <= Minor::current())
}

/// The gate that replaces a flag in the selected release.
pub(super) fn replacing(flag: &str) -> Option<&'static str> {
    known()
        .find(|gate| gate.replaces == flag)
        .map(|gate| gate.name)
}

/// The list of gates in the help.
pub(super) fn help() -> String {
    let all = [(ALL[0], false, false), (ALL[1], true, false)].into_iter();
    all.chain(known().map(|gate| (gate.name, gate.beta, gate.beta)))
        .map(|(name, beta, default)| {
            let stage = if beta { "BETA" } else { "ALPHA" };
            format!("    {name}=true|false ({stage} - default={default})\n")
        })
        .collect()
}

/// Reads `A=true,B=false`. Errors are worded as in etcd.
pub(super) fn parse(text: &str) -> Result<BTreeMap<&str, bool>, String> {
    let mut set = BTreeMap::new();
    for pair in text.split(',').filter(|pair| !pair.is_empty()) {
        let Some((name, value)) = pair.split_once('=') else {
            return Err(format!("missing bool value for {}", pair.trim()));
        };
        let (name, value) = (name.trim(), value.trim());
        let enabled = go::strconv::parse_bool(value.as_bytes())
            .map_err(|error| format!("invalid value of {name}={value}, err: {error}"))?;
        if !ALL.contains(&name) && !known().any(|gate| gate.name == name) {
            return Err(format!("unrecognized feature gate: {name}"));
        }
        set.insert(name, enabled);
    }
    Ok(set)
}

/// Turns the gates into the flags of 3.5.
pub(super) fn translate(values: &mut Values, warnings: &mut Vec<String>) -> Result<(), String> {
    let text = values.text(FLAG).to_owned();
    let set = parse(&text)?;
    for &Gate {
        name,
        beta,
        replaces,
        ..
    } in known()
    {
        let Some(&enabled) = set.get(name).or(set.get(ALL[usize::from(beta)])) else {
            continue;
        };
        if replaces.is_empty() {
            warnings.push(format!(
                "the feature gate {name} has no effect in this server"
            ));
        } else if !values.is_set(replaces) {
            values.imply(replaces, enabled.to_string());
        } else if set.contains_key(name) {
            let (old, new) = (values.bool(replaces), format!("--{FLAG}={name}={enabled}"));
            return Err(format!(
                "cannot specify both flags: --{replaces}={old} and {new} at the same time, please just use {new}"
            ));
        }
    }
    Ok(())
}
