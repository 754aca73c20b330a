# The prefix tells which container logged a line.
container=$(kubectl -n depot logs sorter --all-containers --prefix | sed -n 's|.*/\(.*\)] .*jammed|\1|p')
kubectl -n depot logs sorter -c "$container" | grep ERROR > /root/sorter.log

# With a selector, kubectl shows only ten lines per Pod by default.
kubectl -n depot logs -l app=scanner --tail=-1 | grep REJECTED > /root/rejected.log

# The run before the restart.
kubectl -n depot logs router --previous > /root/router.log
kubectl -n depot get pod router -o jsonpath='{..lastState.terminated.exitCode}' > /root/router.code

# The Pod is gone, but its events are not.
kubectl -n depot events --for pod/customs | grep -m1 -o 'broker-[a-z0-9]*' > /root/customs.secret
