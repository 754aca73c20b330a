//! The context of a running command: its flags, kubeconfig, client and namespace.

use crate::client::Client;
use crate::error::{Outcome, fail};
use crate::files;
use crate::flags::Flags;
use kube_api::kubeconfig::{self, Overrides, ResolvedContext};
use kube_api::resources::Registry;
use serde_json::Value;
use std::cell::OnceCell;
use std::io::Write as _;

/// The running command.
pub(crate) struct Cx {
    /// Its words after `kubectl`, e.g. `rollout status`.
    pub command: &'static str,
    /// Its flags and arguments.
    pub flags: Flags,
    client: OnceCell<Client>,
    chosen: OnceCell<ResolvedContext>,
    /// The server's kinds, once `discovery::discover` has asked for them.
    pub discovered: OnceCell<Registry>,
}

impl Cx {
    /// A command with its parsed flags.
    pub(crate) fn new(command: &'static str, flags: Flags) -> Self {
        Self {
            command,
            flags,
            client: OnceCell::new(),
            chosen: OnceCell::new(),
            discovered: OnceCell::new(),
        }
    }

    /// The positional arguments.
    pub(crate) fn args(&self) -> &[String] {
        &self.flags.args
    }

    /// A string flag's value.
    pub(crate) fn text(&self, name: &str) -> &str {
        self.flags.text(name)
    }

    /// A boolean flag's value.
    pub(crate) fn bool(&self, name: &str) -> bool {
        self.flags.bool(name)
    }

    fn resolved_context(&self) -> Outcome<&ResolvedContext> {
        if let Some(chosen) = self.chosen.get() {
            return Ok(chosen);
        }
        let config = files::load_kubeconfig(&self.flags, false)?.merged;
        let overrides = Overrides {
            context: self.flags.global("context").to_owned(),
            cluster: self.flags.global("cluster").to_owned(),
            user: self.flags.global("user").to_owned(),
            namespace: self.flags.global("namespace").to_owned(),
        };
        let mut chosen = match kubeconfig::resolve_context(&config, &overrides) {
            // A context without its cluster is like no configuration at all.
            Err(kubeconfig::KubeconfigError::NoCluster(_))
                if overrides.cluster.is_empty() && self.flags.global("server").is_empty() =>
            {
                kubeconfig::resolve_context(&kubeconfig::empty(), &Overrides::default())
            }
            other => other,
        }?;
        self.override_cluster(&mut chosen);
        self.override_user(&mut chosen);
        in_cluster(&mut chosen);
        Ok(self.chosen.get_or_init(|| chosen))
    }

    fn override_cluster(&self, chosen: &mut ResolvedContext) {
        for (flag, field) in [
            ("server", "server"),
            ("certificate-authority", "certificate-authority"),
            ("tls-server-name", "tls-server-name"),
        ] {
            let given = self.flags.global(flag);
            if !given.is_empty() {
                chosen.cluster.insert(field.to_owned(), Value::from(given));
                if flag == "certificate-authority" {
                    chosen.cluster.remove("certificate-authority-data");
                }
            }
        }
        if self.flags.is_given("insecure-skip-tls-verify") {
            let skip = self.bool("insecure-skip-tls-verify");
            chosen
                .cluster
                .insert("insecure-skip-tls-verify".to_owned(), Value::from(skip));
        }
    }

    fn override_user(&self, chosen: &mut ResolvedContext) {
        for field in [
            "token",
            "username",
            "password",
            "client-certificate",
            "client-key",
        ] {
            let given = self.flags.global(field);
            if !given.is_empty() {
                chosen.user.insert(field.to_owned(), Value::from(given));
                chosen.user.remove(&format!("{field}-data"));
                if field == "token" {
                    chosen.user.remove("tokenFile");
                }
            }
        }
    }

    /// The effective namespace.
    pub(crate) fn namespace(&self) -> Outcome<String> {
        Ok(self.resolved_context()?.namespace.clone())
    }

    /// Whether `--namespace` was given.
    pub(crate) fn namespace_enforced(&self) -> bool {
        !self.flags.global("namespace").is_empty()
    }

    /// The client, created on first use.
    pub(crate) fn client(&self) -> Outcome<&Client> {
        if let Some(client) = self.client.get() {
            return Ok(client);
        }
        let mut config = kube_client::Config::from_context(
            self.resolved_context()?,
            &component::version().user_agent("kubectl"),
        )?;
        if !self.text("as").is_empty() {
            config
                .headers
                .push(("Impersonate-User", self.text("as").to_owned()));
        }
        if !self.text("as-uid").is_empty() {
            config
                .headers
                .push(("Impersonate-Uid", self.text("as-uid").to_owned()));
        }
        for group in self.flags.list("as-group") {
            config.headers.push(("Impersonate-Group", group.to_owned()));
        }
        for (key, value) in self
            .flags
            .list("as-user-extra")
            .iter()
            .filter_map(|pair| pair.split_once('='))
        {
            let header = format!("Impersonate-Extra-{}", kube_api::request::escape(key));
            config.headers.push((header.leak(), value.to_owned()));
        }
        if !self.flags.global("proxy-url").is_empty() {
            return fail("--proxy-url is not supported by this kubectl");
        }
        if ["as-group", "as-uid", "as-user-extra"]
            .iter()
            .any(|flag| self.flags.is_given(flag))
            && self.text("as").is_empty()
        {
            return fail(format!(
                "requesting uid, groups or user-extra for {} without impersonating a user",
                self.resolved_context()?.user_name
            ));
        }
        let timeout = self.text("request-timeout");
        if timeout != "0" {
            let seconds = timeout.parse::<u32>().map(|s| i64::from(s) * 1_000_000_000);
            let Ok(nanos) = seconds.or_else(|_| go::parse_duration(timeout)) else {
                return fail(
                    "Invalid timeout value. Timeout must be a single integer in seconds, or an integer followed by a corresponding time unit (e.g. 1s | 2m | 3h)",
                );
            };
            let limit = u64::try_from(nanos).unwrap_or(0);
            config.timeout = (limit > 0).then(|| std::time::Duration::from_nanos(limit));
        }
        let client = Client::new(config);
        Ok(self.client.get_or_init(|| client))
    }
}

/// Falls back to the service account's credentials inside a Pod without a kubeconfig.
fn in_cluster(chosen: &mut ResolvedContext) {
    if chosen.cluster.contains_key("server") {
        return;
    }
    let (Ok(host), Ok(port)) = (
        std::env::var("KUBERNETES_SERVICE_HOST"),
        std::env::var("KUBERNETES_SERVICE_PORT"),
    ) else {
        return;
    };
    let directory = "/var/run/secrets/kubernetes.io/serviceaccount";
    let token = format!("{directory}/token");
    if !std::path::Path::new(&token).exists() {
        return;
    }
    chosen.cluster.insert(
        "server".to_owned(),
        Value::from(format!("https://{host}:{port}")),
    );
    chosen.cluster.insert(
        "certificate-authority".to_owned(),
        Value::from(format!("{directory}/ca.crt")),
    );
    chosen.user.entry("tokenFile").or_insert(Value::from(token));
    if !chosen.namespace_named
        && let Ok(namespace) = std::fs::read_to_string(format!("{directory}/namespace"))
    {
        namespace.trim().clone_into(&mut chosen.namespace);
    }
}

/// Writes to standard output and flushes.
pub(crate) fn write_out(text: &str) -> Outcome {
    write_out_bytes(text.as_bytes())
}

/// Writes bytes to standard output and flushes.
pub(crate) fn write_out_bytes(bytes: &[u8]) -> Outcome {
    let mut out = std::io::stdout().lock();
    out.write_all(bytes)?;
    out.flush()?;
    Ok(())
}

/// Writes a line to standard output.
pub(crate) fn write_line(text: impl std::fmt::Display) -> Outcome {
    write_out(&format!("{text}\n"))
}

/// Asks a question; only `y` means yes.
pub(crate) fn confirm(question: &str) -> Outcome<bool> {
    write_out(&format!("{question} (y/N): "))?;
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer)?;
    Ok(answer.trim().eq_ignore_ascii_case("y"))
}
