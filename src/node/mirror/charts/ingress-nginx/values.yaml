# This is kubedrill's stand-in for the chart. It has only the values below.

# Replaces the start of the objects' names.
fullnameOverride: ""

controller:
  # Deployment or DaemonSet.
  kind: Deployment
  replicaCount: 1
  podLabels: {}
  podAnnotations: {}
  resources: {}
  nodeSelector: {}
  tolerations: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}]
  affinity: {}

  hostNetwork: false
  dnsPolicy: ClusterFirst
  hostPort:
    enabled: false
    ports:
      http: 80
      https: 443

  ingressClassResource:
    enabled: true
    name: nginx
    # Whether new Ingresses without a class get this one.
    default: false
    controllerValue: k8s.io/ingress-nginx
  # The value of the annotation kubernetes.io/ingress.class to serve.
  ingressClass: nginx
  watchIngressWithoutClass: false

  service:
    enabled: true
    # ClusterIP, NodePort or LoadBalancer.
    type: LoadBalancer
    ports:
      http: 80
      https: 443
    # By default, the cluster picks them.
    nodePorts:
      http: ""
      https: ""
    annotations: {}
    externalIPs: []
    loadBalancerIP: ""
    externalTrafficPolicy: Cluster
