# The three kinds of kubedrill's cert-manager.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: certificates.cert-manager.io
  labels: {app.kubernetes.io/name: cert-manager}
spec:
  group: cert-manager.io
  scope: Namespaced
  names: {kind: Certificate, plural: certificates, shortNames: [cert, certs], categories: [cert-manager]}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    additionalPrinterColumns:
    - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
    - {name: Secret, type: string, jsonPath: .spec.secretName}
    - {name: Issuer, type: string, priority: 1, jsonPath: .spec.issuerRef.name}
    - {name: Status, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].message'}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    schema:
      openAPIV3Schema:
        description: Asks the operator to keep a valid X.509 certificate and its key in a Secret.
        type: object
        required: [spec]
        properties:
          spec:
            type: object
            description: The certificate that is wanted.
            required: [secretName, issuerRef]
            properties:
              secretName:
                type: string
                minLength: 1
                description: The Secret in this namespace that gets tls.crt, tls.key and ca.crt. It stays when the Certificate is deleted.
              secretTemplate:
                type: object
                description: Metadata to add to the Secret.
                properties:
                  labels: {type: object, additionalProperties: {type: string}, description: Labels to add.}
                  annotations: {type: object, additionalProperties: {type: string}, description: Annotations to add.}
              issuerRef:
                type: object
                description: Who signs the certificate.
                required: [name]
                properties:
                  name: {type: string, description: The issuer's name.}
                  kind: {type: string, description: 'Issuer, which is the default and must be in this namespace, or ClusterIssuer.'}
                  group: {type: string, description: The issuer's API group. The default is cert-manager.io.}
              commonName: {type: string, maxLength: 64, description: 'The common name (CN) of the subject. TLS clients ignore it, and look at dnsNames.'}
              dnsNames: {type: array, items: {type: string}, description: The host names that the certificate is valid for.}
              ipAddresses: {type: array, items: {type: string}, description: The IP addresses that it is valid for.}
              uris: {type: array, items: {type: string}, description: URIs among its alternative names.}
              emailAddresses: {type: array, items: {type: string}, description: Email addresses among its alternative names.}
              subject:
                type: object
                description: The parts of the subject other than the common name. kubedrill allows one item in each list.
                properties:
                  organizations: {type: array, maxItems: 1, items: {type: string}, description: The organization (O).}
                  organizationalUnits: {type: array, maxItems: 1, items: {type: string}, description: The unit within the organization (OU).}
                  countries: {type: array, maxItems: 1, items: {type: string}, description: The country (C).}
                  provinces: {type: array, maxItems: 1, items: {type: string}, description: The state or province (ST).}
                  localities: {type: array, maxItems: 1, items: {type: string}, description: The town (L).}
                  streetAddresses: {type: array, maxItems: 1, items: {type: string}, description: The street address.}
                  postalCodes: {type: array, maxItems: 1, items: {type: string}, description: The postal code.}
                  serialNumber: {type: string, description: 'The serial number of the subject, not of the certificate.'}
              duration: {type: string, description: 'How long the certificate is valid, in h, m or s; there is no unit for days. At least 1h; the default is 2160h.'}
              renewBefore: {type: string, description: 'How long before it expires it is renewed. At least 5m; the default is a third of the duration.'}
              isCA: {type: boolean, description: Whether it may sign other certificates.}
              usages:
                type: array
                description: What the key may be used for. The default is digital signature and key encipherment.
                items:
                  type: string
                  enum: [signing, digital signature, content commitment, key encipherment, key agreement, data encipherment,
                    cert sign, crl sign, server auth, client auth, code signing, email protection]
              privateKey:
                type: object
                description: The key to create.
                properties:
                  algorithm: {type: string, enum: [RSA, ECDSA, Ed25519], description: The type of key. The default is RSA.}
                  size: {type: integer, description: 'In bits: 2048 (the default), 3072 or 4096 for RSA; 256 (the default) or 384 for ECDSA.'}
                  encoding: {type: string, enum: [PKCS1, PKCS8], description: The format of tls.key. The default is PKCS1.}
                  rotationPolicy: {type: string, enum: [Always, Never], description: Whether each renewal gets a new key. The default is Always.}
          status:
            type: object
            description: What the operator has found. It overwrites any other change.
            properties:
              conditions:
                type: array
                description: Ready says whether the Secret is up to date, and Issuing what a new certificate waits for.
                items:
                  type: object
                  required: [type, status]
                  properties:
                    type: {type: string, description: What the condition is about.}
                    status: {type: string, enum: ["True", "False", Unknown], description: Whether it holds.}
                    reason: {type: string, description: 'Why, in one word.'}
                    message: {type: string, description: 'Why, in a sentence.'}
                    lastTransitionTime: {type: string, format: date-time, description: When the status last changed.}
                    observedGeneration: {type: integer, description: The generation of the object that was looked at.}
              notBefore: {type: string, format: date-time, description: When the certificate became valid.}
              notAfter: {type: string, format: date-time, description: When it expires.}
              renewalTime: {type: string, format: date-time, description: When it will be renewed.}
              revision: {type: integer, description: How many certificates have been issued.}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: issuers.cert-manager.io
  labels: {app.kubernetes.io/name: cert-manager}
spec:
  group: cert-manager.io
  scope: Namespaced
  names: {kind: Issuer, plural: issuers, shortNames: [iss], categories: [cert-manager]}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    additionalPrinterColumns:
    - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
    - {name: Status, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].message'}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    schema:
      openAPIV3Schema:
        description: Signs the Certificates of its own namespace.
        type: object
        required: [spec]
        properties:
          spec:
            type: object
            description: How certificates are signed. Set exactly one field.
            properties:
              selfSigned: {type: object, description: 'Signs each certificate with its own key. Write it as an empty map.'}
              ca:
                type: object
                description: Signs with a certificate authority whose key is in the cluster.
                required: [secretName]
                properties:
                  secretName: {type: string, description: The Secret with the CA's tls.crt and tls.key. It must be in the same namespace.}
              acme: {type: object, x-kubernetes-preserve-unknown-fields: true, description: Asks a public CA. Never ready in kubedrill.}
              vault: {type: object, x-kubernetes-preserve-unknown-fields: true, description: Asks a Vault server. Never ready in kubedrill.}
              venafi: {type: object, x-kubernetes-preserve-unknown-fields: true, description: Asks a Venafi service. Never ready in kubedrill.}
          status:
            type: object
            description: What the operator has found. It overwrites any other change.
            properties:
              conditions:
                type: array
                description: Ready says whether it can sign.
                items:
                  type: object
                  required: [type, status]
                  properties:
                    type: {type: string, description: What the condition is about.}
                    status: {type: string, enum: ["True", "False", Unknown], description: Whether it holds.}
                    reason: {type: string, description: 'Why, in one word.'}
                    message: {type: string, description: 'Why, in a sentence.'}
                    lastTransitionTime: {type: string, format: date-time, description: When the status last changed.}
                    observedGeneration: {type: integer, description: The generation of the object that was looked at.}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: clusterissuers.cert-manager.io
  labels: {app.kubernetes.io/name: cert-manager}
spec:
  group: cert-manager.io
  scope: Cluster
  names: {kind: ClusterIssuer, plural: clusterissuers, shortNames: [ciss], categories: [cert-manager]}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    additionalPrinterColumns:
    - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
    - {name: Status, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].message'}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    schema:
      openAPIV3Schema:
        description: Signs Certificates of any namespace.
        type: object
        required: [spec]
        properties:
          spec:
            type: object
            description: How certificates are signed. Set exactly one field.
            properties:
              selfSigned: {type: object, description: 'Signs each certificate with its own key. Write it as an empty map.'}
              ca:
                type: object
                description: Signs with a certificate authority whose key is in the cluster.
                required: [secretName]
                properties:
                  secretName: {type: string, description: The Secret with the CA's tls.crt and tls.key. It must be in the namespace cert-manager.}
              acme: {type: object, x-kubernetes-preserve-unknown-fields: true, description: Asks a public CA. Never ready in kubedrill.}
              vault: {type: object, x-kubernetes-preserve-unknown-fields: true, description: Asks a Vault server. Never ready in kubedrill.}
              venafi: {type: object, x-kubernetes-preserve-unknown-fields: true, description: Asks a Venafi service. Never ready in kubedrill.}
          status:
            type: object
            description: What the operator has found. It overwrites any other change.
            properties:
              conditions:
                type: array
                description: Ready says whether it can sign.
                items:
                  type: object
                  required: [type, status]
                  properties:
                    type: {type: string, description: What the condition is about.}
                    status: {type: string, enum: ["True", "False", Unknown], description: Whether it holds.}
                    reason: {type: string, description: 'Why, in one word.'}
                    message: {type: string, description: 'Why, in a sentence.'}
                    lastTransitionTime: {type: string, format: date-time, description: When the status last changed.}
                    observedGeneration: {type: integer, description: The generation of the object that was looked at.}
