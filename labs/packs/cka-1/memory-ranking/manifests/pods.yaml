{%- for pod in ['elm-shop'] + order|split(' ')|list %}
---
apiVersion: v1
kind: Secret
metadata: {name: {{ pod }}, namespace: {{ pod[:3] }}}
stringData: {SIZE: {{ 30 - 6 * loop.index0 }}M}
---
apiVersion: v1
kind: Pod
metadata: {name: {{ pod }}, namespace: {{ pod[:3] }}, labels: {plan: {{ 'premium' if loop.first else plan }}}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: app
    image: polinux/stress
    command: [stress, --vm, "1", --vm-bytes, "$(SIZE)", --vm-hang, "0"]
    envFrom: [{secretRef: {name: {{ pod }}}}]
    resources: {requests: {memory: {{ 34 + 6 * loop.index0 }}Mi}}
{%- endfor %}
