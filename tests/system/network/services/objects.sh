# service NAME NUMBER [SPEC FIELDS [PORT FIELDS]] has the cluster IP 10.96.1.NUMBER.
service() {
  echo "---
{apiVersion: v1, kind: Service, metadata: {name: $1},
    spec: {clusterIP: 10.96.1.$2, ports: [{port: 80, $4}], $3}}"
}
# slice SERVICE PORT-FIELDS 'NUMBER [FIELDS]'... has the endpoints 10.244.9.NUMBER.
slice() {
  local endpoint number fields list=
  for endpoint in "${@:3}"; do
    read -r number fields <<<"$endpoint"
    list+="{addresses: [10.244.9.$number], $fields},"
  done
  echo "---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, endpoints: [$list],
    metadata: {name: $1, labels: {kubernetes.io/service-name: $1}}, ports: [{port: 8080, $2}]}"
}
# apply NUMBER applies its input, then a marker, and waits until kube-proxy has seen that.
apply() {
  { cat; service "marker$1" "$1"; slice "marker$1" '' 1; } | kubectl apply -f - >/dev/null 2>apply.log || cat apply.log
  until_ok "nft list map kube-proxy service-ips | grep marker$1"
}

here='nodeName: controlplane'
draining='conditions: {ready: false, serving: true, terminating: true}'
every_kind_of_service() {
  {
    service plain 1; slice plain '' "1 $here" 2 2 '3 conditions: {ready: false}' "4 $draining"
    service empty 2 'type: NodePort, externalIPs: [192.0.2.2]' 'name: web, nodePort: 30002'
    service udp 3 'type: NodePort' 'protocol: UDP, nodePort: 30003'; slice udp 'protocol: UDP' 1
    service sticky 4 'sessionAffinity: ClientIP'; slice sticky '' 1 2
    service draining 5; slice draining '' "1 $draining" '2 conditions: {ready: false, serving: false, terminating: true}'
    service internal 6 'internalTrafficPolicy: Local'; slice internal '' "5 $here, $draining" 2
    service remote 7 'type: NodePort, internalTrafficPolicy: Local, externalTrafficPolicy: Local' 'nodePort: 30007'
    slice remote '' 1
    service balanced 8 'type: LoadBalancer, externalTrafficPolicy: Local, healthCheckNodePort: 31008,
      loadBalancerSourceRanges: [198.51.100.0/25]' 'nodePort: 30008'
    slice balanced '' "6 $here" 2
    service near 9; slice near '' '1 hints: {forNodes: [{name: controlplane}]}' '2 hints: {forNodes: [{name: other}]}'
    service mismatch 10 '' 'name: a'; slice mismatch 'name: b' 1
    service foreign 11 | sed 's|name: foreign|&, labels: {service.kubernetes.io/service-proxy-name: x}|'
  } | apply 100
  kubectl patch service balanced --subresource=status -p '{"status":{"loadBalancer":{"ingress":[{"ip":"192.0.2.8"}]}}}' >/dev/null
  until_ok 'nft list map kube-proxy firewall-ips | grep balanced'
}
