//! What the phases of `kubeadm init` do.

use std::time::Duration;

use serde_json::Map;

use super::Init;
use super::options::{PRINT_MANIFEST, SKIP_KEY_PRINT, SKIP_TOKEN_PRINT, UPLOAD_CERTS};
use crate::config::{self, Arg, BootstrapToken};
use crate::credentials::{self, Credentials};
use crate::error::{Context as _, Result, go_list};
use crate::phases::addons::Addon;
use crate::phases::manifests::{Component, InitialCluster};
use crate::phases::{kubeconfig, objects, shared_certs, token};
use crate::{cluster, host, paths, wait};

/// How long the kubelet may take to get its first certificate.
const ROTATION_TIMEOUT: Duration = Duration::from_secs(30);

const WITHHELD: &str = "<value withheld>";

pub(crate) fn preflight(init: &mut Init) -> Result {
    say!("[preflight] Running pre-flight checks");
    init.ignored.check_root()?;
    init.ignored
        .run(|checks| checks.first_control_plane(&init.node.config))?;
    init.ignored
        .pull_images(&init.node.config, init.node.is_dry_run())
}

pub(crate) fn etcd(Init { node, .. }: &mut Init) -> Result {
    if node.config.cluster.etcd.external.is_some() {
        return Ok(());
    }
    node.create_etcd_directory("etcd")?;
    say!(
        "[etcd] Creating static Pod manifest for local etcd in {:?}",
        node.directory(paths::MANIFESTS)
    );
    node.write_etcd(InitialCluster::Alone)
        .context("error creating local etcd static pod manifest file")
}

pub(crate) fn start_kubelet(init: &mut Init) -> Result {
    let node = &init.node;
    if !node.is_dry_run() {
        host::try_kubelet("stop");
    }
    node.write_kubelet_flags(&[])?;
    node.write_kubelet_instance()?;
    node.write_kubelet_config()
        .context("error writing kubelet configuration to disk")?;
    if !node.is_dry_run() {
        say!("[kubelet-start] Starting the kubelet");
        host::try_kubelet("restart");
        init.has_started_kubelet = true;
    }
    Ok(())
}

pub(crate) fn wait_for_control_plane(init: &mut Init) -> Result {
    init.node.show_files(&Component::ALL)?;
    let api = init
        .api()
        .context("cannot obtain client without bootstrap")?;
    say!(
        "[wait-control-plane] Waiting for the kubelet to boot up the control plane as static Pods from directory {:?}",
        init.node.directory(paths::MANIFESTS)
    );
    init.node.wait_for_kubelet()?;
    if init.node.is_dry_run() {
        Ok(())
    } else {
        wait::for_control_plane(&init.node.config, &api.client)
    }
}

pub(crate) fn upload_certs(init: &mut Init) -> Result {
    if !init.flags.boolean(UPLOAD_CERTS.name) {
        say!("[upload-certs] Skipping phase. Please see --upload-certs");
        return Ok(());
    }
    let api = init.api()?;
    let key = &mut init.node.config.init.certificate_key;
    if key.is_empty() {
        *key = shared_certs::generate_key(component::random());
    }
    let (config, key) = (&init.node.config, &init.node.config.init.certificate_key);
    say!(
        "[upload-certs] Storing the certificates in Secret \"kubeadm-certs\" in the \"kube-system\" Namespace"
    );
    let mut data = Map::new();
    for (name, path) in shared_certs::files(&config.cluster, init.node.store().0) {
        let encrypted = match host::exists(&path) {
            true => shared_certs::encrypt(
                key,
                component::random(),
                host::read(&path).context("error uploading certs")?.into(),
            )?,
            false => Vec::new(),
        };
        data.insert(name, go::base64::encode(encrypted).into());
    }
    let owner = BootstrapToken {
        token: token::generate(component::random()),
        description: "Proxy for managing TTL for the kubeadm-certs secret".into(),
        ttl: config::Duration::hours(2),
        expires: String::new(),
        usages: Vec::new(),
        groups: Vec::new(),
    };
    let owner = cluster::create_token(&api, &owner)
        .context("error uploading certs: error creating token")?;
    api.apply_all(&shared_certs::objects(data.into(), &owner))
        .context("error uploading certs")?;
    if !init.flags.boolean(SKIP_KEY_PRINT.name) {
        say!("[upload-certs] Using certificate key:\n{key}");
    }
    Ok(())
}

pub(crate) fn bootstrap_token(init: &mut Init) -> Result {
    let (api, admin) = (init.api()?, Credentials::load(&init.kubeconfig)?);
    let tokens = &init.node.config.init.bootstrap_tokens;
    match &tokens[..] {
        _ if init.flags.boolean(SKIP_TOKEN_PRINT.name) => {}
        [one] => say!("[bootstrap-token] Using token: {}", one.token),
        all => say!(
            "[bootstrap-token] Using tokens: {}",
            go_list(all.iter().map(|one| &one.token))
        ),
    }
    say!("[bootstrap-token] Configuring bootstrap tokens, cluster-info ConfigMap, RBAC Roles");
    for one in tokens {
        api.apply(&token::secret(one, component::now())?)
            .context("error updating or creating token")?;
    }
    cluster::allow_joining(&api)?;
    say!(
        "[bootstrap-token] Creating the \"cluster-info\" ConfigMap in the \"kube-public\" namespace"
    );
    api.apply_all(&objects::cluster_info(admin.server(), &admin.ca()?))
        .context("error creating bootstrap ConfigMap")
}

pub(crate) fn enable_rotation(init: &mut Init) -> Result {
    let node = &init.node;
    let usual = paths::join(node.directory(paths::KUBELET), "pki");
    let directory =
        Arg::find(&node.config.init.node.kubelet_extra_args, "cert-dir").unwrap_or(&usual);
    let pem = paths::join(directory, "kubelet-client-current.pem");
    // The phases before this one can be done before the controller manager has signed anything.
    let is_expected = init.has_started_kubelet && !node.has_external_ca();
    if wait::poll(
        if is_expected {
            ROTATION_TIMEOUT
        } else {
            Duration::ZERO
        },
        || host::read(&pem),
    )
    .is_err()
    {
        return Ok(());
    }
    say!(
        "[kubelet-finalize] Updating {:?} to point to a rotatable kubelet client certificate and key",
        paths::KUBELET_CONF
    );
    if !node.is_dry_run() {
        credentials::replace(paths::KUBELET_CONF, kubeconfig::rotating(&pem), None)
            .context(format!("could not load {:?}", paths::KUBELET_CONF))?;
        host::try_kubelet("restart");
    }
    Ok(())
}

pub(crate) fn addon(init: &mut Init, addon: Addon) -> Result {
    let objects =
        cluster::addon_objects(addon, &init.node.config, &init.node.patches, init.render)?;
    if init.flags.boolean(PRINT_MANIFEST.name) {
        objects
            .iter()
            .for_each(|object| host::print(&format!("---\n{}", go::yaml::to_string(object))));
        return Ok(());
    }
    cluster::install_addon(&init.api()?, addon, objects)
}

pub(crate) fn show_join_command(init: &mut Init) -> Result {
    let (config, path) = (&init.node.config, &init.kubeconfig);
    for one in &config.init.bootstrap_tokens {
        let token = if init.flags.boolean(SKIP_TOKEN_PRINT.name) {
            WITHHELD
        } else {
            &one.token
        };
        let command = cluster::join_command(path, token).context("failed to print join command")?;
        say!(
            "
Your Kubernetes control-plane has initialized successfully!

To start using your cluster, you need to run the following as a regular user:

  mkdir -p $HOME/.kube
  sudo cp -i {path} $HOME/.kube/config
  sudo chown $(id -u):$(id -g) $HOME/.kube/config

Alternatively, if you are the root user, you can run:

  export KUBECONFIG=/etc/kubernetes/admin.conf

You should now deploy a pod network to the cluster.
Run \"kubectl apply -f [podnetwork].yaml\" with one of the options listed at:
  https://kubernetes.io/docs/concepts/cluster-administration/addons/
"
        );
        if !config.cluster.control_plane_endpoint.is_empty() {
            show_control_plane_command(init, &command);
        }
        say!(
            "Then you can join any number of worker nodes by running the following on each as root:\n\n{command}"
        );
    }
    Ok(())
}

fn show_control_plane_command(init: &Init, for_workers: &str) {
    let key = match init.node.config.init.certificate_key.as_str() {
        _ if init.flags.boolean(SKIP_KEY_PRINT.name) => format!("--certificate-key {WITHHELD}"),
        "" => String::new(),
        key => format!("--certificate-key {key}"),
    };
    let command = format!("{for_workers}\\\n\t--control-plane {key}");
    if init.flags.boolean(UPLOAD_CERTS.name) {
        say!(
            "\
You can now join any number of control-plane nodes running the following command on each as root:

  {command}

Please note that the certificate-key gives access to cluster sensitive data, keep it secret!
As a safeguard, uploaded-certs will be deleted in two hours; If necessary, you can use
\"kubeadm init phase upload-certs --upload-certs\" to reload certs afterward.
"
        );
    } else {
        say!(
            "\
You can now join any number of control-plane nodes by copying certificate authorities
and service account keys on each node and then running the following as root:

  {command}
"
        );
    }
}
