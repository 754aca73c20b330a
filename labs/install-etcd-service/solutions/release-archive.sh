# Releases call the architectures amd64 and arm64.
arch=$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')

# task: archive
# Download the archive and the checksums into one directory.
mkdir -p /root/release && cd /root/release
wget https://github.com/etcd-io/etcd/releases/download/$version/etcd-$version-linux-$arch.tar.gz
wget https://github.com/etcd-io/etcd/releases/download/$version/SHA256SUMS

# The list also covers the other platforms' archives, which you don't have.
sha256sum -c --ignore-missing SHA256SUMS

# task: install
# Unpack the archive on etcd1, and move the two programs into everyone's PATH.
scp /root/release/etcd-$version-linux-$arch.tar.gz etcd1:/root/
ssh -n etcd1 tar -xf etcd-$version-linux-$arch.tar.gz
ssh -n etcd1 mv etcd-$version-linux-$arch/etcd etcd-$version-linux-$arch/etcdctl /usr/local/bin/

# task: data
# The user needs no home and no login, only its data directory. This task passes once the service
# runs on that directory.
ssh -n etcd1 useradd --system --no-create-home --shell /sbin/nologin etcd
ssh -n etcd1 mkdir -p /var/lib/etcd
ssh -n etcd1 chown etcd:etcd /var/lib/etcd

# task: service
# By default, etcd listens on http://127.0.0.1:2379. Without [Install], a unit can't be enabled.
cat > etcd.service <<'END'
[Unit]
Description=etcd key-value store
After=network.target

[Service]
User=etcd
Type=notify
ExecStart=/usr/local/bin/etcd --name=main --data-dir=/var/lib/etcd
Restart=on-failure

[Install]
WantedBy=multi-user.target
END
scp etcd.service etcd1:/etc/systemd/system/

# Make systemd read the unit.
# optional: `enable` also makes systemd reread its files
ssh -n etcd1 systemctl daemon-reload

# Start it now, and at every boot.
ssh -n etcd1 systemctl enable --now etcd

# task: key
# Without --endpoints, etcdctl connects to 127.0.0.1:2379.
ssh -n etcd1 etcdctl put $key $value

# task: restart
# Only a reboot proves that everything comes back by itself.
ssh -n etcd1 reboot
eventually 'ssh -n etcd1 cat /var/log/boot-report.txt'
