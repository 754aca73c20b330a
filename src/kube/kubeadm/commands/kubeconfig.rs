//! `kubeadm kubeconfig user`: a kubeconfig for another user.

use go::pflag::{Flag, Kind};
use serde_json::json;

use crate::cli::{Command, Invocation, flags};
use crate::config::{ClusterConfiguration, Duration};
use crate::error::{Context as _, Result, warn};
use crate::host;
use crate::load::{self, Socket};
use crate::node::{Keys, certs::Store};
use crate::phases::{certs::Cert, kubeconfig};

const FLAGS: [Flag; 5] = [
    flags::CONFIG,
    flags::text(
        "client-name",
        "The user's name, which is the certificate's common name",
    )
    .required(),
    flags::list(
        "org",
        "The user's groups, which are the certificate's organizations",
    ),
    flags::text("token", "A token to use instead of a certificate"),
    Flag::new(
        "validity-period",
        Kind::Duration,
        "8760h0m0s",
        "How long the certificate is valid",
    ),
];

pub(crate) fn command() -> Command {
    Command::new("kubeconfig", "Create kubeconfigs")
        .shows_help()
        .children([Command::new("user", "Print a kubeconfig for another user")
            .flags(&FLAGS)
            .run(user)])
}

fn user(invocation: &Invocation) -> Result {
    let config = load::init(invocation.given("config"), load::defaults(), Socket::Assume)?;
    let (name, period) = (
        invocation.flags.text("client-name"),
        Duration(invocation.flags.duration("validity-period")),
    );
    let usual = ClusterConfiguration::default().certificate_validity;
    if period > usual {
        warn(
            "kubeconfig.go:95",
            &format!(
                "WARNING: the specified certificate validity period {period} is longer than the default duration {usual}, this may increase security risks."
            ),
        );
    }
    let ca = Store(&config.cluster.certificates_dir)
        .pair(Cert::Ca)
        .context("couldn't create a kubeconfig; the CA files couldn't be loaded")?;
    let credentials = match invocation.given("token") {
        Some(token) => json!({ "token": token }),
        None if name.is_empty() => return Err("failure while creating  client certificate: unable to sign certificate: must specify a CommonName".into()),
        None => {
            let (subject, key) = (kubeconfig::client(name, invocation.flags.list("org")), Keys::new(config.cluster.algorithm()).take()?);
            kubeconfig::embedded(&kubeconfig::client_pair(&subject, &key, &ca, host::start_time() + period.seconds())?)
        }
    };
    say!(
        "{}",
        kubeconfig::text(
            &config.cluster.cluster_name,
            &config.cluster_url(),
            &ca.cert,
            name,
            credentials
        )
    );
    Ok(())
}
