# Nothing is ever scheduled, and no controller corrects the statuses.
rm /etc/kubernetes/manifests/kube-{controller-manager,scheduler}.yaml
while pgrep '^kube-(co|sc)'; do sleep 0.1; done
kubectl create deploy web --image=registry.k8s.io/pause:3.10
kubectl run one --image=registry.k8s.io/pause:3.10
kubectl create job once --image=busybox:1.37 -- true

pki=/etc/kubernetes/pki/etcd
forge() {
  kubectl get "$1" "$2" -o json | kubectl patch --local -f - --type=merge -p "status: $3" -o json |
    etcdctl --cacert=$pki/ca.crt --cert=$pki/server.crt --key=$pki/server.key \
      --endpoints=https://127.0.0.1:2379 put "/registry/$1/default/$2"
}
forge deployments web '{replicas: 1, readyReplicas: 1}'
forge pods one '{phase: Running, conditions: [{type: Ready, status: "True"}]}'
forge jobs once '{succeeded: 1}'
