# Four kinds of the Gateway API's standard channel, without descriptions, and with only the main
# rules and the length limits that an API server needs to bound the rules' cost. They are one List so
# that they can share anchors.
apiVersion: v1
kind: List
items:
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata:
    name: gatewayclasses.gateway.networking.k8s.io
    annotations: &annotations
      api-approved.kubernetes.io: https://github.com/kubernetes-sigs/gateway-api/pull/4530
      gateway.networking.k8s.io/bundle-version: v1.6.3
      gateway.networking.k8s.io/channel: standard
  spec:
    group: gateway.networking.k8s.io
    scope: Cluster
    names: {kind: GatewayClass, plural: gatewayclasses, shortNames: [gc], categories: [gateway-api]}
    versions:
    - &gatewayClass
      name: v1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
      - {name: Controller, type: string, jsonPath: .spec.controllerName}
      - {name: Accepted, type: string, jsonPath: '.status.conditions[?(@.type=="Accepted")].status'}
      - &age {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      - {name: Description, type: string, jsonPath: .spec.description, priority: 1}
      schema:
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              required: [controllerName]
              properties:
                controllerName:
                  <<: &name {type: string, minLength: 1}
                  x-kubernetes-validations: [{rule: self == oldSelf, message: Value is immutable}]
                description: &string {type: string}
                parametersRef: &ref
                  type: object
                  required: [group, kind, name]
                  properties: &refFields {group: *string, kind: *name, name: *name, namespace: *name}
            status:
              type: object
              default:
                conditions:
                - &pending {type: Accepted, status: Unknown, reason: Pending, message: Waiting for controller, lastTransitionTime: "1970-01-01T00:00:00Z"}
              properties:
                conditions: &conditions
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [lastTransitionTime, message, reason, status, type]
                    properties:
                      type: *name
                      status: {type: string, enum: ["True", "False", Unknown]}
                      reason: *name
                      message: *string
                      observedGeneration: &count {type: integer, minimum: 0}
                      lastTransitionTime: {type: string, format: date-time}
                supportedFeatures:
                  <<: &namedList {type: array, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [name]}
                  items: {type: object, required: [name], properties: {name: *name}}
    - {<<: *gatewayClass, name: v1beta1, storage: false}

- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: gateways.gateway.networking.k8s.io, annotations: *annotations}
  spec:
    group: gateway.networking.k8s.io
    scope: Namespaced
    names: {kind: Gateway, plural: gateways, shortNames: [gtw], categories: [gateway-api]}
    versions:
    - &gateway
      name: v1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
      - {name: Class, type: string, jsonPath: .spec.gatewayClassName}
      - {name: Address, type: string, jsonPath: ".status.addresses[*].value"}
      - {name: Programmed, type: string, jsonPath: '.status.conditions[?(@.type=="Programmed")].status'}
      - *age
      schema:
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              required: [gatewayClassName, listeners]
              properties:
                gatewayClassName: *name
                addresses: &addresses
                  type: array
                  items: {type: object, properties: {type: {type: string, default: IPAddress}, value: *string}}
                infrastructure:
                  type: object
                  properties:
                    labels: &map {type: object, additionalProperties: *string}
                    annotations: *map
                    parametersRef: &localRef {<<: *ref, properties: {group: *string, kind: *name, name: *name}}
                allowedListeners: &unsupported {type: object, x-kubernetes-preserve-unknown-fields: true}
                tls: *unsupported
                listeners:
                  <<: *namedList
                  minItems: 1
                  maxItems: 64
                  x-kubernetes-validations:
                  - rule: "!self.exists(l, has(l.tls) && l.protocol in ['HTTP', 'TCP', 'UDP'])"
                    message: "tls must not be specified for protocols ['HTTP', 'TCP', 'UDP']"
                  - rule: "!self.exists(l, has(l.tls) && l.protocol == 'HTTPS' && l.tls.mode != 'Terminate')"
                    message: "tls mode must be Terminate for protocol HTTPS"
                  - rule: "!self.exists(l, has(l.hostname) && l.protocol in ['TCP', 'UDP'])"
                    message: "hostname must not be specified for protocols ['TCP', 'UDP']"
                  - rule: "!self.exists(a, self.exists(b, a.name != b.name && a.port == b.port && a.protocol == b.protocol && (has(a.hostname) ? has(b.hostname) && a.hostname == b.hostname : !has(b.hostname))))"
                    message: "Combination of port, protocol and hostname must be unique for each listener"
                  items:
                    type: object
                    required: [name, port, protocol]
                    properties:
                      name: &domain {type: string, maxLength: 253, pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'}
                      hostname: &hostname {type: string, maxLength: 253, pattern: '^(\*\.)?[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'}
                      port: &port {type: integer, format: int32, minimum: 1, maximum: 65535}
                      protocol: {<<: *name, maxLength: 255}
                      tls:
                        type: object
                        x-kubernetes-validations:
                        - rule: "self.mode != 'Terminate' || size(self.?certificateRefs.orValue([])) > 0 || size(self.?options.orValue({})) > 0"
                          message: "certificateRefs or options must be specified when mode is Terminate"
                        properties:
                          mode: {type: string, default: Terminate, enum: [Terminate, Passthrough]}
                          options: *map
                          certificateRefs:
                            type: array
                            items:
                              type: object
                              required: [name]
                              properties:
                                <<: *refFields
                                group: &coreGroup {type: string, default: ""}
                                kind: {type: string, default: Secret}
                      allowedRoutes:
                        type: object
                        default: {namespaces: {from: Same}}
                        properties:
                          kinds: &kinds
                            type: array
                            items:
                              type: object
                              required: [kind]
                              properties:
                                group: &gatewayGroup {type: string, default: gateway.networking.k8s.io}
                                kind: *name
                          namespaces:
                            type: object
                            default: {from: Same}
                            properties:
                              from: {type: string, default: Same, enum: [All, Selector, Same]}
                              selector:
                                type: object
                                properties:
                                  matchLabels: *map
                                  matchExpressions:
                                    type: array
                                    items:
                                      type: object
                                      required: [key, operator]
                                      properties: {key: *string, operator: *string, values: &strings {type: array, items: *string}}
            status:
              type: object
              default: {conditions: [*pending, {<<: *pending, type: Programmed}]}
              properties:
                addresses: *addresses
                attachedListenerSets: *count
                conditions: *conditions
                listeners:
                  <<: *namedList
                  items:
                    type: object
                    required: [attachedRoutes, conditions, name]
                    properties: {name: *name, attachedRoutes: *count, supportedKinds: *kinds, conditions: *conditions}
    - {<<: *gateway, name: v1beta1, storage: false}

- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: httproutes.gateway.networking.k8s.io, annotations: *annotations}
  spec:
    group: gateway.networking.k8s.io
    scope: Namespaced
    names: {kind: HTTPRoute, plural: httproutes, categories: [gateway-api]}
    versions:
    - &httpRoute
      name: v1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns: [{name: Hostnames, type: string, jsonPath: .spec.hostnames}, *age]
      schema:
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              properties:
                hostnames: {type: array, items: *hostname}
                parentRefs:
                  type: array
                  items: &parentRef
                    type: object
                    required: [name]
                    properties:
                      <<: *refFields
                      group: *gatewayGroup
                      kind: {type: string, default: Gateway}
                      sectionName: *domain
                      port: *port
                rules:
                  type: array
                  minItems: 1
                  maxItems: 16
                  default: [{matches: [{path: &anyPath {type: PathPrefix, value: /}}]}]
                  items:
                    type: object
                    x-kubernetes-validations:
                    - rule: "size(self.?backendRefs.orValue([])) == 0 || !has(self.filters) || !self.filters.exists(f, has(f.requestRedirect))"
                      message: "RequestRedirect filter must not be used together with backendRefs"
                    - rule: "!has(self.filters) || !self.filters.exists(f, has(f.?urlRewrite.path.replacePrefixMatch)) || size(self.matches) == 1 && self.matches[0].path.type == 'PathPrefix'"
                      message: "When using URLRewrite filter with path.replacePrefixMatch, exactly one PathPrefix match must be specified"
                    properties:
                      name: *domain
                      matches:
                        type: array
                        maxItems: 64
                        default: [{path: *anyPath}]
                        items:
                          type: object
                          properties:
                            path:
                              type: object
                              default: *anyPath
                              x-kubernetes-validations:
                              - rule: "self.type == 'RegularExpression' || self.value.startsWith('/')"
                                message: "value must be an absolute path and start with '/' when type one of ['Exact', 'PathPrefix']"
                              - rule: "self.type == 'RegularExpression' || !self.value.contains('//')"
                                message: "must not contain '//' when type one of ['Exact', 'PathPrefix']"
                              - rule: "self.type == 'RegularExpression' || !self.value.contains('#')"
                                message: "must not contain '#' when type one of ['Exact', 'PathPrefix']"
                              properties:
                                type: {type: string, default: PathPrefix, enum: [Exact, PathPrefix, RegularExpression]}
                                value: {type: string, default: /, maxLength: 1024}
                            method: {type: string, enum: [GET, HEAD, POST, PUT, DELETE, CONNECT, OPTIONS, TRACE, PATCH]}
                            headers: &valueMatches
                              <<: *namedList
                              items:
                                type: object
                                required: [name, value]
                                properties:
                                  type: {type: string, default: Exact, enum: [Exact, RegularExpression]}
                                  name: &token {type: string, pattern: '^[A-Za-z0-9!#$%&''*+\-.^_\x60|~]+$'}
                                  value: *name
                            queryParams: *valueMatches
                      filters: &filters
                        type: array
                        maxItems: 16
                        x-kubernetes-validations:
                        - rule: "['RequestRedirect', 'URLRewrite'].exists(t, self.all(f, f.type != t))"
                          message: "May specify either httpRouteFilterRequestRedirect or httpRouteFilterRequestRewrite, but not both"
                        items:
                          type: object
                          required: [type]
                          x-kubernetes-validations:
                          - rule: "self.type == 'RequestHeaderModifier' || !has(self.requestHeaderModifier)"
                            message: "filter.requestHeaderModifier must be nil if the filter.type is not RequestHeaderModifier"
                          - rule: "self.type != 'RequestHeaderModifier' || has(self.requestHeaderModifier)"
                            message: "filter.requestHeaderModifier must be specified for RequestHeaderModifier filter.type"
                          - rule: "self.type == 'ResponseHeaderModifier' || !has(self.responseHeaderModifier)"
                            message: "filter.responseHeaderModifier must be nil if the filter.type is not ResponseHeaderModifier"
                          - rule: "self.type != 'ResponseHeaderModifier' || has(self.responseHeaderModifier)"
                            message: "filter.responseHeaderModifier must be specified for ResponseHeaderModifier filter.type"
                          - rule: "self.type == 'RequestRedirect' || !has(self.requestRedirect)"
                            message: "filter.requestRedirect must be nil if the filter.type is not RequestRedirect"
                          - rule: "self.type != 'RequestRedirect' || has(self.requestRedirect)"
                            message: "filter.requestRedirect must be specified for RequestRedirect filter.type"
                          - rule: "self.type == 'URLRewrite' || !has(self.urlRewrite)"
                            message: "filter.urlRewrite must be nil if the filter.type is not URLRewrite"
                          - rule: "self.type != 'URLRewrite' || has(self.urlRewrite)"
                            message: "filter.urlRewrite must be specified for URLRewrite filter.type"
                          properties:
                            type:
                              type: string
                              enum: [RequestHeaderModifier, ResponseHeaderModifier, RequestMirror, RequestRedirect, URLRewrite, ExtensionRef, CORS]
                            requestHeaderModifier: &headerModifier
                              type: object
                              properties:
                                set: &headers
                                  <<: *namedList
                                  items: {type: object, required: [name, value], properties: {name: *token, value: *name}}
                                add: *headers
                                remove: *strings
                            responseHeaderModifier: *headerModifier
                            urlRewrite:
                              type: object
                              properties: &urlFields
                                hostname: *domain
                                path:
                                  type: object
                                  required: [type]
                                  x-kubernetes-validations:
                                  - rule: "self.type != 'ReplaceFullPath' || has(self.replaceFullPath)"
                                    message: "replaceFullPath must be specified when type is set to 'ReplaceFullPath'"
                                  - rule: "self.type != 'ReplacePrefixMatch' || has(self.replacePrefixMatch)"
                                    message: "replacePrefixMatch must be specified when type is set to 'ReplacePrefixMatch'"
                                  properties:
                                    type: {type: string, enum: [ReplaceFullPath, ReplacePrefixMatch]}
                                    replaceFullPath: *string
                                    replacePrefixMatch: *string
                            requestRedirect:
                              type: object
                              properties:
                                <<: *urlFields
                                scheme: {type: string, enum: [http, https]}
                                port: *port
                                statusCode: {type: integer, default: 302, enum: [301, 302, 303, 307, 308]}
                            extensionRef: *localRef
                            requestMirror: *unsupported
                            cors: *unsupported
                      backendRefs:
                        type: array
                        maxItems: 16
                        items:
                          type: object
                          x-kubernetes-validations:
                          - rule: "has(self.port) || self.group != '' || self.kind != 'Service'"
                            message: "Must have port for Service reference"
                          required: [name]
                          properties:
                            <<: *refFields
                            group: *coreGroup
                            kind: {type: string, default: Service}
                            port: *port
                            weight: {type: integer, format: int32, default: 1, minimum: 0, maximum: 1000000}
                            filters: *filters
                      timeouts:
                        type: object
                        properties:
                          request: &duration {type: string, pattern: "^([0-9]{1,5}(h|m|s|ms)){1,4}$"}
                          backendRequest: *duration
            status:
              type: object
              required: [parents]
              properties:
                parents:
                  type: array
                  items:
                    type: object
                    required: [conditions, controllerName, parentRef]
                    properties: {parentRef: *parentRef, controllerName: *name, conditions: *conditions}
    - {<<: *httpRoute, name: v1beta1, storage: false}

- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: referencegrants.gateway.networking.k8s.io, annotations: *annotations}
  spec:
    group: gateway.networking.k8s.io
    scope: Namespaced
    names: {kind: ReferenceGrant, plural: referencegrants, shortNames: [refgrant], categories: [gateway-api]}
    versions:
    - &referenceGrant
      name: v1
      served: true
      storage: false
      additionalPrinterColumns: [*age]
      schema:
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              required: [from, to]
              properties:
                from:
                  type: array
                  minItems: 1
                  items: {type: object, required: [group, kind, namespace], properties: {group: *string, kind: *name, namespace: *name}}
                to: {type: array, minItems: 1, items: {<<: *localRef, required: [group, kind]}}
    - {<<: *referenceGrant, name: v1beta1, storage: true}
