//! Generates the files of a relay that a fault puts in front of a listener, or in its place.

/// Starts a relay on its address.
pub(super) const SCRIPT: &str = include_str!("relay.sh");

/// Where unit files are.
const UNITS: &str = "/etc/systemd/system/";

/// The paths and modes of a relay's configuration and unit file.
pub(super) fn written(name: &str) -> [(String, u32); 2] {
    [
        (format!("/etc/{name}.conf"), 0o644),
        (format!("{UNITS}{name}.service"), 0o644),
    ]
}

/// The unit's name, if `file` is a unit file.
pub(super) fn unit_name(file: &str) -> Option<&str> {
    file.strip_prefix(UNITS)
}

/// The permission bits of a unit file or a manifest.
pub(super) fn mode(file: &str) -> u32 {
    match unit_name(file) {
        Some(_) => 0o644,
        None => 0o600,
    }
}

pub(super) fn unit(name: &str) -> String {
    format!(
        "[Unit]\nDescription=A line to this machine ({name})\nBefore=etcd.service\n\
         StartLimitIntervalSec=0\n\n[Service]\nType=notify\n\
         ExecStart=/usr/local/bin/peer-link /etc/{name}.conf\nRestart=always\n\n\
         [Install]\nWantedBy=multi-user.target\n"
    )
}

/// The configuration of a line in front of `port`. `relay.sh` cuts it later, if required.
pub(super) fn line(listen: &str, port: u16, hold_ms: u32) -> String {
    format!(
        "# This site's line.\nlisten={listen}\nto=127.0.0.1:{port}\n\
         # How long the line holds back what this site sends.\nhold_ms={hold_ms}\n\
         # Whether the line is cut: nothing gets through, in or out.\ncut=no\n"
    )
}

/// The configuration of a leftover relay. It forwards to the discard port.
pub(super) fn dead_end_link(address: &str) -> String {
    format!("listen={address}\nto=127.0.0.1:9\n")
}

/// Moves non-loopback `--listen-*` URLs with `port` to 127.0.0.1. Returns the new text and the
/// original address, or `None` if there is no such URL.
pub(super) fn behind(text: &str, port: u16) -> Option<(String, String)> {
    let wanted = format!(":{port}");
    let mut listen = None;
    let mut moved = String::new();
    for line in text.split_inclusive('\n') {
        let words = line.split_inclusive([' ', '\n']).map(|word| {
            let (body, end) = word.split_at(word.trim_end().len());
            let Some((flag, urls)) = body
                .split_once('=')
                .filter(|(flag, _)| flag.contains("--listen-"))
            else {
                return word.to_owned();
            };
            let mut kept: Vec<String> = Vec::new();
            for url in urls.split(',') {
                let (scheme, address) = go::url::split_scheme(url);
                let away = address.ends_with(&wanted) && !address.starts_with("127.");
                if away {
                    listen = Some(address.to_owned());
                }
                let url = match away {
                    true => format!("{}://127.0.0.1{wanted}", scheme.unwrap_or("")),
                    false => url.to_owned(),
                };
                if !kept.contains(&url) {
                    kept.push(url);
                }
            }
            format!("{flag}={}{end}", kept.join(","))
        });
        moved.extend(words);
    }
    listen.map(|listen| (moved, listen))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_listener_moves_behind_the_relay() {
        let unit = "ExecStart=/usr/local/bin/etcd --name=a --listen-peer-urls=https://10.0.0.1:2380 \
                    --initial-advertise-peer-urls=https://10.0.0.1:2380\nRestart=always\n";
        let (moved, listen) = behind(unit, 2380).unwrap();
        assert_eq!(listen, "10.0.0.1:2380");
        let expected = unit.replacen("https://10.0.0.1", "https://127.0.0.1", 1);
        assert_eq!(moved, expected);

        let manifest = "    - --listen-client-urls=https://127.0.0.1:2379,https://10.0.0.1:2379\n";
        let (moved, listen) = behind(manifest, 2379).unwrap();
        assert_eq!(listen, "10.0.0.1:2379");
        assert_eq!(moved, "    - --listen-client-urls=https://127.0.0.1:2379\n");

        assert_eq!(behind(&moved, 2379), None);
        assert_eq!(behind(manifest, 79), None);
    }
}
