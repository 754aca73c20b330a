//! The kubelet's kubeconfig, and the one for bootstrapping.

use std::path::Path;
use std::time::Duration;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use kube_api::kubeconfig::{self, Overrides, ResolvedContext};
use pki::certificate::Pair;
use serde_json::{Value, json};

use super::store::write_file;

/// A kubeconfig's current context.
pub(crate) struct Kubeconfig(ResolvedContext);

impl Kubeconfig {
    /// Reads a file, and checks that those which it names can be read.
    ///
    /// # Errors
    /// client-go's message.
    pub(crate) fn load(path: &Path) -> Result<Self, String> {
        let name = path.display().to_string();
        std::fs::metadata(path).map_err(|error| format!("stat {name}: {}", go::errno(&error)))?;
        let bytes = net::tls::read_file(path)?;
        let parsed = kubeconfig::parse(&name, &String::from_utf8_lossy(&bytes));
        let mut parsed = parsed.map_err(|error| error.to_string())?;
        kubeconfig::make_paths_absolute(&mut parsed, path.parent().unwrap_or(Path::new("/")));
        let context = kubeconfig::resolve_context(&parsed, &Overrides::default())
            .map_err(|error| format!("invalid configuration: {error}"))?;
        if !context.cluster.contains_key("server") {
            return Err(
                "invalid configuration: no configuration has been provided, try setting \
                KUBERNETES_MASTER environment variable"
                    .into(),
            );
        }
        let files = [
            ("client-certificate", "client-cert"),
            ("client-key", "client-key"),
        ];
        let problems = Vec::from_iter(files.into_iter().filter_map(|(field, what)| {
            let (file, user) = (context.user.get(field)?.as_str()?, &context.user_name);
            let why = net::tls::read_file(file.as_ref()).err()?;
            Some(format!(
                "unable to read {what} {file} for {user} due to {why}"
            ))
        }));
        match &problems[..] {
            [] => Ok(Self(context)),
            [one] => Err(format!("invalid configuration: {one}")),
            all => Err(format!("invalid configuration: [{}]", all.join(", "))),
        }
    }

    /// The same cluster for the owner of a file with a certificate and its key, or anonymously.
    pub(crate) fn with_certificate(&self, path: Option<&Path>) -> Self {
        let mut context = self.0.clone();
        context.user.clear();
        if let Some(path) = path {
            for field in ["client-certificate", "client-key"] {
                context
                    .user
                    .insert(field.into(), path.to_string_lossy().into());
            }
        }
        Self(context)
    }

    /// The client certificate and its key, whether they are embedded or in files.
    pub(crate) fn key_pair(&self) -> Option<Pair> {
        let text = |field: &str| self.0.user.get(field).and_then(Value::as_str);
        let read = |field: &str| match text(&format!("{field}-data")) {
            Some(data) => String::from_utf8(BASE64_STANDARD.decode(data.trim()).ok()?).ok(),
            None => std::fs::read_to_string(text(field)?).ok(),
        };
        Some(Pair {
            cert: read("client-certificate")?,
            key: read("client-key")?,
        })
    }

    /// The settings of a client.
    pub(crate) fn config(&self) -> Result<kube_client::Config, String> {
        let agent = component::version().user_agent("kubelet");
        let config = kube_client::Config::long_running(&self.0, &agent);
        Ok(kube_client::Config {
            timeout: Some(Duration::from_secs(10)),
            ..config.map_err(|error| error.to_string())?
        })
    }

    /// Writes the file that results from bootstrapping.
    pub(crate) fn write(&self, path: &Path) -> Result<(), String> {
        let context =
            json!({"cluster": "default-cluster", "namespace": "default", "user": "default-auth"});
        let file = json!({
            "apiVersion": "v1",
            "clusters": [{"cluster": self.0.cluster, "name": "default-cluster"}],
            "contexts": [{"context": context, "name": "default-context"}],
            "current-context": "default-context",
            "kind": "Config",
            "users": [{"name": "default-auth", "user": self.0.user}],
        });
        write_file(path, &go::yaml::to_string(&file), 0o600)
    }
}
