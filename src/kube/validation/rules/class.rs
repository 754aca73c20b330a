//! Validation of PriorityClasses and RuntimeClasses. (`pkg/apis/{scheduling,node}/validation`,
//! 1.37.)

use super::field::Field;
use super::scheduling::tolerations;
use super::{dns_label, internal};

/// The built-in priority classes.
const SYSTEM_CLASSES: [(&str, i64); 2] = [
    ("system-node-critical", 2_000_001_000),
    ("system-cluster-critical", 2_000_000_000),
];

/// A PriorityClass.
pub(crate) fn priority(class: &Field<'_>) {
    const MAX_USER_PRIORITY: i64 = 1_000_000_000;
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
        let known = SYSTEM_CLASSES.iter().find(|(system, _)| *system == name);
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
    } else if value > MAX_USER_PRIORITY {
        class.at("value").forbidden(&format!(
            "maximum allowed value of a user defined priority is {MAX_USER_PRIORITY}"
        ));
    }
    if policy.is_set() && policy.required("") {
        policy.one_of(&["PreemptLowerPriority", "Never"]);
    }
}

/// A RuntimeClass.
pub(crate) fn runtime(class: &Field<'_>) {
    let handler = class.at("handler");
    handler.immutable_with(|handler| {
        if !handler.is_empty() {
            handler.format(|name| {
                dns_label(name)
                    .into_iter()
                    .map(|text| text.replace("63 characters", "63 bytes"))
            });
        }
    });
    handler.declared().required("");
    super::resources::overhead(&class.at("overhead.podFixed").with_path("overhead"));
    class.at("scheduling.nodeSelector").labels();
    tolerations(&class.at("scheduling"));
    for (toleration, repeated) in class.items_with_duplicates(
        "scheduling.tolerations",
        &["key", "operator", "value", "effect"],
    ) {
        if repeated {
            toleration.duplicate_text(&internal::json("Toleration", toleration.value), "");
        }
    }
}
