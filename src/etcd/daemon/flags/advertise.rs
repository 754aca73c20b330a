//! Default advertise URLs for a member that listens on all addresses
//! (`embed.Config.UpdateDefaultClusterFromName`).

use go::url::{Url, split_host_port};

use super::{minors, parse::Values};

/// Each advertise flag and its corresponding listen flag.
const PAIRS: [(&str, &str); 2] = [
    ("initial-advertise-peer-urls", "listen-peer-urls"),
    ("advertise-client-urls", "listen-client-urls"),
];

impl Values {
    /// If the member listens on 0.0.0.0, substitutes `host` into the default advertise URLs.
    /// Returns whether any changed.
    ///
    /// # Errors
    /// `host` doesn't form a valid URL.
    pub(crate) fn advertise(&mut self, host: &str) -> Result<bool, String> {
        let mut used = false;
        for (advertised, listened) in PAIRS {
            let Some(flag) = minors::find(advertised) else {
                continue;
            };
            let first: Option<Url> = self.urls(listened).into_iter().next();
            let Some(listen) = first.filter(|url| url.hostname() == "0.0.0.0") else {
                continue;
            };
            if self.text(advertised) != flag.default {
                continue;
            }
            // A missing client URL is rejected later.
            if advertised == "advertise-client-urls" && !self.is_set(advertised) {
                continue;
            }
            let port = split_host_port(&listen.host).map_or("", |(_, port)| port);
            let host = match host.contains(':') {
                true => format!("[{host}]"),
                false => host.to_owned(),
            };
            self.set(flag, &format!("http://{host}:{port}"))?;
            used = true;
        }
        Ok(used)
    }
}
