//! The messages that `kubeadm` prints while loading the cluster's configuration (kubeadm 1.37
//! `cmd/certs.go`, `util/config/cluster.go`).

use std::{path::Path, time::Duration};

use kube_api::resources;
use kube_client::Client;

use super::command_line::CommandLine;

const ADMIN: &str = "/etc/kubernetes/admin.conf";

/// kubeadm retries for about half a second; a healthy server responds at once.
const RETRY_TIMEOUT: Duration = Duration::from_secs(1);

/// A client with the kubeconfig that the command line names, or else the administrator's.
pub fn client(line: &CommandLine) -> Result<Client, String> {
    Client::from_kubeconfig(
        Path::new(line.kubeconfig.as_deref().unwrap_or(ADMIN)),
        &component::version().user_agent("kubeadm"),
    )
}

/// The lines that precede the output of `kubeadm certs PART`. Empty without a kubeconfig or with
/// `--config`, since the API isn't queried then.
pub fn preamble(part: &str, line: &CommandLine) -> String {
    let Some(client) = client(line).ok().filter(|_| line.config.is_none()) else {
        return String::new();
    };
    let failed = if has_configuration(client) {
        String::new()
    } else {
        format!(
            "[{part}] Error reading configuration from the Cluster. Falling back to default \
             configuration\n"
        )
    };
    format!(
        "[{part}] Reading configuration from the \"kubeadm-config\" ConfigMap in namespace \
         \"kube-system\"...\n\
         [{part}] Use 'kubeadm init phase upload-config kubeadm --config your-config-file' to \
         re-upload it.\n{failed}\n"
    )
}

/// Whether the API serves the configuration.
fn has_configuration(client: Client) -> bool {
    let Ok(runtime) = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
    else {
        return false;
    };
    let path = resources::CONFIG_MAPS.path("kube-system", "kubeadm-config");
    let answer = async { tokio::time::timeout(RETRY_TIMEOUT, client.get_path(&path)).await };
    runtime
        .block_on(answer)
        .is_ok_and(|answered| answered.is_ok())
}
