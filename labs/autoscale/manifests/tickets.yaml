# Each request takes 0.1 s of CPU time, so the visitors cause a load of about 50m. They don't wait
# for answers, which would lower the load on a busy machine.
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec: {containers: [{name: shop, image: registry.k8s.io/hpa-example}]}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: shop}, ports: [{port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: visitors}
spec:
  selector: {matchLabels: {app: visitors}}
  template:
    metadata: {labels: {app: visitors}}
    spec: {terminationGracePeriodSeconds: 1, containers: [{name: visitors, image: "busybox:1.37",
      command: [sh, -c, "while sleep 2; do wget -q -T 10 -O /dev/null http://shop & done"]}]}
---
apiVersion: v1
kind: Pod
metadata: {name: queue}
spec: {terminationGracePeriodSeconds: 1, containers: [{name: queue, image: "redis:7",
  resources: {requests: {memory: 32Mi}, limits: {memory: 64Mi}}}]}
