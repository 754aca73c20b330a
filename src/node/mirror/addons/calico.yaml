# kubedrill's version of Calico: a Pod network that enforces NetworkPolicies.
# Pods get their addresses from their node's spec.podCIDR, so there is no pool to configure.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: calico-node
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: calico-node
rules:
- apiGroups: [""]
  resources: [namespaces, nodes, pods]
  verbs: [get, list, watch]
- apiGroups: [""]
  resources: [pods/status]
  verbs: [patch]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: calico-node
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: calico-node}
subjects:
- {kind: ServiceAccount, name: calico-node, namespace: kube-system}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: calico-config
  namespace: kube-system
data:
  cni_network_config: |-
    {
      "name": "k8s-pod-network",
      "cniVersion": "0.3.1",
      "plugins": [
        {"type": "calico", "ipam": {"type": "host-local", "subnet": "usePodCidr"}},
        {"type": "portmap", "capabilities": {"portMappings": true}}
      ]
    }
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: calico-node
  namespace: kube-system
  labels: {k8s-app: calico-node}
spec:
  selector:
    matchLabels: {k8s-app: calico-node}
  template:
    metadata:
      labels: {k8s-app: calico-node}
    spec:
      hostNetwork: true
      nodeSelector: {kubernetes.io/os: linux}
      priorityClassName: system-node-critical
      serviceAccountName: calico-node
      terminationGracePeriodSeconds: 5
      tolerations:
      - operator: Exists
      initContainers:
      - name: install-cni
        image: quay.io/calico/cni:v3.31.2
        command: [/opt/cni/bin/install]
        env:
        - {name: CNI_CONF_NAME, value: 10-calico.conflist}
        - name: CNI_NETWORK_CONFIG
          valueFrom:
            configMapKeyRef: {name: calico-config, key: cni_network_config}
        volumeMounts:
        - {name: cni-bin-dir, mountPath: /host/opt/cni/bin}
        - {name: cni-net-dir, mountPath: /host/etc/cni/net.d}
      containers:
      - name: calico-node
        image: quay.io/calico/node:v3.31.2
        envFrom:
        # May set KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT, to bypass kube-proxy.
        - configMapRef: {name: kubernetes-services-endpoint, optional: true}
        env:
        - name: NODENAME
          valueFrom:
            fieldRef: {fieldPath: spec.nodeName}
        securityContext: {privileged: true}
        readinessProbe:
          exec:
            command: [calico-node, -felix-ready]
          timeoutSeconds: 10
        volumeMounts:
        - {name: var-run-calico, mountPath: /var/run/calico}
      volumes:
      - name: cni-bin-dir
        hostPath: {path: /opt/cni/bin, type: DirectoryOrCreate}
      - name: cni-net-dir
        hostPath: {path: /etc/cni/net.d, type: DirectoryOrCreate}
      - name: var-run-calico
        hostPath: {path: /var/run/calico, type: DirectoryOrCreate}
