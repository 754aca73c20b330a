//! Validation of StorageClasses, CSI objects and VolumeAttachments. (`pkg/apis/storage/validation`,
//! 1.37.)

use serde_json::Value;

use super::field::Field;
use super::persistent_volume::driver_name;
use super::{dns_subdomain, internal, qualified_name};
use kube_api::object::{at, list, remove, text};

/// A StorageClass.
pub(crate) fn class(class: &Field<'_>) {
    const IMMUTABLE_FIELDS: [&str; 4] = [
        "provisioner",
        "parameters",
        "reclaimPolicy",
        "volumeBindingMode",
    ];
    let provisioner = class.at("provisioner");
    if provisioner.declared().required("") {
        let lower = provisioner.text().to_lowercase();
        provisioner.with_value(&lower.into()).format(qualified_name);
    }
    parameters(class);
    if !class.at("reclaimPolicy").is_empty() {
        class.at("reclaimPolicy").one_of(&["Delete", "Retain"]);
    }
    class
        .at("volumeBindingMode")
        .one_of(&["Immediate", "WaitForFirstConsumer"]);
    for (term, repeated) in &class.items_with_duplicates("allowedTopologies", &[]) {
        topology(term);
        let rules = term.at("matchLabelExpressions");
        if rules.is_empty() || *repeated {
            rules.duplicate_text("\"\"", "");
        }
    }
    for field in IMMUTABLE_FIELDS {
        class.at(field).declared().immutable();
    }
}

fn topology(term: &Field<'_>) {
    for (rule, repeated) in term.items_with_duplicates("matchLabelExpressions", &["key"]) {
        rule.require_fields(&["values"]);
        for (value, repeated) in rule.items_with_duplicates("values", &[]) {
            if repeated {
                value.duplicate();
            }
        }
        rule.at("key").format(qualified_name);
        if repeated {
            rule.at("key").duplicate();
        }
    }
}

fn parameters(class: &Field<'_>) {
    let parameters = class.at("parameters");
    if class.entries("parameters").len() > 512 {
        return parameters.too_long(512);
    }
    if parameters.key("").is_set() {
        parameters.invalid_as(&"".into(), "field can not be empty.");
    }
    total_size(&parameters);
}

/// Limits the total size of a map's keys and values.
pub(super) fn total_size(map: &Field<'_>) {
    const MAX_BYTES: usize = 256 * 1024;
    let entries = map.value.as_object().into_iter().flatten();
    if entries
        .map(|(key, value)| key.len() + value.as_str().map_or(0, str::len))
        .sum::<usize>()
        > MAX_BYTES
    {
        map.too_long(MAX_BYTES);
    }
}

/// A VolumeAttributesClass.
pub(crate) fn attributes_class(class: &Field<'_>) {
    for field in ["driverName", "parameters"] {
        if class.at(field).changed() {
            class
                .at(field)
                .forbidden(&format!("updates to {field} are forbidden."));
        }
    }
    class
        .at("driverName")
        .with_value(&class.text_at("driverName").to_lowercase().into())
        .required_as(qualified_name);
    parameters(class);
    class
        .at("parameters")
        .required("must contain at least one key/value pair");
}

/// A CSIDriver.
pub(crate) fn driver(driver: &Field<'_>) {
    let spec = driver.at("spec");
    spec.at("fsGroupPolicy")
        .one_of(&["File", "None", "ReadWriteOnceWithFSType"]);
    for (request, repeated) in spec.items_with_duplicates("tokenRequests", &["audience"]) {
        let audience = request.at("audience");
        if repeated {
            audience.duplicate();
            continue;
        }
        let seconds = request.at("expirationSeconds");
        match seconds.value.as_i64() {
            Some(..600) => seconds.invalid("may not specify a duration less than 10 minutes"),
            Some(0x1_0000_0001..) => {
                seconds.invalid("may not specify a duration larger than 2^32 seconds");
            }
            _ => {}
        }
    }
    for mode in spec.items("volumeLifecycleModes") {
        // The reference names the list, not the item.
        let list = spec.at("volumeLifecycleModes").with_value(mode.value);
        list.required_one_of(&["Persistent", "Ephemeral"]);
    }
    let period = spec.at("nodeAllocatableUpdatePeriodSeconds");
    if period.value.as_i64().is_some_and(|seconds| seconds < 10) {
        period.invalid("must be greater than or equal to 10 seconds");
    }
    let in_secrets = spec.at("serviceAccountTokenInSecrets");
    if in_secrets.is_set() && spec.at("tokenRequests").is_empty() {
        in_secrets
            .invalid("serviceAccountTokenInSecrets is set but no tokenRequests are specified");
    }
    let attach = spec.at("attachRequired");
    attach.with_path("spec.attachedRequired").immutable();
    spec.at("volumeLifecycleModes").immutable();
}

/// A CSINode.
pub(crate) fn node(node: &Field<'_>) {
    let drivers = node.items("spec.drivers");
    for (driver, repeated) in node.items_with_duplicates("spec.drivers", &["name"]) {
        let (name, id) = (driver.at("name"), driver.at("nodeID"));
        driver_name(&name);
        if id.required("") && id.text().len() > 256 {
            id.invalid("must be 256 characters or less");
        }
        driver.at("allocatable.count").at_least(0);
        if repeated {
            name.duplicate();
        }
        for (key, repeated) in driver.items_with_duplicates("topologyKeys", &[]) {
            // The reference names the driver, not the key.
            driver.with_value(key.value).required("");
            if repeated {
                driver.with_value(key.value).duplicate();
            }
            driver.with_value(key.value).format(qualified_name);
        }
    }
    let old = node.old.map(|old| list(old, "spec.drivers"));
    for driver in &drivers {
        let named = |other: &&Value| text(other, "name") == driver.text_at("name");
        let before = old.unwrap_or_default().iter().find(named);
        let fixed = |driver: &Value| {
            let mut driver = driver.clone();
            remove(&mut driver, "allocatable");
            internal::json("CSINodeDriver", &driver)
        };
        let now = fixed(driver.value);
        if before.is_some_and(|before| fixed(before) != now) {
            let list = node.at("spec.drivers");
            list.invalid_text(&now, "field is immutable");
        }
    }
}

/// A CSIStorageCapacity.
pub(crate) fn capacity(capacity: &Field<'_>) {
    capacity.at("nodeTopology").selector();
    capacity.at("storageClassName").format(dns_subdomain);
    capacity.at("capacity").not_negative();
    capacity
        .at("nodeTopology")
        .immutable_typed("*LabelSelector");
    capacity.at("storageClassName").immutable();
}

/// A VolumeAttachment.
pub(crate) fn attachment(attachment: &Field<'_>) {
    let spec = attachment.at("spec");
    let (source, attacher) = (spec.at("source"), spec.at("attacher"));
    if spec.changed() {
        driver_name(&attacher);
    }
    let volume = source.at("persistentVolumeName");
    match (
        volume.is_set(),
        at(source.value, "inlineVolumeSpec").is_null(),
    ) {
        (false, true) => {
            source.missing("must specify exactly one of inlineVolumeSpec and persistentVolumeName")
        }
        (true, false) => source
            .forbidden("must specify exactly one of inlineVolumeSpec and persistentVolumeName"),
        (true, true) => {
            volume.required("must specify non empty persistentVolumeName");
        }
        (false, false) => super::persistent_volume::inline(&source.at("inlineVolumeSpec")),
    }
    spec.at("nodeName").format(dns_subdomain);
    if volume.is_set() {
        volume.format(dns_subdomain);
    }
    if spec.changed() {
        spec.declared().immutable();
    } else if attacher.declared().required("") {
        // The usual rule, except that upper case is allowed.
        let lower = dns_subdomain(&attacher.text().to_lowercase());
        attacher.declared().format(|_| {
            let texts = lower.iter().map(|text| {
                let text = text.replace("a lowercase RFC", "an RFC");
                let text = text.replace("lower case alphanumeric", "alphanumeric");
                text.replace("'example.com'", "'Example.com'")
            });
            texts.collect::<Vec<_>>()
        });
        if attacher.text().chars().count() > 63 {
            attacher.declared().add_text(
                "FieldValueTooLong",
                "Too long: may not be more than 63 characters".to_owned(),
            );
        }
    }
}
