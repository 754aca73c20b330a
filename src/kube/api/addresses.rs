//! The IPAddress objects that stand for the cluster IPs of Services.

use serde_json::{Value, json};

use crate::object;

const MANAGED_BY: &str = "ipaddress.kubernetes.io/managed-by";
const ALLOCATOR: &str = "ipallocator.k8s.io";

/// Whether the API server made this IPAddress for a Service.
pub fn is_allocated(address: &Value) -> bool {
    object::label(address, MANAGED_BY) == ALLOCATOR
}

/// A Service's cluster IP, if it has one.
pub fn cluster_ip(service: &Value) -> Option<&str> {
    Some(object::text(service, "spec.clusterIP")).filter(|ip| !matches!(*ip, "" | "None"))
}

/// The IPAddress for a Service's cluster IP.
pub fn for_service(ip: &str, service: &Value) -> Value {
    let labels = json!({"ipaddress.kubernetes.io/ip-family": "IPv4", MANAGED_BY: ALLOCATOR});
    let parent = json!({"resource": "services", "namespace": object::namespace(service), "name": object::name(service)});
    json!({"metadata": {"name": ip, "labels": labels}, "spec": {"parentRef": parent}})
}
