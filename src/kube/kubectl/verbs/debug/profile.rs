//! `--profile` and `--custom`: the privileges of a debug container.

use crate::cx::Cx;
use crate::error::{Outcome, fail};
use kube_api::object::{self, flag, int, list};
use kube_api::resources::PODS;
use serde_json::{Value, json};

const CAPABILITIES: &str = "securityContext.capabilities.add";
const USER: &str = "securityContext.runAsUser";

pub(crate) struct Profile<'a> {
    name: &'a str,
    /// A partial container that is merged in last.
    custom: Option<Value>,
}

impl<'a> Profile<'a> {
    pub(crate) fn from_flags(cx: &'a Cx) -> Outcome<Self> {
        let name = cx.text("profile");
        match name {
            "general" | "baseline" | "restricted" | "netadmin" | "sysadmin" => {}
            "legacy" => eprintln!(
                "--profile=legacy is deprecated and planned to be removed in v1.39. It is \
                 recommended to specify other profile, for example \"--profile=general\"."
            ),
            _ => return fail(format!("unknown profile: {name}")),
        }
        let custom = Some(cx.text("custom")).filter(|path| !path.is_empty());
        Ok(Self {
            name,
            custom: custom.map(read_custom).transpose()?,
        })
    }

    /// Completes a container that is added to `pod`, or to a copy of it.
    pub(crate) fn in_pod(&self, mut container: Value, pod: &Value) -> Outcome<Value> {
        if self.name == "general" {
            add_capabilities(&mut container, &["SYS_PTRACE"]);
        }
        let container = self.apply(container)?;
        let needs_root = flag(&container, "securityContext.privileged")
            || !list(&container, CAPABILITIES).is_empty();
        if needs_root && int(&pod["spec"], USER) > Some(0) && int(&container, USER) != Some(0) {
            eprintln!(
                "Warning: Non-root user is configured for the entire target Pod, and some \
                 capabilities granted by debug profile may not work. Please consider using \
                 \"--custom\" with a custom profile that specifies \"{USER}: 0\"."
            );
        }
        Ok(container)
    }

    /// The spec of a Pod that debugs a node.
    pub(crate) fn node_spec(&self, node: &str, mut container: Value) -> Outcome<Value> {
        let mut spec = json!({"nodeName": node, "restartPolicy": "Never", "tolerations": [{"operator": "Exists"}]});
        if !matches!(self.name, "baseline" | "restricted") {
            for namespace in ["hostIPC", "hostNetwork", "hostPID"] {
                spec[namespace] = true.into();
            }
        }
        if matches!(self.name, "general" | "legacy" | "sysadmin") {
            spec["volumes"] = json!([{"name": "host-root", "hostPath": {"path": "/"}}]);
            container["volumeMounts"] = json!([{"name": "host-root", "mountPath": "/host"}]);
        }
        spec["containers"] = json!([self.apply(container)?]);
        Ok(spec)
    }

    /// Removes what would send traffic to a Pod's copy or restart it.
    pub(crate) fn trim_copy(&self, cx: &Cx, pod: &mut Value) {
        if self.name == "legacy" {
            object::remove(pod, "metadata.labels");
            return;
        }
        let trim = |object: &mut Value, part: &str, path: &str| {
            if !cx.bool(&format!("keep-{part}")) {
                object::remove(object, path);
            }
        };
        trim(pod, "labels", "metadata.labels");
        trim(pod, "annotations", "metadata.annotations");
        trim(pod, "init-containers", "spec.initContainers");
        for container in pod["spec"]["containers"]
            .as_array_mut()
            .into_iter()
            .flatten()
        {
            for probe in ["liveness", "readiness", "startup"] {
                trim(container, probe, &format!("{probe}Probe"));
            }
        }
        object::set_default(pod, "spec.shareProcessNamespace", true.into());
    }

    fn apply(&self, mut container: Value) -> Outcome<Value> {
        match self.name {
            "baseline" => drop(object::remove(&mut container, "securityContext")),
            "restricted" => {
                container["securityContext"] = json!({
                    "allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]},
                    "runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"},
                });
            }
            "netadmin" => add_capabilities(&mut container, &["NET_ADMIN", "NET_RAW"]),
            "sysadmin" => object::set(&mut container, "securityContext.privileged", true.into()),
            _ => {}
        }
        let Some((mut custom, shape)) = self
            .custom
            .clone()
            .and_then(|custom| Some((custom, PODS.shape()?)))
        else {
            return Ok(container);
        };
        custom["name"] = container["name"].clone();
        let [pod, patch] =
            [container, custom].map(|one| json!({"spec": {"ephemeralContainers": [one]}}));
        match kube_api::patch::strategic_merge(&pod, &patch, &shape) {
            Ok(pod) => Ok(pod["spec"]["ephemeralContainers"][0].clone()),
            Err(error) => fail(format!(
                "error creating three way patch to add debug container: {error}"
            )),
        }
    }
}

fn add_capabilities(container: &mut Value, names: &[&str]) {
    let all = object::strings(container, CAPABILITIES)
        .chain(names.iter().copied())
        .collect();
    object::set(container, CAPABILITIES, all);
}

fn read_custom(path: &str) -> Outcome<Value> {
    let text = std::fs::read_to_string(path).or_else(|error| {
        let cause = go::os::path_error("open", path.as_ref(), &error);
        fail(format!(
            "must pass a container spec json file for custom profile: {cause}"
        ))
    })?;
    let invalid = |cause: &str| {
        fail(format!(
            "{path} does not contain a valid container spec: {cause}"
        ))
    };
    let fixed = ["name", "command", "image", "lifecycle", "volumeDevices"];
    match go::yaml::parse_one(&text) {
        Err(error) => invalid(&error.to_string()),
        Ok(custom) if !custom.is_object() => invalid("expected an object"),
        Ok(custom) if fixed.iter().any(|field| !custom[field].is_null()) => fail(
            "name, command, image, lifecycle and volume devices are not modifiable via custom profile",
        ),
        Ok(custom) => Ok(custom),
    }
}
