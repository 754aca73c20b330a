# The functions and files of commands.rows.
mkdir /root/rows && cd /root/rows
systemctl stop kubelet
K=/etc/kubernetes
V=--kubernetes-version=v1.37.1
TOKEN=abcdef.0123456789abcdef
KEY=$(printf '0123456789abcdef%.0s' 1 2 3 4)

# doc KIND FIELDS prints a document of kubeadm's configuration.
doc() { printf -- '---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: %s\n%b\n' "$1" "$2"; }
cluster() { doc ClusterConfiguration "kubernetesVersion: v1.37.1\n$1"; }
valid() { cat >c.yaml; kubeadm config validate --config c.yaml; }
# show FILE… prints files with their modes.
show() { for file; do stat -c '# %n %a' "$file"; cat "$file"; done; }
clean() { rm -rf $K/pki $K/*.conf $K/manifests/* $K/tmp /var/lib/etcd /var/lib/kubelet/*; }
# Leaves out what the real kubeadm finds wrong with the host's kernel and cgroups.
preflight() { kubeadm "$@" 2>&1 | grep -E '^error|fatal|\[(ERROR|WARNING)' | grep -vE 'SystemVerification|NumCPU|Mem\]'; }

cluster 'encryptionAlgorithm: ECDSA-P256' >fast.yaml
{
    doc InitConfiguration "
bootstrapTokens: [{token: $TOKEN, ttl: 1h, description: first}]
localAPIEndpoint: {advertiseAddress: 192.168.10.7, bindPort: 7443}
nodeRegistration:
  name: Alpha
  taints: []
  kubeletExtraArgs: [{name: node-labels, value: a=b}, {name: max-pods, value: '50'}]
timeouts: {controlPlaneComponentHealthCheck: 95s}"
    cluster "
clusterName: shop
controlPlaneEndpoint: api.example.com
imageRepository: mirror.example.com/k8s
encryptionAlgorithm: ECDSA-P384
certificateValidityPeriod: 48h
caCertificateValidityPeriod: 480h
networking: {podSubnet: 10.8.0.0/14, serviceSubnet: 10.20.0.0/16, dnsDomain: shop.test}
apiServer:
  certSANs: [Api.Example.com, '*.example.com', 10.1.1.1]
  extraArgs: [{name: audit-log-path, value: /var/log/audit.log}, {name: enable-admission-plugins, value: AlwaysPullImages}]
  extraVolumes: [{name: audit, hostPath: /var/log, mountPath: /log}, {name: policy, hostPath: /p, mountPath: /p, readOnly: true, pathType: File}]
  extraEnvs: [{name: B, value: '1'}, {name: A, value: x}]
controllerManager: {extraArgs: [{name: bind-address, value: 0.0.0.0}]}
scheduler: {extraArgs: [{name: v, value: '2'}, {name: v, value: '3'}]}
dns: {imageTag: v1.12.0}
etcd:
  local:
    imageTag: 3.6.8-0
    dataDir: /var/lib/etcd/shop
    serverCertSANs: [etcd.example.com]
    peerCertSANs: [10.2.2.2]
    extraArgs: [{name: listen-metrics-urls, value: 'http://0.0.0.0:2382'}]"
    printf -- '---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nmaxPods: 42\nfailSwapOn: false\nclusterDomain: other.test\n'
} >full.yaml
cluster "
encryptionAlgorithm: ECDSA-P256
etcd: {external: {endpoints: ['https://10.0.0.1:2379', 'https://10.0.0.2:2379'], caFile: /srv/etcd/ca.crt, certFile: /srv/etcd/own/c.crt, keyFile: /opt/c.key}}" >external.yaml

mkdir patches
echo '{spec: {containers: [{name: kube-scheduler, resources: {requests: {cpu: 300m}}}]}}' >patches/kube-scheduler0.yaml
echo '[{"op": "add", "path": "/spec/containers/0/command/-", "value": "--v=4"}]' >patches/kube-scheduler1+json.json
echo '{metadata: {labels: {team: a}}}' >patches/etcd+merge.yaml
echo 'maxPods: 7' >patches/kubeletconfiguration.yaml
echo text >patches/notes.txt
