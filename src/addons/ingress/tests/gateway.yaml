objects:
- {GatewayClass: nginx, spec: {controllerName: ours}}
- {GatewayClass: foreign, spec: {controllerName: theirs}}
- {Gateway: app/gw, spec: {gatewayClassName: nginx, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
case: matches and their precedence
objects:
- HTTPRoute: app/older
  spec:
    parentRefs: [{name: gw}]
    rules:
    - {backendRefs: [{name: a, port: 80}]}
    - {backendRefs: [{name: b, port: 80}], matches: [{path: {value: /v2/}}, {method: POST}, {headers: [{name: Env, value: beta}]}]}
    - {backendRefs: [{name: a, port: 80}], matches: [{path: {type: Exact, value: /v2}}]}
    - {backendRefs: [{name: b, port: 80}], matches: [{queryParams: [{name: q, value: a b}]}, {path: {type: RegularExpression, value: 'png$'}}]}
    - {backendRefs: [{name: a, port: 80}], matches: [{headers: [{name: env, value: beta}, {name: id, type: RegularExpression, value: ^1}]}]}
- {HTTPRoute: app/newer, spec: {parentRefs: [{name: gw}], rules: [{backendRefs: [{name: b, port: 80}]}]}}
- {HTTPRoute: app/named, spec: {parentRefs: [{name: gw}], hostnames: ["*.test"], rules: [{backendRefs: [{name: b, port: 80}]}]}}
requests: |
  http://any/ -> (a:8) /
  http://any/v2 -> (a:8) /v2
  http://any/v2/x -> (b:8) /v2/x
  http://any/v2x -> (a:8) /v2x
  http://any/ POST -> (b:8) /
  http://any/ env:beta -> (b:8) /
  http://any/ env:Beta -> (a:8) /
  http://any/ env:beta id:12 -> (a:8) /
  http://any/ POST env:beta id:12 -> (b:8) /
  http://any/?x&q=a%20b -> (b:8) /?x&q=a%20b
  http://any/?q=c&q=a+b -> (a:8) /?q=c&q=a+b
  http://any/x.png -> (b:8) /x.png
  http://a.b.test/v2 -> (b:8) /v2
fields: |
  GatewayClass nginx /status -> Accepted
  GatewayClass foreign /status -> null
  Gateway app/gw /status -> Accepted Programmed
  Gateway app/gw /status/addresses -> [{type:IPAddress,value:cluster-ip}]
  Gateway app/gw /status/listeners/0 -> Accepted Programmed ResolvedRefs NoConflicts
  Gateway app/gw /status/listeners/0/attachedRoutes -> 3
  HTTPRoute app/older /status/parents/0 -> Accepted ResolvedRefs
---
case: weights
objects:
- HTTPRoute: app/web
  spec:
    parentRefs: [{name: gw}]
    rules:
    - backendRefs: [{name: idle, port: 80, weight: 0}, {name: a, port: 80, weight: 3}, {name: b, port: 80}]
    - {matches: [{path: {value: /none}}], backendRefs: [{name: a, port: 80, weight: 0}]}
requests: |
  http://any/ -> (a:8) /
  http://any/ -> (a:8) /
  http://any/ -> (a:8) /
  http://any/ -> (b:8) /
  http://any/none -> 500
warnings: ['"app/idle" has no ready endpoints']
---
case: filters
objects:
- {Gateway: app/gw, spec: {gatewayClassName: nginx, listeners: [{name: a, port: 80, protocol: HTTP}, {name: b, port: 81, protocol: HTTP}]}}
- HTTPRoute: app/web
  spec:
    parentRefs: [{name: gw}]
    rules:
    - matches: [{path: {value: /secure}}]
      filters: [{type: RequestRedirect, requestRedirect: {scheme: https, statusCode: 301}}]
    - matches: [{path: {value: /moved}}]
      filters: [{type: RequestRedirect, requestRedirect: {hostname: new, path: {type: ReplaceFullPath, replaceFullPath: /here}}}]
    - matches: [{path: {value: /api}}]
      filters: [{type: URLRewrite, urlRewrite: {hostname: inner, path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}]
      backendRefs: [{name: a, port: 80}]
    - filters:
      - {type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: S, value: new}], add: [{name: A, value: new}], remove: [R]}}
      timeouts: {request: 0s, backendRequest: 2s}
      backendRefs:
      - {name: a, port: 80, filters: [{type: ResponseHeaderModifier, responseHeaderModifier: {set: [{name: Via, value: a}]}}]}
requests: |
  http://any:81/secure?q -> 301 https://any/secure?q
  http://any/moved/x -> 302 http://new/here
  http://any:81/moved -> 302 http://new:81/here
  http://any/api -> (a:8) / >host:inner
  http://any/api/x?q -> (a:8) /x?q >host:inner
  http://any/ s:old a:old r:old -> (a:8) / within 2s >a:new >a:old >host:any >s:new <via:a
---
case: invalid rules
objects:
- {HTTPRoute: app/a, spec: {parentRefs: [{name: gw}], rules: [{}, {filters: [{type: RequestMirror}]}]}}
- {HTTPRoute: app/b, spec: {parentRefs: [{name: gw}], rules: [{filters: [{type: URLRewrite}]}]}}
- {HTTPRoute: app/c, spec: {parentRefs: [{name: gw}], rules: [{matches: [{path: {value: api}}]}]}}
- {HTTPRoute: app/d, spec: {parentRefs: [{name: gw}], rules: [{matches: [{path: {type: RegularExpression, value: (}}]}]}}
- {HTTPRoute: app/e, spec: {parentRefs: [{name: gw}], rules: [{filters: [{type: RequestRedirect, requestRedirect: {}}], backendRefs: [{name: a, port: 80}]}]}}
- {HTTPRoute: app/f, spec: {parentRefs: [{name: gw}], rules: [{filters: [{type: RequestHeaderModifier, requestHeaderModifier: {remove: [Content-Length]}}]}]}}
requests: |
  http://any/ -> 404
fields: |
  HTTPRoute app/a /status/parents/0 -> Accepted=False/UnsupportedValue ResolvedRefs
  Gateway app/gw /status/listeners/0/attachedRoutes -> 0
warnings: [filter RequestMirror, filter.urlRewrite must, absolute path, invalid regular expression, together with backendRefs, cannot be modified]
---
case: backend references
objects:
- ReferenceGrant: other/only-a
  spec: {from: &from [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: app}], to: [{group: "", kind: Service, name: a}]}
- {ReferenceGrant: other/wrong-kind, spec: {from: *from, to: [{kind: Secret}]}}
- {ReferenceGrant: other/wrong-source, spec: {from: [{kind: HTTPRoute, namespace: x}, {kind: Gateway, namespace: app}], to: [{kind: Service}]}}
- {ReferenceGrant: app/wrong-namespace, spec: {from: *from, to: [{kind: Service}]}}
- {HTTPRoute: app/a, spec: {parentRefs: [{name: gw}], hostnames: [a], rules: [{backendRefs: [{namespace: other, name: a, port: 80}]}]}}
- {HTTPRoute: app/b, spec: {parentRefs: [{name: gw}], rules: [{backendRefs: [{namespace: other, name: b, port: 80}]}]}}
- {HTTPRoute: app/c, spec: {parentRefs: [{name: gw}], rules: [{backendRefs: [{name: missing, port: 80}]}]}}
- {HTTPRoute: app/d, spec: {parentRefs: [{name: gw}], rules: [{backendRefs: [{name: a, port: 8}]}]}}
- {HTTPRoute: app/e, spec: {parentRefs: [{name: gw}], rules: [{backendRefs: [{name: a}]}]}}
- {HTTPRoute: app/f, spec: {parentRefs: [{name: gw}], rules: [{backendRefs: [{name: a, kind: Pod}]}]}}
requests: |
  http://a/ -> (other1:8 other2:8) /
  http://b/ -> 500
fields: |
  HTTPRoute app/b /status/parents/0 -> Accepted ResolvedRefs=False/RefNotPermitted
  HTTPRoute app/c /status/parents/0 -> Accepted ResolvedRefs=False/BackendNotFound
  HTTPRoute app/f /status/parents/0 -> Accepted ResolvedRefs=False/InvalidKind
warnings: [No ReferenceGrant, does not exist, no TCP port 8, Must have port, not a Service]
---
case: attachment
objects:
- Gateway: app/gw
  spec:
    gatewayClassName: nginx
    listeners:
    - {name: same, port: 80, protocol: HTTP, hostname: own.test}
    - {name: blue, port: 80, protocol: HTTP, hostname: "*.test", allowedRoutes: {namespaces: {from: Selector, selector: {matchLabels: {team: blue}}}}}
    - {name: all, port: 81, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
- {HTTPRoute: other/web, spec: {parentRefs: [{name: gw, namespace: app}], rules: [{backendRefs: [{name: a, port: 80}]}]}}
- HTTPRoute: app/web
  spec:
    hostnames: [elsewhere]
    parentRefs: [{name: gw, sectionName: same}, {name: gw, sectionName: blue}, {name: gw, sectionName: all, port: 80}, {name: typo}]
  status: {parents: [{controllerName: theirs}, {controllerName: ours, parentRef: {name: former}}]}
requests: |
  http://own.test/ -> 404
  http://x.test/ -> (other1:8 other2:8) /
  http://test/ -> 404
  http://test:81/ -> (other1:8 other2:8) /
fields: |
  HTTPRoute app/web /status/parents/0 -> {controllerName:theirs}
  HTTPRoute app/web /status/parents/1 -> Accepted=False/NoMatchingListenerHostname ResolvedRefs
  HTTPRoute app/web /status/parents/2 -> Accepted=False/NotAllowedByListeners ResolvedRefs
  HTTPRoute app/web /status/parents/3 -> Accepted=False/NoMatchingParent ResolvedRefs
  HTTPRoute app/web /status/parents/4 -> null
warnings: [for the hostnames, from namespace "app", matches port 80, '"app/typo" does not exist']
---
case: listeners
objects:
- Gateway: app/gw
  spec:
    gatewayClassName: nginx
    listeners:
    - {name: a, port: 443, protocol: HTTPS, hostname: shop.test, tls: {certificateRefs: [{name: wild}, {name: shop}]}}
    - {name: b, port: 443, protocol: HTTPS, hostname: "*.shop.test", tls: {certificateRefs: [{name: wild}]}}
    - {name: c, port: 2, protocol: HTTPS, tls: {certificateRefs: [{name: broken}]}}
    - {name: d, port: 3, protocol: HTTPS, tls: {certificateRefs: [{name: shop, namespace: other}]}}
    - {name: e, port: 4, protocol: HTTPS}
    - {name: f, port: 4, protocol: HTTP}
    - {name: g, port: 6, protocol: TCP}
    - {name: h, port: 7, protocol: HTTP, allowedRoutes: {kinds: [{kind: TCPRoute}]}}
- {HTTPRoute: app/web, spec: {parentRefs: [{name: gw}], rules: [{backendRefs: [{name: a, port: 80}]}]}}
requests: |
  https://shop.test/ -> [shop.test] (a:8) /
  https://shop.test/ sni=m.shop.test -> [*.shop.test] 421
  https://shop.test/ sni= -> no certificate
  https://shop.test:3/ -> refused
  http://shop.test:4/ -> refused
  http://shop.test:7/ -> 404
fields: |
  Gateway app/gw /status -> Accepted=True/ListenersNotValid Programmed
  Gateway app/gw /status/listeners/2 -> Accepted Programmed=False/Invalid ResolvedRefs=False/InvalidCertificateRef NoConflicts
  Gateway app/gw /status/listeners/3 -> Accepted Programmed=False/Invalid ResolvedRefs=False/RefNotPermitted NoConflicts
  Gateway app/gw /status/listeners/5 -> Accepted=False/ProtocolConflict Programmed=False/Invalid ResolvedRefs Conflicted=True/ProtocolConflict
  Gateway app/gw /status/listeners/6 -> Accepted=False/UnsupportedProtocol Programmed=False/Invalid ResolvedRefs NoConflicts
  Gateway app/gw /status/listeners/7/supportedKinds -> []
warnings: [another protocol, certificateRefs must, another protocol, HTTP or HTTPS, only supported kind, No ReferenceGrant, PEM data]
---
case: refused Gateways
objects:
- {Gateway: app/a, spec: &spec {gatewayClassName: nginx, listeners: [{name: http, port: 81, protocol: HTTP}]}}
- {Service: app/a-nginx, spec: {type: ClusterIP}}
- {Gateway: app/b, spec: {<<: *spec, gatewayClassName: foreign}}
- {Gateway: app/c, spec: {<<: *spec, gatewayClassName: typo}}
- {Gateway: app/d, spec: {<<: *spec, addresses: [{value: 192.0.2.1}]}}
- {Gateway: app/e, spec: {<<: *spec, tls: {frontend: {}}}}
- {Gateway: app/f, spec: {<<: *spec, listeners: [{name: https, port: 81, protocol: HTTPS}]}}
requests: |
  http://any:81/ -> refused
fields: |
  Gateway app/a /status -> Accepted Programmed=False/NoResources
  Service app/a-nginx /spec -> {type:ClusterIP}
  Gateway app/b /status -> null
  Gateway app/d /status -> Accepted=False/UnsupportedAddress Programmed=False/Invalid
  Gateway app/f /status -> Accepted=False/ListenersNotValid Programmed=False/Invalid
warnings: [does not belong, another controller, does not exist, static addresses, spec.tls, certificateRefs must]
---
case: Services keep their target ports and types
objects:
- {Gateway: app/kept, spec: &spec {gatewayClassName: nginx, listeners: [{name: http, port: 80, protocol: HTTP}]}}
- {Gateway: app/with.dot, spec: *spec}
- Service: app/kept-nginx
  metadata: {labels: &ours {app.kubernetes.io/managed-by: nginx-gateway}, ownerReferences: [{uid: kept, controller: true}]}
  spec: {type: NodePort, ports: [{port: 80, targetPort: 10000}]}
- {Service: app/gone-nginx, metadata: {labels: *ours, ownerReferences: [{uid: gone, controller: true}]}}
fields: |
  Service app/kept-nginx /spec/type -> NodePort
  EndpointSlice app/kept-nginx /ports -> [{name:port-80,port:10000}]
  EndpointSlice app/gw-nginx /ports -> [{name:port-80,port:10001}]
  EndpointSlice app/gw-nginx /endpoints -> [{addresses:[pod]}]
  Service app/gateway-withdot-nginx /spec/type -> LoadBalancer
  Service app/gone-nginx /spec -> not found
---
case: the NginxProxy of a class decides about its Services
objects:
- NginxProxy: system/config
  spec: {kubernetes: {service: {type: NodePort, nodePorts: [{port: 30081, listenerPort: 81}, {port: 30080, listenerPort: 80}]}}}
- {NginxProxy: system/inner, spec: {kubernetes: {service: {type: ClusterIP, nodePorts: [{port: 30080, listenerPort: 80}]}}}}
- {GatewayClass: nginx, spec: {controllerName: ours, parametersRef: &ref {group: gateway.nginx.org, kind: NginxProxy, namespace: system, name: config}}}
- {GatewayClass: inner, spec: {controllerName: ours, parametersRef: {<<: *ref, name: inner}}}
- {GatewayClass: missing, spec: {controllerName: ours, parametersRef: {<<: *ref, name: typo}}}
- {GatewayClass: other-kind, spec: {controllerName: ours, parametersRef: {<<: *ref, kind: ConfigMap}}}
- {Gateway: app/inner, spec: {gatewayClassName: inner, listeners: [{name: http, port: 80, protocol: HTTP}]}}
fields: |
  GatewayClass nginx /status -> Accepted
  Service app/gw-nginx /spec/type -> NodePort
  Service app/gw-nginx /spec/ports/0/nodePort -> 30080
  Service app/inner-nginx /spec/type -> ClusterIP
  Service app/inner-nginx /spec/ports/0/nodePort -> null
  GatewayClass missing /status -> Accepted=False/InvalidParameters
  GatewayClass other-kind /status -> Accepted=False/InvalidParameters
warnings: ['NginxProxy "system/typo" does not exist', must refer to an NginxProxy]
---
case: no address until the controller's Pod is ready
objects: [{EndpointSlice: system/c}]
fields: |
  Gateway app/gw /status -> Accepted Programmed=False/Pending
