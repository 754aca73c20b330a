apiVersion: v1
kind: Pod
metadata: {name: p1, labels: {run: p1}}
spec:
  nodeName: zz
  initContainers: [{name: i, image: busybox, command: [sh, -c, "true"]}]
  containers:
  - name: a
    image: nginx
    args: ["x"]
    env: [{name: A, value: b},{name: NN, valueFrom: {fieldRef: {fieldPath: metadata.name}}},{name: S, valueFrom: {secretKeyRef: {name: s, key: k}}}]
    ports: [{containerPort: 80},{containerPort: 443, hostPort: 444}]
    resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {memory: 128Mi}}
    livenessProbe: {httpGet: {path: /h, port: 80}}
    readinessProbe: {exec: {command: [cat, /x]}}
    volumeMounts: [{name: v, mountPath: /v},{name: c, mountPath: /c, readOnly: true}]
  - {name: b, image: redis}
  volumes: [{name: v, hostPath: {path: /x, type: Directory}},{name: c, configMap: {name: cc}},{name: e, emptyDir: {}},{name: s, secret: {secretName: s}}]
  tolerations: [{key: a, operator: Exists},{key: b, value: c, effect: NoSchedule},{operator: Exists, effect: NoExecute, tolerationSeconds: 5}]
  nodeSelector: {a: b}
