# Solves the lab if the kernel enforces the limits of Pods, and has applied the package's AppArmor profile.
set -e
grep '^kubedrill ' /proc/self/attr/apparmor/current
# run NAME LIMIT SCRIPT
run() {
  kubectl run "$1" --image=busybox --restart=Never --dry-run=client -o yaml -- sh -c "$3" |
    kubectl set resources --local -f - --limits="$2" -o yaml | kubectl create -f -
}
eventually 'kubectl get serviceaccount default'
# Polling, which replaces cgroups elsewhere, wouldn't count a file in a tmpfs.
run hungry memory=24Mi 'head -c 60000000 /dev/zero >/dev/shm/file; sleep 999'
run busy cpu=100m 'TIMEFORMAT=%P; time timeout 10 sh -c "while :; do :; done"'
eventually 'kubectl get pod hungry | grep OOMKilled'
kubectl wait pod/busy --for=jsonpath={.status.phase}=Failed --timeout=100s
kubectl logs busy | awk '{ print "CPU, in percent:", $0 } END { exit !($1 > 5 && $1 < 15) }'
touch /root/none
