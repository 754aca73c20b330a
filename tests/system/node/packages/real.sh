# Makes a node use the host's apt, dpkg and gpg.
set -e
cd /usr/local/bin
rm apt apt-* dpkg dpkg-* gpg
mkdir -p /etc/apt/{apt.conf.d,preferences.d} /var/cache/apt/archives/partial /var/lib/dpkg/updates /var/log/apt
cat >/etc/apt/apt.conf.d/node <<'END'
APT::Sandbox::User "root";
Dpkg::Path "/usr/local/bin:/usr/sbin:/usr/bin";
Dpkg::Use-Pty "false";
Acquire::Languages "none";
END
