# What belongs to objects or speaks of them. `uid: TYPE/NAME` stands for that object's.
apiVersion: apps/v1
kind: ReplicaSet
metadata: {name: web-1, namespace: full, labels: {app: web}, ownerReferences: [{apiVersion: apps/v1, kind: Deployment, name: web, uid: deployment/web, controller: true}]}
spec: {replicas: 2, selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: "nginx:0"}]}}}
---
apiVersion: v1
kind: Pod
metadata: {name: old-1, namespace: full, labels: {app: old, a: b}, ownerReferences: [{apiVersion: v1, kind: ReplicationController, name: old, uid: replicationcontroller/old, controller: true}]}
spec: {nodeName: full, containers: [{name: web, image: nginx, resources: {requests: {cpu: 200m, example.com/gpu: 1}, limits: {example.com/gpu: 1}}}]}
---
apiVersion: v1
kind: Pod
metadata: {name: mirror, namespace: full, annotations: {kubernetes.io/config.mirror: hash-of-manifest}}
spec: {nodeName: full, automountServiceAccountToken: false, containers: [{name: web, image: nginx}]}
---
apiVersion: v1
kind: Event
metadata: {name: mirror.1, namespace: full}
involvedObject: {apiVersion: v1, kind: Pod, namespace: full, name: mirror, uid: hash-of-manifest, fieldPath: 'spec.containers{web}'}
type: Warning
reason: BackOff
message: Back-off restarting failed container
source: {component: kubelet, host: full}
count: 3
firstTimestamp: "2016-01-02T03:04:05Z"
lastTimestamp: "2016-01-03T03:04:05Z"
---
apiVersion: v1
kind: Event
metadata: {name: everything.2, namespace: full}
involvedObject: {apiVersion: v1, kind: Pod, namespace: full, name: everything, uid: pod/everything}
type: Normal
reason: Second
message: "the second  "
source: {component: kubelet}
firstTimestamp: "2017-01-02T03:04:05Z"
lastTimestamp: "2017-01-02T03:04:05Z"
---
apiVersion: v1
kind: Event
metadata: {name: everything.1, namespace: full}
involvedObject: {apiVersion: v1, kind: Pod, namespace: full, name: everything, uid: pod/everything}
type: Normal
reason: First
message: the first
source: {component: default-scheduler}
firstTimestamp: "2016-01-02T03:04:05Z"
lastTimestamp: "2016-01-02T03:04:05Z"
---
apiVersion: v1
kind: Event
metadata: {name: everything.0, namespace: full}
involvedObject: {apiVersion: v1, kind: Pod, namespace: full, name: everything, uid: of-an-earlier-pod}
type: Normal
reason: Earlier
message: of another Pod of this name
---
apiVersion: v1
kind: Event
metadata: {name: full.1, namespace: default}
involvedObject: {apiVersion: v1, kind: Node, name: full, uid: full}
type: Normal
reason: Starting
message: Starting kubelet.
source: {component: kubelet}
firstTimestamp: "2016-01-02T03:04:05Z"
lastTimestamp: "2016-01-02T03:04:05Z"
---
apiVersion: v1
kind: Event
metadata: {name: full.2, namespace: default}
involvedObject: {apiVersion: v1, kind: Node, name: full, uid: node/full}
type: Normal
reason: RegisteredNode
message: Registered Node full in Controller
source: {component: node-controller}
firstTimestamp: "2017-01-02T03:04:05Z"
lastTimestamp: "2017-01-02T03:04:05Z"
---
apiVersion: v1
kind: Event
metadata: {name: claim.1, namespace: full}
involvedObject: {apiVersion: v1, kind: PersistentVolumeClaim, namespace: full, name: claim, uid: persistentvolumeclaim/claim}
type: Normal
reason: Waiting
action: Waiting
message: in series
eventTime: "2016-01-02T03:04:05.000000Z"
series: {count: 5, lastObservedTime: "2017-01-02T03:04:05.000000Z"}
reportingComponent: example.com/provisioner
reportingInstance: one
