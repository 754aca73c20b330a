# task: install
# A newer client works too: all of them speak the v3 API.
arch=$(dpkg --print-architecture)
wget https://github.com/etcd-io/etcd/releases/download/v3.7.4/etcd-v3.7.4-linux-$arch.tar.gz
tar xvf etcd-v3.7.4-linux-$arch.tar.gz
sudo mv etcd-v3.7.4-linux-$arch/etcdctl etcd-v3.7.4-linux-$arch/etcdutl /usr/local/bin/

# task: version
# It prints two lines: its own version and that of the API.
etcdctl version > /root/version.txt
