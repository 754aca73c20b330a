apiVersion: v1
kind: Pod
metadata: {name: archive, namespace: studio}
spec:
  terminationGracePeriodSeconds: 1
  tolerations: [{key: dedicated, value: studio}]
  containers: [{name: archive, image: "busybox:1.37", command: [sleep, infinity]}]
