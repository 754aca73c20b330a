apiVersion: v1
kind: Pod
metadata: {name: preview}
spec:
  terminationGracePeriodSeconds: 1
  tolerations: [{key: dedicated, value: studio}]
  containers:
  - {name: preview, image: "busybox:1.37", command: [sleep, infinity], resources: {requests: {cpu: 100m, memory: 100Mi}}}
