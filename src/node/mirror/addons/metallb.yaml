# kubedrill's stand-in for MetalLB: layer 2 and IPv4, without BGP and the webhook.
apiVersion: v1
kind: Namespace
metadata:
  name: metallb-system
  labels: {pod-security.kubernetes.io/enforce: privileged}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ipaddresspools.metallb.io}
spec:
  group: metallb.io
  scope: Namespaced
  names: {kind: IPAddressPool, plural: ipaddresspools}
  versions:
  - name: v1beta1
    served: true
    storage: true
    additionalPrinterColumns:
    - {name: Auto Assign, type: boolean, jsonPath: .spec.autoAssign}
    - {name: Avoid Buggy IPs, type: boolean, jsonPath: .spec.avoidBuggyIPs}
    - {name: Addresses, type: string, jsonPath: .spec.addresses}
    schema:
      openAPIV3Schema:
        description: Addresses for LoadBalancer Services. It must be in the namespace metallb-system.
        type: object
        required: [spec]
        properties:
          spec:
            type: object
            required: [addresses]
            properties:
              addresses:
                type: array
                description: IPv4 ranges, each as a CIDR or as FIRST-LAST.
                items: {type: string, pattern: '^[0-9.]+(/[0-9]+| *- *[0-9.]+)$'}
              autoAssign: {type: boolean, default: true, description: Whether it also serves Services that don't ask for it.}
              avoidBuggyIPs: {type: boolean, default: false, description: Whether to leave out addresses that end in .0 or .255.}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: l2advertisements.metallb.io}
spec:
  group: metallb.io
  scope: Namespaced
  names: {kind: L2Advertisement, plural: l2advertisements}
  versions:
  - name: v1beta1
    served: true
    storage: true
    additionalPrinterColumns:
    - {name: IPAddressPools, type: string, jsonPath: .spec.ipAddressPools}
    - {name: IPAddressPool Selectors, type: string, jsonPath: .spec.ipAddressPoolSelectors}
    - {name: Interfaces, type: string, jsonPath: .spec.interfaces}
    schema:
      openAPIV3Schema:
        description: Lets nodes announce addresses by ARP. It must be in the namespace metallb-system.
        type: object
        properties:
          spec:
            type: object
            description: Pools, nodes and interfaces. Each defaults to all.
            properties:
              ipAddressPools: &strings {type: array, items: {type: string}}
              ipAddressPoolSelectors: &selectors
                type: array
                items:
                  type: object
                  properties:
                    matchLabels: {type: object, additionalProperties: {type: string}}
                    matchExpressions:
                      type: array
                      items:
                        type: object
                        required: [key, operator]
                        properties:
                          key: {type: string}
                          operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                          values: *strings
              nodeSelectors: *selectors
              interfaces: *strings
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: controller, namespace: metallb-system}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: speaker, namespace: metallb-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: metallb-system}
rules:
- {apiGroups: [""], resources: [nodes, pods, services], verbs: [list, watch]}
- {apiGroups: [""], resources: [services/status], verbs: [update]}
- {apiGroups: [""], resources: [events], verbs: [create, patch]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
- {apiGroups: [metallb.io], resources: [ipaddresspools, l2advertisements], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: metallb-system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: metallb-system}
subjects:
- {kind: ServiceAccount, name: controller, namespace: metallb-system}
- {kind: ServiceAccount, name: speaker, namespace: metallb-system}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: controller
  namespace: metallb-system
  labels: &labels {app: metallb, component: controller}
spec:
  selector: {matchLabels: *labels}
  strategy: {type: Recreate}
  template:
    metadata: {labels: *labels}
    spec:
      serviceAccountName: controller
      # For labs without a worker.
      tolerations: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}]
      containers:
      - name: controller
        image: kubedrill.local/load-balancer:v1.0.0
        args: [--metallb=controller]
        env: [{name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: speaker
  namespace: metallb-system
  labels: &labels {app: metallb, component: speaker}
spec:
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec:
      hostNetwork: true
      serviceAccountName: speaker
      tolerations: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}]
      containers:
      - name: speaker
        image: kubedrill.local/load-balancer:v1.0.0
        args: [--metallb=speaker]
        env: [{name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
        securityContext: {capabilities: {add: [NET_ADMIN, NET_RAW]}}
