apiVersion: v1
kind: Pod
metadata:
  name: menu
  namespace: canteen
  labels:
    app: menu
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: web
    image: nginx:{{ '1.277' if fault == 'image' else '1.27' }}
    command:
    - sh
    - -c
    - |
      echo "Voucher: $VOUCHER" > /usr/share/nginx/html/index.html
      exec {{ 'ngnix' if fault == 'command' else 'nginx' }} -g 'daemon off;'
    env:
    - name: VOUCHER
      valueFrom:
        secretKeyRef:
          name: offers
          key: {{ 'code' if fault == 'variable' else 'voucher' }}
    readinessProbe:
      httpGet:
        path: /
        port: {{ 8080 if fault == 'probe' else 80 }}
      periodSeconds: 1
      timeoutSeconds: 10
    volumeMounts:
    - name: content
      mountPath: /usr/share/nginx/html/menu
  - name: cache
    image: polinux/stress
    command: [stress, --vm, "1", --vm-bytes, 32M, --vm-hang, "0"]
    resources:
      limits:
        memory: {{ '16Mi' if fault == 'limit' else '128Mi' }}
  volumes:
  - name: content
    configMap:
      name: {{ 'meals' if fault == 'volume' else 'dishes' }}
