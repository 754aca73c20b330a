# This is kubedrill's stand-in for the chart. It has only the values below.

# Replaces the name of the objects.
fullnameOverride: ""

replicaCount: 1

image:
  registry: docker.io
  repository: library/@IMAGE@
  # By default, the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent

# The text of the front page. By default, the server shows its own.
page: ""

podLabels: {}
podAnnotations: {}
extraEnvVars: []
resources: {}
nodeSelector: {}
tolerations: []

service:
  # ClusterIP, NodePort or LoadBalancer.
  type: ClusterIP
  ports:
    http: 80
  nodePorts:
    # By default, the cluster picks one.
    http: ""
