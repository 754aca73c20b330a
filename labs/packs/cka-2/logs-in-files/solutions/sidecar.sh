# The files are in a hostPath volume. The status is the ninth word of a line.
awk -v status=$status '$9 == status { print $1 }' /var/log/storefront/requests.log > /opt/storefront/client.txt

# What this container prints is its log.
kubectl -n $space patch deploy storefront -p '
spec:
  template:
    spec:
      containers:
      - name: logs
        image: busybox:1.37
        command: [tail, -F, /logs/requests.log, /logs/problems.log]
        volumeMounts: [{name: logs, mountPath: /logs}]'
kubectl -n $space rollout status deploy/storefront --timeout=120s
