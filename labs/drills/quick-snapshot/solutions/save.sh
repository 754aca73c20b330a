mkdir -p $directory

# etcd accepts any client certificate from its own CA.
cd /etc/kubernetes/pki/etcd
etcdctl --cacert ca.crt --cert server.crt --key server.key snapshot save $directory/$name-$number.db
