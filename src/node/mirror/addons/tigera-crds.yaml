# The two kinds of kubedrill's Tigera operator.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: installations.operator.tigera.io
spec:
  group: operator.tigera.io
  scope: Cluster
  names: {kind: Installation, plural: installations}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        description: Asks the operator to install Calico. It must be named "default".
        type: object
        properties:
          spec:
            description: kubedrill checks the IP pools, and ignores the other fields.
            type: object
            x-kubernetes-preserve-unknown-fields: true
            properties:
              calicoNetwork:
                type: object
                x-kubernetes-preserve-unknown-fields: true
                properties:
                  ipPools:
                    type: array
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      required: [cidr]
                      properties:
                        cidr: {type: string, description: Must be within kubeadm's podSubnet.}
                        encapsulation: {type: string, enum: [IPIPCrossSubnet, IPIP, VXLAN, VXLANCrossSubnet, None]}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: tigerastatuses.operator.tigera.io
spec:
  group: operator.tigera.io
  scope: Cluster
  names: {kind: TigeraStatus, plural: tigerastatuses}
  versions:
  - name: v1
    served: true
    storage: true
    additionalPrinterColumns:
    - {name: Available, type: string, jsonPath: '.status.conditions[?(@.type=="Available")].status'}
    - {name: Progressing, type: string, jsonPath: '.status.conditions[?(@.type=="Progressing")].status'}
    - {name: Degraded, type: string, jsonPath: '.status.conditions[?(@.type=="Degraded")].status'}
    - {name: Since, type: date, jsonPath: '.status.conditions[?(@.status=="True")].lastTransitionTime'}
    schema:
      openAPIV3Schema:
        description: The state of what the operator has installed.
        type: object
        properties:
          status: {type: object, x-kubernetes-preserve-unknown-fields: true}
