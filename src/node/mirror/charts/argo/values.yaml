# This is kubedrill's stand-in for the chart. It has only the values below.

# Replaces the name of the objects.
fullnameOverride: ""

crds:
  # Whether to install and upgrade the CustomResourceDefinitions.
  install: true
  # Whether they stay when the release is uninstalled.
  keep: true

server:
  replicas: 1
  resources: {}
  service:
    # ClusterIP, NodePort or LoadBalancer.
    type: ClusterIP
    # For the type NodePort. By default, the cluster picks one.
    nodePortHttp: ""
