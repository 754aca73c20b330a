//! How the flags of 3.6 and 3.7 differ from those of 3.5. The rest of the server reads every
//! setting by its name in 3.5; [`translate`] makes that work.

use std::sync::LazyLock;

use etcd_version::{since_3_6, since_3_7};

use super::{
    gates,
    parse::Values,
    table::{self, Flag},
};

/// 3.6 gives each flag with this prefix a name without it, or a feature gate. 3.7 removes them.
const EXPERIMENTAL: &str = "experimental-";

/// The flags of the selected release.
pub(super) static FLAGS: LazyLock<Vec<Flag>> = LazyLock::new(|| {
    let mut flags = table::FLAGS.clone();
    flags.retain(|flag| flag.is_current);
    if since_3_6() {
        for old in flags.clone() {
            flags.extend(new_name(old.name).map(|name| Flag { name, ..old }));
        }
    }
    if since_3_7() {
        flags.retain(|flag| !flag.name.starts_with(EXPERIMENTAL));
    }
    flags
});

/// The selected release's flag of this name.
pub(super) fn find(name: &str) -> Option<&'static Flag> {
    FLAGS.iter().find(|flag| flag.name == name)
}

/// The default of a flag, even if the selected release doesn't have it; empty if no release does.
pub(super) fn default(name: &str) -> &'static str {
    let mut flags = FLAGS.iter().chain(&*table::FLAGS);
    flags
        .find(|flag| flag.name == name)
        .map_or("", |flag| flag.default)
}

/// The name that the selected release has given an experimental flag.
pub(super) fn new_name(flag: &str) -> Option<&str> {
    flag.strip_prefix(EXPERIMENTAL)
        .filter(|_| since_3_6() && gates::replacing(flag).is_none())
}

/// What to type instead of an experimental flag in the selected release.
pub(super) fn successor(flag: &str) -> Option<String> {
    let gate = gates::replacing(flag).map(|gate| format!("--{}={gate}=true", gates::FLAG));
    gate.or_else(|| new_name(flag).map(|name| format!("--{name}")))
}

/// Makes the settings of 3.6 and 3.7 readable by their names in 3.5. Returns warnings to log.
///
/// # Errors
/// Settings that contradict each other, or values that only 3.5 accepts, with etcd's message.
pub(crate) fn translate(values: &mut Values) -> Result<Vec<String>, String> {
    if !since_3_6() {
        return Ok(Vec::new());
    }
    let given = FLAGS.iter().filter(|flag| values.is_set(flag.name));
    let mut warnings = given.filter_map(|flag| deprecation(flag.name)).collect();
    gates::translate(values, &mut warnings)?;
    for old in table::FLAGS.iter().map(|flag| flag.name) {
        let Some(new) = new_name(old).filter(|new| values.is_set(new)) else {
            continue;
        };
        if values.is_set(old) {
            return Err(format!(
                "cannot set --{old} and --{new} at the same time, please use --{new} only"
            ));
        }
        values.imply(old, values.text(new).to_owned());
    }
    let stage = match values.text("v2-deprecation") {
        "write-only-skip-check" => "not-yet",
        // 3.7 ignores the v2 store.
        _ if since_3_7() => "not-yet",
        _ => "write-only",
    };
    values.imply("v2-deprecation", stage.into());
    problem(values).map_or(Ok(warnings), Err)
}

fn problem(values: &Values) -> Option<String> {
    let format = values.text("log-format");
    let hash_check_nanos = values.nanos("compact-hash-check-time");
    Some(if values.text("discovery-fallback") == "proxy" {
        "v2 proxy is deprecated, and --discovery-fallback can't be configured as \"proxy\"".into()
    } else if !matches!(format, "" | "json" | "console") {
        format!("unknown log format: {format}, supported values json, console")
    } else if values.text("auto-compaction-mode").is_empty() {
        "undefined auto-compaction-mode".into()
    } else if values.bool("experimental-enable-lease-checkpoint-persist")
        && !values.bool("experimental-enable-lease-checkpoint")
    {
        "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint".into()
    } else if hash_check_nanos <= 0 {
        format!(
            "--compact-hash-check-time must be >0 (set to {})",
            go::signed_duration(hash_check_nanos)
        )
    } else {
        return None;
    })
}

fn deprecation(flag: &str) -> Option<String> {
    let notice = match flag {
        "max-snapshots" => "in 3.6 and will be decommissioned in 3.8".into(),
        "v2-deprecation" => {
            "and scheduled for removal in v3.8. The default value is enforced, ignoring user input"
                .into()
        }
        _ => format!(
            "in v3.6 and will be decommissioned in v3.7. Use '{}' instead",
            successor(flag)?
        ),
    };
    Some(format!("--{flag} is deprecated {notice}."))
}
