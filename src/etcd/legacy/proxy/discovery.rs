//! `--discovery-srv` for both proxies (`etcdmain/util.go`).

use std::time::Duration;

use etcd_server::{info, tls::TlsInfo, warn};
use go::pflag::FlagSet;
use net::{
    Dialer,
    dns::{Record, Resolver},
};

/// The usable client URLs in DNS and their records; empty without `--discovery-srv`. Unless
/// `--insecure-discovery` is set, a member needs a certificate for the domain from `ca_file`.
pub(crate) async fn endpoints(
    flags: &FlagSet,
    ca_file: &str,
) -> Result<Vec<(String, Record)>, String> {
    let domain = flags.text("discovery-srv");
    if domain.is_empty() {
        return Ok(Vec::new());
    }
    let suffix = flags.text("discovery-srv-name");
    let found = etcd_ctl::client::client_records(&Resolver::from_file(), domain, suffix).await?;
    let urls = |all: &[(String, Record)]| Vec::from_iter(all.iter().map(|(url, _)| url.clone()));
    info!("etcdmain/util.go:39", "discovered cluster from SRV",
        "srv-server" => domain, "endpoints" => urls(&found));
    if flags.boolean("insecure-discovery") {
        return Ok(found);
    }
    info!("etcdmain/util.go:56", "validating discovered SRV endpoints",
        "srv-server" => domain, "endpoints" => urls(&found));
    let tls = TlsInfo {
        trusted_ca_file: (!ca_file.is_empty()).then(|| ca_file.into()),
        ..TlsInfo::default()
    };
    let tls = tls.client_config().map_err(|error| error.to_string())?;
    let (mut valid, mut errors) = (Vec::new(), Vec::new());
    for (url, record) in found {
        let Some(address) = url.strip_prefix("https://") else {
            errors.push(format!("{url:?} is insecure"));
            continue;
        };
        let dialer = Dialer {
            server_name: Some(domain.into()),
            timeout: Duration::from_secs(5),
            ..Dialer::tcp(address, Some(tls.clone()))
        };
        match dialer.dial().await {
            Ok(_) => valid.push((url, record)),
            Err(error) => errors.push(format!("{url:?} failed to dial ({error})")),
        }
    }
    if errors.is_empty() {
        info!("etcdmain/util.go:75", "using validated discovered SRV endpoints",
            "srv-server" => domain, "endpoints" => urls(&valid));
    } else {
        warn!("etcdmain/util.go:66", "failed to validate discovered endpoints",
            "srv-server" => domain, "endpoints" => urls(&valid), "error" => errors.join(","));
    }
    Ok(valid)
}
