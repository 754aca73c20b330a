# Uses the wrong one of the three CAs, which the container can't even see.
sed -i 's|--client-cert-auth=false|--client-cert-auth=true\n    - --trusted-ca-file=/etc/kubernetes/pki/ca.crt|' \
  /etc/kubernetes/manifests/etcd.yaml
eventually '! pgrep -x etcd'
