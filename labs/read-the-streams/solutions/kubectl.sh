# task: container
# Search all four containers. The prefix, [pod/sorter/NAME], tells which one logged the line.
kubectl -n depot logs sorter --all-containers --prefix | grep jammed

# Take that name, and save the errors of this container only.
container=$(kubectl -n depot logs sorter --all-containers --prefix | grep jammed | cut -d/ -f3 | cut -d] -f1)
kubectl -n depot logs sorter -c "$container" | grep ERROR > /root/sorter.log

# task: replicas
# A selector reaches all Pods, but shows only ten lines of each unless you change the tail.
kubectl -n depot logs -l app=scanner --tail=-1 | grep REJECTED > /root/rejected.log

# task: crash
# The container was restarted, so the crash is in the log of the run before.
kubectl -n depot logs router --previous > /root/router.log

# The Pod's status keeps that run's exit code. `kubectl describe` shows it under Last State.
kubectl -n depot get pod router -o jsonpath='{..lastState.terminated.exitCode}' > /root/router.code

# task: events
# The Pod is gone, but its events are not.
kubectl -n depot events --for pod/customs

# The warning names the Secret.
kubectl -n depot events --for pod/customs | grep -m1 -o 'broker-[a-z0-9]*' > /root/customs.secret
