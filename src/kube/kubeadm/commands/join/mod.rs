//! `kubeadm join`: its flags, its phases, and what they share.

mod discovery;
mod steps;

use go::pflag::Flag;

use crate::api::Api;
use crate::cli::flags::*;
use crate::cli::workflow::{self, Data};
use crate::cli::{Command, Invocation};
use crate::config::{BootstrapTokenDiscovery, FileDiscovery, JoinConfiguration, JoinControlPlane};
use crate::credentials::Credentials;
use crate::error::{Context as _, Result, warn};
use crate::load::{self, Documents, Socket, Unknown};
use crate::node::Node;
use crate::patches::Patches;
use crate::preflight::Ignored;
use crate::{cluster, host, paths};

type Phase = workflow::Phase<Join>;

const CONTROL_PLANE: Flag = switch("control-plane", "Join as a further control plane");
const FILE: Flag = text(
    "discovery-file",
    "A kubeconfig, or its HTTPS URL, with the cluster's address and CA",
);
const DISCOVERY_TOKEN: Flag = text(
    "discovery-token",
    "The token that must have signed the cluster's address and CA",
);
const HASHES: Flag = list(
    "discovery-token-ca-cert-hash",
    "The hash of the public key of the cluster's CA, as sha256:HEX",
);
const UNSAFE: Flag = switch(
    "discovery-token-unsafe-skip-ca-verification",
    "Trust the cluster without a hash of its CA",
);
const BOOTSTRAP_TOKEN: Flag = text(
    "tls-bootstrap-token",
    "The token with which the kubelet asks for its certificate",
);
const TOKEN: Flag = text(
    "token",
    "One token for both --discovery-token and --tls-bootstrap-token",
);
const DISCOVERY: [Flag; 6] = [
    FILE,
    DISCOVERY_TOKEN,
    HASHES,
    UNSAFE,
    BOOTSTRAP_TOKEN,
    TOKEN,
];

const DETAILS: &str = "\
The node first learns the cluster's address and CA: from a file, or from the ConfigMap
cluster-info, which it checks with the token and the hash. Then its kubelet uses the token to
ask for a certificate. 'kubeadm token create --print-join-command' prints a complete command.";

const WORKER_DONE: &str = "
This node has joined the cluster:
* Certificate signing request was sent to apiserver and a response was received.
* The Kubelet was informed of the new secure connection details.

Run 'kubectl get nodes' on the control-plane to see this node join the cluster.
";

struct Join {
    config: JoinConfiguration,
    ignored: Ignored,
    patches: Option<String>,
    dry_run_dir: Option<String>,
    /// `None` until a phase needs the cluster.
    found: Option<Found>,
}

/// The cluster, once discovery has found it.
struct Found {
    /// What the kubelet asks for its certificate with.
    credentials: Credentials,
    api: Api,
    node: Node,
}

/// The configuration that the flags make, before [`load::complete_join`].
fn from_flags(invocation: &Invocation) -> Result<JoinConfiguration> {
    let (mut config, given) = (JoinConfiguration::default(), &invocation.flags);
    let token = |own: Flag| {
        invocation
            .given(own.name)
            .unwrap_or(given.text(TOKEN.name))
            .to_owned()
    };
    config.discovery.tls_bootstrap_token = token(BOOTSTRAP_TOKEN);
    config.discovery.file = invocation
        .given(FILE.name)
        .map(|path| FileDiscovery { path: path.into() });
    config.discovery.bootstrap_token =
        invocation
            .args
            .first()
            .map(|endpoint| BootstrapTokenDiscovery {
                token: token(DISCOVERY_TOKEN),
                api_server_endpoint: endpoint.clone(),
                ca_cert_hashes: given.list(HASHES.name).into(),
                unsafe_skip_ca_verification: given.boolean(UNSAFE.name),
            });
    let mut own = JoinControlPlane::default();
    invocation.set(CERTIFICATE_KEY.name, &mut own.certificate_key);
    invocation.set(ADVERTISE_ADDRESS.name, &mut own.endpoint.advertise_address);
    if given.int(BIND_PORT.name) != 0 {
        own.endpoint.bind_port = given.int(BIND_PORT.name);
    }
    if given.boolean(CONTROL_PLANE.name) {
        config.control_plane = Some(own);
    } else if own != JoinControlPlane::default() {
        warn(
            "join.go:402",
            "[preflight] WARNING: --control-plane is also required when passing control-plane related flags such as [certificate-key, apiserver-advertise-address, apiserver-bind-port]",
        );
    }
    // The phases without flags for discovery run after admin.conf has been written.
    if !invocation.has(FILE.name) && invocation.given(CONFIG.name).is_none() {
        if !host::exists(paths::ADMIN_CONF) {
            return Err(format!(
                "File {} does not exists. Please use 'kubeadm join phase control-plane-prepare' subcommands to generate it.",
                paths::ADMIN_CONF
            ));
        }
        config.discovery.file = Some(FileDiscovery {
            path: paths::ADMIN_CONF.into(),
        });
        config.discovery.bootstrap_token = None;
    }
    Ok(config)
}

impl Data for Join {
    fn load(invocation: &Invocation) -> Result<Self> {
        invocation.check_mixed_arguments()?;
        let mut config = match invocation.given(CONFIG.name) {
            Some(path) => Documents::read(path)?.single(Unknown::Warning)?,
            None => from_flags(invocation)?,
        };
        invocation.set(NODE_NAME.name, &mut config.node.name);
        invocation.set(CRI_SOCKET.name, &mut config.node.cri_socket);
        let config = load::complete_join(config, Socket::of(invocation))?;
        let ignored = Ignored::new(
            invocation.flags.list(IGNORE_PREFLIGHT_ERRORS.name),
            &config.node.ignore_preflight_errors,
        )?;
        if let Some(own) = &config.control_plane {
            load::check_bind_address(&own.endpoint)?;
        }
        let dry_run_dir = invocation
            .switch(DRY_RUN.name, config.dry_run)
            .then(|| host::dry_run_directory("join"))
            .transpose()?;
        Ok(Self {
            config,
            ignored,
            patches: invocation.given(PATCHES.name).map(Into::into),
            dry_run_dir,
            found: None,
        })
    }

    fn skipped(&mut self, given: &[String]) -> Vec<String> {
        super::skipped(given, &self.config.skip_phases)
    }

    fn finish(&mut self) -> Result {
        if self.config.control_plane.is_none() {
            say!("{WORKER_DONE}");
            return Ok(());
        }
        let etcd = match self.found()?.node.config.cluster.etcd.local {
            Some(_) => "* A new etcd member was added to the local/stacked etcd cluster.",
            None => "",
        };
        say!(
            "
This node has joined the cluster and a new control plane instance was created:

* Certificate signing request was sent to apiserver and approval was received.
* The Kubelet was informed of the new secure connection details.
* Control plane label and taint were applied to the new node.
* The Kubernetes control plane instances scaled up.
{etcd}

To start administering your cluster from this node, you need to run the following as a regular user:

\tmkdir -p $HOME/.kube
\tsudo cp -i /etc/kubernetes/admin.conf $HOME/.kube/config
\tsudo chown $(id -u):$(id -g) $HOME/.kube/config

Run 'kubectl get nodes' to see this node join the cluster.
"
        );
        Ok(())
    }
}

impl Join {
    /// Finds the cluster and reads its configuration, unless that has been done.
    fn found(&mut self) -> Result<&Found> {
        let found = self.found.take().map_or_else(|| self.discover(), Ok)?;
        Ok(self.found.insert(found))
    }

    fn discover(&self) -> Result<Found> {
        let own = &self.config;
        let credentials = match own.control_plane.is_some() && host::exists(paths::ADMIN_CONF) {
            true => Credentials::load(paths::ADMIN_CONF)
                .context(format!("Error loading {}", paths::ADMIN_CONF))?,
            false => discovery::credentials(&own.discovery, own.timeouts.discovery)?,
        };
        let api = Api {
            timeout: own.timeouts.api_call.into(),
            ..Api::new(&credentials, self.dry_run_dir.is_some())?
        };
        cluster::announce_fetch("preflight");
        let mut config = cluster::fetch(&api, api.timeout)
            .context("unable to fetch the kubeadm-config ConfigMap")?;
        (config.init.node, config.init.timeouts) = (own.node.clone(), own.timeouts.clone());
        if let Some(control_plane) = &own.control_plane {
            config.init.endpoint = control_plane.endpoint.clone();
            config.init.certificate_key = control_plane.certificate_key.clone();
        }
        let patches = Patches::new(self.patches.as_deref(), own.patches.as_ref());
        Ok(Found {
            credentials,
            api,
            node: Node::new(config, patches, self.dry_run_dir.clone()),
        })
    }
}

/// A phase with the flags that nearly all have.
fn phase(usage: &'static str, summary: &'static str) -> Phase {
    Phase::new(usage, summary).flags(&[CONFIG, DRY_RUN])
}

/// Makes a step do nothing on a worker.
fn on_control_plane(step: fn(&Found) -> Result) -> impl Fn(&mut Join) -> Result {
    move |join| {
        if join.config.control_plane.is_some() {
            step(join.found()?)
        } else {
            Ok(())
        }
    }
}

fn prepare() -> Phase {
    let child = |usage, summary, step| {
        phase(usage, summary)
            .flags(&[CONTROL_PLANE])
            .run(on_control_plane(step))
    };
    let children = [
        child(
            "download-certs [api-server-endpoint]",
            "Get the CAs from the Secret kubeadm-certs",
            steps::download_certs as fn(&Found) -> Result,
        )
        .flags(&DISCOVERY)
        .flags(&[CERTIFICATE_KEY]),
        child(
            "certs [api-server-endpoint]",
            "Create this node's certificates",
            steps::certs,
        )
        .flags(&DISCOVERY)
        .flags(&[ADVERTISE_ADDRESS, NODE_NAME]),
        child(
            "kubeconfig [api-server-endpoint]",
            "Create this node's kubeconfigs",
            steps::kubeconfigs,
        )
        .flags(&DISCOVERY)
        .flags(&[CERTIFICATE_KEY]),
        child(
            "control-plane",
            "Write the control plane's manifests",
            steps::manifests,
        )
        .flags(&[ADVERTISE_ADDRESS, BIND_PORT, PATCHES]),
    ];
    Phase::new(
        "control-plane-prepare",
        "Write the files of a control plane",
    )
    .children(children)
    .with_all(&[])
}

pub(crate) fn command() -> Command {
    let own = [
        ADVERTISE_ADDRESS,
        BIND_PORT,
        CERTIFICATE_KEY,
        CONTROL_PLANE,
        CRI_SOCKET,
        IGNORE_PREFLIGHT_ERRORS,
        NODE_NAME,
    ];
    let join = Command::new(
        "join [api-server-endpoint]",
        "Add this machine to a cluster",
    )
    .details(DETAILS)
    .max_args(1);
    let mark =
        phase("mark-control-plane", "Label and taint this node").flags(&[CONTROL_PLANE, NODE_NAME]);
    let phases = vec![
        phase(
            "preflight [api-server-endpoint]",
            "Check the machine, and find the cluster",
        )
        .flags(&DISCOVERY)
        .flags(&own)
        .run(steps::preflight),
        prepare(),
        Phase::new("check-etcd", "").run(on_control_plane(steps::check_etcd)),
        phase(
            "kubelet-start [api-server-endpoint]",
            "Write the kubelet's settings, and restart it",
        )
        .flags(&DISCOVERY)
        .flags(&[CRI_SOCKET, NODE_NAME, PATCHES])
        .run(steps::start_kubelet),
        phase("etcd-join", "Add an etcd member on this node")
            .flags(&[ADVERTISE_ADDRESS, CONTROL_PLANE, NODE_NAME, PATCHES])
            .run(on_control_plane(steps::join_etcd)),
        phase(
            "kubelet-wait-bootstrap",
            "Wait until the kubelet has its certificate",
        )
        .flags(&[CRI_SOCKET])
        .run(steps::wait_for_bootstrap),
        Phase::new("control-plane-join", "Make this node a control plane")
            .children([mark.run(on_control_plane(steps::mark))])
            .with_all(&[ADVERTISE_ADDRESS, PATCHES]),
        Phase::new(
            "wait-control-plane",
            "Wait until the control plane is healthy",
        )
        .run(on_control_plane(steps::wait_for_control_plane)),
    ];
    workflow::bind(
        join.flags(&DISCOVERY)
            .flags(&own)
            .flags(&[CONFIG, DRY_RUN, PATCHES]),
        phases,
    )
}
