# Manifests that Kubernetes takes: none of them may be refused.
apiVersion: v1
kind: Pod
metadata:
  name: everything
  labels: {app.kubernetes.io/name: everything, empty: ""}
  annotations: {Example.com/Note: "any text, of any length"}
  finalizers: [example.com/hold]
spec:
  serviceAccountName: default
  automountServiceAccountToken: false
  hostname: one
  subdomain: pods
  priorityClassName: system-node-critical
  terminationGracePeriodSeconds: 0
  activeDeadlineSeconds: 3600
  nodeSelector: {kubernetes.io/os: linux}
  os: {name: linux}
  hostAliases: [{ip: 127.0.0.1, hostnames: [a.example.com, b]}]
  dnsPolicy: None
  dnsConfig: {nameservers: [10.96.0.10], searches: [svc.cluster.local, a_b.example.com.], options: [{name: ndots, value: "5"}, {name: edns0}]}
  securityContext: {runAsUser: 0, runAsGroup: 1000, fsGroup: 2000, supplementalGroups: [1, 2], seccompProfile: {type: RuntimeDefault}, sysctls: [{name: net.core.somaxconn, value: "1024"}]}
  tolerations:
  - operator: Exists
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 0}
  - {key: a, value: b, effect: NoSchedule}
  affinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms:
        - matchExpressions: [{key: disk, operator: In, values: [ssd, ""]}, {key: cpus, operator: Gt, values: ["3"]}, {key: gpu, operator: DoesNotExist}]
        - matchFields: [{key: metadata.name, operator: In, values: [node01]}]
      preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, preference: {matchExpressions: [{key: zone, operator: Exists}]}}]
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: a}}, namespaces: [default], namespaceSelector: {}}]
  topologySpreadConstraints:
  - {maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, minDomains: 2, labelSelector: {matchLabels: {app: a}}, matchLabelKeys: [pod-template-hash]}
  - {maxSkew: 1, topologyKey: zone, whenUnsatisfiable: ScheduleAnyway}
  initContainers:
  - {name: first, image: busybox, command: [sh, -c, "true"]}
  - name: sidecar
    image: busybox
    restartPolicy: Always
    startupProbe: {exec: {command: ["true"]}}
    ports: [{containerPort: 9090, name: metrics}]
  containers:
  - name: main
    image: registry.example.com:5000/team/app@sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
    ports: [{containerPort: 80, name: http, hostPort: 8080}, {containerPort: 53, name: dns, protocol: UDP}, {containerPort: 53, name: dns-tcp}, {containerPort: 80}]
    env:
    - {name: PLAIN, value: "$(OTHER) text"}
    - {name: dotted.name-1, value: ""}
    - {name: IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
    - {name: APP, valueFrom: {fieldRef: {fieldPath: "metadata.labels['app.kubernetes.io/name']"}}}
    - {name: CPU, valueFrom: {resourceFieldRef: {resource: limits.cpu, divisor: 1m}}}
    - {name: PASSWORD, valueFrom: {secretKeyRef: {name: login, key: password, optional: true}}}
    envFrom: [{prefix: A_, configMapRef: {name: settings}}, {secretRef: {name: login, optional: true}}]
    resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {cpu: "1", memory: 128Mi, ephemeral-storage: 1Gi, example.com/gpu: 1, hugepages-2Mi: 4Mi}}
    livenessProbe: {httpGet: {port: http, httpHeaders: [{name: X-Probe, value: a}]}, initialDelaySeconds: 0}
    readinessProbe: {tcpSocket: {port: 80}, successThreshold: 3}
    startupProbe: {grpc: {port: 9000}, failureThreshold: 30, terminationGracePeriodSeconds: 5}
    lifecycle: {postStart: {httpGet: {port: 80}}, preStop: {exec: {command: [sleep, "1"]}}}
    securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL], add: [NET_ADMIN]}}
    volumeMounts:
    - {name: scratch, mountPath: /tmp, subPath: a/b}
    - {name: scratch, mountPath: /logs, subPathExpr: $(APP)}
    - {name: host, mountPath: /host, readOnly: true, mountPropagation: HostToContainer, recursiveReadOnly: Disabled}
    - {name: everything, mountPath: /etc/all}
    volumeDevices: [{name: disk, devicePath: /dev/xvda}]
  volumes:
  - {name: scratch, emptyDir: {medium: Memory, sizeLimit: 64Mi}}
  - {name: nothing}
  - {name: host, hostPath: {path: /var/log, type: DirectoryOrCreate}}
  - {name: disk, persistentVolumeClaim: {claimName: disk}}
  - {name: settings, configMap: {name: settings, defaultMode: 0400, items: [{key: a, path: b/c, mode: 0777}]}}
  - {name: own, ephemeral: {volumeClaimTemplate: {metadata: {labels: {a: b}}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}
  - {name: share, nfs: {server: nfs.example.com, path: /srv}}
  - name: everything
    projected:
      sources:
      - serviceAccountToken: {path: token, expirationSeconds: 600}
      - secret: {name: login, items: [{key: password, path: password}]}
      - configMap: {name: settings}
      - downwardAPI: {items: [{path: labels, fieldRef: {fieldPath: metadata.labels}}, {path: cpu, resourceFieldRef: {containerName: main, resource: requests.cpu}}]}
---
apiVersion: v1
kind: Pod
metadata: {name: on-the-node}
spec:
  hostNetwork: true
  hostPID: true
  nodeName: node01
  restartPolicy: Never
  terminationGracePeriodSeconds: -1
  containers: [{name: a, image: nginx, ports: [{containerPort: 80}]}, {name: b, image: nginx, ports: [{containerPort: 81, hostPort: 81}]}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web.example.com}
spec:
  replicas: 0
  minReadySeconds: 599
  selector: {matchExpressions: [{key: app, operator: In, values: [web, api]}, {key: old, operator: DoesNotExist}]}
  strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 100%}}
  template:
    metadata: {labels: {app: web}}
    spec: {hostNetwork: true, containers: [{name: c, image: nginx, ports: [{containerPort: 80}]}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: shop}
spec:
  selector: {matchLabels: {app: shop}}
  updateStrategy: {type: OnDelete}
  ordinals: {start: 1}
  template:
    metadata: {labels: {app: shop}}
    spec:
      volumes: [{name: store, emptyDir: {}}]
      containers: [{name: c, image: nginx, volumeMounts: [{name: store, mountPath: /data}, {name: logs, mountPath: /logs}]}]
  volumeClaimTemplates:
  - {metadata: {name: store}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
  - {metadata: {name: logs}, spec: {accessModes: [ReadWriteOncePod], storageClassName: "", resources: {requests: {storage: 1Gi}}}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent}
spec:
  selector: {matchLabels: {app: agent}}
  updateStrategy: {rollingUpdate: {maxSurge: 10%, maxUnavailable: 0}}
  template:
    metadata: {labels: {app: agent, more: "1"}}
    spec: {tolerations: [{operator: Exists}], containers: [{name: c, image: agent}]}
---
apiVersion: v1
kind: ReplicationController
metadata: {name: old}
spec: {replicas: 2, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, image: nginx}]}}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: indexed}
spec:
  completions: 5
  parallelism: 2
  completionMode: Indexed
  backoffLimitPerIndex: 1
  maxFailedIndexes: 5
  successPolicy: {rules: [{succeededCount: 3}]}
  podFailurePolicy:
    rules:
    - {action: FailJob, onExitCodes: {containerName: c, operator: In, values: [1, 42]}}
    - {action: Ignore, onPodConditions: [{type: DisruptionTarget}]}
  template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox}]}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: by-hand}
spec:
  manualSelector: true
  selector: {matchLabels: {app: a}}
  ttlSecondsAfterFinished: 0
  template: {metadata: {labels: {app: a}}, spec: {restartPolicy: OnFailure, activeDeadlineSeconds: 5, containers: [{name: c, image: busybox}]}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: nightly}
spec:
  schedule: "0/15 2-5 * jan,JUL mon-fri"
  timeZone: America/Argentina/Buenos_Aires
  startingDeadlineSeconds: 0
  successfulJobsHistoryLimit: 0
  jobTemplate: {metadata: {labels: {a: b}}, spec: {template: {spec: {restartPolicy: OnFailure, containers: [{name: c, image: busybox}]}}}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web}
  sessionAffinity: ClientIP
  externalIPs: [192.0.2.1]
  ports: [{name: http, port: 80, targetPort: http}, {name: dns, port: 53, protocol: UDP, targetPort: 0}, {name: dns-tcp, port: 53, appProtocol: example.com/dns}]
---
{apiVersion: v1, kind: Service, metadata: {name: headless}, spec: {clusterIP: None, selector: {app: web}}}
---
{apiVersion: v1, kind: Service, metadata: {name: elsewhere}, spec: {type: ExternalName, externalName: db.example.com.}}
---
{apiVersion: v1, kind: Service, metadata: {name: without-pods}, spec: {type: NodePort, sessionAffinityConfig: {clientIP: {timeoutSeconds: 5}}, ports: [{port: 80, nodePort: 30080}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: balanced}, spec: {type: LoadBalancer, loadBalancerClass: example.com/lb, loadBalancerSourceRanges: [" 10.0.0.0/8"], ports: [{port: 443}]}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {a.b-c_D: "", .hidden: x}, binaryData: {e: AAEC}, immutable: true}
---
{apiVersion: v1, kind: Secret, metadata: {name: login}, type: kubernetes.io/basic-auth, stringData: {password: x}}
---
{apiVersion: v1, kind: Secret, metadata: {name: registry}, type: kubernetes.io/dockerconfigjson, stringData: {.dockerconfigjson: "{}"}}
---
{apiVersion: v1, kind: Secret, metadata: {name: own}, type: example.com/any}
