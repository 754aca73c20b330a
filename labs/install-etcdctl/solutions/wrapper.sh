# task: install
# Keep the release in a directory of its own.
arch=$(dpkg --print-architecture)
wget https://github.com/etcd-io/etcd/releases/download/v3.5.16/etcd-v3.5.16-linux-$arch.tar.gz
tar xf etcd-v3.5.16-linux-$arch.tar.gz
mkdir -p /opt/etcd
mv etcd-v3.5.16-linux-$arch/etcdctl /opt/etcd/

# A script in the PATH calls it.
cat > /usr/local/bin/etcdctl <<'END'
#!/bin/sh
exec /opt/etcd/etcdctl "$@"
END
chmod 755 /usr/local/bin/etcdctl

# task: version
# It prints two lines: its own version and that of the API.
etcdctl version > /root/version.txt
