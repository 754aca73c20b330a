//! Validation of a Pod's status. (`pkg/apis/core/validation`, 1.37.)

use serde_json::Value;

use super::field::Field;
use super::{address, annotation, dns_label, dns_subdomain, qualified_name};
use kube_api::object::{at, list, text};

/// Lists of statuses, and the containers that they describe.
const GROUPS: [(&str, &str); 3] = [
    ("containerStatuses", "containers"),
    ("initContainerStatuses", "initContainers"),
    ("ephemeralContainerStatuses", "ephemeralContainers"),
];

/// An update through `status`.
pub(crate) fn status(pod: &Field<'_>) {
    let (spec, status) = (pod.at("spec"), pod.at("status"));
    annotation::changes(&pod.at("metadata.annotations"));
    annotation::values(&pod.at("metadata.annotations"), &spec);
    for condition in status.items("conditions") {
        generation(&condition);
        condition
            .at("Type")
            .with_value(&condition.value["type"])
            .format(qualified_name);
    }
    let nominated = status.at("nominatedNodeName");
    if nominated.is_set() && nominated.changed() {
        nominated.format(dns_subdomain);
        if spec.at("nodeName").is_set() {
            nominated.forbidden("may not be set on pods that are already bound to a node");
        }
    }
    generation(&status);
    status.at("qosClass").immutable();
    transitions(&status, spec.value);
    claims(&status, spec.value);
    extended_claim(&status.at("extendedResourceClaimStatus"), spec.value);
    addresses(&status, "podIP");
    addresses(&status, "hostIP");
    for container in GROUPS
        .iter()
        .flat_map(|(statuses, _)| status.items(statuses))
    {
        if spec.text_at("os.name") == "windows" {
            container.forbid_fields(&["user.linux"], "cannot be set for a windows pod");
        }
        let user = container.at("user.linux");
        user.at("uid").between(0, u32::MAX.into());
        for group in [user.at("gid")]
            .into_iter()
            .chain(user.items("supplementalGroups"))
        {
            group.between(0, i32::MAX.into());
        }
    }
    for (statuses, group) in &GROUPS[..2] {
        for this in status.items(statuses) {
            devices(
                &this,
                find_by_name(spec.value, group, this.text_at("name")),
                status.value,
            );
        }
    }
    for this in status.items("ephemeralContainerStatuses") {
        this.forbid_fields(
            &["allocatedResourcesStatus"],
            "must not be specified in container status",
        );
    }
}

fn generation(owner: &Field<'_>) {
    if owner.int_at("observedGeneration") < 0 {
        owner
            .at("observedGeneration")
            .invalid("must be a non-negative integer");
    }
}

fn find_by_name<'a>(owner: &'a Value, path: &str, name: &str) -> Option<&'a Value> {
    list(owner, path)
        .iter()
        .find(|item| text(item, "name") == name)
}

/// A container that has ended for good can't run again.
fn transitions(status: &Field<'_>, spec: &Value) {
    let restarts_all = GROUPS
        .iter()
        .flat_map(|(_, group)| list(spec, group))
        .flat_map(|container| list(container, "restartPolicyRules"))
        .any(|rule| rule["action"] == "RestartAllContainers");
    for (statuses, group) in GROUPS {
        for old in status.with_value(status.old_value()).items(statuses) {
            let (name, code) = (
                old.text_at("name"),
                at(old.value, "state.terminated.exitCode"),
            );
            let revived = !code.is_null()
                && find_by_name(status.value, statuses, name)
                    .is_some_and(|new| at(new, "state.terminated").is_null());
            let allowed = restarts_all
                || find_by_name(spec, group, name)
                    .is_some_and(|container| restarts(spec, container, code));
            if revived && (group == "ephemeralContainers" || !allowed) {
                old.at("state")
                    .forbidden("may not be transitioned to non-terminated state");
            }
        }
    }
}

fn restarts(spec: &Value, container: &Value, exit_code: &Value) -> bool {
    let matches = |rule| {
        list(rule, "exitCodes.values").contains(exit_code)
            == (text(rule, "exitCodes.operator") == "In")
    };
    let policy = container
        .get("restartPolicy")
        .unwrap_or(&spec["restartPolicy"]);
    policy == "Always"
        || (policy == "OnFailure" && exit_code != 0)
        || list(container, "restartPolicyRules").iter().any(matches)
}

fn claims(status: &Field<'_>, spec: &Value) {
    for (claim, repeated) in status.items_with_duplicates("resourceClaimStatuses", &["name"]) {
        let name = claim.at("name");
        if find_by_name(spec, "resourceClaims", name.text()).is_none() {
            name.invalid("must match the name of an entry in `spec.resourceClaims`");
        }
        if repeated {
            name.duplicate();
        }
        claim.at("resourceClaimName").optional(dns_subdomain);
    }
}

fn extended_claim(claim: &Field<'_>, spec: &Value) {
    const NO_CONTAINER: &str =
        "must match the name of an entry in spec.initContainers.name or spec.containers.name";
    const NO_RESOURCE: &str = "must match the extended resource name of an entry in spec.initContainers.resources.requests or spec.containers.resources.requests";
    if !claim.is_set() {
        return;
    }
    claim
        .at("requestMappings")
        .required("at least one request mapping is required");
    for (mapping, repeated) in claim.items_with_duplicates("requestMappings", &[]) {
        let fields =
            ["containerName", "resourceName", "requestName"].map(|field| mapping.at(field));
        let [name, resource, request] = &fields;
        match GROUPS[..2]
            .iter()
            .find_map(|(_, group)| find_by_name(spec, group, name.text()))
        {
            None => name.invalid(NO_CONTAINER),
            Some(found) if at(found, "resources.requests")[resource.text()].is_null() => {
                resource.invalid(NO_RESOURCE)
            }
            Some(_) => {}
        }
        claim
            .at("requestName")
            .with_value(request.value)
            .format(dns_label);
        if repeated {
            fields.iter().for_each(Field::duplicate);
        }
    }
    claim.at("resourceClaimName").required_as(dns_subdomain);
}

/// Checks `podIPs` or `hostIPs`; `single` is the field that repeats the first of them.
fn addresses(status: &Field<'_>, single: &str) {
    let plural = format!("{single}s");
    let items = status.items(&plural);
    if let Some(first) = items
        .first()
        .filter(|first| first.text_at("ip") != status.text_at(single))
    {
        first
            .at("ip")
            .invalid(&format!("must be equal to `{single}`"));
    }
    for item in &items {
        address::ip(&item.with_value(&item.value["ip"]));
    }
    let all: Vec<&str> = items.iter().map(|item| item.text_at("ip")).collect();
    address::dual_stack(&status.at(&plural), "[PodIP", &all);
    if single == "podIP" && all.first() == Some(&"") {
        status.at(&plural).invalid_typed(
            "[PodIP",
            "podIP and podIPs must either both be set or both be unset",
        );
    }
}

/// Checks the reported health of a container's devices.
fn devices(this: &Field<'_>, container: Option<&Value>, pod_status: &Value) {
    const NO_CLAIM: &str = "must match one of the container's resource claims as 'claim:<claimName>/<requestName>' when container.resources.claims[*].request is set or 'claim:<claimName>' when it is empty";
    for resource in this.items("allocatedResourcesStatus") {
        let name = resource.at("name");
        match (container, name.text().strip_prefix("claim:")) {
            (Some(container), Some(claim)) => {
                let wanted = claim.split_once('/').unwrap_or((claim, ""));
                let own = list(container, "resources.claims")
                    .iter()
                    .any(|claim| (text(claim, "name"), text(claim, "request")) == wanted);
                if !own
                    && at(pod_status, "extendedResourceClaimStatus.resourceClaimName") != wanted.0
                {
                    name.invalid(NO_CLAIM);
                }
            }
            (Some(container), None)
                if at(container, "resources.requests")[name.text()].is_null() =>
            {
                name.invalid("must match one of the container's resource requests")
            }
            _ => {}
        }
        for (device, repeated) in resource.items_with_duplicates("resources", &["resourceID"]) {
            device
                .at("health")
                .required_one_of(&["Healthy", "Unhealthy", "Unknown"]);
            let message = device.at("message");
            if message.is_set() && message.required("must be non-empty if specified") {
                message.max_length(1024);
            }
            if repeated {
                device.at("resourceID").duplicate();
            }
        }
    }
}
