apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ app }}}
spec:
  selector: {matchLabels: {app: {{ app }}}}
  template:
    metadata: {labels: {app: {{ app }}}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: main
        image: busybox:1.37
        command: [sh, -c, 'while :; do echo "boat $RANDOM-$RANDOM passed" >> /var/log/app/{{ file }}; sleep 2; done']
        volumeMounts: [{name: {{ volume }}, mountPath: /var/log/app}]
      volumes: [{name: {{ volume }}, emptyDir: {}}]
