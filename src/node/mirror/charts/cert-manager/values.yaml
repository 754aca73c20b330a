# This is kubedrill's stand-in for the chart. It has only the values below, and the
# names of its objects don't depend on the release.

crds:
  # Whether to install the CustomResourceDefinitions.
  enabled: false
  # Whether they stay when the release is uninstalled.
  keep: true

# The old name of crds.enabled.
installCRDs: false

# Where ClusterIssuers find their Secrets. By default, in the release's namespace.
clusterResourceNamespace: ""

replicaCount: 1
podLabels: {}
podAnnotations: {}
resources: {}
nodeSelector: {}
tolerations: []
affinity: {}
