//! `kubectl certificate`.
//!
//! Reference: `kubectl/pkg/cmd/certificates` of Kubernetes 1.37.

use crate::command::{Action, Command};
use crate::cx::Cx;
use crate::discovery;
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::print::ResultPrinter;
use go::pflag::{Flag, Kind};
use kube_api::object::{list, text};
use kube_api::resources;
use serde_json::json;

#[rustfmt::skip]
pub(crate) static CERTIFICATE: Command = Command {
    path: "certificate",
    about: "Modify certificate resources",
    children: &[
        &APPROVE,
        &DENY,
    ],
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static APPROVE: Command = Command {
    path: "certificate approve",
    about: "Approve a certificate signing request",
    usage: "(-f FILENAME | NAME)",
    flags: &[flags::PRINTING, flags::FILES, &[
        Flag::new("force", Kind::Bool, "false", "Update the request even if it is already approved."),
    ]],
    action: Action::Run(|cx| Box::pin(certificate(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static DENY: Command = Command {
    path: "certificate deny",
    about: "Deny a certificate signing request",
    usage: "(-f FILENAME | NAME)",
    flags: &[flags::PRINTING, flags::FILES, &[
        Flag::new("force", Kind::Bool, "false", "Update the request even if it is already denied."),
    ]],
    action: Action::Run(|cx| Box::pin(certificate(cx))),
    ..Command::EMPTY
};

/// Runs `certificate approve` and `certificate deny`.
///
/// # Errors
/// The arguments are invalid or a request fails.
async fn certificate(cx: &Cx) -> Outcome {
    let approve = cx.command == "certificate approve";
    let names: Vec<String> = if cx.args().is_empty() {
        crate::source::from_files(cx)
            .await?
            .into_iter()
            .map(|i| i.name)
            .collect()
    } else {
        cx.args().to_vec()
    };
    if names.is_empty() {
        return fail("one or more CSRs must be specified as <name> or -f <filename>");
    }
    let res = &resources::CERTIFICATE_SIGNING_REQUESTS;
    let results = ResultPrinter::new(cx)?;
    let (kind, reason, message, happened) = if approve {
        (
            "Approved",
            "KubectlApprove",
            "This CSR was approved by kubectl certificate approve.",
            "approved",
        )
    } else {
        (
            "Denied",
            "KubectlDeny",
            "This CSR was denied by kubectl certificate deny.",
            "denied",
        )
    };
    discovery::ensure_cached(cx, 4).await?;
    let mut errors = Vec::new();
    for name in names {
        let done = async {
            let item = crate::source::fetch(cx, res, &name).await?;
            if !item.res.is(res) {
                return fail(format!("{name} is not a certificate signing request"));
            }
            let mut csr = item.object.clone();
            if list(&csr, "status.conditions")
                .iter()
                .any(|c| text(c, "type") == kind)
                && !cx.bool("force")
            {
                return Ok(csr);
            }
            let now = kube_api::time::rfc3339(component::now());
            let condition = json!({"type": kind, "status": "True", "reason": reason, "message": message, "lastUpdateTime": now});
            if !csr["status"]["conditions"].is_array() {
                csr["status"]["conditions"] = json!([]);
            }
            if let Some(conditions) = csr["status"]["conditions"].as_array_mut() {
                conditions.push(condition);
            }
            cx.client()?
                .put(&format!("{}/approval", item.path()), &csr)
                .await
        };
        match done.await {
            Ok(csr) => results.print(res, &csr, happened)?,
            Err(e) => errors.push(e),
        }
    }
    Error::collect(errors)
}
