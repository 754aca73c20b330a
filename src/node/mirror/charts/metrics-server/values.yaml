# This is kubedrill's stand-in for the chart. It has only the values below, and the
# names of its objects don't depend on the release.

# More arguments, such as --kubelet-insecure-tls.
args: []

replicas: 1
podLabels: {}
podAnnotations: {}
resources: {requests: {cpu: 100m, memory: 200Mi}}
nodeSelector: {kubernetes.io/os: linux}
tolerations: []
affinity: {}
