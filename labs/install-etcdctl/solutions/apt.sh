etcdctl version
sudo apt install etcd-client
etcdctl version
etcdctl version > /root/version.txt
