# Releases call the architectures amd64 and arm64.
arch=$(uname -m | sed 's/x86_64/amd64/;s/aarch64/arm64/')

# task: archive, install
# -L follows GitHub's redirect.
mkdir -p /root/release
base=https://github.com/etcd-io/etcd/releases/download/$version
curl -fsSL "$base/etcd-$version-linux-$arch.tar.gz" -o "/root/release/etcd-$version-linux-$arch.tar.gz"
curl -fsSL "$base/SHA256SUMS" -o /root/release/SHA256SUMS

# Unpack it on the other machine only if the checksum matches.
cd /root/release && sha256sum -c --ignore-missing SHA256SUMS && ssh etcd1 tar xz --no-same-owner \
  -C /usr/local/bin --strip-components=1 etcd-$version-linux-$arch/etcd etcd-$version-linux-$arch/etcdctl < etcd-$version-linux-$arch.tar.gz

# task: data
# Create the user and group by hand.
ssh -n etcd1 groupadd --system etcd
ssh -n etcd1 useradd --system --gid etcd --home-dir /var/lib/etcd --shell /usr/sbin/nologin etcd
ssh -n etcd1 install -d -o etcd -g etcd -m 0700 /var/lib/etcd

# task: service
# Keep the settings in a separate, permanent file.
ssh etcd1 'cat > /etc/default/etcd' <<'END'
ETCD_NAME=main
ETCD_DATA_DIR=/var/lib/etcd
ETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:2379
ETCD_ADVERTISE_CLIENT_URLS=http://127.0.0.1:2379
END
ssh etcd1 'cat > /etc/systemd/system/etcd.service' <<'END'
[Unit]
Description=etcd
After=network-online.target

[Service]
Type=notify
User=etcd
Group=etcd
EnvironmentFile=/etc/default/etcd
ExecStart=/usr/local/bin/etcd
Restart=on-failure
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
END

# `enable` also makes systemd reread its files.
ssh -n etcd1 systemctl enable --now etcd

# task: key
ssh -n etcd1 etcdctl put "$key" "$value"

# task: restart
# Prove it.
ssh -n etcd1 reboot
eventually 'ssh -n etcd1 cat /var/log/boot-report.txt'
