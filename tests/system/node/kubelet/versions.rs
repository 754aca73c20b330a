//! A lab's Kubernetes version, image tags, the kubelet's admission, and events of nodes.

use crate::support::lab::{on_cluster, section};

const SCRIPT: &str = r#"
echo "== lab"; kubectl version; kubelet --version; kubeadm version -o short; crictl --version
kubectl get nodes -o jsonpath='{..kubeletVersion}{"\n"}'
kubectl -n kube-system get cm kubeadm-config -o yaml | grep -o 'kubernetesVersion.*'
echo "== pods"
pod() {
  echo "{apiVersion: v1, kind: Pod, metadata: {name: $1},
    spec: {nodeName: controlplane, containers: [{name: c, image: nginx, $2}], $3}}" | sed '1i ---'
}
{
  pod big 'resources: {requests: {cpu: 9000}}'
  pod elsewhere '' 'nodeSelector: {disk: ssd}'
  pod fits '' 'nodeSelector: {kubernetes.io/os: linux}'
  pod port 'ports: [{containerPort: 80, hostPort: 6443}]'
} | kubectl create -f -
until_ok '! kubectl get pods | grep -E "Pending|Creating"'
echo "== admission"; kubectl get pods --no-headers | awk '{print $1, $3}'
echo "== events"
pod static 'resources: {requests: {cpu: 9000}}' > static.yaml
until_ok 'journalctl -u kubelet | grep "no set of running pods found to reclaim"'
until_ok 'kubectl describe node controlplane | grep "kubernetes.io/ttl: 0"'
kubectl label pod fits a=b; kubectl expose pod fits --port=80
until_ok 'kubectl describe endpoints fits | grep last-change-trigger-time'
kubectl cordon controlplane; systemctl restart kubelet
for reason in Starting NodeHasSufficientMemory NodeReady RegisteredNode NodeNotSchedulable; do
  until_ok "kubectl describe node controlplane | grep 'Normal  *$reason '"
done
until_ok 'kubectl --as=system:anonymous get --raw /api/v1/namespaces/kube-public/configmaps/cluster-info |
  grep -F "certificate-authority-data: $(base64 -w0 /etc/kubernetes/pki/ca.crt)"'
until_ok 'kubectl get cs scheduler | grep -w Healthy'
sed -i 's/:v1.36.*/:v0.0.0-broken/' kube-scheduler.yaml
until_ok 'kubectl -n kube-system get pod kube-scheduler-controlplane | grep ImagePull'
until_ok 'kubectl get cs scheduler | grep "Unhealthy.*10259: connect: connection refused"'
sed -i 's/:v1.36.*/:v1.37.1/' kube-apiserver.yaml
until_ok 'kubectl version | grep "Server Version: v1.37.1"'
sed -i /--etcd-cafile/d kube-apiserver.yaml
until_ok 'crictl logs "$(newest kube-apiserver)" 2>&1 | grep "signed by unknown authority"'
"#;

#[test]
fn versions_follow_the_lab_and_image_tags_and_unfit_pods_are_rejected() {
    let text = on_cluster("workers = 0\nkubernetes = \"1.36\"", SCRIPT);
    assert_eq!(
        section(&text, "lab"),
        "Client Version: v1.36.8\nKustomize Version: v5.8.1\nServer Version: v1.36.8\n\
         Kubernetes v1.36.8\nv1.36.8\ncrictl version v1.36.0\nv1.36.8\nkubernetesVersion: v1.36.8\n"
    );
    assert_eq!(
        section(&text, "admission"),
        "big OutOfcpu\nelsewhere NodeAffinity\nfits Running\nport NodePorts\n",
        "{text}"
    );
}
