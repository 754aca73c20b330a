export KUBECONFIG=/etc/kubernetes/admin.conf
KEY=$(kubeadm certs certificate-key)
cat >/root/init.yaml <<END
{apiVersion: kubeadm.k8s.io/v1beta4, kind: InitConfiguration, certificateKey: "$KEY"}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
controlPlaneEndpoint: controlplane
encryptionAlgorithm: ECDSA-P256
END

# interrupt NODE FILE COMMAND kills the command once the file exists. It masks the node's kubelet, so
# that the command can't finish before that.
interrupt() {
    ssh "$1" bash >/dev/null 2>&1 <<END
systemctl mask --now kubelet
$3 &
until [ -e $2 ]; do sleep 0.05; done
kill -9 \$!
END
}
members() {
    local pki=/etc/kubernetes/pki/etcd
    etcdctl --cacert $pki/ca.crt --cert $pki/peer.crt --key $pki/peer.key member list |
        awk '/true$/ { n++ } END { print "== members: " n + 0 " learners of " NR }'
}

# A second run needs its preflight errors ignored, and keeps the certificates.
init='kubeadm init --config /root/init.yaml --upload-certs --skip-phases addon'
interrupt controlplane /var/lib/kubelet/config.yaml "$init"
echo "== init is refused: $($init 2>&1 | grep -o 'FileAvailable.*etcd.yaml\]' | tr -d ])"
systemctl unmask kubelet
$init --ignore-preflight-errors all 2>&1
echo "== init: $?"

join=$(kubeadm token create --print-join-command)
interrupt node01 /var/lib/kubelet/kubeadm-flags.env "$join"
echo "== worker is refused: $(ssh -n node01 "$join" 2>&1 | grep -o 'FileAvailable.*ca.crt\]' | tr -d ])"
ssh -n node01 "kubeadm reset -f && systemctl unmask kubelet && $join" 2>&1
echo "== worker: $?"

# The learner that never started stays a member, and the second attempt takes its place.
join="$join --control-plane --certificate-key $KEY"
interrupt controlplane2 /etc/kubernetes/manifests/etcd.yaml "$join"
members
ssh -n controlplane2 "kubeadm reset -f && systemctl unmask kubelet && $join" 2>&1
echo "== control plane: $?"
members
until_ok 'kubectl get node node01'
echo "== nodes: $(kubectl get nodes -o 'jsonpath={.items[*].metadata.name}')"

ssh -n controlplane2 kubeadm reset -f 2>&1
members
