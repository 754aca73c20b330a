//! The packages whose programs a node has from its host or from kubedrill. They aren't in dpkg's
//! database, but count as installed.

use std::path::Path;

/// Packages that aren't named after their program, each with a file that shows that it is there.
const FILES: [(&str, &str); 17] = [
    ("apache2-utils", "htpasswd"),
    (
        "bash-completion",
        "/usr/share/bash-completion/bash_completion",
    ),
    ("ca-certificates", "/etc/ssl/certs/ca-certificates.crt"),
    ("coreutils", "ls"),
    ("diffutils", "diff"),
    ("dnsutils bind9-dnsutils", "dig"),
    ("gettext-base", "envsubst"),
    ("gnupg gnupg2", "gpg"),
    ("iproute2", "ip"),
    ("iputils-ping", "ping"),
    ("kmod", "modprobe"),
    ("lsb-release", "lsb_release"),
    ("netcat-openbsd netcat-traditional", "nc"),
    ("nftables", "nft"),
    ("openssh-client openssh-server", "ssh"),
    ("procps", "ps"),
    ("systemd util-linux libc6", "systemctl"),
];

/// Whether the node has this package in that way.
pub(crate) fn provides(package: &str) -> bool {
    let mut rows = FILES.iter();
    let row = rows.find(|(names, _)| names.split(' ').any(|name| name == package));
    let file = row.map_or(package, |(_, file)| file);
    let directories = ["/usr/local/bin", "/usr/bin", "/usr/sbin", "/bin", "/sbin"];
    !package.contains('/')
        && !crate::PROGRAMS.contains(&package)
        && (directories.iter()).any(|directory| Path::new(directory).join(file).is_file())
}
