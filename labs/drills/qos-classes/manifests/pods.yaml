{% for name, resources in [
  [a, ''], [b, ''], [c, 'requests: {cpu: 5m}'], [d, 'limits: {memory: 32Mi}'],
  [e, 'limits: {cpu: 20m, memory: 32Mi}'],
  [f, 'requests: {cpu: 20m, memory: 48Mi}, limits: {cpu: 20m, memory: 48Mi}'],
] %}
---
apiVersion: v1
kind: Pod
metadata: {name: job-{{ name }}}
spec:
  containers: [{name: main, image: "registry.k8s.io/pause:3.10", resources: { {{ resources }} }}]
{% endfor %}
