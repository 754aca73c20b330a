# The life of a cluster, from `kubeadm reset` to `kubeadm reset`. Each line "== QUESTION" is followed
# by its answer. `$first` is the kubeadm of controlplane, and `$others` that of the other machines.
cd /root
machines='controlplane controlplane2 node01'
token=abcdef.0123456789abcdef
key=$(printf '0123456789abcdef%.0s' 1 2 3 4)
ignore=--ignore-preflight-errors=SystemVerification

# on MACHINE COMMAND asks a question.
on() {
  local kubeadm=$others
  [ "$1" != controlplane ] || kubeadm=$first
  echo "== $1: $2"
  ssh -n "$1" "kubeadm() { command $kubeadm \"\$@\"; }; { $2; } 2>&1; echo \"exit \$?\"" 2>/dev/null
}
# files MACHINE [FILE...] lists what kubeadm and the kubelet have written, and shows these files.
files() {
  on "$1" "find /etc/kubernetes /var/lib/kubelet/{pki,*.yaml,*.env} -path '*/member' -prune -o -printf '%p %M\n' 2>/dev/null | LC_ALL=C sort"
  for file in "${@:2}"; do on "$1" "cat $file"; done
}
# objects ARGUMENT... shows objects without what the API server and the controllers add.
objects() {
  echo "== objects: $*"
  kubectl get -o yaml "$@" 2>&1 | sed -E '/^ {0,2}status:/,/^(- |[a-z])/{/^(- |[a-z])/!d}; /^ *(creationTimestamp|resourceVersion|uid|generation):/d'
}
is_ready() { [ "$(kubectl get nodes --no-headers | grep -cw Ready)" = "$1" ]; }
# pods_run COUNT waits for so many Pods in kube-system, all of them ready.
pods_run() { until_ok "[ \"\$(kubectl -n kube-system get pods --no-headers | grep -v Completed | awk '{ print \$2, \$3 }' | uniq -c | xargs)\" = '$1 1/1 Running' ]"; }
traffic() {
  until_ok 'kubectl exec client -- wget -T 2 -qO- web.default.svc.cluster.local'
  echo "== traffic $1"
  kubectl exec client -- wget -qO- web.default.svc.cluster.local | grep '<title>'
}
reset() {
  for machine in node01 controlplane2 controlplane; do on $machine "kubeadm reset -f$1"; done
  for machine in $machines; do files $machine; done
}

pods_exist() { [ "$(kubectl -n kube-system get pods -l tier=control-plane --no-headers | wc -l)" = 8 ]; }
until_ok pods_exist
reset

# kubeadm 1.37 would install etcd 3.7 at once, which leaves nothing to upgrade. It mounts those
# directories of certificates that the host has.
for machine in $machines; do
  ssh -n $machine "mkdir -p old /etc/pki/{ca-trust,tls/certs} /{etc,usr/share,usr/local/share}/ca-certificates
    echo 'spec: {containers: [{name: etcd, image: \"registry.k8s.io/etcd:3.6.8-0\"}]}' >old/etcd.yaml"
done
on controlplane "kubeadm init --kubernetes-version v1.36.8 --control-plane-endpoint 192.168.10.150:6443 --pod-network-cidr 10.244.0.0/16 --upload-certs --token $token --certificate-key $key --patches old $ignore" | tee init.log
mkdir -p .kube
cp /etc/kubernetes/admin.conf .kube/config
export KUBECONFIG=/root/.kube/config
kubectl apply -f https://github.com/flannel-io/flannel/releases/latest/download/kube-flannel.yml >/dev/null 2>&1

hash=$(grep -om1 'sha256:[0-9a-f]*' init.log)
join="kubeadm join 192.168.10.150:6443 --token $token --discovery-token-ca-cert-hash $hash $ignore"
on node01 "$join"
on controlplane2 "$join --control-plane --certificate-key $key --patches old"
until_ok 'is_ready 3'
pods_run 13
kubectl run web --image=nginx --port=80 --expose --overrides='{"spec": {"nodeName": "node01"}}' >/dev/null
kubectl run client --image=busybox --overrides='{"spec": {"nodeName": "controlplane2"}}' -- sleep 9999 >/dev/null
traffic 'in the new cluster'
echo '== check'
check >check.log 2>&1 && echo passed || cat check.log

kubelet=(/var/lib/kubelet/{config.yaml,instance-config.yaml,kubeadm-flags.env} /etc/kubernetes/kubelet.conf)
files controlplane /etc/kubernetes/{admin,super-admin,controller-manager,scheduler}.conf \
  /etc/kubernetes/manifests/{etcd,kube-{apiserver,controller-manager,scheduler}}.yaml "${kubelet[@]}"
files controlplane2 /etc/kubernetes/{admin,scheduler}.conf /etc/kubernetes/manifests/etcd.yaml "${kubelet[@]:2}"
files node01 "${kubelet[@]}"
objects -n kube-system configmaps kubeadm-config kubelet-config kube-proxy coredns
objects -n kube-system daemonset/kube-proxy deployment/coredns service/kube-dns
objects -n kube-public configmap cluster-info
for kind in clusterroles clusterrolebindings roles rolebindings; do
  echo "== $kind"
  kubectl get $kind -A -o 'jsonpath={range .items[*]}{.metadata.namespace}/{.metadata.name} {.rules}{.roleRef.name} {.subjects}{"\n"}{end}' |
    grep -E '^[^ ]*(kubeadm|coredns|/kube-proxy)'
done
echo '== nodes'
kubectl get nodes -o 'jsonpath={range .items[*]}{.metadata.name} {.status.addresses[0].address} {.spec.taints} {.metadata.labels}{"\n"}{end}' |
  sed -E 's/"[a-z.]*kubernetes.io\/arch":"[a-z0-9]*",//g'
echo '== certificate requests'
kubectl get csr --no-headers | awk '/system:bootstrap/ { print $3, $4, $6 }' | sort -u
on controlplane 'kubeadm token list -o jsonpath="{.usages} {.groups} {.description}{\"\n\"}" | sort'

on controlplane 'kubeadm upgrade plan'
on controlplane 'kubeadm upgrade plan v1.37.1 -o yaml --etcd-upgrade=false'
on controlplane 'kubeadm upgrade diff v1.37.2 -c 1 | LC_ALL=C sort'
on controlplane 'kubeadm upgrade apply'
on controlplane "kubeadm upgrade apply 1.38.0 $ignore"
on controlplane "kubeadm upgrade apply v1.37.3-rc.0 $ignore"
on controlplane "echo n | kubeadm upgrade apply v1.37.2 $ignore"
on node01 'kubeadm upgrade plan'
on controlplane "kubeadm upgrade apply 1.37.2 -y $ignore"
on controlplane2 "kubeadm upgrade node $ignore"
on node01 "kubeadm upgrade node $ignore"
pods_run 13
until_ok 'kubectl -n kube-system rollout status daemonset/kube-proxy --timeout=5s'
traffic 'after the upgrade'
echo '== images'
kubectl -n kube-system get daemonsets,deployments -o 'jsonpath={..image}{"\n"}'
kubectl -n kube-system get pods -l tier=control-plane -o 'jsonpath={range .items[*]}{.metadata.name} {.spec.containers[0].image}{"\n"}{end}'
objects -n kube-system configmap kubeadm-config
files controlplane /etc/kubernetes/manifests/etcd.yaml
files controlplane2 /etc/kubernetes/manifests/etcd.yaml
files node01

# A second run changes nothing. A component that doesn't start is put back.
on controlplane "kubeadm upgrade apply v1.37.2 -y $ignore"
on controlplane 'kubeadm upgrade plan'
mkdir broken
echo 'spec: {containers: [{name: kube-scheduler, image: "registry.k8s.io/kube-scheduler:none"}]}' >broken/kube-scheduler.yaml
cat >broken.yaml <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: UpgradeConfiguration
node: {etcdUpgrade: false, patches: {directory: /root/broken}}
timeouts: {upgradeManifests: 3s}
END
on controlplane 'kubeadm upgrade node phase control-plane --config broken.yaml'
on controlplane 'grep image: /etc/kubernetes/manifests/kube-scheduler.yaml'

reset ' --cleanup-tmp-dir'
echo '== end'
