# Gives LoadBalancer Services addresses in the nodes' subnet.
apiVersion: v1
kind: ServiceAccount
metadata: {name: load-balancer, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: load-balancer}
rules:
  - {apiGroups: [""], resources: [pods, services], verbs: [list, watch]}
  - {apiGroups: [""], resources: [services/status], verbs: [update]}
  - {apiGroups: [""], resources: [events], verbs: [create, patch]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: load-balancer}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: load-balancer}
subjects: [{kind: ServiceAccount, name: load-balancer, namespace: kube-system}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: load-balancer, namespace: kube-system, labels: {k8s-app: load-balancer}}
spec:
  selector: {matchLabels: {k8s-app: load-balancer}}
  template:
    metadata: {labels: {k8s-app: load-balancer}}
    spec:
      hostNetwork: true
      serviceAccountName: load-balancer
      tolerations: [{operator: Exists}]
      containers:
        - name: load-balancer
          image: kubedrill.local/load-balancer:v1.0.0
          args: [--pool=192.168.10.200-192.168.10.250]
          env: [{name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
          securityContext: {capabilities: {add: [NET_ADMIN, NET_RAW]}}
