//! `version`, `info` and `runtime-config`.

use cri::method;
use cri::v1::{Empty, StatusRequest};
use serde_json::{Value, json};

use crate::context::Cx;
use crate::json;
use crate::output::{self, Context as _, Details, Result, print};

pub(crate) fn version(cx: &Cx) -> Result {
    let response = cx
        .call(method::VERSION, &Empty {})
        .context("getting the runtime version")?;
    print(&format!(
        "Version:  {}\nRuntimeName:  {}\nRuntimeVersion:  {}\nRuntimeApiVersion:  {}\n",
        response.version,
        response.runtime_name,
        response.runtime_version,
        response.runtime_api_version
    ))
}

pub(crate) fn info(cx: &Cx) -> Result {
    const CONTEXT: &str = "getting status of runtime";
    let response = cx
        .call(
            method::STATUS,
            &StatusRequest {
                verbose: !cx.args.has("quiet"),
            },
        )
        .context(CONTEXT)?;
    let status = json::value(&response.status.unwrap_or_default());
    let mut document = Details {
        status,
        info: response.info,
        ..Details::default()
    }
    .to_json();
    if let Some(features) = response.features {
        document["features"] = omit_empty(
            json!({ "supplemental_groups_policy": features.supplemental_groups_policy }),
        );
    }
    let handlers = response.runtime_handlers.iter().map(|handler| {
        let features = handler.features.unwrap_or_default();
        let features = omit_empty(json!({
            "recursive_read_only_mounts": features.recursive_read_only_mounts,
            "user_namespaces": features.user_namespaces,
        }));
        omit_empty(json!({ "name": handler.name, "features": features }))
    });
    document["runtimeHandlers"] = handlers.collect();
    output::document(&cx.args, &document).context(CONTEXT)
}

/// crictl prints features with `encoding/json` instead of protojson.
fn omit_empty(mut object: Value) -> Value {
    if let Some(members) = object.as_object_mut() {
        members.retain(|_, value| value != "" && *value != false);
    }
    object
}

pub(crate) fn runtime_config(cx: &Cx) -> Result {
    let response = cx
        .call(method::RUNTIME_CONFIG, &Empty {})
        .context("get runtime config: call RuntimeConfig RPC")?;
    print(&format!(
        "cgroup driver:   {}\n",
        response
            .linux
            .unwrap_or_default()
            .cgroup_driver()
            .as_str_name()
    ))
}
