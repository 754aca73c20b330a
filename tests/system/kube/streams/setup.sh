# shellcheck shell=bash
export -f k
export SHELL=/bin/bash
mkdir /root/work && cd /root/work || exit

# Prints a command's exit status, output and errors, delimited by the unit separator.
row() {
  eval "$1" </dev/null >/root/out 2>/root/err
  printf '\37%s\37%s\37%s\37\n' $? "$(cat -v /root/out)" "$(cat -v /root/err)"
}

# terminal COMMAND KEYS: runs a command on a terminal, and types when it prints "ready".
terminal() {
  rm -f keys screen && mkfifo keys
  script -qec "stty cols 91 rows 37; $1" /dev/null <>keys >screen &
  until_ok 'grep ready screen'
  printf %b "$2" 1<>keys
  wait $!
  echo "exit $?" | cat screen -
}
# A script for the other end. The terminal's size tells it that the client is connected.
# shellcheck disable=SC2016
export ASK='until [ "$(stty size 2>&1)" = "37 91" ]; do sleep 0.02; done; echo ready; read -r line; echo "typed: $line"'

# forward ARG...: fetches a page through local port 8080, then connects to 8081, which must lead to
# a closed port. Current clients then exit.
forward() {
  rm -f forwarding
  k port-forward "$@" >forwarding &
  until_ok 'grep 8081 forwarding'
  { printf 'GET / HTTP/1.0\r\n\r\n' >&0 && grep title; } <>/dev/tcp/127.0.0.1/8080
  cat </dev/tcp/127.0.0.1/8081
  cat forwarding
}

# field POD PATH
field() { kubectl get pod "$1" -o jsonpath="{$2}" && echo; }
container() { crictl ps -q -l --name "^$1\$"; }
sandbox() { crictl pods -q --name "^$1\$"; }

mkdir -p tree/empty tree/deep
seq 100000 >tree/deep/numbers
printf '\0\377\r\n' >'tree/a b'

kubectl taint node --all node-role.kubernetes.io/control-plane- >/dev/null 2>&1
until_ok 'kubectl get serviceaccount default'
kubectl apply -f - >/dev/null <<'END'
apiVersion: v1
kind: Pod
metadata: {name: box, labels: {app: box}}
spec:
  containers:
  - name: box
    image: busybox:1.36
    command: [sh, -c, 'seq 12; exec sleep 600']
---
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {app: web}, annotations: {note: kept}}
spec:
  volumes: [{name: state, emptyDir: {}}]
  initContainers:
  - {name: init, image: 'busybox:1.36', command: [sh, -c, 'echo to stderr >&2']}
  containers:
  - name: flaky
    image: busybox:1.36
    command: [sh, -c, 'mkdir /state/ran 2>&- && echo first run && exit 3; echo second run; exec sleep 600']
    volumeMounts: [{name: state, mountPath: /state}]
  - name: nginx
    image: nginx:1.27
    ports: [{name: http, containerPort: 80}, {containerPort: 53, protocol: UDP}]
    readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web}
  ports: [{name: site, port: 8080, targetPort: http}, {name: closed, port: 8081, targetPort: 81}]
---
apiVersion: v1
kind: Pod
metadata: {name: stuck}
spec:
  containers: [{name: stuck, image: missing, imagePullPolicy: Never}]
END
until_ok 'kubectl logs box | grep 12'
until_ok 'kubectl logs web | grep second'
until_ok 'kubectl get pod web | grep 2/2'
until_ok 'kubectl get pod stuck | grep NeverPull'
