//! Waits for the cluster on nodes that have just booted.

use std::{iter::once, net::Ipv4Addr, time::Duration};

use grade::topology::Topology;
use lab_format::model::{Cluster, Lab, Network};
use sandbox::{Exec, Sandbox};

use crate::{
    Error, Event, OnEvent,
    event::notify_if_slow,
    run::{
        provision::{self, Step, addons},
        setup::{TIMEOUT_SECONDS, run_builtin_step, run_step},
    },
    state::session::Session,
};

const RETRY: &str = include_str!("retry.sh");

/// A lab's nodes while they start.
pub(crate) struct Starting<'a> {
    pub sandbox: &'a Sandbox,
    pub topology: &'a Topology,
    pub cluster: Cluster,
}

impl Starting<'_> {
    /// After the first boot: waits until etcd, the API servers and the nodes are up, and installs
    /// the add-ons.
    pub(crate) fn initialize(&self, lab: &Lab, session: &Session) -> Result<(), Error> {
        self.await_etcd()?;
        let cluster = self.cluster;
        let Some(config) = provision::initial_config(lab) else {
            return Ok(());
        };
        let path = session.grader_dir().join("api-ca.crt");
        let ca = std::fs::read_to_string(&path).map_err(Error::io("read", &path))?;
        let addons = addons::install(cluster, &config).map_err(Error::Failed)?;
        self.run(once(provision::first_boot_step(&config, &ca)).chain(addons))?;
        if cluster.network != Network::Ptp {
            // A node that registers again gets its Pod CIDR from the controller manager.
            for node in cluster.joined_nodes() {
                let forget = Exec::new(["rm", provision::POD_CIDR_FILE]);
                run_builtin_step(self.sandbox, &node, "starting the cluster", &forget)?;
            }
        }
        self.run(addons::wait(cluster))
    }

    /// Stops the kubelets and resets the statuses of all Pods, so that the nodes can be copied.
    pub(crate) fn prepare_copy(&self) -> Result<(), Error> {
        // The setup may have let further machines join.
        let cluster = self.cluster;
        for node in [cluster.control_plane_names(), cluster.worker_names()].concat() {
            let stop = Exec::bash("! systemctl cat kubelet >/dev/null || systemctl stop kubelet");
            run_builtin_step(self.sandbox, &node, "stopping the kubelet", &stop)?;
        }
        self.run([Step {
            name: "preparing the cluster to be copied".into(),
            script: include_str!("prepare-copy.sh"),
            input: String::new(),
        }])
    }

    /// After booting a copy: waits until all that worked before [`Self::prepare_copy`] works again.
    pub(crate) fn start_copy(&self) -> Result<(), Error> {
        self.await_etcd()?;
        let resume = Step {
            name: "starting a copy of the cluster".into(),
            script: include_str!("start-copy.sh"),
            input: String::new(),
        };
        self.run(once(resume).chain(addons::wait(self.cluster)))
    }

    fn await_etcd(&self) -> Result<(), Error> {
        let first = self.topology.members.first();
        let Some(first) = first.filter(|_| self.cluster.etcd > 0) else {
            return Ok(());
        };
        let script = [RETRY, include_str!("await-etcd.sh")].concat();
        run_builtin_step(self.sandbox, first, "starting etcd", &Exec::bash(&script))
    }

    fn addresses(&self, names: &[String]) -> Vec<Ipv4Addr> {
        let addresses = names.iter().map(|name| self.topology.addresses.get(name));
        addresses.flatten().copied().collect()
    }

    /// Runs the steps on the first control plane, if the lab starts with a cluster.
    fn run(&self, steps: impl IntoIterator<Item = Step>) -> Result<(), Error> {
        let control_planes = self.cluster.joined_control_planes();
        let Some(node) = control_planes.first() else {
            return Ok(());
        };
        let addresses = |names: &[String]| {
            let addresses = self.addresses(names);
            let texts: Vec<String> = addresses.iter().map(Ipv4Addr::to_string).collect();
            texts.join(" ")
        };
        let nodes = self.cluster.joined_nodes();
        let has_network = self.cluster.network == Network::Ptp;
        let env = vec![
            ("NODES".into(), nodes.join(" ")),
            ("NODE_IPS".into(), addresses(&nodes)),
            ("CONTROL_PLANES".into(), control_planes.join(" ")),
            ("OTHER_APIS".into(), addresses(&control_planes[1..])),
            ("HAS_NETWORK".into(), has_network.to_string()),
        ];
        steps.into_iter().try_for_each(|step| {
            let script = [RETRY, include_str!("cluster.sh"), step.script].concat();
            let exec = Exec {
                env: env.clone(),
                ..Exec::bash(&script)
            };
            run_step(
                self.sandbox,
                node,
                &step.name,
                &exec,
                &step.input,
                TIMEOUT_SECONDS,
            )
        })
    }
}

/// Waits for the API server after a resume or a reboot. A timeout is not an error, because the
/// student may be in the middle of a repair.
pub(crate) fn await_api(sandbox: &Sandbox, node: &str, on_event: OnEvent<'_>) {
    const WAIT: &str = "export KUBECONFIG=/etc/kubernetes/super-admin.conf
        [ -e $KUBECONFIG ] || KUBECONFIG=/etc/kubernetes/admin.conf
        cd /etc/kubernetes/manifests 2>/dev/null || exit 0
        ls etcd.yaml kube-apiserver.yaml >/dev/null 2>&1 || exit 0
        deadline=$((SECONDS + 15))
        until kubectl --request-timeout=2s get --raw=/readyz >/dev/null 2>&1; do
          [ $SECONDS -lt $deadline ] || exit 1
          sleep 0.05
        done";
    // A healthy cluster responds within a second, so explain any longer wait.
    let quiet = Duration::from_secs(2);
    let waited = notify_if_slow(quiet, Event::AwaitingApi, on_event, || {
        // The student may have replaced these programs with some that never end.
        let exec = Exec::bash(WAIT);
        run_step(sandbox, node, "waiting for the API", &exec, "", 20)
    });
    if waited.is_err() {
        on_event(Event::ApiUnavailable);
    }
}
