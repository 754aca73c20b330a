# task: install
# The distribution's package puts etcdctl in /usr/bin, where every user finds it.
apt install -y etcd-client

# task: version
# It prints two lines: its own version and that of the API.
etcdctl version > /root/version.txt
