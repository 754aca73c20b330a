# task: rbac
# A binding without subjects grants nothing.
kubectl patch clusterrolebinding $bot-anything --type=merge -p '{"subjects": []}'

# A RoleBinding grants a ClusterRole's rights only in its own namespace.
kubectl apply -f - <<END
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pod-reader
rules:
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pod-reader
  namespace: $space
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: pod-reader
subjects:
- kind: ServiceAccount
  name: $bot
  namespace: $space
END

# task: etcd
# The CAs for clients can have a file of their own, in a directory that the container mounts.
cd /etc/kubernetes/pki
cp etcd/ca.crt etcd/clients.crt
sed -i 's|--client-cert-auth=false|--client-cert-auth=true\n    - --trusted-ca-file=/etc/kubernetes/pki/etcd/clients.crt|' \
  /etc/kubernetes/manifests/etcd.yaml

# The kubelet restarts etcd, and the API server reconnects.
eventually 'pgrep -af "^etcd .*--client-cert-auth=true"'
eventually 'kubectl get --raw /readyz'
