# What controllers and kubelets would write.
apiVersion: v1
kind: ResourceQuota
metadata: {name: amounts, namespace: limited}
status:
  hard: {pods: "100", requests.cpu: "2", requests.memory: 1Gi, limits.memory: "4000000000"}
  used: {pods: "3", requests.cpu: 300m, requests.memory: 64M, limits.memory: 128Mi}
---
apiVersion: v1
kind: Namespace
metadata: {name: bare}
status:
  phase: Active
  conditions: [{type: NamespaceContentRemaining, status: "True", reason: SomeResourcesRemain, message: some are left, lastTransitionTime: "2024-01-02T03:04:05Z"}]
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: nfs}
status: {phase: Failed, message: can't be emptied}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: claim, namespace: full}
status:
  phase: Bound
  accessModes: [ReadWriteOnce, ReadOnlyMany]
  capacity: {storage: 1Gi}
  conditions: [{type: FileSystemResizePending, status: "True", message: wait, lastTransitionTime: "2024-01-02T03:04:05Z"}]
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: full}
status: {loadBalancer: {ingress: [{ip: 192.0.2.50, ipMode: VIP}, {hostname: lb.example.com}]}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web, namespace: full}
status: {loadBalancer: {ingress: [{hostname: lb.example.com}, {ip: 192.0.2.50}]}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: budget, namespace: full}
status: {disruptionsAllowed: 1, currentHealthy: 3, desiredHealthy: 2, expectedPods: 3}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web, namespace: full}
status:
  currentReplicas: 3
  desiredReplicas: 4
  currentMetrics:
  - {type: Resource, resource: {name: cpu, current: {averageUtilization: 95, averageValue: 950m}}}
  - {type: Resource, resource: {name: memory, current: {averageValue: "52428800"}}}
  - {type: ContainerResource, containerResource: {name: cpu, container: web, current: {averageUtilization: 50, averageValue: 500m}}}
  - {type: Pods, pods: {metric: {name: requests}, current: {averageValue: 90500m}}}
  - {type: Object, object: {metric: {name: hits}, describedObject: {apiVersion: networking.k8s.io/v1, kind: Ingress, name: web}, current: {value: 1k}}}
  conditions:
  - {type: AbleToScale, status: "True", reason: ReadyForNewScale, message: recommended size matches current size, lastTransitionTime: "2024-01-02T03:04:05Z"}
---
apiVersion: v1
kind: Pod
metadata: {name: everything, namespace: full}
status:
  phase: Running
  reason: Odd
  message: something is odd
  hostIP: 192.0.2.3
  podIP: 10.244.1.2
  podIPs: [{ip: 10.244.1.2}, {ip: "2001:db8::2"}]
  startTime: "2024-01-02T03:04:05Z"
  conditions: [{type: example.com/ready, status: "True"}, {type: Ready, status: "False"}]
  initContainerStatuses:
  - {name: first, image: busybox, imageID: busybox@sha256:00, containerID: "containerd://1", ready: true, restartCount: 0, state: {terminated: {exitCode: 0, reason: Completed, startedAt: "2024-01-02T03:04:05Z", finishedAt: "2024-01-02T03:04:06Z", containerID: "containerd://1"}}}
  containerStatuses:
  - name: web
    image: nginx
    imageID: nginx@sha256:00
    containerID: containerd://2
    ready: true
    restartCount: 2
    state: {running: {startedAt: "2024-01-02T03:05:05Z"}}
    lastState: {terminated: {exitCode: 137, signal: 9, reason: OOMKilled, message: too much, startedAt: "2024-01-02T03:04:05Z", finishedAt: "2024-01-02T03:04:06Z"}}
  - {name: grpc, image: server, imageID: "", ready: false, restartCount: 0, state: {waiting: {reason: ImagePullBackOff, message: back-off}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: full}
status: {replicas: 4, updatedReplicas: 1, availableReplicas: 3, readyReplicas: 3, unavailableReplicas: 1, conditions: [{type: Available, status: "True", reason: MinimumReplicasAvailable}, {type: Progressing, status: "True", reason: ReplicaSetUpdated}]}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: web, namespace: full}
status: {desiredNumberScheduled: 5, currentNumberScheduled: 4, updatedNumberScheduled: 3, numberAvailable: 2, numberMisscheduled: 1, numberReady: 2}
---
apiVersion: v1
kind: ReplicationController
metadata: {name: old, namespace: full}
status: {replicas: 1, conditions: [{type: ReplicaFailure, status: "True", reason: FailedCreate}]}
---
apiVersion: batch/v1
kind: Job
metadata: {name: work, namespace: full}
status: {active: 1, ready: 1, succeeded: 30, failed: 2, completedIndexes: "0,2,4,6,8,10,12,14,16,18,20,22,24,26,28,30,32,34,36,38,40", startTime: "2024-01-02T03:04:05Z"}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: nightly, namespace: full}
status: {lastScheduleTime: "2024-01-02T03:00:00Z", active: [{kind: Job, name: nightly-1, namespace: full}, {kind: Job, name: nightly-2, namespace: full}]}
---
apiVersion: v1
kind: Node
metadata: {name: full}
status:
  addresses: [{type: InternalIP, address: 192.0.2.3}, {type: Hostname, address: full}]
  capacity: {cpu: "4", memory: 8Gi, pods: "110", ephemeral-storage: 100Gi, hugepages-2Mi: 64Mi, example.com/gpu: "2"}
  allocatable: {cpu: 3800m, memory: 7Gi, pods: "110", ephemeral-storage: "96636764160", hugepages-2Mi: 64Mi, example.com/gpu: "2"}
  conditions: [{type: Ready, status: "True", reason: KubeletReady, message: kubelet is posting ready status, lastHeartbeatTime: "2024-01-02T03:04:05Z", lastTransitionTime: "2024-01-02T03:04:05Z"}]
  nodeInfo: {machineID: m, systemUUID: u, bootID: b, kernelVersion: 6.1.0, osImage: Debian, containerRuntimeVersion: "containerd://2.0", kubeletVersion: v1.32.0, kubeProxyVersion: "", operatingSystem: linux, architecture: amd64}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: cats.example.com}
status:
  conditions:
  - {type: NamesAccepted, lastTransitionTime: "2020-01-01T00:00:00Z"}
  - {type: Established, lastTransitionTime: "2020-01-01T00:00:00Z"}
