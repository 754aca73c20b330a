apiVersion: v1
kind: Pod
metadata: {name: {{ pod }}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  {%- for name in ['proxy', 'api', 'admin'] %}
  - name: {{ name }}
    image: busybox:1.37
    command:
    - sh
    - -c
    - |
      id={{ start|int + loop.index * 100 }}
      for size in 212 403 429 503; do
        for status in 200 403 200 429 200 200 503 200; do
          id=$((id + 1))
          echo "request=$id status=$status bytes=$size"
        done
      done
      echo idle
      exec sleep infinity
  {%- endfor %}
