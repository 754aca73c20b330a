# expect TEXT COMMAND: waits until the command prints the text, or gives up on the whole script.
expect() {
  local text=$1 command=$2
  until_ok 'eval "$command" | grep -F -- "$text"' | grep -q NEVER || return 0
  echo "NEVER: $text from $command"
  eval "$command"
  exit
}
# visit ADDRESS URL [OPTION...]
visit() { curl -sSi -m 5 --cacert tls.crt --resolve "shop.test:80:$1" --resolve "shop.test:443:$1" "${@:2}" 2>&1; }

kubectl create secret tls shop --cert tls.crt --key tls.key
kubectl run echo --image registry.k8s.io/echoserver:1.10 --port 8080 --expose --overrides '{"spec": {"nodeName": "controlplane"}}'
kubectl expose pod echo --name closed --port 81
kubectl create ingress shop --class nginx \
  --rule 'shop.test/api*=echo:8080,tls=shop' --rule 'shop.test/closed=closed:81' --rule 'shop.test/typo=typo:80' \
  --annotation nginx.ingress.kubernetes.io/rewrite-target=/inner
kubectl apply -f - <<EOF
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: shop}
spec:
  gatewayClassName: nginx
  listeners: [{name: https, port: 443, protocol: HTTPS, hostname: shop.test, tls: {certificateRefs: [{name: shop}]}}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop}
spec:
  parentRefs: [{name: shop}]
  rules: [{backendRefs: [{name: echo, port: 8080}]}]
EOF

ingress=$(kubectl get service -n ingress-nginx ingress-nginx-controller -o jsonpath='{.spec.clusterIP}')
expect "$ingress" 'kubectl get ingress shop'
expect 'nginx-ingress-controller  Scheduled for sync' 'kubectl describe ingress shop'
expect 'real path=/inner' "visit $ingress https://shop.test/api"
expect 'Location: https://shop.test/api' "visit $ingress http://shop.test/api"
expect '502 Bad Gateway' "visit $ingress https://shop.test/closed"
expect '503 Service Temporarily Unavailable' "visit $ingress https://shop.test/typo"
expect 'no object matching key "default/typo"' 'kubectl logs -n ingress-nginx deploy/ingress-nginx-controller'
kubectl create ingress twin --class nginx --rule 'shop.test/closed=echo:8080'
expect 'path "/closed" is already defined in ingress default/shop' 'kubectl describe ingress twin'

expect True 'kubectl get gateway shop'
gateway=$(kubectl get gateway shop -o jsonpath='{.status.addresses[0].value}')
expect 'x-forwarded-proto=https' "visit $gateway https://shop.test/"
expect 'a request body' "visit $gateway https://shop.test/ -d 'a request body'"
# The same port changes its protocol.
kubectl patch gateway shop --type merge -p '{"spec": {"listeners": [{"name": "http", "port": 443, "protocol": "HTTP"}]}}'
expect 'Hostname: echo' "visit $gateway http://shop.test:443/"
kubectl delete httproute shop
expect '404 Not Found' "visit $gateway http://shop.test:443/"
kubectl apply -f https://raw.githubusercontent.com/nginx/nginx-gateway-fabric/v2.2.0/deploy/nodeport/deploy.yaml
expect NodePort 'kubectl get service shop-nginx'
echo all "answered"
