//! What the phases of `kubeadm join` do.

use std::time::Duration;

use kube_api::object::is_condition_true;
use kube_api::resources::{NODES, SECRETS};

use super::{Found, Join, discovery};
use crate::api::Api;
use crate::credentials::Credentials;
use crate::error::{Context as _, Result};
use crate::etcd::Etcd;
use crate::node::Node;
use crate::phases::kubeconfig::User;
use crate::phases::manifests::{Component, InitialCluster};
use crate::phases::{File, kubelet, shared_certs};
use crate::{cluster, host, paths, wait};

const USERS: [User; 3] = [User::Admin, User::ControllerManager, User::Scheduler];

const REGISTRATION_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) fn preflight(join: &mut Join) -> Result {
    say!("[preflight] Running pre-flight checks");
    let (ignored, is_control_plane) = (join.ignored.clone(), join.config.control_plane.is_some());
    ignored.check_root()?;
    ignored.run(|checks| checks.joining_node(&join.config))?;
    let node = &join.found()?.node;
    if !is_control_plane {
        return Ok(());
    }
    let (config, has_key) = (&node.config, !node.config.init.certificate_key.is_empty());
    let readiness = match config.cluster.control_plane_endpoint.as_str() {
        "" => Err("unable to add a new control plane instance to a cluster that doesn't have a stable controlPlaneEndpoint address".into()),
        _ if has_key => Ok(()),
        _ => crate::node::certs::Store(&config.cluster.certificates_dir).check_shared(config.cluster.etcd.local.is_some()),
    };
    readiness.map_err(|error| {
        format!(
            "
One or more conditions for hosting a new control plane instance is not satisfied.

{error}

Please ensure that:
* The cluster has a stable controlPlaneEndpoint address.
* The certificates that must be shared among control plane instances are provided.

"
        )
    })?;
    say!(
        "[preflight] Running pre-flight checks before initializing the new control plane instance"
    );
    ignored.run(|checks| checks.further_control_plane(config, has_key))?;
    ignored.pull_images(config, node.is_dry_run())
}

pub(crate) fn download_certs(found: &Found) -> Result {
    if found.node.config.init.certificate_key.is_empty() {
        return Ok(());
    }
    say!(
        "[download-certs] Downloading the certificates in Secret \"kubeadm-certs\" in the \"kube-system\" Namespace"
    );
    let files = shared_files(found).context("error downloading certs")?;
    say!(
        "[download-certs] Saving the certificates to the folder: {:?}",
        found.node.store().0
    );
    files
        .iter()
        .try_for_each(host::write)
        .context("error downloading certs")
}

fn shared_files(Found { api, node, .. }: &Found) -> Result<Vec<File>> {
    let missing = "Secret \"kubeadm-certs\" was not found in the \"kube-system\" Namespace. This Secret might have expired. Please, run `kubeadm init phase upload-certs --upload-certs` on a control plane to generate a new one";
    let secret = api
        .find(&SECRETS, "kube-system", "kubeadm-certs")
        .and_then(|secret| Ok(secret.ok_or(missing)?))
        .context("error downloading the secret")?;
    let mut files = Vec::new();
    for (name, mut path) in shared_certs::files(&node.config.cluster, node.store().0) {
        let data = secret["data"].get(&name).ok_or_else(|| format!("the Secret does not include the required certificate or key - name: {name}, path: {path}"))?;
        let data = go::base64::decode(data.as_str().unwrap_or_default())?;
        if data.is_empty() {
            continue;
        }
        let data = shared_certs::decrypt(&node.config.init.certificate_key, data)
            .context("error decoding secret data with provided key")?;
        if node.is_dry_run() && !path.starts_with(node.store().0) {
            path = paths::join(node.store().0, &name);
        }
        let text = String::from_utf8_lossy(&data);
        files.push(if name.ends_with(".key") {
            File::private(path, text)
        } else {
            File::public(path, text)
        });
    }
    Ok(files)
}

pub(crate) fn certs(Found { node, .. }: &Found) -> Result {
    say!(
        "[certs] Using certificateDir folder {:?}",
        node.config.cluster.certificates_dir
    );
    node.prepare_keys(USERS.len());
    node.ensure_all_certs()
}

pub(crate) fn kubeconfigs(Found { node, .. }: &Found) -> Result {
    say!("[kubeconfig] Generating kubeconfig files");
    say!(
        "[kubeconfig] Using kubeconfig folder {:?}",
        node.directory(paths::KUBERNETES)
    );
    USERS
        .into_iter()
        .try_for_each(|user| node.ensure_kubeconfig(user))
        .context("error generating kubeconfig files")
}

pub(crate) fn manifests(Found { node, .. }: &Found) -> Result {
    say!(
        "[control-plane] Using manifest folder {:?}",
        node.directory(paths::MANIFESTS)
    );
    Component::ALL
        .into_iter()
        .try_for_each(|component| node.write_component(component))
}

fn admin(node: &Node) -> Result<Api> {
    let api = Api::load(paths::ADMIN_CONF, false)
        .context("[preflight] couldn't create Kubernetes client")?;
    Ok(Api {
        timeout: node.config.init.timeouts.api_call.into(),
        ..api
    })
}

fn etcd(node: &Node) -> Result<Etcd> {
    Etcd::from_cluster(
        &admin(node)?,
        node.store().0,
        node.config.init.timeouts.etcd_call.into(),
    )
}

pub(crate) fn check_etcd(Found { node, .. }: &Found) -> Result {
    if node.config.cluster.etcd.external.is_some() {
        say!("[check-etcd] Skipping etcd check in external mode");
    } else if node.is_dry_run() {
        say!("[dryrun] Would check that the etcd cluster is healthy");
    } else {
        say!("[check-etcd] Checking that the etcd cluster is healthy");
        etcd(node)?
            .check_health()
            .context("etcd cluster is not healthy")?;
    }
    Ok(())
}

pub(crate) fn start_kubelet(join: &mut Join) -> Result {
    let (is_control_plane, ca_path) = (
        join.config.control_plane.is_some(),
        join.config.ca_cert_path.clone(),
    );
    let Found {
        credentials,
        api,
        node,
    } = join.found()?;
    let (config, directory) = (&node.config, node.directory(paths::KUBERNETES));
    let server = if is_control_plane {
        config.local_url()
    } else {
        credentials.server().into()
    };
    let text = discovery::bootstrap_kubeconfig(credentials, &config.cluster.cluster_name, &server)?;
    host::write(&File::private(
        paths::join(directory, "bootstrap-kubelet.conf"),
        text,
    ))
    .context("couldn't save bootstrap-kubelet.conf to disk")?;
    let ca_path = if node.is_dry_run() {
        paths::join(directory, "ca.crt")
    } else {
        ca_path
    };
    if !host::exists(&ca_path) {
        host::write(&File::public(ca_path, credentials.ca()?))
            .context("couldn't save the CA certificate to disk")?;
    }
    let name = kubelet::node_name(&config.init.node);
    if api
        .find(&NODES, "", name)
        .context(format!("cannot get Node {name:?}"))?
        .is_some_and(|found| is_condition_true(&found, "Ready"))
    {
        return Err(format!(
            "a Node with name {name:?} and status \"Ready\" already exists in the cluster. You must delete the existing Node or change the name of this new joining Node"
        ));
    }
    if node.is_dry_run() {
        say!("[kubelet-start] Would stop the kubelet")
    } else {
        host::try_kubelet("stop")
    }
    node.write_kubelet_instance()?;
    node.write_kubelet_config()?;
    node.write_kubelet_flags(
        config
            .init
            .node
            .taints
            .as_deref()
            .filter(|_| !is_control_plane)
            .unwrap_or_default(),
    )?;
    if node.is_dry_run() {
        say!("[kubelet-start] Would start the kubelet");
        return node.show_files(if is_control_plane {
            &Component::ALL
        } else {
            &[]
        });
    }
    say!("[kubelet-start] Starting the kubelet");
    host::try_kubelet("restart");
    Ok(())
}

pub(crate) fn join_etcd(Found { node, .. }: &Found) -> Result {
    if node.config.cluster.etcd.external.is_some() {
        say!("[control-plane-join] Using external etcd - no local stacked instance added");
        return Ok(());
    }
    node.create_etcd_directory("control-plane-join")?;
    add_member(node).context("error creating local etcd static pod manifest file")
}

fn add_member(node: &Node) -> Result {
    let peer_url = node.config.init.endpoint.url_of(2380);
    let write = |cluster| {
        say!("[etcd] Creating static Pod manifest for \"etcd\"");
        node.write_etcd(cluster)
    };
    if node.is_dry_run() {
        say!("[etcd] Would add etcd member: {peer_url}");
        write(InitialCluster::Alone)?;
        say!("[etcd] Would wait for the new etcd member to join the cluster");
        return Ok(());
    }
    let mut etcd = etcd(node)?;
    let members = etcd.add_learner(&node.config.init.node.name, &peer_url)?;
    say!("[etcd] Announced new etcd member joining to the existing etcd cluster");
    write(InitialCluster::Existing(&members))?;
    etcd.promote(&peer_url)?;
    say!("[etcd] Waiting for the new etcd member to join the cluster. This can take up to 40s");
    etcd.check_health()
}

pub(crate) fn wait_for_bootstrap(join: &mut Join) -> Result {
    if join.dry_run_dir.is_some() {
        say!("[kubelet-wait] Would wait for the kubelet to be bootstrapped");
        return Ok(());
    }
    let node = &join.found()?.node;
    let outcome = node.wait_for_kubelet().and_then(|()| {
        say!("[kubelet-start] Waiting for the kubelet to perform the TLS Bootstrap");
        let done = wait::poll(node.config.init.timeouts.tls_bootstrap.into(), || {
            Api::load(paths::KUBELET_CONF, false).map(drop)
        });
        done.map_err(|_| {
            wait::with_kubelet_advice(
                "failed while waiting for TLS bootstrap: context deadline exceeded".into(),
            )
        })
    });
    outcome.and(host::remove(paths::BOOTSTRAP_KUBELET_CONF))?;
    // kubeadm polls so slowly that the Node exists when it ends, and scripts rely on that. But a
    // kubelet needn't register itself.
    let _ = wait::poll(REGISTRATION_TIMEOUT, || {
        let api = Api::load(paths::KUBELET_CONF, false)?;
        let found = api.find(&NODES, "", &node.config.init.node.name)?;
        found.ok_or_else(|| "the node is not registered".into())
    });
    Ok(())
}

pub(crate) fn mark(Found { node, .. }: &Found) -> Result {
    if node.is_dry_run() {
        say!(
            "[control-plane-join] Would mark node {} as a control-plane",
            node.config.init.node.name
        );
        return Ok(());
    }
    cluster::mark_control_plane(&admin(node)?, &node.config)
        .context("error applying control-plane label and taints")
}

pub(crate) fn wait_for_control_plane(Found { node, .. }: &Found) -> Result {
    if node.is_dry_run() {
        return Ok(());
    }
    let local =
        Credentials::load(paths::ADMIN_CONF)?.with_cluster("server", node.config.local_url());
    wait::for_control_plane(&node.config, &local.client()?)
}
