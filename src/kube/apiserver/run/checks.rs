//! Checks of the flags that the real API server makes before it connects to etcd.
//!
//! Source: `cmd/kube-apiserver/app/options` and `pkg/controlplane/apiserver/options` (1.37).

use kube_api::flags::Flags;
use net::tls::{Roots, read_file};

pub(super) fn check(flags: &Flags) -> Result<(), String> {
    match &flag_errors(flags)[..] {
        [] => check_files(flags),
        [one] => Err(one.clone()),
        many => Err(format!("[{}]", many.join(", "))),
    }
}

fn flag_errors(flags: &Flags) -> Vec<String> {
    let mut found = Vec::new();
    let mut refuse =
        |is_wrong: bool, message: &str| found.extend(is_wrong.then(|| message.to_owned()));
    let lacks = |name| flags.get(name).is_none();
    for name in [
        "max-requests-inflight",
        "max-mutating-requests-inflight",
        "request-timeout",
        "min-request-timeout",
    ] {
        refuse(
            flags.get(name).is_some_and(|value| value.starts_with('-')),
            &format!("--{name} can not be negative value"),
        );
    }
    refuse(lacks("etcd-servers"), "--etcd-servers must be specified");
    refuse(
        flags
            .get("storage-backend")
            .is_some_and(|name| name != "etcd3"),
        "--storage-backend invalid, allowed values: etcd3. If not specified, it will default to 'etcd3'",
    );
    let port = flags.number("secure-port", 6443);
    refuse(
        !(1..=65535).contains(&port),
        &format!(
            "--secure-port {port} must be between 1 and 65535, inclusive. It cannot be turned off with 0"
        ),
    );
    refuse(
        lacks("service-account-issuer"),
        "service-account-issuer is a required flag",
    );
    refuse(
        lacks("service-account-key-file"),
        "either `--service-account-key-file` or `--service-account-signing-endpoint` must be set",
    );
    refuse(
        lacks("service-account-issuer") || lacks("service-account-signing-key-file"),
        "--service-account-signing-key-file, --service-account-issuer, and --api-audiences should be specified together",
    );
    found
}

/// Errors in files that are otherwise not read, or that the real server words in its own way.
fn check_files(flags: &Flags) -> Result<(), String> {
    for (flag, context) in [
        (
            "service-account-signing-key-file",
            "failed to parse service-account-issuer-key-file: ",
        ),
        ("client-ca-file", ""),
        (
            "kubelet-client-certificate",
            "problem initializing API group \"\": ",
        ),
        (
            "kubelet-client-key",
            "problem initializing API group \"\": ",
        ),
        ("proxy-client-cert-file", ""),
        ("proxy-client-key-file", ""),
    ] {
        let Some(path) = flags.get(flag) else {
            continue;
        };
        let pem = read_file(path.as_ref()).map_err(|error| format!("{context}{error}"))?;
        if flag == "client-ca-file" && Roots::from_pem(&pem).is_empty() {
            return Err(format!(
                "error loading CA bundle for \"client-ca-bundle::{path}\": data does not contain any valid RSA or ECDSA certificates"
            ));
        }
        if flag == "service-account-signing-key-file"
            && !String::from_utf8_lossy(&pem).contains("PRIVATE KEY")
        {
            return Err(format!(
                "{context}error reading private key file {path}: data does not contain a valid RSA or ECDSA private key"
            ));
        }
    }
    Ok(())
}
