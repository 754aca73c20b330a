# task: install
# Download the release, and move its programs to the PATH.
arch=$(dpkg --print-architecture)
wget https://github.com/etcd-io/etcd/releases/download/v3.5.16/etcd-v3.5.16-linux-$arch.tar.gz
tar xvf etcd-v3.5.16-linux-$arch.tar.gz
sudo mv etcd-v3.5.16-linux-$arch/etcdctl etcd-v3.5.16-linux-$arch/etcdutl /usr/local/bin/

# task: version
# It prints two lines: its own version and that of the API.
etcdctl version > /root/version.txt
