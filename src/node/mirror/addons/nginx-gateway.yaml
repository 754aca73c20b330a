apiVersion: v1
kind: Namespace
metadata: {name: nginx-gateway}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: nginx-gateway, namespace: nginx-gateway}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: nginx-gateway}
rules:
- {apiGroups: [""], resources: [namespaces, secrets], verbs: [list, watch]}
- {apiGroups: [""], resources: [services], verbs: [list, watch, create, patch, delete]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch, create, patch]}
- apiGroups: [gateway.networking.k8s.io]
  resources: [gatewayclasses, gateways, httproutes, referencegrants]
  verbs: [list, watch]
- apiGroups: [gateway.networking.k8s.io]
  resources: [gatewayclasses/status, gateways/status, httproutes/status]
  verbs: [update]
- {apiGroups: [gateway.nginx.org], resources: [nginxproxies], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: nginx-gateway}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: nginx-gateway}
subjects: [{kind: ServiceAccount, name: nginx-gateway, namespace: nginx-gateway}]
---
apiVersion: v1
kind: Service
metadata:
  name: nginx-gateway
  namespace: nginx-gateway
  labels: &labels
    app.kubernetes.io/name: nginx-gateway
    app.kubernetes.io/instance: nginx-gateway
spec:
  selector: *labels
  # The controller copies this Service's endpoints to the Service of each Gateway.
  ports: [{name: health, port: 8081}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: nginx-gateway
  namespace: nginx-gateway
  labels: &labels
    app.kubernetes.io/name: nginx-gateway
    app.kubernetes.io/instance: nginx-gateway
spec:
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec:
      serviceAccountName: nginx-gateway
      priorityClassName: system-cluster-critical
      # For labs without a worker.
      tolerations: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}]
      containers:
      - name: nginx-gateway
        image: ghcr.io/nginx/nginx-gateway-fabric:2.2.0
        args:
        - --gateway-ctlr-name=gateway.nginx.org/nginx-gateway-controller
        - --service=nginx-gateway/nginx-gateway
        readinessProbe:
          httpGet: {path: /readyz, port: 8081}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: nginx}
spec:
  controllerName: gateway.nginx.org/nginx-gateway-controller
