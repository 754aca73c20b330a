# Endpoints have names instead of addresses, to keep the outcomes readable.
objects:
- {Namespace: app}
- {Namespace: other, metadata: {labels: {team: blue}}}
- {Secret: app/shop, certificate: shop.test}
- {Secret: app/wild, certificate: "*.shop.test"}
- {Secret: app/broken, data: {tls.crt: eA==, tls.key: eA==}}
- {Secret: other/shop, certificate: shop.test}
- {Service: app/a, spec: &web {ports: [{name: web, port: 80, targetPort: 8}, {name: dns, port: 53, protocol: UDP}]}}
- {Service: app/b, spec: *web}
- {Service: app/idle, spec: *web}
- {Service: app/alias, spec: {type: ExternalName, externalName: example.test}}
- {Service: other/a, spec: *web}
- {Service: system/controller, spec: {clusterIP: cluster-ip}, status: {loadBalancer: {ingress: [{ip: external-ip}]}}}
- &slice
  EndpointSlice: app/a
  metadata: {labels: {kubernetes.io/service-name: a}}
  addressType: IPv4
  ports: [{name: dns, port: 53}, {name: web, port: 8}]
  endpoints: [{addresses: [a]}, {addresses: [unready], conditions: {ready: false}}]
- {<<: *slice, EndpointSlice: app/a-duplicate}
- {<<: *slice, EndpointSlice: app/a-v6, addressType: IPv6, endpoints: [{addresses: ["::1"]}]}
- {<<: *slice, EndpointSlice: other/a, endpoints: [{addresses: [other1]}, {addresses: [other2]}]}
- {<<: *slice, EndpointSlice: app/b, metadata: {labels: {kubernetes.io/service-name: b}}, endpoints: [{addresses: [b]}]}
- {<<: *slice, EndpointSlice: system/c, metadata: {labels: {kubernetes.io/service-name: controller}}, endpoints: [{addresses: [pod]}]}
