//! `--auto-tls` and `--peer-auto-tls` (`embed.Config.ClientSelfCert` and `PeerSelfCert`).

use etcd_server::{
    tls::{TlsError, TlsInfo, self_signed},
    warn,
};
use go::url::Url;

use super::serving::Failure;
use crate::flags::Options;

/// Returns the options with self-signed certificates, generated in the data directory, if the flags
/// ask for them.
pub(super) fn with_certificates(options: &Options) -> Result<Options, Failure> {
    let mut options = options.clone();
    let dir = options.server.data_dir.join("fixtures");
    let years = options.self_signed_years;
    let make = |given: &TlsInfo, side: &str, urls: &mut dyn Iterator<Item = &Url>| {
        let hosts = urls.map(|url| url.hostname().to_owned());
        let hosts: Vec<_> = hosts.filter(|host| !host.is_empty()).collect();
        // The other certificate flags are ignored, as in etcd.
        Ok::<_, TlsError>(TlsInfo {
            cipher_suites: given.cipher_suites.clone(),
            min_version: given.min_version,
            max_version: given.max_version,
            ..self_signed(&dir.join(side), &hosts, years)?
        })
    };
    if options.peer_auto_tls {
        if options.peer_tls.is_empty() {
            options.peer_tls = make(&options.peer_tls, "peer", &mut options.listen_peer.iter())
                .map_err(|error| {
                    let message = "failed to get peer self-signed certs";
                    Failure::fatal("embed/etcd.go:491", message, &error)
                })?;
        } else {
            let text = "ignoring peer auto TLS since certs given";
            warn!("embed/config.go:938", text);
        }
    }
    if options.auto_tls {
        if options.client_tls.is_empty() {
            let mut urls = options
                .listen_client
                .iter()
                .chain(&options.listen_client_http);
            options.client_tls =
                make(&options.client_tls, "client", &mut urls).map_err(|error| {
                    let message = "failed to get client self-signed certs";
                    Failure::fatal("embed/etcd.go:615", message, &error)
                })?;
        } else {
            let text = "ignoring client auto TLS since certs given";
            warn!("embed/config.go:916", text);
        }
    }
    Ok(options)
}
