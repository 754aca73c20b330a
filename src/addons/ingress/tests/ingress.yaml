objects:
- {IngressClass: nginx, spec: {controller: k8s.io/ingress-nginx}}
- {IngressClass: foreign, spec: {controller: example.test/other}}
---
case: path types
objects:
- Ingress: app/web
  spec:
    ingressClassName: nginx
    rules:
    - http:
        paths:
        - {path: /api/, pathType: Prefix, backend: &a {service: {name: a, port: {number: 80}}}}
        - {path: /api/v2, pathType: Prefix, backend: &b {service: {name: b, port: {name: web}}}}
        - {path: /api, pathType: Exact, backend: *b}
        - {path: /img, pathType: ImplementationSpecific, backend: *a}
requests: |
  http://any/ -> 404
  http://any/api -> (b:8) /api
  http://any/api/ -> (a:8) /api/
  http://any/apis -> 404
  http://any/API -> 404
  http://any/api/v2/x?q=1 -> (b:8) /api/v2/x?q=1
  http://any/api/v22 -> (a:8) /api/v22
  http://any/imgs -> (a:8) /imgs
  http://any//%61pi/./v2 -> (b:8) //%61pi/./v2
  http://any/api/%2e%2e/secret -> 404
  http://any/../api -> 400
  http://any/api host:second -> 400
fields: |
  Ingress app/web /status/loadBalancer/ingress -> [{ip:external-ip}]
---
case: hosts, default backends and conflicts
objects:
- Ingress: app/older
  spec:
    ingressClassName: nginx
    rules:
    - {host: www.shop.test, http: {paths: [{path: /x, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}]}}
    - {host: "*.shop.test", http: {paths: [{path: /, pathType: Prefix, backend: &b {service: {name: b, port: {number: 80}}}}]}}
- Ingress: app/newer
  spec: {ingressClassName: nginx, rules: [{host: www.shop.test, http: {paths: [{path: /x, pathType: Prefix, backend: *b}]}}]}
- {Ingress: app/fallback, spec: {ingressClassName: nginx, defaultBackend: *b, rules: [{host: blog.test}]}}
- {Ingress: other/catch-all, spec: {ingressClassName: nginx, defaultBackend: {service: {name: a, port: {number: 80}}}}}
requests: |
  http://WWW.shop.test.:80/x -> (a:8) /x
  http://www.shop.test/ -> 404
  http://m.shop.test/x -> (b:8) /x
  http://a.m.shop.test/ -> (other1:8 other2:8) /
  http://shop.test/ -> (other1:8 other2:8) /
  http://blog.test/ -> (b:8) /
warnings: [already defined in ingress app/older]
---
case: a path that another Ingress has with another type is reported, but served
objects:
- {Ingress: app/older, spec: {ingressClassName: nginx, rules: [{http: {paths: [{path: /x, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}]}}]}}
- {Ingress: app/newer, spec: {ingressClassName: nginx, rules: [{http: {paths: [{path: /x, pathType: Exact, backend: {service: {name: b, port: {number: 80}}}}]}}]}}
requests: |
  http://any/x -> (b:8) /x
  http://any/x/y -> (a:8) /x/y
warnings: ['app/newer: host "" and path "/x" is already defined in ingress app/older']
---
case: classes
objects:
- {Ingress: app/a, spec: &spec {defaultBackend: {service: {name: a, port: {number: 80}}}}}
- {Ingress: app/b, spec: {<<: *spec, ingressClassName: foreign}, status: {loadBalancer: {ingress: [{ip: theirs}]}}}
- {Ingress: app/c, spec: {<<: *spec, ingressClassName: ngnix}, status: {loadBalancer: {ingress: [{ip: external-ip}]}}}
- {Ingress: app/d, spec: {<<: *spec, rules: [{host: legacy}]}, metadata: {annotations: {kubernetes.io/ingress.class: nginx}}}
requests: |
  http://any/ -> 404
  http://legacy/ -> (a:8) /
fields: |
  Ingress app/b /status/loadBalancer -> {ingress:[{ip:theirs}]}
  Ingress app/c /status/loadBalancer -> {}
warnings: [does not contain a valid IngressClass, key "foreign", key "ngnix"]
---
case: backends
objects:
- Ingress: app/web
  spec:
    ingressClassName: nginx
    rules:
    - http:
        paths:
        - {path: /missing, backend: {service: {name: missing, port: {number: 80}}}}
        - {path: /idle, backend: {service: {name: idle, port: {number: 80}}}}
        - {path: /alias, backend: {service: {name: alias, port: {number: 80}}}}
        - {path: /udp, backend: {service: {name: a, port: {number: 53}}}}
        - {path: /target, backend: {service: {name: a, port: {number: 8}}}}
        - {path: /bucket, backend: {resource: {kind: Bucket, name: a}}}
requests: |
  http://any/missing -> () /missing
  http://any/idle -> () /idle
  http://any/alias -> (example.test:80) /alias
  http://any/udp -> () /udp
  http://any/target -> (a:8) /target
warnings: [key "app/missing", Only Service backends, no TCP port 53, any active Endpoint]
---
case: TLS
objects:
- Ingress: app/web
  spec: &spec
    ingressClassName: nginx
    defaultBackend: {service: {name: a, port: {number: 80}}}
    rules: [{host: shop.test}, {host: m.shop.test}, {host: foreign}, {host: broken}, {host: missing}]
    tls:
    - {hosts: [shop.test, foreign], secretName: shop}
    - {hosts: ["*.shop.test"], secretName: wild}
    - {hosts: [broken], secretName: broken}
    - {hosts: [missing], secretName: missing}
- Ingress: app/both
  metadata: {annotations: {nginx.ingress.kubernetes.io/ssl-redirect: "false"}}
  spec: {<<: *spec, rules: [{host: both.shop.test}]}
- Ingress: app/forced
  metadata: {annotations: {nginx.ingress.kubernetes.io/force-ssl-redirect: "true"}}
  spec: {<<: *spec, tls: [], rules: [{host: forced}]}
requests: |
  https://shop.test/ -> [shop.test] (a:8) /
  https://shop.test/ sni= -> [ingress.local] (a:8) /
  https://m.shop.test/ -> [*.shop.test] (a:8) /
  https://foreign/ -> [ingress.local] (a:8) /
  https://broken/ -> [ingress.local] (a:8) /
  https://unknown/ -> [ingress.local] 404
  http://shop.test/ -> 308 https://shop.test
  http://shop.test/x?y -> 308 https://shop.test/x?y
  http://both.shop.test/ -> (a:8) /
  http://forced/x -> 308 https://forced/x
warnings: [failed to find any PEM data, '"app/missing" does not exist', for server "foreign"]
---
case: rewrites and regular expressions
objects:
- Ingress: app/groups
  metadata: {annotations: {nginx.ingress.kubernetes.io/rewrite-target: /$2}}
  spec:
    ingressClassName: nginx
    rules: [{host: groups, http: {paths: [{path: "/api(/|$)(.*)", backend: &a {service: {name: a, port: {number: 80}}}}]}}]
- Ingress: app/root
  metadata: {annotations: {nginx.ingress.kubernetes.io/rewrite-target: /, nginx.ingress.kubernetes.io/ssl-redirect: nope}}
  spec:
    ingressClassName: nginx
    rules: [{host: root, http: {paths: [{path: /wear, pathType: Prefix, backend: *a}, {path: /, backend: *a}]}}]
- Ingress: app/regex
  metadata: {annotations: {nginx.ingress.kubernetes.io/use-regex: "true", nginx.ingress.kubernetes.io/canary: "true", note: x}}
  spec:
    ingressClassName: nginx
    rules: [{host: regex, http: {paths: [{path: "/v[0-9]+$", backend: *a}, {path: /(, backend: *a}]}}]
requests: |
  http://groups/api -> (a:8) /
  http://groups/API/a%20b%3F?q -> (a:8) /a%20b%3F?q
  http://groups/apis -> 404
  http://root/wearing/x -> (a:8) /
  http://root/else -> (a:8) /else
  http://regex/v12 -> (a:8) /v12
  http://regex/x/v12 -> 404
warnings: ["canary, which kubedrill does not support", Ignoring path "/(", not a boolean]
