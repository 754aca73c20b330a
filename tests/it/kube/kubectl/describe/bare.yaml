# The same kinds with nothing that can be left out.
apiVersion: v1
kind: Namespace
metadata: {name: bare}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: quota, namespace: bare}
spec: {}
---
apiVersion: v1
kind: LimitRange
metadata: {name: limits, namespace: bare}
spec: {limits: []}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: config, namespace: bare}
---
apiVersion: v1
kind: Secret
metadata: {name: secret, namespace: bare}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: default, namespace: bare}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: bare}
value: 0
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: bare}
provisioner: kubernetes.io/no-provisioner
---
apiVersion: storage.k8s.io/v1
kind: CSINode
metadata: {name: bare}
spec: {drivers: []}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: bare}
spec: {capacity: {storage: 1500M}, accessModes: [ReadWriteOnce], hostPath: {path: /srv}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: claim, namespace: bare}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: headless, namespace: bare}
spec: {clusterIP: None}
---
apiVersion: v1
kind: Endpoints
metadata: {name: nothing, namespace: bare}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: nothing, namespace: bare}
addressType: IPv6
endpoints: []
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: headless-1, namespace: bare, labels: {kubernetes.io/service-name: headless}}
addressType: IPv6
endpoints: [{addresses: ["2001:db8::1"]}]
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: bare}
spec: {controller: example.com/proxy}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web, namespace: bare}
spec: {defaultBackend: {service: {name: headless, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: policy, namespace: bare}
spec: {podSelector: {}, policyTypes: [Egress]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: budget, namespace: bare}
spec: {maxUnavailable: 1}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web, namespace: bare}
spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}, maxReplicas: 3}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: role, namespace: bare}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: binding, namespace: bare}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: role}
---
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: bare}
spec: {automountServiceAccountToken: false, containers: [{name: web, image: nginx}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: bare}
spec: {strategy: {type: Recreate}, selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: nginx}]}}}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata: {name: web, namespace: bare}
spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: nginx}]}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: bare}
spec: {updateStrategy: {type: OnDelete}, selector: {matchLabels: {app: db}}, template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: postgres}]}}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: work, namespace: bare}
spec: {suspend: true, template: {spec: {restartPolicy: Never, containers: [{name: work, image: busybox}]}}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: nightly, namespace: bare}
spec: {schedule: "@daily", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: work, image: busybox}]}}}}}
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: lease, namespace: bare}
---
apiVersion: certificates.k8s.io/v1
kind: CertificateSigningRequest
metadata: {name: bare}
spec: {signerName: example.com/people, usages: [client auth], request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlISU1IQUNBUUF3RGpFTU1Bb0dBMVVFQXd3RGFtOWxNRmt3RXdZSEtvWkl6ajBDQVFZSUtvWkl6ajBEQVFjRApRZ0FFVmhTWDJSQUYyczFpMUlXRWFhdE1WWXJ5WVhyZkJUVjNrRCtMQ2pMYmNmR0E1TEJuSzRTZTBZY0dqYzBHClhVRDFqN0lXSW1MRkU2V2xoRUE1ZzRpWEw2QUFNQW9HQ0NxR1NNNDlCQU1DQTBnQU1FVUNJRzgrM1JkMnJYMlQKd0JBRjFlTk5CejRDUnQybCtMbi8raU8vbmhVdkpZblFBaUVBL09BaWVhRVoxRzJ0Q1lWeWptNDNNcU9nZlppeQpzSUdXbjRBUCtvT3VKVTA9Ci0tLS0tRU5EIENFUlRJRklDQVRFIFJFUVVFU1QtLS0tLQo=}
---
apiVersion: v1
kind: Node
metadata: {name: bare}
---
apiVersion: v1
kind: PodTemplate
metadata: {name: bare, namespace: bare}
template: {spec: {containers: [{name: c, image: nginx}]}}
---
apiVersion: apps/v1
kind: ControllerRevision
metadata: {name: bare, namespace: bare}
revision: 1
data: {a: b}
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata: {name: bare}
spec: {}
---
apiVersion: storage.k8s.io/v1
kind: CSIStorageCapacity
metadata: {name: bare, namespace: bare}
storageClassName: bare
capacity: 1Gi
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttributesClass
metadata: {name: bare}
driverName: bare
parameters: {iops: "5"}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: bare}
webhooks: [{name: a.b.c, sideEffects: None, admissionReviewVersions: [v1], clientConfig: {url: "https://a"}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: bare}
webhooks: []
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: bare}
spec:
  matchConstraints: {resourceRules: [{apiGroups: [apps], apiVersions: [v1], operations: [CREATE], resources: [deployments]}]}
  mutations: [{patchType: ApplyConfiguration, applyConfiguration: {expression: "Object{}"}}]
  reinvocationPolicy: Never
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: bare}
spec: {policyName: none}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: bare}
spec:
  matchConstraints: {resourceRules: [{apiGroups: [apps], apiVersions: [v1], operations: [CREATE], resources: [deployments]}]}
  validations: [{expression: "true"}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: bare}
spec: {policyName: none, validationActions: [Deny]}
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata: {name: bare}
spec: {priorityLevelConfiguration: {name: bare}}
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
metadata: {name: bare}
spec: {type: Limited, limited: {limitResponse: {type: Reject}}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: cats.example.com}
spec:
  group: example.com
  scope: Cluster
  names: {plural: cats, kind: Cat}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
