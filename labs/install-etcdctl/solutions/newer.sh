# task: install
# A newer client works too: all of them speak the v3 API.
wget https://github.com/etcd-io/etcd/releases/download/v3.7.4/etcd-v3.7.4-linux-amd64.tar.gz
tar xvf etcd-v3.7.4-linux-amd64.tar.gz
sudo mv etcd-v3.7.4-linux-amd64/etcdctl etcd-v3.7.4-linux-amd64/etcdutl /usr/local/bin/

# task: version
# It prints two lines: its own version and that of the API.
etcdctl version > /root/version.txt
