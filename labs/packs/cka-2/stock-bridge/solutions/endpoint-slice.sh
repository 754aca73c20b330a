# The label ties the slice to the Service, and the name ties their ports together.
kubectl -n $ns apply -f - <<END
apiVersion: v1
kind: Service
metadata: {name: stock}
spec:
  ports: [{name: http, port: 80, targetPort: $port}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: stock-1
  labels: {kubernetes.io/service-name: stock}
addressType: IPv4
ports: [{name: http, port: $port}]
endpoints: [{addresses: [192.168.10.150]}]
END

# To an Ingress, it is a Service like any other.
kubectl -n $ns create secret tls stock-tls --cert=/opt/stock/tls.crt --key=/opt/stock/tls.key
kubectl -n $ns create ingress stock --class=nginx --rule="$site/*=stock:80,tls=stock-tls"

# Test the whole way.
eventually "curl -fsSm 5 --cacert /opt/stock/tls.crt --resolve $site:30443:192.168.10.150 https://$site:30443"
