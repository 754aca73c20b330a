apiVersion: v1
kind: ConfigMap
metadata: {name: programs}
data:
  run: |
    parcel=$(od -An -N3 -tu4 /dev/urandom)
    log() { parcel=$((parcel + 7)); echo "$1 parcel $parcel: $2"; }
    work() { for i in 1 2 3 4 5 6 7 8 9 10 11 12; do log INFO done; done; }
    work
    case $1 in
    scanner) log REJECTED 'unreadable label'; work; log REJECTED 'too heavy' ;;
    router)
      if mkdir /state/crashed 2>/dev/null; then
        log FATAL 'no route for this postcode' >&2
        exit {{ exit_code }}
      fi
      rmdir /state/crashed ;;
    {{ jammed }}) log ERROR 'motor is slow' >&2; work; log ERROR jammed >&2 ;;
    *) log ERROR 'sensor timed out' >&2 ;;
    esac
    echo 'INFO waiting for parcels'
    exec sleep infinity
---
apiVersion: v1
kind: Pod
metadata: {name: sorter, labels: {app: sorter}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  {%- for name in ['belt', 'scale', 'printer', 'chute'] %}
  - name: {{ name }}
    image: busybox:1.37
    command: [sh, /app/run, {{ name }}]
    volumeMounts: [{name: app, mountPath: /app}]
  {%- endfor %}
  volumes: [{name: app, configMap: {name: programs}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: scanner}
spec:
  replicas: 2
  selector: {matchLabels: {app: scanner}}
  template:
    metadata: {labels: {app: scanner}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: scanner
        image: busybox:1.37
        command: [sh, /app/run, scanner]
        volumeMounts: [{name: app, mountPath: /app}]
      volumes: [{name: app, configMap: {name: programs}}]
---
apiVersion: v1
kind: Pod
metadata: {name: router, labels: {app: router}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: router
    image: busybox:1.37
    command: [sh, /app/run, router]
    volumeMounts: [{name: app, mountPath: /app}, {name: state, mountPath: /state}]
  volumes: [{name: app, configMap: {name: programs}}, {name: state, emptyDir: {}}]
---
apiVersion: v1
kind: Pod
metadata: {name: customs}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: customs
    image: busybox:1.37
    envFrom: [{secretRef: {name: broker-{{ secret }} }}]
