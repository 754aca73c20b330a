//! The add-on `cert-manager`: an operator that keeps a signed certificate in the Secret of each
//! Certificate. Its issuers are self-signed, or use a CA in a Secret.
#![forbid(unsafe_code)]

mod certificate;
mod controller;
mod ingress;
mod issuer;
mod keys;
#[cfg(test)]
mod tests;

use std::{ffi::OsString, process::ExitCode};

use kube_api::flags::{Flags, Kind, Table};
use kube_api::object::text;
use kube_client::{Client, Config};
use serde_json::Value;

const NAME: &str = "cert-manager";
const API_VERSION: &str = "cert-manager.io/v1";
const FLAGS: Table = Table {
    own: &[("cluster-resource-namespace", Kind::Value)],
    other_flags: "",
};

/// The `cert-manager` program.
pub fn run(args: Vec<OsString>) -> ExitCode {
    let runtime = &mut tokio::runtime::Builder::new_current_thread();
    component::run_on(runtime, NAME, args, FLAGS, |flags| Box::pin(serve(flags)))
}

async fn serve(flags: Flags) -> Result<(), String> {
    let client = Client::new(Config::in_cluster(NAME).map_err(|error| error.to_string())?);
    let namespace = flags.get("cluster-resource-namespace");
    let namespace = namespace.unwrap_or("kube-system").to_owned();
    tokio::select! {
        () = controller::run(client, component::Clock::System, namespace) => {}
        () = component::terminated() => {}
    }
    Ok(())
}

/// The text under a key of a Secret; empty if there is none.
fn secret_text(secret: &Value, key: &str) -> String {
    let bytes = go::base64::decode(secret["data"][key].as_str().unwrap_or_default());
    String::from_utf8_lossy(&bytes.unwrap_or_default()).into_owned()
}

/// The string at `path`, or `default` if it is missing or empty.
fn text_or<'a>(object: &'a Value, path: &str, default: &'a str) -> &'a str {
    match text(object, path) {
        "" => default,
        given => given,
    }
}
