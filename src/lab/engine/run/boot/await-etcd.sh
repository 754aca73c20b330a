# Waits until every member of the external etcd answers.
(retry etcdctl --endpoints=https://127.0.0.1:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt \
  --cert=/etc/kubernetes/pki/etcd/healthcheck-client.crt \
  --key=/etc/kubernetes/pki/etcd/healthcheck-client.key endpoint health --cluster) ||
  { journalctl -u etcd -n 20 --no-pager; exit 1; }
