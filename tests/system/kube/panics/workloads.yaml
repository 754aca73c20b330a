# What a field holds before a number inside it is set, so that the number alone can be invalid.
parts:
  initContainers: [{name: init, image: &pause "registry.k8s.io/pause:3.10", restartPolicy: Always}]
  livenessProbe: &probe {tcpSocket: {port: 80}}
  readinessProbe: *probe
  startupProbe: *probe
  ports: [{containerPort: 80}]
  resources: {requests: {cpu: 1m, memory: 1Mi}}
  volumes: [{name: v}]
  topologySpreadConstraints:
  - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule}
  conditions: [{type: Ready, status: "True"}]
  containerStatuses: [{name: c}]

objects:
- kind: Pod
  metadata: {name: base}
  spec:
    containers: &containers [{name: c, image: *pause}]
    tolerations: [{key: x, operator: Exists, effect: NoExecute, tolerationSeconds: 3600}]
- kind: PodTemplate
  metadata: {name: base}
  template: &template
    metadata: {labels: &labels {app: app-LABEL}}
    spec:
      containers: *containers
      nodeName: controlplane
- kind: ReplicationController
  metadata: {name: base}
  spec: {template: *template}
- kind: ReplicaSet
  metadata: {name: base}
  spec: &spec {selector: {matchLabels: *labels}, template: *template}
- {kind: Deployment, metadata: {name: base}, spec: *spec}
- {kind: StatefulSet, metadata: {name: base}, spec: *spec}
- {kind: DaemonSet, metadata: {name: base}, spec: *spec}
- kind: Job
  metadata: {name: base}
  spec:
    template: &job
      spec:
        containers: [{name: c, image: busybox, command: ["true"]}]
        nodeName: controlplane
        restartPolicy: Never
- kind: Job
  metadata: {name: indexed}
  spec: {completionMode: Indexed, completions: 1, backoffLimitPerIndex: 1, template: *job}
- kind: CronJob
  metadata: {name: base}
  spec: {schedule: "@yearly", jobTemplate: {spec: {template: *job}}}
- {kind: ControllerRevision, metadata: {name: base}, data: {a: b}}
- {kind: PodDisruptionBudget, metadata: {name: base}, spec: {selector: {}}}
- kind: HorizontalPodAutoscaler
  metadata: {name: base}
  spec: {maxReplicas: 1, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: base}}

# Some of the cases that must reach a controller or a kubelet.
accepted:
- CronJob.spec.startingDeadlineSeconds=9223372036854775807
- DaemonSet.spec.minReadySeconds=2147483647
- Deployment.spec.replicas=2147483647
- Deployment.spec.strategy.rollingUpdate.maxSurge="9223372036854775807%"
- Job.spec.activeDeadlineSeconds=9223372036854775807
- Job.spec.parallelism=2147483647
- Pod.spec.containers.livenessProbe.periodSeconds=2147483647
- Pod.spec.containers.resources.limits.memory="8Ei"
- Pod.spec.terminationGracePeriodSeconds=9223372036854775807
- Pod.spec.tolerations.tolerationSeconds=-9223372036854775808
- Pod.spec.tolerations.tolerationSeconds=9223372036854775807
- PodDisruptionBudget.spec.maxUnavailable=2147483647
- ReplicaSet.spec.replicas=2147483647
- StatefulSet.spec.ordinals.start=2147483647
