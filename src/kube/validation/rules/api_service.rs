//! Validation of APIServices. (`kube-aggregator/pkg/apis/apiregistration/validation`, 0.37.)

use super::field::Field;
use super::{dns_1035_label, dns_subdomain, path_segment};

/// An APIService.
pub(crate) fn api_service(object: &Field<'_>) {
    let (name, spec) = (object.at("metadata.name"), object.at("spec"));
    let (group, version) = (spec.at("group"), spec.at("version"));
    let expected = format!("{}.{}", version.text(), group.text());
    if !name.is_empty() && name.text() != expected && path_segment(name.text()).is_empty() {
        let expected = go::quote(&expected);
        name.invalid(&format!(
            "must be `spec.version+\".\"+spec.group`: {expected}"
        ));
    }
    if !group.is_empty() {
        group.format(dns_subdomain);
    } else if version.text() != "v1" {
        group.missing("only v1 may have an empty group and it better be legacy kube");
    }
    version.format(dns_1035_label);
    for (field, max) in [("groupPriorityMinimum", 20_000), ("versionPriority", 1000)] {
        if !(1..=max).contains(&spec.int_at(field)) {
            let rule = format!("must be positive and less than {max}");
            spec.at(field).invalid(&rule);
        }
    }
    connection(&spec);
}

fn connection(spec: &Field<'_>) {
    let (service, bundle) = (spec.at("service"), spec.at("caBundle"));
    let insecure = spec.at("insecureSkipTLSVerify");
    if !service.is_set() {
        if !bundle.is_empty() {
            let size = bundle.text().trim_end_matches('=').len() * 3 / 4;
            let shown = format!("{size} bytes").into();
            bundle.invalid_as(&shown, "local APIServices may not have a caBundle");
        }
        if insecure.value == true {
            insecure.invalid("local APIServices may not have insecureSkipTLSVerify");
        }
        return;
    }
    service.require_fields(&["namespace", "name"]);
    if !(1..=65_535).contains(&service.int_at("port")) {
        let rule = "port is not valid: must be between 1 and 65535, inclusive";
        service.at("port").invalid(rule);
    }
    if insecure.value == true && !bundle.is_empty() {
        insecure.invalid("may not be true if caBundle is present");
    }
}

/// Its status.
pub(crate) fn status(object: &Field<'_>) {
    for condition in object.items("status.conditions") {
        let status = condition.at("status");
        status.required_one_of(&["True", "False", "Unknown"]);
    }
}
