# This is kubedrill's stand-in for the chart. It has only the values below, and the
# names of its objects don't depend on the release.

# The controller. Here it also serves the traffic of all Gateways.
nginxGateway:
  gatewayClassName: nginx
  replicas: 1
  podLabels: {}
  podAnnotations: {}
  resources: {}
  nodeSelector: {}
  tolerations: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}]
  affinity: {}

nginx:
  # The Service of each Gateway.
  service:
    # ClusterIP, NodePort or LoadBalancer.
    type: LoadBalancer
    # For example [{port: 30080, listenerPort: 80}]. By default, the cluster picks them.
    nodePorts: []
