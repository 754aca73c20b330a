# Solves the lab if the kernel enforces the limits of Pods.
set -e
# run NAME LIMIT SCRIPT
run() {
  kubectl run "$1" --image=busybox --restart=Never --dry-run=client -o yaml -- sh -c "$3" |
    kubectl set resources --local -f - --limits="$2" -o yaml | kubectl create -f -
}
eventually 'kubectl get serviceaccount default'
# Polling, which replaces cgroups elsewhere, wouldn't count a file in a tmpfs.
run hungry memory=24Mi 'head -c 60000000 /dev/zero >/dev/shm/file; sleep 999'
run busy cpu=100m 'time -p timeout 20 sh -c "while :; do :; done"'
eventually 'kubectl get pod hungry | grep OOMKilled'
eventually 'kubectl logs busy | grep ^sys'
kubectl logs busy | awk '{ print; s[$1] = $2 } END { exit !(s["user"] > 0 && s["user"] < s["real"] * 0.15) }'
touch /root/none
