//! `kubeadm init`: its phases, and what they share.

pub(crate) mod options;
mod steps;

use kube_api::resources::CLUSTER_ROLE_BINDINGS;

use self::options::*;
use crate::api::Api;
use crate::cli::flags::*;
use crate::cli::workflow::{self, Data};
use crate::cli::{Command, Invocation};
use crate::credentials::Credentials;
use crate::error::{Context as _, Result};
use crate::load::{self, Socket};
use crate::node::{Node, certs::Store};
use crate::patches::Patches;
use crate::phases::addons::{Addon, RenderAddon};
use crate::phases::{certs::Cert, kubeconfig::User, manifests::Component, objects};
use crate::preflight::Ignored;
use crate::{cluster, host, paths, wait};

type Phase = workflow::Phase<Init>;

struct Init {
    node: Node,
    ignored: Ignored,
    /// The path of `admin.conf`, or of the file that replaces it.
    kubeconfig: String,
    flags: go::pflag::FlagSet,
    render: RenderAddon,
    api: Option<Api>,
    /// Whether this command has started the kubelet, which then asks for its certificate.
    has_started_kubelet: bool,
}

impl Data for Init {
    fn load(invocation: &Invocation) -> Result<Self> {
        let from_flags = options::config(invocation)?;
        invocation.check_mixed_arguments()?;
        let mut config = load::init(
            invocation.given("config"),
            from_flags,
            Socket::of(invocation),
        )?;
        let ignored = Ignored::new(
            invocation.flags.list(IGNORE_PREFLIGHT_ERRORS.name),
            &config.init.node.ignore_preflight_errors,
        )?;
        invocation.set(NODE_NAME.name, &mut config.init.node.name);
        load::check_bind_address(&config.init.endpoint)?;
        let dry_run_dir = invocation
            .switch(DRY_RUN.name, config.init.dry_run)
            .then(|| host::dry_run_directory("init"));
        let patches = Patches::new(invocation.given(PATCHES.name), config.init.patches.as_ref());
        let mut node = Node::new(config, patches, dry_run_dir.transpose()?);
        invocation.set(KUBECONFIG_DIR.name, &mut node.kubeconfig_dir);
        check_external_cas(&node, invocation.flags.boolean(UPLOAD_CERTS.name))?;
        let mut kubeconfig =
            paths::join(node.directory(paths::KUBERNETES), User::Admin.file_name());
        invocation.set(KUBECONFIG.name, &mut kubeconfig);
        Ok(Self {
            node,
            ignored,
            kubeconfig,
            flags: invocation.flags.clone(),
            render: invocation.render,
            api: None,
            has_started_kubelet: false,
        })
    }

    /// Skipping an add-on disables it in the configuration, and the reverse.
    fn skipped(&mut self, given: &[String]) -> Vec<String> {
        let mut skipped = super::skipped(given, &self.node.config.init.skip_phases);
        let cluster = &mut self.node.config.cluster;
        for (phase, is_disabled) in [
            ("addon/coredns", &mut cluster.dns.disabled),
            ("addon/kube-proxy", &mut cluster.proxy.disabled),
        ] {
            *is_disabled |= skipped.iter().any(|name| name == "addon" || name == phase);
            skipped.extend(is_disabled.then(|| phase.to_owned()));
        }
        skipped
    }

    fn start(&mut self) -> Result {
        say!(
            "[init] Using Kubernetes version: {}",
            self.node.config.cluster.kubernetes_version
        );
        Ok(())
    }
}

fn check_external_cas(node: &Node, uploads_certs: bool) -> Result {
    let store = Store(&node.config.cluster.certificates_dir);
    if store.is_external(Cert::Ca) {
        store
            .check_signed(Cert::Ca)
            .context("invalid or incomplete external CA")?;
        node.check_provided_kubeconfigs()?;
    }
    if store.is_external(Cert::FrontProxyCa) {
        store
            .check_signed(Cert::FrontProxyCa)
            .context("invalid or incomplete external front-proxy CA")?;
    }
    if uploads_certs && (store.is_external(Cert::Ca) || store.is_external(Cert::FrontProxyCa)) {
        return Err(
            "can't use upload-certs with an external CA or an external front-proxy CA".into(),
        );
    }
    Ok(())
}

impl Init {
    /// A client of this node's own API server, with the user of a kubeconfig.
    fn local_api(&self, path: &str) -> Result<Api> {
        self.connect(Credentials::load(path)?.with_cluster("server", self.node.config.local_url()))
    }

    fn connect(&self, credentials: Credentials) -> Result<Api> {
        Ok(Api {
            timeout: self.node.config.init.timeouts.api_call.into(),
            ..Api::new(&credentials, self.node.is_dry_run())?
        })
    }

    /// The administrator's client. The first call gives `admin.conf` its rights.
    fn api(&mut self) -> Result<Api> {
        let api = match self.api.take() {
            Some(api) => api,
            None if self.node.is_dry_run() => self.connect(
                Credentials::load(&self.kubeconfig)
                    .or_else(|_| Credentials::load(paths::ADMIN_CONF))?,
            )?,
            None if self.kubeconfig == paths::ADMIN_CONF => self
                .authorize_admin()
                .context("could not bootstrap the admin user in file admin.conf")?,
            None => self.connect(Credentials::load(&self.kubeconfig)?)?,
        };
        Ok(self.api.insert(api).clone())
    }

    fn authorize_admin(&self) -> Result<Api> {
        let (admin, binding) = (
            self.local_api(paths::ADMIN_CONF)?,
            objects::cluster_admins(),
        );
        let create = |api: &Api| match api.create(&CLUSTER_ROLE_BINDINGS, &binding) {
            Err(error) if !error.is_conflict() => Err(error),
            _ => Ok(()),
        };
        let exists = wait::poll(admin.timeout, || match create(&admin) {
            Err(error) if error.code().is_some_and(|code| code == 403) => Ok(false),
            outcome => outcome
                .map(|()| true)
                .context("unable to create ClusterRoleBinding"),
        })?;
        if exists {
            return Ok(admin);
        }
        let path = paths::join(paths::KUBERNETES, User::SuperAdmin.file_name());
        if !host::exists(&path) {
            return Err("the ClusterRoleBinding for the kubeadm:cluster-admins Group is missing but there is no super-admin.conf to create it".into());
        }
        let super_admin = self.local_api(&path)?;
        wait::poll(admin.timeout, || {
            create(&super_admin).context("unable to create the kubeadm:cluster-admins ClusterRoleBinding by using super-admin.conf")
        })?;
        Ok(admin)
    }
}

pub(crate) fn command() -> Command {
    let init = Command::new("init", "Set up the first control plane of a new cluster").flags(ALL);
    let phases = vec![
        phase("preflight", "Check the machine, and pull the images")
            .flags(&[CRI_SOCKET, IGNORE_PREFLIGHT_ERRORS, IMAGE_REPOSITORY])
            .run(steps::preflight),
        certs(),
        kubeconfigs(),
        Phase::new("etcd", "Write etcd's manifest").children([phase(
            "local",
            "Write the manifest of a single member on this node",
        )
        .flags(&[CERT_DIR, IMAGE_REPOSITORY, PATCHES])
        .run(steps::etcd)]),
        control_plane(),
        phase(
            "kubelet-start",
            "Write the kubelet's settings, and restart it",
        )
        .flags(&[CRI_SOCKET, IMAGE_REPOSITORY, NODE_NAME, PATCHES])
        .run(steps::start_kubelet),
        Phase::new(
            "wait-control-plane",
            "Wait until the kubelet and the control plane are healthy",
        )
        .run(steps::wait_for_control_plane),
        upload_config(),
        phase("upload-certs", "Store the CAs in the Secret kubeadm-certs")
            .flags(&[CERTIFICATE_KEY, KUBECONFIG, SKIP_KEY_PRINT, UPLOAD_CERTS])
            .run(steps::upload_certs),
        phase("mark-control-plane", "Label and taint this node")
            .flags(&[NODE_NAME])
            .run(|init| cluster::mark_control_plane(&init.api()?, &init.node.config)),
        phase(
            "bootstrap-token",
            "Create a token, and what nodes need to join with it",
        )
        .flags(&[KUBECONFIG, SKIP_TOKEN_PRINT])
        .run(steps::bootstrap_token),
        Phase::new(
            "kubelet-finalize",
            "Adjust the kubelet once it has its certificate",
        )
        .children([phase(
            "enable-client-cert-rotation",
            "Make kubelet.conf use the certificate that the kubelet renews",
        )
        .flags(&[CERT_DIR])
        .run(steps::enable_rotation)])
        .with_all(&[]),
        addons(),
        Phase::new("show-join-command", "Show how other nodes can join")
            .needs(&["bootstrap-token", "upload-certs"])
            .run(steps::show_join_command),
    ];
    workflow::bind(init, phases)
}

/// A phase with the flags that nearly all have.
fn phase(name: &'static str, summary: &'static str) -> Phase {
    Phase::new(name, summary).flags(&[CONFIG, DRY_RUN])
}

fn certs() -> Phase {
    let certs = Cert::ALL.map(|cert| {
        let more: &[_] = if cert == Cert::ApiServer {
            &[
                ADVERTISE_ADDRESS,
                CERT_SANS,
                DNS_DOMAIN,
                ENDPOINT,
                SERVICE_NETWORK,
            ]
        } else {
            &[]
        };
        phase(cert.name(), cert.description())
            .flags(more)
            .run(move |init| init.node.ensure_cert(cert))
    });
    let sa = phase("sa", "the key that signs service accounts' tokens").run(|init| {
        if init.node.has_external_ca() {
            say!("[certs] Using existing sa keys");
            return Ok(());
        }
        init.node.ensure_service_account_key()
    });
    let children = certs
        .into_iter()
        .chain([sa])
        .map(|phase| phase.flags(&[CERT_DIR, KUBERNETES_VERSION]));
    Phase::new("certs", "Create the certificates that don't exist")
        .children(children)
        .with_all(&[])
        .run(|init| {
            say!(
                "[certs] Using certificateDir folder {:?}",
                init.node.store().0
            );
            init.node.prepare_keys(1);
            Ok(())
        })
}

fn kubeconfigs() -> Phase {
    let children = User::ALL.map(|user| {
        phase(user.file_name().trim_end_matches(".conf"), user.file_name())
            .flags(&[
                ADVERTISE_ADDRESS,
                BIND_PORT,
                CERT_DIR,
                ENDPOINT,
                KUBECONFIG_DIR,
                KUBERNETES_VERSION,
            ])
            .flags(if user == User::Kubelet {
                &[NODE_NAME]
            } else {
                &[]
            })
            .run(move |init| init.node.ensure_kubeconfig(user))
    });
    Phase::new("kubeconfig", "Create the kubeconfigs that don't exist")
        .children(children)
        .with_all(&[])
        .run(|init| {
            say!(
                "[kubeconfig] Using kubeconfig folder {:?}",
                init.node.directory(&init.node.kubeconfig_dir)
            );
            init.node.keys.prepare(User::ALL.len());
            Ok(())
        })
}

fn control_plane() -> Phase {
    let children = Component::ALL.map(|component| {
        let own: &[_] = match component {
            Component::ApiServer => &[
                ADVERTISE_ADDRESS,
                API_SERVER_ARGS,
                BIND_PORT,
                ENDPOINT,
                FEATURE_GATES,
                SERVICE_NETWORK,
            ],
            Component::ControllerManager => &[CONTROLLER_MANAGER_ARGS, POD_NETWORK],
            Component::Scheduler => &[SCHEDULER_ARGS],
        };
        phase(
            component.name().trim_start_matches("kube-"),
            component.name(),
        )
        .flags(&[CERT_DIR, IMAGE_REPOSITORY, KUBERNETES_VERSION, PATCHES])
        .flags(own)
        .run(move |init| init.node.write_component(component))
    });
    Phase::new("control-plane", "Write the control plane's manifests")
        .children(children)
        .with_all(&[])
        .run(|init| {
            say!(
                "[control-plane] Using manifest folder {:?}",
                init.node.directory(paths::MANIFESTS)
            );
            Ok(())
        })
}

fn upload_config() -> Phase {
    let children = [
        phase(
            "kubeadm",
            "Store the ClusterConfiguration in kubeadm-config",
        )
        .run(|init| cluster::upload_kubeadm_config(&init.api()?, &init.node.config)),
        phase(
            "kubelet",
            "Store the KubeletConfiguration in kubelet-config",
        )
        .run(|init| cluster::upload_kubelet_config(&init.api()?, &init.node.config)),
    ];
    Phase::new("upload-config", "Store the configuration in ConfigMaps")
        .children(children.map(|phase| phase.flags(&[CRI_SOCKET, KUBECONFIG])))
        .with_all(&[])
}

fn addons() -> Phase {
    let addon = |addon: Addon, summary| {
        phase(addon.name(), summary)
            .flags(&[
                IMAGE_REPOSITORY,
                KUBECONFIG,
                KUBERNETES_VERSION,
                PRINT_MANIFEST,
            ])
            .run(move |init| steps::addon(init, addon))
    };
    let children = [
        addon(
            Addon::CoreDns,
            "Install CoreDNS, which starts once there is a Pod network",
        )
        .flags(&[DNS_DOMAIN, FEATURE_GATES, SERVICE_NETWORK]),
        addon(Addon::KubeProxy, "Install kube-proxy").flags(&[
            ADVERTISE_ADDRESS,
            BIND_PORT,
            ENDPOINT,
            POD_NETWORK,
        ]),
    ];
    Phase::new("addon", "Install the add-ons that every cluster needs")
        .children(children)
        .with_all(&[])
}
