//! `kubeadm certs`: expiry, renewal, certificate keys and signing requests.

use go::pflag::Flag;
use kube_api::object::{flag, int, set_nonempty, text};
use kube_api::time::{human_duration, rfc3339};
use pki::certificate::{Certificate, Pair};
use serde_json::{Value, json};

use crate::api::Api;
use crate::cli::flags::{CERT_DIR, CONFIG, KUBECONFIG, KUBECONFIG_DIR};
use crate::cli::output::{self, Format};
use crate::cli::{Command, Invocation};
use crate::config::ClusterConfiguration;
use crate::error::{Context as _, Result};
use crate::load::{self, Socket};
use crate::node::{Keys, certs::Store, renewal::Renewable};
use crate::phases::kubeconfig::{self, User};
use crate::phases::{File, certs::Cert, shared_certs};
use crate::{cluster, host, paths};

const FLAGS: [Flag; 3] = [CERT_DIR, CONFIG, KUBECONFIG];

const RENEWAL: &str = "\
A new certificate has the names of the old one and a new key, and is signed by the CA on this
node. A component only uses it after a restart.";

pub(crate) fn command() -> Command {
    let one = |one: Renewable| {
        Command::new(one.name(), one.description())
            .flags(&FLAGS)
            .run(move |invocation| renew(invocation, Some(one)))
    };
    let all = Command::new("all", "Renew all certificates")
        .flags(&FLAGS)
        .run(|invocation| renew(invocation, None));
    let print_key = |_: &Invocation| {
        say!("{}", shared_certs::generate_key(component::random()));
        Ok(())
    };
    Command::new("certs", "Check and renew certificates")
        .aliases(&["certificates"])
        .children([
            Command::new(
                "certificate-key",
                "Print a random key for --certificate-key",
            )
            .run(print_key),
            Command::new("check-expiration", "Show when the certificates expire")
                .flags(&FLAGS)
                .flags(&[output::FLAG])
                .run(check_expiration),
            Command::new(
                "generate-csr",
                "Create keys and signing requests for an external CA",
            )
            .flags(&[CERT_DIR, CONFIG, KUBECONFIG_DIR])
            .run(generate_requests),
            Command::new(
                "renew",
                "Renew certificates, whether or not they have expired",
            )
            .details(RENEWAL)
            .children(Renewable::all(true).into_iter().map(one).chain([all])),
        ])
}

/// The configuration in the file, or else in the cluster, or else the default one. Says what it
/// does after `prefix`, if there is one.
fn configuration(invocation: &Invocation, prefix: Option<&str>) -> Result<ClusterConfiguration> {
    let (path, directory) = (
        invocation.given(CONFIG.name),
        invocation.flags.text(CERT_DIR.name),
    );
    if let (None, Ok(api)) = (
        path,
        Api::load(invocation.flags.text(KUBECONFIG.name), false),
    ) {
        prefix.inspect(|prefix| cluster::announce_fetch(prefix));
        let fetched = cluster::fetch(&api, cluster::SHORT_TIMEOUT);
        match (prefix, &fetched) {
            (Some(_), Ok(_)) => say!(""),
            (Some(prefix), Err(_)) => say!(
                "[{prefix}] Error reading configuration from the Cluster. Falling back to default configuration\n"
            ),
            (None, _) => {}
        }
        if let Ok(config) = fetched {
            return Ok(ClusterConfiguration {
                certificates_dir: directory.into(),
                ..config.cluster
            });
        }
    }
    let mut defaults = load::defaults();
    defaults.cluster.kubernetes_version = defaults.kubeadm.to_string();
    invocation.set(CERT_DIR.name, &mut defaults.cluster.certificates_dir);
    Ok(load::init(path, defaults, Socket::Assume)?.cluster)
}

/// Renews one certificate, or else all.
fn renew(invocation: &Invocation, only: Option<Renewable>) -> Result {
    let cluster = configuration(invocation, Some("renew"))?;
    let chosen = only.map_or_else(
        || Renewable::all(cluster.etcd.local.is_some()),
        |one| vec![one],
    );
    let keys = Keys::new(cluster.algorithm());
    keys.prepare(chosen.len());
    for one in chosen {
        let description = one.description();
        match one.read(Store(&cluster.certificates_dir))? {
            None => say!("MISSING! {description}"),
            Some(old) if one.renew(&old, &cluster, &keys)? => say!("{description} renewed"),
            Some(_) => say!(
                "Detected external {}, {description} can't be renewed",
                one.authority().base_name()
            ),
        }
    }
    if only.is_none() {
        say!(
            "\nDone renewing certificates. You must restart the kube-apiserver, kube-controller-manager, kube-scheduler and etcd, so that they can use the new certificates."
        );
    }
    Ok(())
}

/// A certificate as `check-expiration` prints it in JSON.
fn expiry(name: &str, cert: Option<Certificate>, ca_name: &str, is_external: bool) -> Value {
    let Some(Certificate { valid, .. }) = cert else {
        return json!({ "name": name, "expirationDate": null, "residualTime": 0, "externallyManaged": false, "missing": true });
    };
    // Only whole remaining seconds count.
    let residual = valid.until - component::now() - 1;
    let mut item = json!({ "name": name, "expirationDate": rfc3339(valid.until), "residualTime": residual, "externallyManaged": is_external, "missing": false });
    set_nonempty(&mut item, "caName", ca_name);
    item
}

fn table(header: &str, items: &[Value]) -> String {
    let row = |item: &Value| {
        let name = text(item, "name");
        let Ok(end) = text(item, "expirationDate").parse::<jiff::Timestamp>() else {
            return format!(
                "!MISSING! {name}{}\n",
                "\t".repeat(header.matches('\t').count())
            );
        };
        let (end, residual) = (
            end.strftime("%b %d, %Y %H:%M UTC"),
            human_duration(int(item, "residualTime").unwrap_or(0)),
        );
        let ca = item["caName"]
            .as_str()
            .map_or(String::new(), |ca| format!("{ca}\t"));
        let external = if flag(item, "externallyManaged") {
            "yes"
        } else {
            "no"
        };
        format!("{name}\t{end}\t{residual}\t{ca}{external:8}\n")
    };
    go::tabwriter::Layout::spaces(10, 3).format(&format!(
        "{header}\n{}",
        String::from_iter(items.iter().map(row))
    ))
}

fn check_expiration(invocation: &Invocation) -> Result {
    let format = Format::of(invocation)?;
    let cluster = configuration(invocation, format.is_none().then_some("check-expiration"))?;
    let (store, has_etcd) = (
        Store(&cluster.certificates_dir),
        cluster.etcd.local.is_some(),
    );
    let (mut certificates, mut authorities) = (Vec::new(), Vec::new());
    for one in Renewable::all(has_etcd) {
        certificates.push(expiry(
            one.name(),
            one.read(store)?,
            one.authority().name(),
            store.is_external(one.authority()),
        ));
    }
    for ca in [Cert::Ca, Cert::EtcdCa, Cert::FrontProxyCa]
        .into_iter()
        .filter(|ca| has_etcd || !ca.is_for_etcd())
    {
        authorities.push(expiry(
            ca.name(),
            Renewable::File(ca).read(store)?,
            "",
            store.is_external(ca),
        ));
    }
    if let Some(format) = format {
        let order = [
            "certificates",
            "certificateAuthorities",
            "name",
            "expirationDate",
            "residualTime",
            "externallyManaged",
            "caName",
            "missing",
        ];
        return format.print(
            "CertificateExpirationInfo",
            json!({ "certificates": certificates, "certificateAuthorities": authorities }),
            &order,
        );
    }
    say!(
        "{}",
        table(
            "CERTIFICATE\tEXPIRES\tRESIDUAL TIME\tCERTIFICATE AUTHORITY\tEXTERNALLY MANAGED",
            &certificates
        )
    );
    host::print(&table(
        "CERTIFICATE AUTHORITY\tEXPIRES\tRESIDUAL TIME\tEXTERNALLY MANAGED",
        &authorities,
    ));
    Ok(())
}

fn generate_requests(invocation: &Invocation) -> Result {
    let mut config = load::init(
        invocation.given(CONFIG.name),
        load::defaults(),
        Socket::Assume,
    )?;
    invocation.set(CERT_DIR.name, &mut config.cluster.certificates_dir);
    let (store, keys) = (
        Store(&config.cluster.certificates_dir),
        Keys::new(config.cluster.algorithm()),
    );
    let leaves = Vec::from_iter(
        Cert::ALL
            .into_iter()
            .filter(|cert| cert.authority().is_some()),
    );
    keys.prepare(leaves.len() + User::ALL.len());
    say!("generating keys and CSRs in {}", store.0);
    for cert in leaves {
        let [key_path, request_path] = ["key", "csr"].map(|extension| store.path(cert, extension));
        if host::exists(&key_path) || host::exists(&request_path) {
            return Err(format!(
                "file already exists: key or CSR {}/{}",
                store.0,
                cert.base_name()
            ));
        }
        let key = keys.take()?;
        host::write(&File::private(&key_path, pki::key::pem(&key)))
            .context(format!("unable to write private key to file {key_path}"))?;
        host::write(&File::private(
            request_path,
            cert.subject(&config).request(&key)?,
        ))?;
        say!("  {}", cert.base_name());
    }
    let directory = invocation.flags.text(KUBECONFIG_DIR.name);
    say!("generating keys and CSRs in {directory}");
    for user in User::ALL {
        let path = paths::join(directory, user.file_name());
        if let Some((_, what)) = [("", "kube config"), (".csr", "csr")]
            .iter()
            .find(|(end, _)| host::exists(&format!("{path}{end}")))
        {
            return Err(format!("file already exists: {what}: {path}"));
        }
        let (key, subject) = (keys.take()?, user.subject(&config));
        let credentials = kubeconfig::embedded(&Pair {
            cert: String::new(),
            key: pki::key::pem(&key),
        });
        let server = if user == User::Kubelet {
            config.cluster_url()
        } else {
            user.server(&config)
        };
        host::write(&File::private(
            &path,
            kubeconfig::text(
                &config.cluster.cluster_name,
                &server,
                "",
                &subject.name,
                credentials,
            ),
        ))?;
        host::write(&File::private(
            format!("{path}.csr"),
            subject.request(&key)?,
        ))?;
        say!("  {}", user.file_name());
    }
    Ok(())
}
