//! A kubeconfig for programs on the host, and the port that it names.

use std::{io::Read as _, net::SocketAddr, path::Path, process::Stdio};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use kube_api::kubeconfig::{self, Overrides};
use serde_json::{Map, Value, json};

use super::forward::{Forwarder, Port};
use crate::{Error, RunningLab, state};

const ADMIN_CONF: &str = "/etc/kubernetes/admin.conf";
const MAX_CONF_BYTES: u64 = 1 << 20;
const API_PORT: u16 = 6443;

/// The port of the host that leads to a lab's API server, once it was asked for.
#[derive(Default)]
pub(crate) struct ApiPort(Option<(Port, Forwarder)>);

impl ApiPort {
    /// Opens the port if necessary, and returns the kubeconfig.
    pub(crate) fn kubeconfig(
        &mut self,
        lab: &RunningLab,
        wanted: Option<u16>,
    ) -> Result<String, Error> {
        let nodes = lab.topology.ranked_control_planes(&lab.sandbox);
        let Some(node) = nodes.first() else {
            let message = format!("the lab `{}` has no Kubernetes cluster", lab.session.name);
            return Err(Error::Usage(message));
        };
        let credentials = read_admin_conf(lab, node).and_then(|text| Credentials::parse(&text));
        let credentials = credentials.map_err(|reason| {
            Error::Failed(format!("could not use {node}:{ADMIN_CONF}: {reason}"))
        })?;
        let open = self.0.as_mut().and_then(|(port, forwarder)| {
            let fits = wanted.is_none_or(|wanted| wanted == port.number);
            (fits && forwarder.is_running()).then_some(port.number)
        });
        let port = open.map_or_else(|| self.open(lab, &nodes, wanted), Ok)?;
        let name = format!("kubedrill-{}", lab.session.name);
        Ok(go::yaml::to_string(&credentials.kubeconfig(&name, port)))
    }

    /// Prefers the lab's last port, so that a saved kubeconfig works again after a break.
    fn open(
        &mut self,
        lab: &RunningLab,
        nodes: &[&str],
        wanted: Option<u16>,
    ) -> Result<u16, Error> {
        let saved = lab.session.grader_dir().join("api-port.json");
        self.0
            .take_if(|(port, _)| wanted.is_none_or(|wanted| wanted == port.number));
        // The file is only a preference, a number without a format version.
        let port = Port::open(wanted, state::load(&saved).unwrap_or(0))?;
        let number = port.number;
        state::write(
            &saved,
            number.to_string().as_bytes(),
            state::private::FILE_MODE,
        )?;
        let addresses = nodes
            .iter()
            .filter_map(|node| lab.topology.addresses.get(*node));
        let targets = Vec::from_iter(addresses.map(|ip| SocketAddr::from((*ip, API_PORT))));
        let forwarder = Forwarder::start(&lab.sandbox, &port, &targets, Stdio::null())?;
        self.0 = Some((port, forwarder));
        Ok(number)
    }
}

fn read_admin_conf(lab: &RunningLab, node: &str) -> Result<String, String> {
    let mut text = String::new();
    let file = lab.sandbox.open_in_node(node, Path::new(ADMIN_CONF));
    let read = file.and_then(|file| file.take(MAX_CONF_BYTES).read_to_string(&mut text));
    read.map(|_| text).map_err(|error| error.to_string())
}

/// All that is taken from the node's kubeconfig. Its other fields could make kubectl run a program on
/// the host, read a file there, or contact another server.
struct Credentials {
    authority: String,
    certificate: String,
    key: String,
}

impl Credentials {
    fn parse(text: &str) -> Result<Self, String> {
        let config = kubeconfig::parse(ADMIN_CONF, text).map_err(|error| error.to_string())?;
        let context = kubeconfig::resolve_context(&config, &Overrides::default());
        let context = context.map_err(|error| error.to_string())?;
        let data = |section: &Map<String, Value>, name: &str| {
            let text = section.get(name).and_then(Value::as_str);
            let valid =
                text.filter(|text| !text.is_empty() && BASE64_STANDARD.decode(text).is_ok());
            valid
                .map(String::from)
                .ok_or(format!("it has no valid {name}"))
        };
        Ok(Self {
            authority: data(&context.cluster, "certificate-authority-data")?,
            certificate: data(&context.user, "client-certificate-data")?,
            key: data(&context.user, "client-key-data")?,
        })
    }

    fn kubeconfig(&self, name: &str, port: u16) -> Value {
        json!({
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": name,
            "contexts": [{"name": name, "context": {"cluster": name, "user": name}}],
            "clusters": [{"name": name, "cluster": {
                "server": format!("https://127.0.0.1:{port}"),
                // kubeadm puts this name into the API server's certificate, but not 127.0.0.1.
                "tls-server-name": "kubernetes",
                "certificate-authority-data": self.authority,
            }}],
            "users": [{"name": name, "user": {
                "client-certificate-data": self.certificate,
                "client-key-data": self.key,
            }}],
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_certificates_and_the_key_leave_the_node() {
        let credentials = Credentials {
            authority: "YQ==".into(),
            certificate: "Yg==".into(),
            key: "Yw==".into(),
        };
        let clean = credentials.kubeconfig("lab", 1);
        let mut hostile = credentials.kubeconfig("other", 2);
        hostile["users"][0]["user"]["exec"] = json!({"command": "sh"});
        hostile["users"][0]["user"]["tokenFile"] = "/etc/shadow".into();
        hostile["clusters"][0]["cluster"]["proxy-url"] = "http://example.com".into();
        let parsed = Credentials::parse(&hostile.to_string()).unwrap();
        assert_eq!(parsed.kubeconfig("lab", 1), clean);

        hostile["users"][0]["user"]["client-key-data"] = "\nexec: {}".into();
        let error = Credentials::parse(&hostile.to_string()).err();
        assert_eq!(error.unwrap(), "it has no valid client-key-data");
    }
}
