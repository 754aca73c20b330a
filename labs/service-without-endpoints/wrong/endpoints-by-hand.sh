# Works until this Pod is replaced.
address=$(kubectl -n harbour get pods -l track=live -o jsonpath='{.items[0].status.podIP}')
kubectl -n harbour create -f - <<END
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: timetable, labels: {kubernetes.io/service-name: timetable}}
addressType: IPv4
ports: [{port: $port}]
endpoints: [{addresses: [$address]}]
END
