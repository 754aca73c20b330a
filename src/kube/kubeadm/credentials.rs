//! Kubeconfigs on disk, and the clients that they give.

use std::path::Path;
use std::time::Duration;

use kube_api::kubeconfig::{self, Overrides, ResolvedContext};
use kube_client::Client;
use serde_json::{Map, Value};

use crate::error::{Context as _, Result};
use crate::host;
use crate::phases::File;

/// The limit for one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// The cluster and the user of a kubeconfig's current context.
#[derive(Debug, Clone, Default)]
pub(crate) struct Credentials(pub ResolvedContext);

impl Credentials {
    pub(crate) fn load(path: &str) -> Result<Self> {
        Self::parse(path, &host::read(path)?)
    }

    /// `path` is where the text is from.
    pub(crate) fn parse(path: &str, text: &str) -> Result<Self> {
        let mut config = kubeconfig::parse(path, text).map_err(|error| error.to_string())?;
        kubeconfig::make_paths_absolute(
            &mut config,
            Path::new(path).parent().unwrap_or(Path::new("/")),
        );
        let context = kubeconfig::resolve_context(&config, &Overrides::default());
        context.map(Self).map_err(|error| error.to_string())
    }

    /// No user, and the system's CAs.
    pub(crate) fn anonymous(server: &str) -> Self {
        Self::default().with_cluster("server", server)
    }

    /// Sets a field of the cluster.
    pub(crate) fn with_cluster(mut self, field: &str, value: impl Into<Value>) -> Self {
        self.0.cluster.insert(field.into(), value.into());
        self
    }

    /// Files with a CA, and with a client's certificate and key. Each path may be empty.
    pub(crate) fn with_files(mut self, ca: &str, cert: &str, key: &str) -> Self {
        self.0.user.extend([
            ("client-certificate".into(), cert.into()),
            ("client-key".into(), key.into()),
        ]);
        self.with_cluster("certificate-authority", ca)
    }

    pub(crate) fn server(&self) -> &str {
        self.0
            .cluster
            .get("server")
            .and_then(Value::as_str)
            .unwrap_or_default()
    }

    /// The cluster's CAs as PEM text; empty if there are none.
    pub(crate) fn ca(&self) -> Result<String> {
        data_or_file(&self.0.cluster, "certificate-authority")
    }

    /// `client-certificate` or `client-key` as PEM text; empty if there is none.
    pub(crate) fn user_data(&self, name: &str) -> Result<String> {
        data_or_file(&self.0.user, name)
    }

    pub(crate) fn client(&self) -> Result<Client> {
        self.client_with_timeout(REQUEST_TIMEOUT)
    }

    pub(crate) fn client_with_timeout(&self, timeout: Duration) -> Result<Client> {
        let failed = "failed to create API client configuration from kubeconfig";
        if self.server().is_empty() {
            return Err(format!(
                "{failed}: invalid configuration: no configuration has been provided, try setting KUBERNETES_MASTER environment variable"
            ));
        }
        let mut config =
            kube_client::Config::from_context(&self.0, &component::version().user_agent("kubeadm"))
                .context(failed)?;
        config.timeout = Some(timeout);
        Ok(Client::new(config))
    }

    /// The body of a successful response for a path on the server.
    pub(crate) fn download(&self, path: &str) -> Result<String> {
        let client = self.client()?;
        let body = host::block_on(client.bytes(http::Method::GET, path, &[], Default::default()));
        Ok(String::from_utf8_lossy(&body.map_err(|error| error.to_string())?).into_owned())
    }
}

fn data_or_file(entry: &Map<String, Value>, name: &str) -> Result<String> {
    let field = |name: &str| entry.get(name)?.as_str().filter(|text| !text.is_empty());
    match (field(&format!("{name}-data")), field(name)) {
        (Some(data), _) => Ok(String::from_utf8_lossy(&go::base64::decode(data)?).into_owned()),
        (None, Some(path)) => host::read(path),
        (None, None) => Ok(String::new()),
    }
}

/// Replaces the current user's credentials in a kubeconfig, and the CA if one is given.
pub(crate) fn replace(path: &str, user: Value, ca: Option<&str>) -> Result {
    use kubeconfig::Section::{Clusters, Contexts, Users};
    let mut config =
        kubeconfig::parse(path, &host::read(path)?).map_err(|error| error.to_string())?;
    let current = kube_api::object::text(&config, "current-context");
    let context = kubeconfig::entry(&config, Contexts, current).cloned();
    let context = context.ok_or_else(|| format!("the file {path:?} is not a valid kubeconfig: {current:?} set as current-context, but not found in context list"))?;
    let [user_name, cluster_name] =
        ["user", "cluster"].map(|field| kube_api::object::text(&context, field));
    kubeconfig::set_entry(&mut config, Users, user_name, user);
    if let Some(ca) = ca
        && let Some(mut cluster) = kubeconfig::entry(&config, Clusters, cluster_name).cloned()
        && cluster["certificate-authority-data"].is_string()
    {
        cluster["certificate-authority-data"] = go::base64::encode(ca).into();
        kubeconfig::set_entry(&mut config, Clusters, cluster_name, cluster);
    }
    host::write(&File::private(path, go::yaml::to_string(&config)))
}
