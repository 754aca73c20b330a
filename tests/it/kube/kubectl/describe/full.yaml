# Every kind that has a description of its own, with all that it shows of a spec.
apiVersion: v1
kind: Namespace
metadata: {name: full, labels: {team: a}, annotations: {owner: "someone"}}
---
apiVersion: v1
kind: Namespace
metadata: {name: limited}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: scoped, namespace: limited}
spec: {scopes: [NotTerminating, BestEffort], hard: {pods: "4"}}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: amounts, namespace: limited}
spec: {hard: {pods: "100", requests.cpu: "2", requests.memory: 1Gi, limits.memory: "4000000000"}}
---
apiVersion: v1
kind: LimitRange
metadata: {name: limits, namespace: limited}
spec:
  limits:
  - {type: Pod, max: {cpu: "4"}, maxLimitRequestRatio: {cpu: "10"}}
  - {type: PersistentVolumeClaim, min: {storage: 1Mi}, max: {storage: 10Gi}}
  - {type: Container, min: {cpu: 1m}, defaultRequest: {cpu: 100m}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: config
  namespace: full
  labels: {a: b, c: d}
  annotations:
    short: text
    lines: "one\ntwo\n"
    long: "0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789"
data: {a.conf: "x = 1\ny = 2\n"}
binaryData: {bytes: AAECAw==}
---
apiVersion: v1
kind: Secret
metadata: {name: secret, namespace: full}
stringData: {user: admin}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: account, namespace: full}
imagePullSecrets: [{name: registry}, {name: other}]
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: default, namespace: full}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: full, annotations: {b: "2", a: "1"}}
value: 1000
globalDefault: false
preemptionPolicy: Never
description: For all that may wait.
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: full, annotations: {storageclass.kubernetes.io/is-default-class: "true", a: b}}
provisioner: example.com/disks
parameters: {type: fast, zone: a}
allowVolumeExpansion: true
mountOptions: [noatime, ro]
reclaimPolicy: Retain
volumeBindingMode: WaitForFirstConsumer
allowedTopologies:
- matchLabelExpressions: [{key: topology.kubernetes.io/zone, values: [a, b]}, {key: disk, values: [ssd]}]
- matchLabelExpressions: [{key: topology.kubernetes.io/zone, values: [c]}]
---
apiVersion: storage.k8s.io/v1
kind: CSINode
metadata: {name: full}
spec:
  drivers:
  - {name: disks.example.com, nodeID: n1, topologyKeys: [zone, rack], allocatable: {count: 8}}
  - {name: files.example.com, nodeID: n1}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: claim, namespace: full, labels: {app: db}}
spec:
  accessModes: [ReadWriteOnce, ReadOnlyMany]
  resources: {requests: {storage: 1Gi}}
  storageClassName: none
  volumeName: nfs
  dataSource: {apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: yesterday}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: full, labels: {app: web}}
spec:
  type: LoadBalancer
  selector: {app: web, tier: front}
  externalIPs: [192.0.2.1]
  externalTrafficPolicy: Local
  loadBalancerSourceRanges: [192.0.2.0/24]
  sessionAffinity: ClientIP
  trafficDistribution: PreferClose
  ports:
  - {name: http, port: 80, targetPort: web, appProtocol: http}
  - {name: metrics, port: 9100, targetPort: 9101}
---
apiVersion: v1
kind: Service
metadata: {name: outside, namespace: full}
spec: {type: ExternalName, externalName: example.com}
---
apiVersion: v1
kind: Endpoints
metadata: {name: db, namespace: full}
subsets:
- addresses: [{ip: 192.0.2.7}, {ip: 192.0.2.8}]
  notReadyAddresses: [{ip: 192.0.2.9}]
  ports: [{name: sql, port: 5432}, {name: admin, port: 99, protocol: UDP}]
- notReadyAddresses: [{ip: 192.0.2.10}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: web-1, namespace: full, labels: {kubernetes.io/service-name: web}}
addressType: IPv4
ports: [{name: http, port: 8080, protocol: TCP}, {name: metrics, port: 9101, protocol: TCP}]
endpoints:
- {addresses: [192.0.2.11], conditions: {ready: true}, nodeName: n1, zone: a, hostname: web-1, targetRef: {kind: Pod, name: web-1, namespace: full}}
- {addresses: [192.0.2.12], conditions: {ready: false}}
- {addresses: [192.0.2.13]}
- {addresses: [192.0.2.14]}
- {addresses: [192.0.2.15]}
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: full}
spec: {controller: example.com/proxy, parameters: {apiGroup: example.com, kind: Settings, name: fast, scope: Cluster}}
---
apiVersion: networking.k8s.io/v1
kind: IPAddress
metadata: {name: 192.0.2.1}
spec: {parentRef: {group: example.com, resource: things, namespace: full, name: one}}
---
apiVersion: networking.k8s.io/v1
kind: ServiceCIDR
metadata: {name: full}
spec: {cidrs: ["2001:db8::/64"]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web, namespace: full, annotations: {a: b}}
spec:
  ingressClassName: full
  defaultBackend: {service: {name: missing, port: {number: 80}}}
  tls: [{hosts: [a.example.com, b.example.com], secretName: cert}, {hosts: [c.example.com]}]
  rules:
  - host: a.example.com
    http:
      paths:
      - {path: /, pathType: Prefix, backend: {service: {name: web, port: {name: http}}}}
      - {path: /metrics, pathType: Exact, backend: {service: {name: web, port: {number: 9100}}}}
  - http:
      paths:
      - {path: /files, pathType: Prefix, backend: {resource: {apiGroup: example.com, kind: Bucket, name: files}}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: policy, namespace: full}
spec:
  podSelector: {matchLabels: {app: db}, matchExpressions: [{key: stage, operator: In, values: [test, prod]}, {key: old, operator: DoesNotExist}]}
  policyTypes: [Ingress, Egress]
  ingress:
  - ports: [{port: 5432}, {port: 6000, endPort: 6010, protocol: UDP}, {port: web}]
    from:
    - {namespaceSelector: {matchLabels: {team: a}}, podSelector: {matchLabels: {app: web}}}
    - podSelector: {}
    - namespaceSelector: {}
    - ipBlock: {cidr: 192.0.2.0/24, except: [192.0.2.1/32, 192.0.2.2/32]}
  - {}
  egress:
  - to: [{ipBlock: {cidr: 198.51.100.0/24}}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: budget, namespace: full}
spec: {minAvailable: 50%, selector: {matchLabels: {app: web}}}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web, namespace: full}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  minReplicas: 2
  maxReplicas: 10
  metrics:
  - {type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 80}}}
  - {type: Resource, resource: {name: memory, target: {type: AverageValue, averageValue: 100Mi}}}
  - {type: ContainerResource, containerResource: {name: cpu, container: web, target: {type: Utilization, averageUtilization: 70}}}
  - {type: Pods, pods: {metric: {name: requests}, target: {type: AverageValue, averageValue: "100"}}}
  - {type: Object, object: {metric: {name: hits}, describedObject: {apiVersion: networking.k8s.io/v1, kind: Ingress, name: web}, target: {type: Value, value: 2k}}}
  - {type: Object, object: {metric: {name: misses}, describedObject: {apiVersion: networking.k8s.io/v1, kind: Ingress, name: web}, target: {type: AverageValue, averageValue: "5"}}}
  - {type: External, external: {metric: {name: queue}, target: {type: AverageValue, averageValue: "30"}}}
  - {type: External, external: {metric: {name: topics}, target: {type: Value, value: "3"}}}
  behavior:
    scaleUp: {stabilizationWindowSeconds: 60, policies: [{type: Pods, value: 4, periodSeconds: 15}, {type: Percent, value: 100, periodSeconds: 15}]}
    scaleDown: {selectPolicy: Disabled}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: role, namespace: full, labels: {a: b}}
rules:
- {apiGroups: ["", apps], resources: [pods, pods/log, deployments/scale], verbs: [list, get]}
- {apiGroups: [""], resources: [pods], verbs: [watch, get]}
- {apiGroups: [""], resources: [secrets], resourceNames: [one, two], verbs: ["*"]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: full}
rules:
- {nonResourceURLs: [/healthz, /metrics], verbs: [get, head]}
- {apiGroups: ["*"], resources: ["*"], verbs: [get, list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: binding, namespace: full}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: role}
subjects:
- {kind: ServiceAccount, name: account, namespace: full}
- {kind: User, name: jane, apiGroup: rbac.authorization.k8s.io}
- {kind: Group, name: "system:authenticated", apiGroup: rbac.authorization.k8s.io}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: full}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: full}
---
# Without a description of its own.
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata: {name: full, labels: {a: b}}
handler: gvisor
overhead: {podFixed: {cpu: 10m}}
scheduling: {nodeSelector: {runtime: gvisor}, tolerations: [{key: gvisor, operator: Exists}]}
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttachment
metadata: {name: full}
spec: {attacher: disks.example.com, nodeName: n1, source: {persistentVolumeName: nfs}}
---
apiVersion: certificates.k8s.io/v1
kind: CertificateSigningRequest
metadata: {name: full, labels: {a: b, c: d}}
spec:
  signerName: example.com/people
  expirationSeconds: 86400
  usages: [client auth]
  request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlJQjB6Q0NBWG9DQVFBd2daa3hEVEFMQmdOVkJBTU1CR3BoYm1VeEN6QUpCZ05WQkFVVEFqUXlNUXd3Q2dZRApWUVFLREFOa1pYWXhEREFLQmdOVkJBb01BMjl3Y3pFTU1Bb0dBMVVFQ3d3RGQyVmlNUXN3Q1FZRFZRUUdFd0pFClJURVBNQTBHQTFVRUJ3d0dRbVZ5YkdsdU1Rc3dDUVlEVlFRSURBSkNSVEVXTUJRR0ExVUVDUXdOVTI5dFpTQnoKZEhKbFpYUWdNVEVPTUF3R0ExVUVFUXdGTVRBeE1UVXdXVEFUQmdjcWhrak9QUUlCQmdncWhrak9QUU1CQndOQwpBQVJWVklXaUQvNVVLTFpJcW8vQkx3VDNpclJaaHg4YlYrT09ZZWwwYUhMekxvcnZSQk9NWmd2U2VmY1gwcTdaClQrbGNhc1h2WmFxR3RJOHdqZTFNY2c5Wm9INHdmQVlKS29aSWh2Y05BUWtPTVc4d2JUQnJCZ05WSFJFRVpEQmkKZ2cxaExtVjRZVzF3YkdVdVkyOXRnZzFpTG1WNFlXMXdiR1V1WTI5dGdSQnFZVzVsUUdWNFlXMXdiR1V1WTI5dApoaGhvZEhSd2N6b3ZMMlY0WVcxd2JHVXVZMjl0TDJwaGJtV0hCTUFBQWdHSEVDQUJEYmdBQUFBQUFBQUFBQUFBCkFBRXdDZ1lJS29aSXpqMEVBd0lEUndBd1JBSWdLZ1FlbWc1NFRXQlAxN3NJUmgydFRmVWRpNlJxM0NUY21MREkKQ1FzUWN1QUNJSEpUajlocXVDK1dyK1l2alBpUmxrZ1ZSdmgya0NZTzErVjhBYmpyenlidQotLS0tLUVORCBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0K
---
apiVersion: v1
kind: Node
metadata: {name: full, labels: {node-role.kubernetes.io/worker: "", node-role.kubernetes.io/edge: "", kubernetes.io/role: old}}
spec:
  podCIDR: 10.244.1.0/24
  podCIDRs: [10.244.1.0/24]
  providerID: example://full
  unschedulable: true
  taints: [{key: b, effect: NoSchedule}, {key: a, value: "1", effect: PreferNoSchedule}, {key: a, effect: NoExecute}]
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: full, namespace: kube-node-lease}
spec: {holderIdentity: full, renewTime: "2024-01-02T03:04:05.000000Z"}
