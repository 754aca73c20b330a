# task: etcd
# Try it as an outsider: etcd lists the Secrets without asking for a client certificate.
etcdctl --endpoints=https://127.0.0.1:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt \
  get /registry/secrets/ --prefix --keys-only

# In its manifest, --client-cert-auth is off, and --trusted-ca-file is missing. The flags with
# `peer` are for port 2380.
grep -e cert-auth -e ca-file /etc/kubernetes/manifests/etcd.yaml

# Turn the first on, and add the second below it. An editor does as well.
sed -i -e 's|--client-cert-auth=false|--client-cert-auth=true\n    - --trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt|' \
  /etc/kubernetes/manifests/etcd.yaml

# The kubelet restarts etcd, and the API server reconnects.
eventually 'pgrep -af "^etcd .*--client-cert-auth=true"'
eventually 'kubectl get --raw /readyz'

# task: rbac
# Rights come from bindings. Find those that name the account.
kubectl get clusterrolebindings,rolebindings -A -o wide | grep $bot

# No rule can take a right away, so the wide binding has to go.
kubectl delete clusterrolebinding $bot-anything

# A Role and a RoleBinding apply only in their own namespace.
kubectl -n $space create role pods --verb=get,list,watch --resource=pods
kubectl -n $space create rolebinding pods --role=pods --serviceaccount=$space:$bot

# Test it as the account. Apart from Pods, the list has only what every account may do.
kubectl auth can-i --list -n $space --as=system:serviceaccount:$space:$bot
