# Four kinds of the Gateway API's standard channel, with descriptions of our own, and with only the
# main rules and the length limits that an API server needs to bound the rules' cost. They are one
# List so that they can share anchors.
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
          description: A GatewayClass names the controller that implements Gateways, as an IngressClass does for
            Ingresses.
          type: object
          required: [spec]
          properties:
            spec:
              description: The controller and its settings.
              type: object
              required: [controllerName]
              properties:
                controllerName:
                  description: The controller that serves Gateways of this class, as DOMAIN/PATH. It can't be changed.
                  <<: &name {type: string, minLength: 1}
                  x-kubernetes-validations: [{rule: self == oldSelf, message: Value is immutable}]
                description:
                  <<: &string {type: string}
                  description: A note for people who choose a class.
                parametersRef: &ref
                  description: An object with settings that only this controller understands.
                  type: object
                  required: [group, kind, name]
                  properties: &refFields
                    group: &group {type: string, description: 'The API group of the object; "" is the core group.'}
                    kind: &kind {<<: *name, description: The kind of the object.}
                    name: &objectName {<<: *name, description: The name of the object.}
                    namespace: {<<: *name, description: "The namespace of the object, if it is in another."}
            status:
              description: Whether the controller has accepted the class.
              type: object
              default:
                conditions:
                - &pending {type: Accepted, status: Unknown, reason: Pending, message: Waiting for controller, lastTransitionTime: "1970-01-01T00:00:00Z"}
              properties:
                conditions: &conditions
                  description: What the controller found. If one is False, its reason and message say why.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [lastTransitionTime, message, reason, status, type]
                    properties:
                      type:
                        <<: *name
                        description: What is reported, such as Accepted, Programmed or ResolvedRefs.
                      status:
                        type: string
                        enum: ["True", "False", Unknown]
                        description: Whether the condition holds.
                      reason:
                        <<: *name
                        description: The cause, as one word for programs.
                      message:
                        <<: *string
                        description: The cause, for people.
                      observedGeneration:
                        <<: &count {type: integer, minimum: 0}
                        description: The metadata.generation that the controller looked at.
                      lastTransitionTime:
                        type: string
                        format: date-time
                        description: When the status last changed.
                supportedFeatures:
                  description: The parts of the Gateway API that the controller implements.
                  <<: &namedList {type: array, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [name]}
                  items:
                    type: object
                    required: [name]
                    properties:
                      name:
                        <<: *name
                        description: The name of the feature.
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
          description: A Gateway is where traffic enters the cluster. It has ports, host names and certificates; routes
            attach to it and choose the backends.
          type: object
          required: [spec]
          properties:
            spec:
              description: The class of the Gateway, and what it listens on.
              type: object
              required: [gatewayClassName, listeners]
              properties:
                gatewayClassName:
                  <<: *name
                  description: The GatewayClass whose controller serves this Gateway.
                addresses: &addresses
                  description: The addresses to ask for. Without any, the controller chooses.
                  type: array
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                        default: IPAddress
                        description: IPAddress (the default), Hostname, or a type of the controller's own.
                      value:
                        <<: *string
                        description: The IP address or host name.
                infrastructure:
                  description: Settings for what the controller creates for this Gateway, such as its Service.
                  type: object
                  properties:
                    labels:
                      <<: &map {type: object, additionalProperties: *string}
                      description: Labels for the created objects.
                    annotations:
                      <<: *map
                      description: Annotations for the created objects.
                    parametersRef:
                      <<: &localRef {<<: *ref, properties: {group: *group, kind: *kind, name: *objectName}}
                      description: An object in this namespace with settings for the controller.
                listeners:
                  description: Where the Gateway takes connections. No two listeners may have the same port, protocol
                    and hostname. A request goes to the one whose hostname fits best.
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
                      name:
                        <<: &domain {type: string, maxLength: 253, pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'}
                        description: Unique within the Gateway. A route picks one listener by giving this as its
                          sectionName.
                      hostname:
                        <<: &hostname {type: string, maxLength: 253, pattern: '^(\*\.)?[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'}
                        description: The host to serve, such as shop.example.com or *.example.com; any if omitted. It is
                          compared with the Host header, and for TLS with the server name (SNI).
                      port:
                        <<: &port {type: integer, format: int32, minimum: 1, maximum: 65535}
                        description: The port that clients connect to.
                      protocol:
                        <<: *name
                        maxLength: 255
                        description: HTTP, HTTPS, TLS, TCP or UDP, in capitals. HTTPS and TLS need the field tls.
                      tls:
                        description: The certificate and mode of an HTTPS or TLS listener.
                        type: object
                        x-kubernetes-validations:
                        - rule: "self.mode != 'Terminate' || size(self.?certificateRefs.orValue([])) > 0 || size(self.?options.orValue({})) > 0"
                          message: "certificateRefs or options must be specified when mode is Terminate"
                        properties:
                          mode:
                            type: string
                            default: Terminate
                            enum: [Terminate, Passthrough]
                            description: Terminate (the default) decrypts at the Gateway. Passthrough leaves that to the
                              backend, and is only for the protocol TLS.
                          options:
                            <<: *map
                            description: TLS settings that depend on the controller.
                          certificateRefs:
                            description: Secrets of type kubernetes.io/tls, with the certificate and its key. One in
                              another namespace needs a ReferenceGrant there.
                            type: array
                            items: &secretRef
                              type: object
                              required: [name]
                              properties:
                                <<: *refFields
                                group: &coreGroup {<<: *group, default: ""}
                                kind: {type: string, default: Secret, description: The kind of the object; Secret by default.}
                      allowedRoutes:
                        description: Which routes may attach. By default, only those in the Gateway's namespace.
                        type: object
                        default: {namespaces: {from: Same}}
                        properties:
                          kinds: &kinds
                            description: The kinds of routes; by default, those that suit the protocol.
                            type: array
                            items:
                              type: object
                              required: [kind]
                              properties:
                                group: &gatewayGroup {<<: *group, default: gateway.networking.k8s.io}
                                kind: *kind
                          namespaces:
                            description: The namespaces whose routes may attach.
                            type: object
                            default: {from: Same}
                            properties:
                              from:
                                type: string
                                default: Same
                                enum: [All, Selector, Same]
                                description: Same (the default) is the Gateway's namespace, All is any, and Selector is
                                  those that match the selector.
                              selector: &selector
                                description: The labels that a namespace must have, if from is Selector.
                                type: object
                                properties:
                                  matchLabels:
                                    <<: *map
                                    description: Labels that must all have these values.
                                  matchExpressions:
                                    description: Tests of labels that must all pass.
                                    type: array
                                    items:
                                      type: object
                                      required: [key, operator]
                                      properties:
                                        key:
                                          <<: *string
                                          description: The label to test.
                                        operator:
                                          <<: *string
                                          description: In, NotIn, Exists or DoesNotExist.
                                        values:
                                          <<: &strings {type: array, items: *string}
                                          description: The values for In and NotIn.
                allowedListeners:
                  description: Which ListenerSets may add listeners to this Gateway; none by default.
                  type: object
                  properties:
                    namespaces:
                      description: The namespaces that they may be in.
                      type: object
                      default: {from: None}
                      properties:
                        from:
                          type: string
                          default: None
                          enum: [All, Selector, Same, None]
                          description: None (the default), Same as the Gateway's, All, or those that match the Selector.
                        selector: *selector
                tls:
                  description: Client certificates, for the whole Gateway. Its serving certificates belong in
                    listeners[].tls.
                  type: object
                  properties:
                    backend:
                      description: How the Gateway identifies itself to backends.
                      type: object
                      properties:
                        clientCertificateRef:
                          <<: *secretRef
                          description: The Secret with the certificate and key that it presents.
                    frontend:
                      description: How HTTPS listeners check their clients.
                      type: object
                      required: [default]
                      properties:
                        default: &clientChecks
                          description: The checks on ports that perPort doesn't list.
                          type: object
                          properties:
                            validation:
                              description: Asks clients for a certificate.
                              type: object
                              required: [caCertificateRefs]
                              properties:
                                caCertificateRefs:
                                  description: ConfigMaps with the trusted CAs under the key ca.crt.
                                  type: array
                                  minItems: 1
                                  maxItems: 16
                                  items: {type: object, required: [group, kind, name], properties: *refFields}
                                mode:
                                  type: string
                                  default: AllowValidOnly
                                  enum: [AllowValidOnly, AllowInsecureFallback]
                                  description: AllowValidOnly (the default) turns away clients without a valid
                                    certificate. AllowInsecureFallback lets them in.
                        perPort:
                          description: Other checks for single ports.
                          type: array
                          maxItems: 64
                          x-kubernetes-list-type: map
                          x-kubernetes-list-map-keys: [port]
                          items:
                            type: object
                            required: [port, tls]
                            properties:
                              port:
                                <<: *port
                                description: The port of the listeners.
                              tls:
                                <<: *clientChecks
                                description: The checks on this port.
            status:
              description: The Gateway's addresses, and whether it and its listeners work.
              type: object
              default: {conditions: [*pending, {<<: *pending, type: Programmed}]}
              properties:
                addresses:
                  <<: *addresses
                  description: Where clients reach the Gateway.
                attachedListenerSets:
                  <<: *count
                  description: How many ListenerSets are attached.
                conditions: *conditions
                listeners:
                  description: The state of each listener.
                  <<: *namedList
                  items:
                    type: object
                    required: [attachedRoutes, conditions, name]
                    properties:
                      name:
                        <<: *name
                        description: The listener's name in the spec.
                      attachedRoutes:
                        <<: *count
                        description: How many routes are attached to it.
                      supportedKinds:
                        <<: *kinds
                        description: The kinds of routes that it can serve.
                      conditions: *conditions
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
          description: An HTTPRoute sends the HTTP requests that reach a Gateway on to Services, chosen by host, path,
            headers, query or method.
          type: object
          required: [spec]
          properties:
            spec:
              description: The Gateways to attach to, and the rules for requests.
              type: object
              properties:
                hostnames:
                  type: array
                  items: *hostname
                  description: The hosts that the route is for, such as shop.example.com or *.example.com. Only those
                    count that the listener serves too. Without any, it is for all of the listener's.
                parentRefs:
                  description: The Gateways to attach to. For one in another namespace, give that namespace; its
                    listener must also admit this route in allowedRoutes.
                  type: array
                  items: &parentRef
                    type: object
                    required: [name]
                    properties:
                      <<: *refFields
                      group: *gatewayGroup
                      kind: {type: string, default: Gateway, description: The kind of the object; Gateway by default.}
                      sectionName:
                        <<: *domain
                        description: The name of one listener. Without it, the route attaches to all that admit it.
                      port:
                        <<: *port
                        description: Attach only to listeners on this port.
                rules:
                  description: Which requests go where. If several rules match, an exact path wins, then the longest
                    prefix, a method, the most headers, the most query parameters, and last the earlier rule.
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
                      name:
                        <<: *domain
                        description: An optional name, unique within the route.
                      matches:
                        description: The rule applies if any one entry matches. Within an entry, everything must match.
                          By default, all requests do.
                        type: array
                        maxItems: 64
                        default: [{path: *anyPath}]
                        items:
                          type: object
                          properties:
                            path:
                              description: The path of the URL; the prefix / by default.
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
                                type:
                                  type: string
                                  default: PathPrefix
                                  enum: [Exact, PathPrefix, RegularExpression]
                                  description: PathPrefix (the default) compares whole segments, so /cart matches
                                    /cart/1 but not /carts. Exact compares the whole path. The syntax of a
                                    RegularExpression depends on the controller.
                                value:
                                  type: string
                                  default: /
                                  maxLength: 1024
                                  description: The path, starting with /, or the expression.
                            method:
                              type: string
                              enum: [GET, HEAD, POST, PUT, DELETE, CONNECT, OPTIONS, TRACE, PATCH]
                              description: The HTTP method that the request must have.
                            headers: &valueMatches
                              description: Headers that the request must all have. Case doesn't matter in their names.
                              <<: *namedList
                              items:
                                type: object
                                required: [name, value]
                                properties:
                                  type:
                                    type: string
                                    default: Exact
                                    enum: [Exact, RegularExpression]
                                    description: How the value is compared; Exact by default.
                                  name:
                                    <<: &token {type: string, pattern: '^[A-Za-z0-9!#$%&''*+\-.^_\x60|~]+$'}
                                    description: The name to look for.
                                  value:
                                    <<: *name
                                    description: The value that it must have, or the expression.
                            queryParams:
                              <<: *valueMatches
                              description: Query parameters that the request must all have. Case matters.
                      filters: &filters
                        description: Changes to requests and responses. Those of a backend apply only to what is sent to
                          it. A redirect can't be combined with a rewrite.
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
                              description: What the filter does. Its settings go in the field of the same name, such as
                                urlRewrite.
                              type: string
                              enum: [RequestHeaderModifier, ResponseHeaderModifier, RequestMirror, RequestRedirect, URLRewrite, ExtensionRef, CORS]
                            requestHeaderModifier: &headerModifier
                              description: Changes headers before the backend gets the request.
                              type: object
                              properties:
                                set: &headers
                                  description: Headers to set, replacing any value that they have.
                                  <<: *namedList
                                  items:
                                    type: object
                                    required: [name, value]
                                    properties:
                                      name:
                                        <<: *token
                                        description: The name of the header.
                                      value:
                                        <<: *name
                                        description: The value of the header.
                                add:
                                  <<: *headers
                                  description: Headers to add, keeping any value that they have.
                                remove:
                                  <<: *strings
                                  description: The names of headers to drop.
                            responseHeaderModifier:
                              <<: *headerModifier
                              description: Changes headers before the client gets the response.
                            urlRewrite:
                              description: Changes the host or path that the backend sees. The client doesn't notice.
                              type: object
                              properties: &urlFields
                                hostname:
                                  <<: *domain
                                  description: The new host; unchanged if omitted.
                                path:
                                  description: The new path; unchanged if omitted.
                                  type: object
                                  required: [type]
                                  x-kubernetes-validations:
                                  - rule: "self.type != 'ReplaceFullPath' || has(self.replaceFullPath)"
                                    message: "replaceFullPath must be specified when type is set to 'ReplaceFullPath'"
                                  - rule: "self.type != 'ReplacePrefixMatch' || has(self.replacePrefixMatch)"
                                    message: "replacePrefixMatch must be specified when type is set to 'ReplacePrefixMatch'"
                                  properties:
                                    type:
                                      type: string
                                      enum: [ReplaceFullPath, ReplacePrefixMatch]
                                      description: Whether to replace all of the path, or only the prefix that matched.
                                    replaceFullPath:
                                      <<: *string
                                      description: The path to use instead.
                                    replacePrefixMatch:
                                      <<: *string
                                      description: What replaces the rule's one PathPrefix. With the prefix /old and the
                                        value /new, /old/a becomes /new/a.
                            requestRedirect:
                              description: Answers with a redirect. The rule must have no backendRefs.
                              type: object
                              properties:
                                <<: *urlFields
                                scheme:
                                  type: string
                                  enum: [http, https]
                                  description: The new scheme; unchanged if omitted.
                                port:
                                  <<: *port
                                  description: The new port. By default, the usual one for the scheme if that is set, or
                                    else the listener's.
                                statusCode:
                                  type: integer
                                  default: 302
                                  enum: [301, 302, 303, 307, 308]
                                  description: The status of the response; 302 by default. 301 and 308 are permanent.
                            extensionRef:
                              <<: *localRef
                              description: A filter of the controller's own, as an object in this namespace.
                            requestMirror:
                              description: Also sends copies of requests to another backend, and discards its answers.
                              type: object
                              required: [backendRef]
                              properties:
                                backendRef:
                                  description: The Service that gets the copies.
                                  type: object
                                  required: [name]
                                  properties: &backendFields
                                    <<: *refFields
                                    group: *coreGroup
                                    kind: {type: string, default: Service, description: The kind of the object; Service by default.}
                                    port:
                                      <<: *port
                                      description: The Service's port, not its targetPort. Required for a Service.
                                percent:
                                  type: integer
                                  format: int32
                                  minimum: 0
                                  maximum: 100
                                  description: The percentage of requests to copy; all by default.
                                fraction:
                                  description: The share of requests to copy, instead of percent.
                                  type: object
                                  required: [numerator]
                                  properties:
                                    numerator:
                                      type: integer
                                      format: int32
                                      minimum: 0
                                      description: How many requests are copied.
                                    denominator:
                                      type: integer
                                      format: int32
                                      default: 100
                                      minimum: 1
                                      description: Out of how many; 100 by default.
                            cors:
                              description: Lets pages from other origins call this route from a browser.
                              type: object
                              properties:
                                allowCredentials:
                                  type: boolean
                                  description: Whether their requests may carry cookies and other credentials.
                                allowHeaders:
                                  <<: &headerNames {type: array, maxItems: 64, x-kubernetes-list-type: set, items: *token}
                                  description: The headers that they may send, or * for any.
                                allowMethods:
                                  description: The methods that they may use, or * for any.
                                  type: array
                                  maxItems: 9
                                  x-kubernetes-list-type: set
                                  items: {type: string, enum: [GET, HEAD, POST, PUT, DELETE, CONNECT, OPTIONS, TRACE, PATCH, "*"]}
                                allowOrigins:
                                  type: array
                                  maxItems: 64
                                  x-kubernetes-list-type: set
                                  items: *name
                                  description: The origins, such as https://shop.example.com, or * for any.
                                exposeHeaders:
                                  <<: *headerNames
                                  description: The response headers that their scripts may read.
                                maxAge:
                                  type: integer
                                  format: int32
                                  default: 5
                                  minimum: 1
                                  description: How many seconds a browser may remember the permission; 5 by default.
                      backendRefs:
                        description: The Services that share the requests, by weight. One in another namespace needs a
                          ReferenceGrant there. The share of an invalid one is answered with status 500.
                        type: array
                        maxItems: 16
                        items:
                          type: object
                          x-kubernetes-validations:
                          - rule: "has(self.port) || self.group != '' || self.kind != 'Service'"
                            message: "Must have port for Service reference"
                          required: [name]
                          properties:
                            <<: *backendFields
                            weight:
                              type: integer
                              format: int32
                              default: 1
                              minimum: 0
                              maximum: 1000000
                              description: This backend's share is its weight divided by the sum of all weights. The
                                default is 1, and 0 gets nothing.
                            filters: *filters
                      timeouts:
                        description: Time limits, such as 10s or 500ms. 0s means no limit.
                        type: object
                        properties:
                          request:
                            <<: &duration {type: string, pattern: "^([0-9]{1,5}(h|m|s|ms)){1,4}$"}
                            description: For the whole answer to the client.
                          backendRequest:
                            <<: *duration
                            description: For one request to a backend. It must not exceed request.
            status:
              description: Whether the Gateways have accepted the route, and found its backends.
              type: object
              required: [parents]
              properties:
                parents:
                  description: An entry for each parent that a controller has looked at.
                  type: array
                  items:
                    type: object
                    required: [conditions, controllerName, parentRef]
                    properties:
                      parentRef:
                        <<: *parentRef
                        description: The entry of spec.parentRefs that this is about.
                      controllerName:
                        <<: *name
                        description: The controller that reports it.
                      conditions: *conditions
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
          description: A ReferenceGrant lets objects in other namespaces refer to objects in its own. Create it beside
            the Service or Secret that is referred to.
          type: object
          required: [spec]
          properties:
            spec:
              description: Who may refer to what.
              type: object
              required: [from, to]
              properties:
                from:
                  description: The objects that may refer, such as the kind HTTPRoute of the group
                    gateway.networking.k8s.io.
                  type: array
                  minItems: 1
                  items:
                    type: object
                    required: [group, kind, namespace]
                    properties:
                      group: *group
                      kind: *kind
                      namespace:
                        <<: *name
                        description: The namespace that they are in.
                to:
                  description: What they may refer to in this namespace. An entry without a name covers all objects of
                    its kind.
                  type: array
                  minItems: 1
                  items: {<<: *localRef, required: [group, kind]}
    - {<<: *referenceGrant, name: v1beta1, storage: true}
