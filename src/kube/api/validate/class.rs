//! Validation of PriorityClasses and RuntimeClasses. (`pkg/apis/{scheduling,node}/validation`,
//! 1.37.)

use super::field::{Field, same};
use super::scheduling::tolerations;
use super::{dns_label, internal};

/// The built-in priority classes.
const SYSTEM: [(&str, i64); 2] = [
    ("system-node-critical", 2_000_001_000),
    ("system-cluster-critical", 2_000_000_000),
];

/// A PriorityClass.
pub(crate) fn priority(class: &Field<'_>) {
    const MOST: i64 = 1_000_000_000;
    let (name, value) = (class.at("metadata.name"), class.int_at("value"));
    let policy = class.at("preemptionPolicy");
    if class.old.is_some() {
        if class.at("value").changed() {
            class
                .at("value")
                .forbidden("may not be changed in an update.");
        }
        policy.immutable();
        return;
    }
    if name.text().starts_with("system-") {
        let name = name.text();
        let known = SYSTEM.iter().find(|(system, _)| *system == name);
        let why = match known {
            None => format!("{name} is not a known system priority class"),
            Some((_, right)) if *right != value => {
                format!("value of {name} PriorityClass must be {right}")
            }
            Some(_) if class.at("globalDefault").value == true => {
                format!("globalDefault of {name} PriorityClass must be false")
            }
            Some(_) => String::new(),
        };
        if !why.is_empty() {
            class.at("metadata.name").forbidden(&format!("priority class names with 'system-' prefix are reserved for system use only. error: {why}"));
        }
    } else if value > MOST {
        class.at("value").forbidden(&format!(
            "maximum allowed value of a user defined priority is {MOST}"
        ));
    }
    if policy.is_set() && policy.required("") {
        policy.one_of(&["PreemptLowerPriority", "Never"]);
    }
}

/// A RuntimeClass.
pub(crate) fn runtime(class: &Field<'_>) {
    class.at("handler").fixed();
    if class.old.is_none() && !class.at("handler").is_empty() {
        class.at("handler").declared().format(dns_label);
    }
    class.at("scheduling.nodeSelector").labels();
    tolerations(&class.at("scheduling"));
    let given = class.items("scheduling.tolerations");
    for (index, toleration) in given.iter().enumerate() {
        if given[..index]
            .iter()
            .any(|other| same(other.value, toleration.value))
        {
            toleration.duplicate_text(&internal::json("Toleration", toleration.value), "");
        }
    }
}
