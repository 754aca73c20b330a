# Of NGINX Gateway Fabric's own kinds and their fields, this is what kubedrill implements.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: nginxproxies.gateway.nginx.org}
spec:
  group: gateway.nginx.org
  scope: Namespaced
  names: {kind: NginxProxy, plural: nginxproxies, categories: [nginx-gateway-fabric]}
  versions:
  - name: v1alpha2
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        description: Settings for the Gateways of each GatewayClass whose parametersRef names it.
        type: object
        required: [spec]
        properties:
          spec:
            type: object
            properties:
              kubernetes:
                type: object
                properties:
                  service:
                    type: object
                    description: The Service of each Gateway.
                    properties:
                      type: {type: string, enum: [ClusterIP, NodePort, LoadBalancer]}
                      nodePorts:
                        type: array
                        description: The node ports of listeners. By default, the cluster picks them.
                        items:
                          type: object
                          required: [port, listenerPort]
                          properties:
                            port: &port {type: integer, minimum: 1, maximum: 65535}
                            listenerPort: *port
