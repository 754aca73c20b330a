{% for name, replicas, class in [['payments', 1, 'tier-amber'], ['reports', 3, 'tier-jade'], ['orders', 0, ''], ['forecast', 0, '']] %}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ name }}}
spec:
  replicas: {{ replicas }}
  strategy: {type: Recreate}
  selector: {matchLabels: {app: {{ name }}}}
  template:
    metadata: {labels: {app: {{ name }}}}
    spec:
      priorityClassName: "{{ class }}"
      terminationGracePeriodSeconds: 1
      containers:
      - {name: {{ name }}, image: "busybox:1.37", command: [sleep, infinity],
        resources: {limits: {example.com/licence: 1}}}
{% endfor %}
