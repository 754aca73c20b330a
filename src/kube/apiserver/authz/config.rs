//! Builds the chain of authorizers from the flags, or from an AuthorizationConfiguration.

use std::sync::Arc;
use std::time::Duration;

use go::quote;
use kube_api::flags::Flags;
use kube_api::object::{list, text};
use serde_json::Value;
use validation::FieldError;

use super::abac::Policies;
use super::webhook::Remote;
use super::{Chain, Mode};
use crate::config_file::{self, aggregate, quote_all};
use crate::reloading::Reloading;
use crate::webhook::Webhook;

const MODES: [&str; 6] = [
    "ABAC",
    "AlwaysAllow",
    "AlwaysDeny",
    "Node",
    "RBAC",
    "Webhook",
];
const WEBHOOK_FILE: &str = "authorization-webhook-config-file";
const WEBHOOK_VERSION: &str = "authorization-webhook-version";
const ALLOWED_TTL: &str = "authorization-webhook-cache-authorized-ttl";
const DENIED_TTL: &str = "authorization-webhook-cache-unauthorized-ttl";

/// The chain. One from a file is reloaded when the file changes.
pub(super) fn load(flags: &Flags) -> Result<Reloading<Chain>, String> {
    let flags = flags.clone();
    let Some(path) = flags.get("authorization-config").map(str::to_owned) else {
        return Reloading::new(Vec::new(), move || from_flags(&flags));
    };
    if [
        "authorization-mode",
        WEBHOOK_FILE,
        WEBHOOK_VERSION,
        ALLOWED_TTL,
        DENIED_TTL,
    ]
    .iter()
    .any(|name| flags.given(name).is_some())
    {
        return Err("--authorization-config can not be specified when --authorization-mode or --authorization-webhook-* flags are defined".into());
    }
    Reloading::new(vec![path.clone().into()], move || from_file(&flags, &path))
}

/// Builds one of [`MODES`].
fn mode(
    flags: &Flags,
    name: &str,
    remote: &dyn Fn() -> Result<Remote, String>,
) -> Result<Mode, String> {
    Ok(match name {
        "ABAC" => Mode::Abac(Policies::load(
            flags.get("authorization-policy-file").unwrap_or(""),
        )?),
        "AlwaysAllow" => Mode::AlwaysAllow,
        "Node" => Mode::Node,
        "RBAC" => Mode::Rbac,
        "Webhook" => Mode::Webhook(Box::new(remote()?)),
        _ => Mode::AlwaysDeny,
    })
}

fn from_flags(flags: &Flags) -> Result<Chain, String> {
    let mut modes = flags.all("authorization-mode");
    if modes.is_empty() {
        modes.push("AlwaysAllow".to_owned());
    }
    let unknown = modes.iter().filter(|name| !MODES.contains(&name.as_str()));
    let mut errors: Vec<String> = unknown
        .map(|name| format!("authorization-mode {} is not a valid mode", quote(name)))
        .collect();
    for (name, flag, file) in [
        ("ABAC", "authorization-policy-file", "policy"),
        ("Webhook", WEBHOOK_FILE, "config"),
    ] {
        match (modes.iter().any(|mode| mode == name), flags.get(flag)) {
            (true, None) => errors.push(format!(
                "authorization-mode {name}'s authorization {file} file not passed"
            )),
            (false, Some(_)) => errors.push(format!("cannot specify --{flag} without mode {name}")),
            _ => {}
        }
    }
    if (1..modes.len()).any(|index| modes[..index].contains(&modes[index])) {
        errors.push(format!(
            "authorization-mode {} has mode specified more than once",
            quote_all(&modes)
        ));
    }
    aggregate(&errors)?;
    let remote = || {
        let ttls = [(ALLOWED_TTL, 300_000), (DENIED_TTL, 30_000)]
            .map(|(name, default_ms)| Duration::from_millis(flags.duration_ms(name, default_ms)));
        let webhook = Webhook::from_kubeconfig(
            flags.get(WEBHOOK_FILE).unwrap_or(""),
            Duration::from_secs(30),
            ttls,
        )?;
        match flags.get(WEBHOOK_VERSION).unwrap_or("v1beta1") {
            version @ ("v1" | "v1beta1") => Ok(Remote {
                webhook,
                version: version.to_owned(),
                deny_on_error: false,
            }),
            other => Err(format!(
                "unsupported webhook authorizer version {other:?}, supported versions are \"v1\", \"v1beta1\""
            )),
        }
    };
    let mut chain = Vec::new();
    for name in &modes {
        let mode =
            mode(flags, name, &remote).map_err(|e| format!("invalid authorization config: {e}"))?;
        chain.push((
            if name == "Webhook" {
                "default".to_owned()
            } else {
                name.to_lowercase()
            },
            mode,
        ));
    }
    Ok(Arc::new(chain))
}

fn from_file(flags: &Flags, path: &str) -> Result<Chain, String> {
    let versions = [
        "apiserver.config.k8s.io/v1",
        "apiserver.config.k8s.io/v1beta1",
        "apiserver.config.k8s.io/v1alpha1",
    ];
    let unreadable = |e| format!("failed to load AuthorizationConfiguration from file: {e}");
    let file = config_file::parse(&config_file::read(path)?).map_err(unreadable)?;
    config_file::check_type(&file, "AuthorizationConfiguration", &versions).map_err(unreadable)?;
    let entries = list(&file, "authorizers");
    aggregate(&validate(entries))?;
    let mut chain = Vec::new();
    for entry in entries {
        let (kind, name) = (text(entry, "type"), text(entry, "name"));
        if kind != "Webhook" && name != kind.to_lowercase() {
            return Err(format!(
                "expected name {} for authorizer {kind} instead of {name}",
                kind.to_lowercase()
            ));
        }
        chain.push((
            name.to_owned(),
            mode(flags, kind, &|| remote(&entry["webhook"]))?,
        ));
    }
    Ok(Arc::new(chain))
}

fn validate(entries: &[Value]) -> Vec<FieldError> {
    if entries.is_empty() {
        return vec![FieldError::required(
            "authorizers",
            "at least one authorization mode must be defined",
        )];
    }
    let mut errors = Vec::new();
    for (index, entry) in entries.iter().enumerate() {
        let path = |field: &str| format!("authorizers[{index}].{field}");
        let required = |field: &str, allowed: &[&str]| match text(entry, field) {
            "" => Some(FieldError::required(path(field), "")),
            value if allowed.is_empty() || allowed.contains(&value) => None,
            value => Some(FieldError::unsupported(path(field), value, allowed)),
        };
        let unique = |field: &str| {
            entries[..index]
                .iter()
                .any(|other| other[field] == entry[field])
                .then(|| FieldError::duplicate(path(field), &entry[field]))
        };
        let is_webhook = entry["type"] == "Webhook";
        errors.extend(
            required("type", &MODES)
                .or(unique("type").filter(|_| !is_webhook))
                .or(required("name", &[]))
                .or(unique("name")),
        );
        if is_webhook && entry["webhook"].is_null() {
            errors.push(FieldError::required(
                path("webhook"),
                "required when type=Webhook",
            ));
        } else if is_webhook {
            errors.extend(required("webhook.timeout", &[]));
            errors.extend(required(
                "webhook.subjectAccessReviewVersion",
                &["v1", "v1beta1"],
            ));
            errors.extend(required("webhook.failurePolicy", &["NoOpinion", "Deny"]));
            errors.extend(
                required("webhook.connectionInfo.type", &["KubeConfigFile"])
                    .or(required("webhook.connectionInfo.kubeConfigFile", &[])),
            );
        }
        if !list(entry, "webhook.matchConditions").is_empty() {
            errors.push(FieldError::forbidden(
                path("webhook.matchConditions"),
                "kubedrill does not implement match conditions for authorization webhooks",
            ));
        }
    }
    errors
}

fn remote(settings: &Value) -> Result<Remote, String> {
    let duration = |field: &str, default: &str| {
        go::parse_duration(settings[field].as_str().unwrap_or(default))
            .map(|nanos| Duration::from_nanos(nanos.try_into().unwrap_or(0)))
    };
    let ttl = |switch: &str, field, default| {
        if settings[switch] == false {
            Ok(Duration::ZERO)
        } else {
            duration(field, default)
        }
    };
    let ttls = [
        ttl("cacheAuthorizedRequests", "authorizedTTL", "5m")?,
        ttl("cacheUnauthorizedRequests", "unauthorizedTTL", "30s")?,
    ];
    Ok(Remote {
        webhook: Webhook::from_kubeconfig(
            text(settings, "connectionInfo.kubeConfigFile"),
            duration("timeout", "")?,
            ttls,
        )?,
        version: text(settings, "subjectAccessReviewVersion").to_owned(),
        deny_on_error: settings["failurePolicy"] == "Deny",
    })
}
