# Creates a new CA, because the old key "might be old too".
cd /etc/kubernetes/pki/etcd
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ca.key -out ca.crt -days 3650 -subj /CN=etcd-ca
kubeadm certs renew all

# Restart etcd with the new certificates.
mv /etc/kubernetes/manifests/etcd.yaml /root/
sleep 2
eventually '! pgrep -x etcd'
mv /root/etcd.yaml /etc/kubernetes/manifests/
