//! Validation of StorageClasses, CSI objects and VolumeAttachments. (`pkg/apis/storage/validation`,
//! 1.37.)

use serde_json::Value;

use super::field::{Field, same};
use super::persistent_volume::driver_name;
use super::{dns_subdomain, internal, qualified_name};
use crate::object::{at, list, remove, text};

/// A StorageClass.
pub(crate) fn class(class: &Field<'_>) {
    const KEPT: [&str; 4] = [
        "provisioner",
        "parameters",
        "reclaimPolicy",
        "volumeBindingMode",
    ];
    let provisioner = class.at("provisioner");
    if provisioner.declared().required("") {
        let lower = provisioner.text().to_lowercase();
        provisioner.of(&lower.into()).format(qualified_name);
    }
    if class
        .entries("parameters")
        .iter()
        .any(|(key, _)| key.is_empty())
    {
        class.at("parameters").invalid("field can not be empty.");
    }
    if !class.at("reclaimPolicy").is_empty() {
        class.at("reclaimPolicy").one_of(&["Delete", "Retain"]);
    }
    class
        .at("volumeBindingMode")
        .one_of(&["Immediate", "WaitForFirstConsumer"]);
    let terms = class.items("allowedTopologies");
    for (index, term) in terms.iter().enumerate() {
        topology(term);
        let rules = term.at("matchLabelExpressions");
        let twin = |other: &Field<'_>| same(other.value, term.value);
        if rules.is_empty() || terms[..index].iter().any(twin) {
            rules.duplicate_text("\"\"", "");
        }
    }
    for field in KEPT {
        class.at(field).declared().immutable();
    }
}

fn topology(term: &Field<'_>) {
    let rules = term.items("matchLabelExpressions");
    for (index, rule) in rules.iter().enumerate() {
        let values = rule.items("values");
        rule.at("values").required("");
        for (at, value) in values.iter().enumerate() {
            if values[..at].iter().any(|other| other.value == value.value) {
                value.duplicate();
            }
        }
        let key = rule.at("key");
        key.format(qualified_name);
        if rules[..index]
            .iter()
            .any(|other| other.text_at("key") == key.text())
        {
            key.duplicate();
        }
    }
}

/// A CSIDriver.
pub(crate) fn driver(driver: &Field<'_>) {
    let spec = driver.at("spec");
    spec.at("fsGroupPolicy")
        .one_of(&["File", "None", "ReadWriteOnceWithFSType"]);
    let requests = spec.items("tokenRequests");
    for (index, request) in requests.iter().enumerate() {
        let audience = request.at("audience");
        let before = &requests[..index];
        if before
            .iter()
            .any(|other| other.text_at("audience") == audience.text())
        {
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
        let list = spec.at("volumeLifecycleModes").of(mode.value);
        list.must_be(&["Persistent", "Ephemeral"]);
    }
    let attach = spec.at("attachRequired");
    attach.called("spec.attachedRequired").immutable();
    spec.at("volumeLifecycleModes").immutable();
}

/// A CSINode.
pub(crate) fn node(node: &Field<'_>) {
    let drivers = node.items("spec.drivers");
    for (index, driver) in drivers.iter().enumerate() {
        let (name, id) = (driver.at("name"), driver.at("nodeID"));
        driver_name(&name);
        if id.required("") && id.text().len() > 256 {
            id.invalid("must be 256 characters or less");
        }
        driver.at("allocatable.count").at_least(0);
        let before = &drivers[..index];
        if before
            .iter()
            .any(|other| other.text_at("name") == name.text())
        {
            name.duplicate();
        }
        let keys = driver.items("topologyKeys");
        for (index, key) in keys.iter().enumerate() {
            // The reference names the driver, not the key.
            driver.of(key.value).required("");
            if keys[..index].iter().any(|other| other.value == key.value) {
                driver.of(key.value).duplicate();
            }
            driver.of(key.value).format(qualified_name);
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
    capacity.at("nodeTopology").immutable();
    capacity.at("storageClassName").immutable();
}

/// A VolumeAttachment.
pub(crate) fn attachment(attachment: &Field<'_>) {
    let spec = attachment.at("spec");
    let (source, attacher) = (spec.at("source"), spec.at("attacher"));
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
        (false, false) => {}
    }
    spec.at("nodeName").format(dns_subdomain);
    if volume.is_set() {
        volume.format(dns_subdomain);
    }
    if spec.changed() {
        attacher.required("");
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
    }
}
