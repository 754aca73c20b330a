//! The `kubeconfig` probe.

use std::path::Path;

use kube_api::kubeconfig::{self, Overrides, ResolvedContext};
use kube_api::object::{list, text};
use kube_client::Config;
use lab_format::{Cluster, Table};
use rustls_pki_types::{CertificateDer, pem::PemObject};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use x509_parser::prelude::{FromDer, X509Certificate};

use super::{flags, process};
use crate::{
    probe::{Probe, ProbeContext, Result},
    probes::local,
    verdict::Outcome,
};

const ADMINISTRATORS: [&str; 2] = ["system:masters", "kubeadm:cluster-admins"];

/// Logs in from the node with a kubeconfig's current context, which must verify the server. Plugins
/// aren't run, and impersonation is refused.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct KubeconfigProbe {
    /// The file's path, or the name of a process, for each kubeconfig in its flags.
    kubeconfig: String,
    /// The user as whom it must log in, without being in a group of administrators.
    #[serde(default)]
    user: String,
    /// The file must hold no credentials but certificates of `user`.
    #[serde(default)]
    nobody_else: bool,
    /// The namespace that the context must have.
    #[serde(default)]
    context_namespace: String,
    /// If true, it must be allowed everything. If false, the probe doesn't log in: the certificate
    /// must have no group of administrators, and a process that doesn't run passes.
    administrator: Option<bool>,
}

type Reader<'a> = &'a dyn Fn(&str) -> Result<String>;

impl Probe for KubeconfigProbe {
    const KEY: &str = "kubeconfig";

    fn default_name(&self) -> String {
        match (self.administrator, self.user.as_str()) {
            (Some(false), _) => format!("{} has no administrator's credentials", self.kubeconfig),
            (_, "") => format!("{} can log in", self.kubeconfig),
            (_, user) => format!("{} logs in as {user}", self.kubeconfig),
        }
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        cluster.require_kubernetes(table, Self::KEY);
        if self.kubeconfig.contains(['/', '.']) {
            table.require_absolute(Self::KEY, &self.kubeconfig);
        }
        if self.nobody_else && self.user.is_empty() {
            table.error(
                "",
                "lab::missing-key",
                "`nobody_else` requires `user`",
                "expected `user`",
            );
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let (name, node) = (&self.kubeconfig, &context.node);
        if name.starts_with('/') {
            let read = |path: &str| node.required_text(path, "a kubeconfig and its files");
            return self.check_file(context, name, &read);
        }
        let location = format!("the processes on {}", node.name);
        let failed = |found| Outcome::failed(&location, found, "it to run with a kubeconfig");
        let all = process::all(context, &location)?;
        let process = match process::newest(&all, name) {
            Some(process) => process,
            None if self.administrator == Some(false) => return Ok(Outcome::passed("")),
            None => return Err(failed(format!("{name} is not running"))),
        };
        let (words, read) = (process::arguments(process), |path: &str| {
            process::read(node, process, path)
        });
        let path = flags::value_of(&words, "--kubeconfig");
        let path = path.ok_or_else(|| failed(format!("{name} has no --kubeconfig")))?;
        for flag in ["--authentication-kubeconfig", "--authorization-kubeconfig"] {
            if let Some(other) =
                flags::value_of(&words, flag).filter(|one| !["", path].contains(one))
            {
                self.check_file(context, other, &read)?;
            }
        }
        self.check_file(context, path, &read)
    }
}

/// The files of each may have to be read.
const MAX_USERS: usize = 32;

impl KubeconfigProbe {
    fn check_file(&self, context: &ProbeContext<'_>, path: &str, read: Reader<'_>) -> Result {
        let failed = |found: String| Outcome::failed(context.node.location(path), found, "");
        let invalid = |error: kubeconfig::KubeconfigError| failed(error.to_string());
        let mut file = kubeconfig::parse(path, &read(path)?).map_err(invalid)?;
        kubeconfig::make_paths_absolute(
            &mut file,
            Path::new(path).parent().unwrap_or(Path::new("/")),
        );
        let mut current =
            kubeconfig::resolve_context(&file, &Overrides::default()).map_err(invalid)?;
        embed_files(&mut current.cluster, read)?;
        embed_files(&mut current.user, read)?;
        if list(&file, "users").len() > MAX_USERS {
            return Err(failed(format!("it has more than {MAX_USERS} users")));
        }
        for entry in list(&file, "users").iter().filter(|_| self.nobody_else) {
            let mut user = entry["user"].as_object().cloned().unwrap_or_default();
            embed_files(&mut user, read)?;
            if ["token", "exec", "password", "auth-provider"]
                .iter()
                .any(|key| user.contains_key(*key))
            {
                return Err(failed(
                    "it has other means to log in than certificates".into(),
                ));
            }
            if let Some((name, _)) = subject(&user).filter(|(name, _)| *name != self.user) {
                return Err(failed(format!("it holds the certificate of {name}")));
            }
        }
        if self.administrator != Some(false) || !self.user.is_empty() {
            self.log_in(context, &current, &failed)?;
            // The file's own server could be any program.
            let authority = context
                .certificates
                .get("api-ca.crt")
                .map(go::base64::encode);
            current.cluster = Map::from_iter([
                (
                    "server".into(),
                    format!("https://{}:6443", context.api.address()).into(),
                ),
                ("certificate-authority-data".into(), authority.into()),
            ]);
            self.log_in(context, &current, &failed)?;
        } else if current.user.contains_key("token") {
            return Err(failed("it has a token, which could be anybody's".into()));
        }
        if !self.administrator.unwrap_or(self.user.is_empty())
            && let Some((name, true)) = subject(&current.user)
        {
            return Err(failed(format!(
                "it has the certificate of {name}, an administrator"
            )));
        }
        match ["", &current.namespace].contains(&self.context_namespace.as_str()) {
            true => Ok(Outcome::passed("")),
            false => Err(failed(format!("its namespace is {}", current.namespace))),
        }
    }

    fn log_in(
        &self,
        context: &ProbeContext<'_>,
        current: &ResolvedContext,
        failed: &dyn Fn(String) -> Outcome,
    ) -> Result<()> {
        let config = client_config(current).map_err(failed)?;
        let review = |group: &str, kind: &str, spec: Value| -> Result<Value> {
            let path = format!("/apis/{group}.k8s.io/v1/{}s", kind.to_lowercase());
            let body =
                json!({"apiVersion": format!("{group}.k8s.io/v1"), "kind": kind, "spec": spec});
            let answer = local::request(&context.node, config.clone(), &path, Some(&body))?;
            let answer = answer.map_err(|why| failed(format!("it can't log in: {why}")))?;
            go::json::from_slice(&answer).map_err(|_| failed("its server sends no JSON".into()))
        };
        let answer = review("authentication", "SelfSubjectReview", Value::Null)?;
        let name = text(&answer, "status.userInfo.username");
        if name.is_empty() || !["", name].contains(&self.user.as_str()) {
            return Err(failed(format!("it logs in as {name}")));
        }
        let all = json!({"resourceAttributes": {"verb": "*", "group": "*", "resource": "*"}});
        if self.administrator == Some(true)
            && review("authorization", "SelfSubjectAccessReview", all)?["status"]["allowed"] != true
        {
            return Err(failed(format!(
                "it logs in as {name}, who may not do everything"
            )));
        }
        Ok(())
    }
}

fn client_config(current: &ResolvedContext) -> std::result::Result<Config, String> {
    if current.cluster.is_empty() {
        return Err("it has no valid current context".into());
    }
    if current.user.contains_key("exec") || current.user.contains_key("as") {
        return Err("it runs a program to log in, or impersonates a user".into());
    }
    let config = Config::from_context(current, "kubedrill").map_err(|error| error.to_string())?;
    let skips = current.cluster.get("insecure-skip-tls-verify") == Some(&Value::Bool(true));
    match skips || config.dialer.tls.is_none() {
        true => Err("it doesn't verify the server".into()),
        false => Ok(config),
    }
}

/// Replaces paths by the contents of the node's files. The client would read the host's.
fn embed_files(entry: &mut Map<String, Value>, read: Reader<'_>) -> Result<()> {
    entry.retain(|_, value| value != "");
    for key in [
        "certificate-authority",
        "client-certificate",
        "client-key",
        "tokenFile",
    ] {
        if let Some(Value::String(path)) = entry.remove(key) {
            let (key, value) = match key {
                "tokenFile" => ("token".to_owned(), read(&path)?.trim().to_owned()),
                _ => (format!("{key}-data"), go::base64::encode(read(&path)?)),
            };
            entry.entry(key).or_insert(value.into());
        }
    }
    Ok(())
}

/// The user in a client certificate, and whether they are in a group of administrators.
fn subject(user: &Map<String, Value>) -> Option<(String, bool)> {
    let pem = go::base64::decode(user.get("client-certificate-data")?.as_str()?).ok()?;
    let der = CertificateDer::from_pem_slice(&pem).ok()?;
    let (_, certificate) = X509Certificate::from_der(&der).ok()?;
    let name = certificate
        .subject()
        .iter_common_name()
        .last()?
        .as_str()
        .ok()?;
    let mut groups = certificate
        .subject()
        .iter_organization()
        .flat_map(|one| one.as_str());
    Some((
        name.to_owned(),
        groups.any(|group| ADMINISTRATORS.contains(&group)),
    ))
}
