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
affinity: {}

service:
  # ClusterIP, NodePort or LoadBalancer.
  type: ClusterIP
  ports:
    http: 80
  nodePorts:
    # By default, the cluster picks one.
    http: ""
  annotations: {}
  loadBalancerIP: ""
  externalTrafficPolicy: Cluster

ingress:
  enabled: false
  ingressClassName: ""
  hostname: @HOST@
  path: /
  pathType: ImplementationSpecific
  annotations: {}
  # Whether to use the certificate in the Secret HOSTNAME-tls, which you must create.
  tls: false

# If resources is empty, an autoscaled Pod requests 100m of CPU and 128Mi of memory.
autoscaling:
  enabled: false
  minReplicas: 1
  maxReplicas: 11
  # In percent of the requests. Without either, the target is 80% of the CPU.
  targetCPU: ""
  targetMemory: ""

pdb:
  create: false
  minAvailable: ""
  # 1, unless minAvailable is set.
  maxUnavailable: ""
