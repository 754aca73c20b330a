# kubedrill's version of the Tigera operator. It installs Calico once there is an Installation,
# such as the one in custom-resources.yaml.
apiVersion: v1
kind: Namespace
metadata:
  name: tigera-operator
  labels: {pod-security.kubernetes.io/enforce: privileged}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: tigera-operator
  namespace: tigera-operator
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: tigera-operator
rules:
- apiGroups: ["", apps, apiextensions.k8s.io, operator.tigera.io]
  resources: [configmaps, namespaces, serviceaccounts, daemonsets, customresourcedefinitions, installations, tigerastatuses]
  verbs: [get, list, watch, create, patch]
- apiGroups: [rbac.authorization.k8s.io]
  resources: [clusterroles, clusterrolebindings]
  verbs: [create, patch, bind, escalate]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: tigera-operator
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: tigera-operator}
subjects:
- {kind: ServiceAccount, name: tigera-operator, namespace: tigera-operator}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: tigera-operator
  namespace: tigera-operator
  labels: {k8s-app: tigera-operator}
spec:
  selector:
    matchLabels: {name: tigera-operator}
  template:
    metadata:
      labels: {name: tigera-operator, k8s-app: tigera-operator}
    spec:
      hostNetwork: true
      serviceAccountName: tigera-operator
      tolerations:
      - {operator: Exists, effect: NoExecute}
      - {operator: Exists, effect: NoSchedule}
      containers:
      - name: tigera-operator
        image: quay.io/tigera/operator:v1.40.2
