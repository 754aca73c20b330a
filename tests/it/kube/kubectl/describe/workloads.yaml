# What runs Pods, with templates that show all parts of one.
apiVersion: v1
kind: Pod
metadata: {name: everything, namespace: full, labels: {app: everything}, annotations: {a: b}}
spec:
  nodeName: full
  priorityClassName: full
  serviceAccountName: account
  automountServiceAccountToken: false
  securityContext: {seccompProfile: {type: RuntimeDefault}}
  readinessGates: [{conditionType: example.com/ready}, {conditionType: example.com/other}]
  nodeSelector: {disk: ssd, zone: a}
  topologySpreadConstraints:
  - {maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: everything}}}
  - {maxSkew: 2, topologyKey: host, whenUnsatisfiable: ScheduleAnyway}
  tolerations:
  - {key: gpu, operator: Exists, effect: NoSchedule}
  - {key: disk, value: ssd}
  - {operator: Exists, effect: NoExecute, tolerationSeconds: 30}
  - {operator: Exists}
  initContainers:
  - {name: first, image: busybox, command: [sh, -c, "echo one\necho two"]}
  - {name: sidecar, image: busybox, restartPolicy: Always, resources: {requests: {cpu: 10m}}}
  containers:
  - name: web
    image: nginx
    args: [--port, "80"]
    ports: [{name: http, containerPort: 80, hostPort: 8080}, {containerPort: 53, protocol: UDP}]
    securityContext: {seccompProfile: {type: Localhost, localhostProfile: web.json}}
    resources: {requests: {cpu: 100m, memory: 64Mi, ephemeral-storage: 1Gi}, limits: {cpu: "1", memory: 128Mi}}
    livenessProbe: {httpGet: {path: "/healthz?full=1", port: http, scheme: HTTPS}, initialDelaySeconds: 5}
    readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 3}
    startupProbe: {exec: {command: [cat, /ready]}, failureThreshold: 30}
    envFrom:
    - configMapRef: {name: config}
    - {prefix: DB_, secretRef: {name: secret, optional: true}}
    env:
    - {name: PLAIN, value: text}
    - {name: LINES, value: "one\ntwo"}
    - {name: EMPTY}
    - {name: NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
    - {name: ADDRESS, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
    - {name: LABEL, valueFrom: {fieldRef: {fieldPath: "metadata.labels['app']"}}}
    - {name: CPU, valueFrom: {resourceFieldRef: {resource: limits.cpu}}}
    - {name: MEMORY, valueFrom: {resourceFieldRef: {resource: requests.memory, divisor: 1Mi}}}
    - {name: DISK, valueFrom: {resourceFieldRef: {resource: limits.ephemeral-storage}}}
    - {name: USER, valueFrom: {secretKeyRef: {name: secret, key: user}}}
    - {name: CONF, valueFrom: {configMapKeyRef: {name: config, key: a.conf, optional: true}}}
    volumeMounts: [{name: data, mountPath: /data}, {name: config, mountPath: /config, subPath: a b, readOnly: true}]
    volumeDevices: [{name: disk, devicePath: /dev/xvda}]
  - name: grpc
    image: server
    livenessProbe: {grpc: {port: 9000, service: health}}
    env: [{name: CPU, valueFrom: {resourceFieldRef: {resource: limits.cpu}}}]
  volumes:
  - {name: data, emptyDir: {medium: Memory, sizeLimit: 64Mi}}
  - {name: config, configMap: {name: config, optional: true}}
  - {name: disk, persistentVolumeClaim: {claimName: claim}}
---
apiVersion: v1
kind: Pod
metadata: {name: volumes, namespace: full}
spec:
  automountServiceAccountToken: false
  containers: [{name: web, image: nginx}]
  volumes:
  - name: v00
    projected:
      sources:
      - {secret: {name: secret}}
      - {configMap: {name: config}}
      - {downwardAPI: {items: [{path: name, fieldRef: {fieldPath: metadata.name}}]}}
      - {serviceAccountToken: {path: token, expirationSeconds: 600}}
  - {name: v01, emptyDir: {}}
  - {name: v02, hostPath: {path: /srv, type: Directory}}
  - {name: v03, hostPath: {path: /srv}}
  - {name: v04, secret: {secretName: secret}}
  - {name: v05, configMap: {name: config}}
  - {name: v06, persistentVolumeClaim: {claimName: claim, readOnly: true}}
  - {name: v08, downwardAPI: {items: [{path: name, fieldRef: {fieldPath: metadata.name}}, {path: cpu, resourceFieldRef: {containerName: web, resource: limits.cpu}}]}}
  - name: v09
    ephemeral:
      volumeClaimTemplate:
        metadata: {labels: {a: b, c: d}, annotations: {e: f}}
        spec: {accessModes: [ReadWriteOnce], storageClassName: full, resources: {requests: {storage: 1Gi}}}
  - {name: v10, ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}
  - {name: v11, csi: {driver: files.example.com, fsType: ext4, readOnly: true, volumeAttributes: {size: "1", kind: fast}}}
  - {name: v12, csi: {driver: files.example.com}}
  - {name: v13, nfs: {server: 192.0.2.1, path: /export, readOnly: true}}
  - {name: v14, iscsi: {targetPortal: "192.0.2.1:3260", iqn: "iqn.2001-04.com.example:disk", lun: 1, portals: ["192.0.2.2:3260"], chapAuthSession: true, secretRef: {name: chap}}}
  - {name: v15, fc: {targetWWNs: [500a0982991b8dc5, 500a0982891b8dc5], lun: 2, fsType: ext4}}
  - {name: v16, rbd: {monitors: ["192.0.2.1:6789", "192.0.2.2:6789"], image: disk, secretRef: {name: ceph}}}
  - {name: v17, cephfs: {monitors: ["192.0.2.1:6789"], secretRef: {name: ceph}}}
  - {name: v18, glusterfs: {endpoints: gluster, path: /v}}
  - {name: v19, flexVolume: {driver: example.com/disk, options: {b: "2", a: "1"}}}
  - {name: v20, azureFile: {secretName: azure, shareName: files}}
  - {name: v21, azureDisk: {diskName: disk, diskURI: "https://example.com/disk.vhd", kind: Shared, fsType: ext4, cachingMode: ReadWrite, readOnly: true}}
  - {name: v22, gcePersistentDisk: {pdName: disk, partition: 1}}
  - {name: v23, awsElasticBlockStore: {volumeID: vol-1, fsType: xfs}}
  - {name: v24, vsphereVolume: {volumePath: "[store] disk"}}
  - {name: v25, cinder: {volumeID: disk}}
  - {name: v26, quobyte: {registry: "registry:7861", volume: v}}
  - {name: v27, portworxVolume: {volumeID: v}}
  - {name: v28, scaleIO: {gateway: "https://example.com", system: sio, volumeName: v, secretRef: {name: sio}}}
  - {name: v29, storageos: {volumeName: v}}
  - {name: v30, photonPersistentDisk: {pdID: disk}}
  - {name: v31, flocker: {datasetName: data}}
  - {name: v32, gitRepo: {repository: "https://example.com/x.git", revision: main, directory: .}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: full}
spec:
  replicas: 3
  minReadySeconds: 5
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}, annotations: {a: b}}
    spec:
      serviceAccountName: account
      priorityClassName: full
      nodeSelector: {disk: ssd}
      tolerations: [{key: gpu, operator: Exists}]
      topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule}]
      initContainers: [{name: first, image: busybox}]
      containers: [{name: web, image: nginx, volumeMounts: [{name: data, mountPath: /data}], env: [{name: NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]}]
      volumes: [{name: data, emptyDir: {}}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: web, namespace: full}
spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {nodeSelector: {a: b, c: d}, containers: [{name: web, image: nginx}]}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: full}
spec:
  serviceName: db
  replicas: 3
  selector: {matchLabels: {app: db}, matchExpressions: [{key: a, operator: Exists}]}
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1}}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Retain}
  template: {metadata: {labels: {app: db, a: b}}, spec: {containers: [{name: db, image: postgres}]}}
  volumeClaimTemplates:
  - metadata: {name: data, labels: {a: b}, annotations: {c: d, e: f}}
    spec: {accessModes: [ReadWriteOnce, ReadOnlyMany], storageClassName: full, resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: ReplicationController
metadata: {name: old, namespace: full}
spec: {replicas: 2, selector: {app: old, a: b}, template: {metadata: {labels: {app: old, a: b}}, spec: {containers: [{name: web, image: nginx}]}}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: work, namespace: full}
spec:
  parallelism: 2
  completions: 60
  completionMode: Indexed
  backoffLimit: 3
  activeDeadlineSeconds: 600
  ttlSecondsAfterFinished: 60
  template: {spec: {restartPolicy: Never, containers: [{name: work, image: busybox}]}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: nightly, namespace: full}
spec:
  schedule: "0 3 * * *"
  timeZone: Europe/Berlin
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 60
  successfulJobsHistoryLimit: 1
  jobTemplate: {spec: {parallelism: 1, completions: 2, activeDeadlineSeconds: 60, template: {spec: {restartPolicy: OnFailure, containers: [{name: work, image: busybox}]}}}}
