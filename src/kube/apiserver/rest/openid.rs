//! OpenID Connect discovery, with which others can verify the tokens of service accounts.
//! (`pkg/serviceaccount/openidmetadata.go`, 1.37.)

use std::collections::BTreeSet;

use kube_api::object::text;
use serde_json::json;

use super::{Context, HandlerResult, page_not_found, response};

/// GET of `/.well-known/…` and `/openid/…`. Both exist only if the issuer is an HTTPS URL.
pub(crate) fn serve(context: &Context) -> HandlerResult {
    let (tokens, settings) = (&context.app.authenticator.tokens, &context.app.settings);
    let (document, media_type) = match context.info.path.trim_end_matches('/') {
        _ if !tokens.issuer().starts_with("https://") => return page_not_found(),
        "/.well-known/openid-configuration" => {
            let algorithms =
                BTreeSet::from_iter(tokens.web_keys.iter().map(|key| text(key, "alg")));
            let keys = format!(
                "https://{}:{}/openid/v1/jwks",
                settings.advertise, settings.port
            );
            let configuration = json!({"issuer": tokens.issuer(), "jwks_uri": keys,
                "response_types_supported": ["id_token"], "subject_types_supported": ["public"],
                "id_token_signing_alg_values_supported": algorithms});
            (configuration, "application/json")
        }
        "/openid/v1/jwks" => (json!({"keys": tokens.web_keys}), "application/jwk-set+json"),
        _ => return page_not_found(),
    };
    let headers = [
        ("content-type", media_type),
        ("cache-control", "public, max-age=3600"),
    ];
    Ok(response(200, document.to_string(), &headers))
}
