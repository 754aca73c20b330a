apiVersion: apps/v1
kind: Deployment
metadata: {name: turbine}
spec:
  replicas: 2
  selector: {matchLabels: {component: controller}}
  template:
    metadata: {labels: {component: controller}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: controller
        image: busybox:1.37
        command:
        - sh
        - -c
        - |
          mkdir -p /var/log/turbine
          while true; do echo "unit {{ mark }} is turning at $RANDOM.$RANDOM" >> /var/log/turbine/{{ log }}.log; sleep 1; done
