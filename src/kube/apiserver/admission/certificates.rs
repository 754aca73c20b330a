//! CertificateApproval, CertificateSigning and CertificateSubjectRestriction.

use kube_api::object::{at, text};
use pki::signing;
use serde_json::Value;

use super::{Request, Verdict};
use crate::authz::Attributes;

/// Requires permission to use `verb` on the request's signer, or on all signers of its domain.
pub(crate) async fn require(request: &Request<'_>, verb: &str) -> Verdict {
    let signer = text(request.old, "spec.signerName");
    for name in [
        signer,
        &format!("{}/*", signer.split('/').next().unwrap_or("")),
    ] {
        let wanted = Attributes::for_object(verb, &request.resource.group, "signers", "", name);
        if request
            .app
            .authorizer
            .authorize(request.user, &wanted)
            .await
            .allowed
        {
            return Ok(());
        }
    }
    Err(request.forbidden(format!(
        "user not permitted to {verb} requests with signerName {}",
        go::quote(signer)
    )))
}

pub(crate) async fn signing(request: &Request<'_>, csr: &Value) -> Verdict {
    if ["status.certificate", "status.conditions"]
        .iter()
        .all(|path| at(request.old, path) == at(csr, path))
    {
        return Ok(());
    }
    require(request, "sign").await
}

pub(crate) async fn subject(request: &Request<'_>, csr: &Value) -> Verdict {
    let masters = parse(csr).is_some_and(|csr| {
        csr.organizations
            .iter()
            .any(|group| group == "system:masters")
    });
    if masters && text(csr, "spec.signerName") == signing::API_CLIENT {
        return Err(request.forbidden("use of kubernetes.io/kube-apiserver-client signer with system:masters group is not allowed"));
    }
    Ok(())
}

/// The PKCS #10 request; `None` if it is malformed, which validation reports.
pub(crate) fn parse(csr: &Value) -> Option<signing::Request> {
    signing::Request::parse(&go::base64::decode(text(csr, "spec.request")).ok()?).ok()
}
