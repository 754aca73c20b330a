apiVersion: apps/v1
kind: StatefulSet
metadata: {name: store}
spec:
  replicas: 2
  serviceName: {{ peers }}
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: store}}
  template:
    metadata: {labels: {app: store}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: store
        image: busybox:1.37
        command:
        - sh
        - -c
        - |
          for member in store-0 store-1; do
            name=$member.{{ peers }}.{{ ns }}.svc.cluster.local
            until nslookup -type=a $name > /dev/null; do echo "waiting for $name"; sleep 3; done
          done
          mkdir -p /www
          echo "$HOSTNAME {{ mark }}" > /www/index.html
          exec httpd -f -p {{ port }} -h /www
        ports: [{containerPort: {{ port }}}]
        readinessProbe: {tcpSocket: {port: {{ port }}}, periodSeconds: 2, timeoutSeconds: 10}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: monitor}
spec:
  selector: {matchLabels: {app: monitor}}
  template:
    metadata: {labels: {app: monitor}}
    spec:
      hostNetwork: true
      terminationGracePeriodSeconds: 1
      containers: [{name: monitor, image: curlimages/curl, command: [sleep, infinity]}]
