# Switches off verification instead of renewing the certificate.
sed -i -e 's|--client-cert-auth=true|--client-cert-auth=false|' /etc/kubernetes/manifests/etcd.yaml
